# The nightly backup. It has its own file, so that deleting the members does not delete their backups.
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: kvstore-backups}
spec:
  accessModes: [ReadWriteOnce]
  resources:
    requests: {storage: 32Gi}
---
# It saves a snapshot, verifies its checksum, and then keeps the newest seven.
apiVersion: batch/v1
kind: CronJob
metadata: {name: kvstore-backup}
spec:
  schedule: "17 3 * * *"
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      activeDeadlineSeconds: 3600
      template:
        spec:
          restartPolicy: Never
          automountServiceAccountToken: false
          enableServiceLinks: false
          securityContext:
            runAsNonRoot: true
            fsGroup: 65532
            fsGroupChangePolicy: OnRootMismatch
            seccompProfile: {type: RuntimeDefault}
          containers:
            - name: backup
              image: kvstore:0.9.0
              command:
                - sh
                - -ec
                - |
                  cd /backups
                  # A member that serves a linearizable read has all acknowledged writes.
                  for member in 0 1 2; do
                    export ETCDCTL_ENDPOINTS=http://kvstore-$member.kvstore-peers:2379
                    etcdctl get health --keys-only && break
                  done
                  etcdctl get health --keys-only
                  etcdctl --command-timeout=15m snapshot save new
                  test "$(head -c -32 new | sha256sum | cut -c1-64)" = "$(tail -c 32 new | xxd -p -c 32)"
                  mv new "kvstore-$(date +%Y%m%d-%H%M%S).db"
                  ls kvstore-*.db | head -n -7 | xargs rm -f
              securityContext:
                allowPrivilegeEscalation: false
                readOnlyRootFilesystem: true
                capabilities: {drop: [ALL]}
              volumeMounts:
                - {name: backups, mountPath: /backups}
          volumes:
            - name: backups
              persistentVolumeClaim: {claimName: kvstore-backups}
