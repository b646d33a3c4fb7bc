#!/usr/bin/env bash
# Restarts the members in kubectl's current namespace one at a time, so that they use the StatefulSet's newest template.
# It evicts the pods, so the disruption budget protects the quorum, also against a drain at the same time.
# usage: restart.sh [SECONDS]     It gives up if one member takes longer than that (default: 900).
# The variable APP selects other pods than kvstore's, by their label app.kubernetes.io/name.
set -euo pipefail
patience=${1:-900}
readiness='{.status.conditions[?(@.type=="Ready")].status}'

evict() {
  kubectl create --raw "/api/v1/namespaces/$namespace/pods/$pod/eviction" --filename - \
    <<<"{\"apiVersion\": \"policy/v1\", \"kind\": \"Eviction\", \"metadata\": {\"name\": \"$pod\"}}" >/dev/null
}

is_back() {
  local state
  state=$(kubectl get pod "$pod" --ignore-not-found --output "jsonpath={.metadata.uid} $readiness")
  [[ $state == *" True" && $state != "$uid "* ]]
}

# retry FUNCTION FAILURE
retry() {
  until "$1"; do
    if ((SECONDS >= patience)); then
      echo "restart.sh: $pod $2, so no further member is restarted; see 'kubectl get pods' and 'kubectl logs'" >&2
      exit 1
    fi
    sleep 2
  done
}

# Members that are not ready come first, because the budget lets no other one stop.
pods=$(kubectl get pods --selector app.kubernetes.io/name="${APP:-kvstore}" \
  --output "jsonpath={range .items[*]}ready=$readiness {.metadata.namespace} {.metadata.name} {.metadata.uid}{'\n'}{end}" | LC_ALL=C sort)
while read -r _ namespace pod uid; do
  echo "restarting ${pod:?the current namespace has no members}"
  SECONDS=0
  retry evict "cannot be evicted"
  retry is_back "is not ready"
done <<<"$pods"
