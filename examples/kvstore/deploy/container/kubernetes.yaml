# Three members in any namespace. See docs/kvstore/containers.md.

# Clients connect to this Service.
apiVersion: v1
kind: Service
metadata: {name: kvstore}
spec:
  selector: {app.kubernetes.io/name: kvstore}
  ports:
    - {name: client, port: 2379, targetPort: client}
---
# This Service gives each member a DNS name. Members must find each other before they can be ready.
apiVersion: v1
kind: Service
metadata: {name: kvstore-peers}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app.kubernetes.io/name: kvstore}
  ports:
    - {name: peer, port: 2380, targetPort: peer}
    - {name: metrics, port: 2381, targetPort: metrics}
---
# Whoever reaches the peer port can change the data, so only members may. Only this namespace reaches the keys.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: kvstore}
spec:
  podSelector:
    matchLabels: {app.kubernetes.io/name: kvstore}
  ingress:
    - ports: [{port: 2381}]
    - ports: [{port: 2379}]
      from:
        - podSelector: {}  # all pods of this namespace
    - ports: [{port: 2380}]
      from:
        - podSelector:
            matchLabels: {app.kubernetes.io/name: kvstore}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: kvstore}
spec:
  # This lets one of three to five pods stop, and neither of two, which may be all that is left of three members.
  minAvailable: 66%
  maxUnavailable: null
  selector:
    matchLabels: {app.kubernetes.io/name: kvstore}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: kvstore}
spec:
  replicas: 3  # Scaling does not change the cluster's membership, so follow docs/kvstore/containers.md.
  serviceName: kvstore-peers
  podManagementPolicy: Parallel  # The first member cannot become ready alone.
  # A rolling update ignores the disruption budget, and would stop a second member while one is missing. Use restart.sh.
  updateStrategy: {type: OnDelete, rollingUpdate: null}
  selector:
    matchLabels: {app.kubernetes.io/name: kvstore}
  template:
    metadata:
      labels: {app.kubernetes.io/name: kvstore}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      affinity:  # Each member needs its own node. Remove this for a trial on one node.
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {app.kubernetes.io/name: kvstore}
      containers:
        - name: kvstore
          image: kvstore:0.9.0
          envFrom:
            - configMapRef: {name: kvstore}  # It is required, because after a restore it names the data directory.
          env:
            - name: ETCD_NAME
              valueFrom:
                fieldRef: {fieldPath: metadata.name}
            - name: NAMESPACE
              valueFrom:
                fieldRef: {fieldPath: metadata.namespace}
            - name: DOMAIN
              value: kvstore-peers.$(NAMESPACE).svc
            - name: ETCD_INITIAL_CLUSTER
              value: "kvstore-0=http://kvstore-0.$(DOMAIN):2380,\
                      kvstore-1=http://kvstore-1.$(DOMAIN):2380,\
                      kvstore-2=http://kvstore-2.$(DOMAIN):2380"
            - name: ETCD_INITIAL_ADVERTISE_PEER_URLS
              value: http://$(ETCD_NAME).$(DOMAIN):2380
            - name: ETCD_ADVERTISE_CLIENT_URLS
              value: http://$(ETCD_NAME).$(DOMAIN):2379
            - name: ETCD_LISTEN_CLIENT_URLS
              value: http://0.0.0.0:2379
            - name: ETCD_LISTEN_PEER_URLS
              value: http://0.0.0.0:2380
            - name: ETCD_LISTEN_METRICS_URLS  # The probes use this port, so they need no certificate with TLS.
              value: http://0.0.0.0:2381
            - name: ETCD_AUTO_COMPACTION_RETENTION
              value: 1h
          ports:
            - {name: client, containerPort: 2379}
            - {name: peer, containerPort: 2380}
            - {name: metrics, containerPort: 2381}
          startupProbe:
            httpGet: {path: /livez, port: metrics}
            periodSeconds: 2
            timeoutSeconds: 8
            failureThreshold: 300
          livenessProbe:
            httpGet: {path: /livez, port: metrics}
            timeoutSeconds: 8
            failureThreshold: 60  # A damaged member can fail this probe while it repairs itself.
          readinessProbe:
            httpGet: {path: /readyz, port: metrics}
            initialDelaySeconds: 35  # DNS caches keep a pod's old address for 30 s. No other member may stop in that time.
            periodSeconds: 2
            timeoutSeconds: 8
          resources:
            requests: {cpu: 250m, memory: 512Mi}
            limits: {memory: 1Gi}  # kvstore divides this among its uses.
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /var/lib/kvstore}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 16Gi}
