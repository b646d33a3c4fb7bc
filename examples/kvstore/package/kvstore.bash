# Bash completion for kvstore, generated from its option table.
_kvstore() {
  local word=${COMP_WORDS[COMP_CWORD]} flag=${COMP_WORDS[COMP_CWORD - 1]} assigned='' action=''
  local words='--help --version --config-file --name --data-dir --wal-dir --log-storage --snapshot-count --snapshot-catchup-entries --snapshot-bytes-per-second --max-wals --max-repairs --program-name --heartbeat-interval --election-timeout --initial-election-tick-advance --listen-peer-urls --initial-advertise-peer-urls --initial-cluster --initial-cluster-state --initial-cluster-token --pre-vote --initial-join --peer-cert-file --peer-key-file --peer-client-cert-file --peer-client-key-file --peer-trusted-ca-file --peer-crl-file --peer-client-cert-auth --peer-cert-allowed-cn --peer-cert-allowed-hostname --peer-auto-tls --experimental-peer-skip-client-san-verification --cipher-suites --tls-min-version --tls-max-version --self-signed-cert-validity --listen-status-urls --status-cert-file --status-key-file --status-trusted-ca-file --logger --log-outputs --log-level --force-new-cluster --withdraw-verdict --unsafe-no-fsync --witness --initial-witnesses --listen-client-urls --listen-client-http-urls --advertise-client-urls --listen-metrics-urls --quota-backend-bytes --max-txn-ops --max-request-bytes --max-concurrent-streams --grpc-keepalive-min-time --grpc-keepalive-interval --grpc-keepalive-timeout --enable-grpc-gateway --cors --host-whitelist --warning-apply-duration --warning-unary-request-duration --watch-progress-notify-interval --max-watcher-bytes --memory-limit-bytes --auto-compaction-mode --auto-compaction-retention --strict-reconfig-check --max-learners --auth-token --auth-token-ttl --bcrypt-cost --corrupt-check-time --experimental-initial-corrupt-check --reported-version --metrics --log-format --log-output --debug --feature-gates --experimental-corrupt-check-time --experimental-watch-progress-notify-interval --experimental-warning-apply-duration --experimental-warning-unary-request-duration --peer-skip-client-san-verification --experimental-max-learners --experimental-snapshot-catchup-entries --cert-file --key-file --client-cert-file --client-key-file --trusted-ca-file --client-crl-file --client-cert-auth --client-cert-allowed-hostname --auto-tls'
  # bash splits --flag=value into three words.
  if [ "$word" = = ]; then
    word='' assigned=yes
  elif [ "$flag" = = ]; then
    flag=${COMP_WORDS[COMP_CWORD - 2]} assigned=yes
  fi
  case $flag in
    --config-file | --peer-cert-file | --peer-key-file | --peer-client-cert-file | --peer-client-key-file | --peer-trusted-ca-file | --peer-crl-file | --status-cert-file | --status-key-file | --status-trusted-ca-file | --cert-file | --key-file | --client-cert-file | --client-key-file | --trusted-ca-file | --client-crl-file) action='file' ;;
    --data-dir | --wal-dir) action='directory' ;;
    --log-storage) words='wal leveldb' ;;
    --initial-cluster-state) words='new existing' ;;
    --tls-min-version) words='TLS1.2 TLS1.3' ;;
    --tls-max-version) words='TLS1.2 TLS1.3' ;;
    --initial-election-tick-advance | --pre-vote | --peer-client-cert-auth | --peer-auto-tls | --experimental-peer-skip-client-san-verification | --force-new-cluster | --withdraw-verdict | --unsafe-no-fsync | --witness | --enable-grpc-gateway | --strict-reconfig-check | --experimental-initial-corrupt-check | --debug | --peer-skip-client-san-verification | --client-cert-auth | --auto-tls) [ -z "$assigned" ] || words='true false' ;;
    --name | --snapshot-count | --snapshot-catchup-entries | --snapshot-bytes-per-second | --max-wals | --max-repairs | --program-name | --heartbeat-interval | --election-timeout | --listen-peer-urls | --initial-advertise-peer-urls | --initial-cluster | --initial-cluster-token | --initial-join | --peer-cert-allowed-cn | --peer-cert-allowed-hostname | --cipher-suites | --self-signed-cert-validity | --listen-status-urls | --logger | --log-outputs | --log-level | --initial-witnesses | --listen-client-urls | --listen-client-http-urls | --advertise-client-urls | --listen-metrics-urls | --quota-backend-bytes | --max-txn-ops | --max-request-bytes | --max-concurrent-streams | --grpc-keepalive-min-time | --grpc-keepalive-interval | --grpc-keepalive-timeout | --cors | --host-whitelist | --warning-apply-duration | --warning-unary-request-duration | --watch-progress-notify-interval | --max-watcher-bytes | --memory-limit-bytes | --auto-compaction-mode | --auto-compaction-retention | --max-learners | --auth-token | --auth-token-ttl | --bcrypt-cost | --corrupt-check-time | --reported-version | --metrics | --log-format | --log-output | --feature-gates | --experimental-corrupt-check-time | --experimental-watch-progress-notify-interval | --experimental-warning-apply-duration | --experimental-warning-unary-request-duration | --experimental-max-learners | --experimental-snapshot-catchup-entries | --client-cert-allowed-hostname) return ;;
  esac
  if [ -n "$action" ]; then
    compopt -o filenames
    mapfile -t COMPREPLY < <(compgen -A "$action" -- "$word")
  else
    mapfile -t COMPREPLY < <(compgen -W "$words" -- "$word")
  fi
}
complete -F _kvstore kvstore
