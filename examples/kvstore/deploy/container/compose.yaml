# Three members on one machine, for development. See docs/kvstore/containers.md.
x-member: &member
  image: kvstore:0.9.0
  restart: unless-stopped
  stop_grace_period: 15s
  read_only: true
  cap_drop: [ALL]
  environment:
    ETCD_LISTEN_CLIENT_URLS: http://0.0.0.0:2379
    ETCD_LISTEN_PEER_URLS: http://0.0.0.0:2380
    ETCD_INITIAL_CLUSTER: kvstore-0=http://kvstore-0:2380,kvstore-1=http://kvstore-1:2380,kvstore-2=http://kvstore-2:2380
    ETCD_INITIAL_CLUSTER_STATE: ${ETCD_INITIAL_CLUSTER_STATE:-new}
    ETCD_AUTO_COMPACTION_RETENTION: 1h
  healthcheck:
    test: [CMD, wget, -Y, "off", -q, -O, "-", "http://127.0.0.1:2379/readyz"]  # Without -Y off, BusyBox uses a proxy despite no_proxy.
    interval: 5s
    timeout: 8s

services:
  kvstore-0:
    <<: *member
    command:
      - kvstore
      - --name=kvstore-0
      - --advertise-client-urls=http://kvstore-0:2379
      - --initial-advertise-peer-urls=http://kvstore-0:2380
    ports: ["127.0.0.1:2379:2379"]
    volumes: ["data-0:/var/lib/kvstore"]
  kvstore-1:
    <<: *member
    command:
      - kvstore
      - --name=kvstore-1
      - --advertise-client-urls=http://kvstore-1:2379
      - --initial-advertise-peer-urls=http://kvstore-1:2380
    ports: ["127.0.0.1:22379:2379"]
    volumes: ["data-1:/var/lib/kvstore"]
  kvstore-2:
    <<: *member
    command:
      - kvstore
      - --name=kvstore-2
      - --advertise-client-urls=http://kvstore-2:2379
      - --initial-advertise-peer-urls=http://kvstore-2:2380
    ports: ["127.0.0.1:32379:2379"]
    volumes: ["data-2:/var/lib/kvstore"]

volumes:
  data-0:
  data-1:
  data-2:
