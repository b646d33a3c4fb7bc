# The booking service in any namespace. docs/operating/deployment.md has the commands that install it.

# This Service gives each host a DNS name, and its own name stands for all hosts. They must find each other before they can be ready.
apiVersion: v1
kind: Service
metadata: {name: booking-peers}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app.kubernetes.io/name: booking}
  ports:
    - {name: client, port: 2379, targetPort: client}
    - {name: peer, port: 2380, targetPort: peer}
    - {name: status, port: 2390, targetPort: status}
---
# Only the hosts need the peer port. The client port checks certificates.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: booking}
spec:
  podSelector:
    matchLabels: {app.kubernetes.io/name: booking}
  ingress:
    - ports: [{port: 2379}, {port: 2390}]
    - ports: [{port: 2380}]
      from:
        - podSelector:
            matchLabels: {app.kubernetes.io/name: booking}
---
# A group has three replicas however many pods there are, so only one pod may be away.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: booking}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app.kubernetes.io/name: booking}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: booking}
spec:
  replicas: 3  # Raise it here to grow, because each `kubectl apply` restores this number. Retire a host before you lower it.
  serviceName: booking-peers
  podManagementPolicy: Parallel  # The first host cannot become ready alone.
  updateStrategy: {type: OnDelete, rollingUpdate: null}  # A rolling update would ignore the disruption budget.
  selector:
    matchLabels: {app.kubernetes.io/name: booking}
  template:
    metadata:
      labels: {app.kubernetes.io/name: booking}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      affinity:  # Each host needs its own node. Remove this for a trial on one node.
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {app.kubernetes.io/name: booking}
      containers:
        - name: booking
          image: booking:0.9.0
          command:
            - booking
            - --name=$(POD)
            - --data-dir=$(RAFTKIT_DATA_DIR)
            - --listen-peer-urls=https://0.0.0.0:2380
            - --listen-status-urls=http://0.0.0.0:2390
            - --initial-advertise-peer-urls=https://$(POD).$(DOMAIN):2380
            # These three found the cluster, and all other pods join. Neither line changes when the cluster grows.
            - "--initial-cluster=booking-0=https://booking-0.$(DOMAIN):2380,\
                                 booking-1=https://booking-1.$(DOMAIN):2380,\
                                 booking-2=https://booking-2.$(DOMAIN):2380"
            - --find-hosts=https://$(DOMAIN):2380
            - --peer-cert-file=/tls/tls.crt
            - --peer-key-file=/tls/tls.key
            - --peer-trusted-ca-file=/tls/tls.crt
            - --listen-client-urls=https://0.0.0.0:2379
            - --advertise-client-urls=https://$(POD).$(DOMAIN):2379
            - --cert-file=/clients/server.pem
            - --key-file=/clients/server.key
            - --trusted-ca-file=/clients/clients-ca.pem
          env:
            - name: POD
              valueFrom:
                fieldRef: {fieldPath: metadata.name}
            - name: NAMESPACE
              valueFrom:
                fieldRef: {fieldPath: metadata.namespace}
            - name: DOMAIN
              value: booking-peers.$(NAMESPACE).svc
            - name: RAFTKIT_DATA_DIR  # raftkit-ctl reads it too.
              value: /data/host
          ports:
            - {name: client, containerPort: 2379}
            - {name: peer, containerPort: 2380}
            - {name: status, containerPort: 2390}
          livenessProbe:  # It answers during the start too, so no startup probe is needed.
            httpGet: {path: /livez, port: status}
            timeoutSeconds: 8
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: /readyz, port: status}
            initialDelaySeconds: 35  # DNS caches keep a pod's old address for 30 s. No other host may stop in that time.
            periodSeconds: 2
            timeoutSeconds: 8
          resources:
            requests: {cpu: 250m, memory: 1Gi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: tls, mountPath: /tls, readOnly: true}
            - {name: clients, mountPath: /clients, readOnly: true}
      volumes:
        - name: tls
          secret: {secretName: booking-peers, defaultMode: 0440}
        - name: clients
          secret: {secretName: booking-clients, defaultMode: 0440}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 16Gi}
