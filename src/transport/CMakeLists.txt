raftkit_layer(transport
  SOURCES asio.cpp context.cpp remote_error.cpp tcp_socket_posix.cpp url.cpp
          http/connect_race.cpp http/encounters.cpp http/handshake.cpp http/http.cpp http/http_call.cpp http/json.cpp
          http/members_client.cpp http/peer_pages.cpp http/resolver.cpp
          loopback/loopback_hub.cpp loopback/loopback_node.cpp loopback/loopback_transport.cpp
          peer/message_source.cpp peer/peer_driver.cpp peer/peer_link.cpp peer/peer_meter.cpp peer/peer_set.cpp
          snapshots/blocking_socket.cpp snapshots/snapshot_stream.cpp snapshots/snapshot_transfers.cpp
          snapshots/worker_threads.cpp
          tcp/address_probe.cpp tcp/founder_calls.cpp tcp/own_urls.cpp
          tcp/callback_urls.cpp tcp/first_caller.cpp tcp/inbound.cpp tcp/inbound_request.cpp tcp/inbound_stream.cpp tcp/listener.cpp
          tcp/outbound_stream.cpp tcp/tcp_context.cpp tcp/tcp_options.cpp tcp/tcp_peer.cpp
          tcp/tcp_snapshot_connector.cpp tcp/tcp_transport.cpp
  PUBLIC raftkit::base raftkit::wire raftkit::tls Threads::Threads
  PRIVATE $<BUILD_INTERFACE:RaftkitDependency::nlohmann_json>)

raftkit_uses_asio(raftkit_transport)
raftkit_private_names(http/peer_pages.cpp kCluster)
raftkit_private_names(snapshots/snapshot_stream.cpp kGoodbye)
