# The sharded word count in any namespace. docs/operating/deployment.md has the commands that install it.

# This Service gives each host a DNS name, and its own name stands for all hosts. They must find each other before they can be ready.
apiVersion: v1
kind: Service
metadata: {name: word-count-peers}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app.kubernetes.io/name: word-count}
  ports:
    - {name: peer, port: 2380, targetPort: peer}
    - {name: status, port: 2390, targetPort: status}
---
# Only the hosts need the peer port.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: word-count}
spec:
  podSelector:
    matchLabels: {app.kubernetes.io/name: word-count}
  ingress:
    - ports: [{port: 2390}]
    - ports: [{port: 2380}]
      from:
        - podSelector:
            matchLabels: {app.kubernetes.io/name: word-count}
---
# A group has three replicas however many pods there are, so only one pod may be away.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: word-count}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app.kubernetes.io/name: word-count}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: word-count}
spec:
  replicas: 3  # Raise it here to grow, because each `kubectl apply` restores this number. Retire a host before you lower it.
  serviceName: word-count-peers
  podManagementPolicy: Parallel  # The first host cannot become ready alone.
  updateStrategy: {type: OnDelete, rollingUpdate: null}  # A rolling update would ignore the disruption budget.
  selector:
    matchLabels: {app.kubernetes.io/name: word-count}
  template:
    metadata:
      labels: {app.kubernetes.io/name: word-count}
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
                matchLabels: {app.kubernetes.io/name: word-count}
      containers:
        - name: word-count
          image: word-count:0.9.0
          command:
            - sharded-word-count
            - --name=$(POD)
            - --data-dir=$(RAFTKIT_DATA_DIR)
            - --listen-peer-urls=https://0.0.0.0:2380
            - --listen-status-urls=http://0.0.0.0:2390
            - --initial-advertise-peer-urls=https://$(POD).$(DOMAIN):2380
            # These three found the cluster, and all other pods join. Neither line changes when the cluster grows.
            - "--initial-cluster=word-count-0=https://word-count-0.$(DOMAIN):2380,\
                                 word-count-1=https://word-count-1.$(DOMAIN):2380,\
                                 word-count-2=https://word-count-2.$(DOMAIN):2380"
            - --find-hosts=https://$(DOMAIN):2380
            - --peer-cert-file=/tls/tls.crt
            - --peer-key-file=/tls/tls.key
            - --peer-trusted-ca-file=/tls/tls.crt
          stdin: true  # The example takes its words from `kubectl attach -i`.
          env:
            - name: POD
              valueFrom:
                fieldRef: {fieldPath: metadata.name}
            - name: NAMESPACE
              valueFrom:
                fieldRef: {fieldPath: metadata.namespace}
            - name: DOMAIN
              value: word-count-peers.$(NAMESPACE).svc
            - name: RAFTKIT_DATA_DIR  # raftkit-ctl reads it too.
              value: /data/host
          ports:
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
      volumes:
        - name: tls
          secret: {secretName: word-count-peers, defaultMode: 0440}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 16Gi}
