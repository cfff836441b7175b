# shellcheck shell=bash
# Sourced by the chart's scenarios. Each starts again inside a Kubernetes of its own, with the image that `make image` has built.
# The release is always `kafka`, in a namespace that enforces the policy `restricted`.
[[ -z ${KUBE_ADDRESS:-} ]] || TEST_SUFFIX+=/test # below the outer run's folder
. "$(dirname "${BASH_SOURCE[0]}")/chart.sh"
if [[ -z ${KUBE_ADDRESS:-} ]]; then
  unshare --mount --net --cgroup true 2>/dev/null || skip_all "Kubernetes needs root"
  for program in nft ip jq kcat curl openssl; do command -v "$program" >/dev/null || skip_all "$program is not installed"; done
  image=$(compgen -G "$root/build/dist/skiff-*-image-$(dpkg --print-architecture).tar") || skip_all "there is no image: make image"
  reason=$("$root/tests/support/container_parts.sh" kubernetes) || skip_all "$reason"
  PARTS=${PARTS:-$root/build/parts} STATE=$work IMAGE=$image "$root/tests/support/kubernetes.sh" "$0"
  exit
fi
cd "$work" || exit 1

# The cluster ends with the script, so its state and the pods' logs are saved for a failed run.
save_state() {
  local status=$?
  ((BASHPID == $$ && (status || failures))) || return "$status"
  kubectl get pods,pvc,events -o wide >"$work/kubernetes.txt"
  cp -r /var/log/pods "$work"
  return "$status"
}
trap 'save_state; leave' EXIT

deploy() { helm upgrade --install kafka "$chart" --wait --timeout 4m "$@"; }
# Helm's --wait may return while pods still stop.
uninstall() { helm uninstall "$1" -n "$2" && await 60 lacks component=node kubectl get pods -n "$2" --show-labels; } # RELEASE NAMESPACE
in_pod() { kubectl exec -i kafka-skiff-0 -- "$@"; }
pod_field() { kubectl get pod "kafka-skiff-$1" -o "jsonpath={$2}"; } # ID PATH
containers() { kubectl get pod kafka-skiff-{0,1,2} -o 'jsonpath={..containerID}'; }
is_ready() { [[ $(pod_field "$1" '.status.containerStatuses[0].ready') == true ]]; }
nodes() { tool node list --json | jq -r "[.nodes[] | $1] | join(\" \")"; } # JQ-FILTER
nodes_are() { [[ $(nodes "$2") == "$1" ]]; } # EXPECTED JQ-FILTER
put_secret() { kubectl create secret generic "$@" --dry-run=client -o yaml | kubectl apply -f -; }
manual() { page_block docs/operate/kubernetes.md "$1" >block.sh && env -C "$root" bash -e "$work/block.sh"; } # TEXT-IN-THE-BLOCK
keep_down() { # ID: until the pod is deleted
  kubectl set image "pod/kafka-skiff-$1" skiff=skiff:missing && kubectl wait --for condition=Ready=false "pod/kafka-skiff-$1" --timeout 1m
}
http() { curl -fsS --max-time 10 "$@"; }

# For operators that do not run here. Their objects are only stored, and the test plays the operator's part.
define_resource() { # GROUP KIND
  jq -n --arg group "$1" --arg kind "$2" '($kind | ascii_downcase + "s") as $plural | {
    apiVersion: "apiextensions.k8s.io/v1", kind: "CustomResourceDefinition", metadata: {name: "\($plural).\($group)"},
    spec: {$group, scope: "Namespaced", names: {$kind, $plural}, versions: [{name: "v1", served: true, storage: true,
      schema: {openAPIV3Schema: {type: "object", "x-kubernetes-preserve-unknown-fields": true}}}]}}' | kubectl create -f -
}

send_numbers() { seq 1000 | sed 's/.*/&\t&/' | tool console-producer --topic "$1" --reader-property parse.key=true; } # TOPIC
has_numbers() { tool console-consumer --topic "$1" --from-beginning --max-messages 1000 --timeout-ms 30000 | sort -n | cmp - <(seq 1000); }

start_verify() {
  # As the manual advises: a connection that is opened just as a pod goes away gets no answer at all.
  { cat "${SKIFF_COMMAND_CONFIG:-/dev/null}" && echo socket.connection.setup.timeout.ms=3000; } >verify.properties
  rm -f verify.json # the wait below can begin before the shell has emptied the output of an earlier start
  "$skiff" verify --bootstrap-server "$bootstrap" --command-config verify.properties --json --rate 100 >verify.json 2>verify.log &
  verify_pid=$!
  must "skiff verify runs" await 90 grep -q '"records_copied":[1-9]' verify.json
}

# Its producers retry forever, so a write also counts as failed if it waits for as long as Kafka's request.timeout.ms.
finish_verify() {
  kill -TERM "$verify_pid"
  check "skiff verify finds no anomaly" wait "$verify_pid"
  tail -n 1 verify.json >verdict.json
  echo "# $(jq -c '{records_acknowledged, records_unknown, longest_pause_ms}' verdict.json)"
  check "and no write has failed" jq -e '.records_unknown == 0 and .longest_pause_ms.produce < 30000' verdict.json
}
