# Sourced by the scenarios of `skiff node` and the balancer.
. "$(dirname "${BASH_SOURCE[0]}")/../../support/lib.sh"
[[ -z ${SKIFF_SERVER:-} || $SKIFF_SERVER == */skiff ]] || skip_all "only Skiff has drains and a balancer"
for tool in kcat python3; do command -v $tool >/dev/null || skip_all "$tool is not installed"; done

program=$skiff
node() { timeout 120 "$program" node "$@" --bootstrap-server "$bootstrap"; }
ask_node() { python3 "$root/tests/system/nodes/ask.py" "$(address_of "$1")" "${@:2}"; }
admin() { "$tools/admin" "$bootstrap" "$@"; }
configure_node() { printf '%s\n' "${@:2}" >>"$work/cluster/$1/server.properties"; } # NODE KEY=VALUE...
start_nodes() { # NODE...
  local i
  for i; do cluster restart "$i" || return; done
  for i; do await 60 is_state "$i" up || return; done
}

column_of() { node list | awk -v id="$1" -v title="$2" 'NR == 1 { for (i = 1; i <= NF; i++) if ($i == title) at = i } $1 == id { print $at }'; }
is_state() { [[ $(column_of "$1" STATE) == "$2" ]]; }
# A Python expression about `node list --json` is true: `cluster` is the answer, and n[ID] a node.
listed() {
  node list --json | python3 -c 'import json, sys
cluster = json.load(sys.stdin)
n = {node["id"]: node for node in cluster["nodes"]}
sys.exit(0 if eval(sys.argv[1]) else str(cluster))' "$1"
}
# The same about the JSON lines in a file, `events`.
reported() { # FILE EXPRESSION
  python3 -c 'import json, sys
events = [json.loads(line) for line in open(sys.argv[1])]
sys.exit(0 if eval(sys.argv[2]) else str(events))' "$@"
}
fails_with() { # STATUS REGEX COMMAND...
  local text status=0
  text=$("${@:3}" 2>&1) || status=$?
  echo "status $status: $text"
  [[ $status == "$1" && $text =~ $2 ]]
}
logged() { grep -q "$1" "$work"/cluster/*/log; }
replicas_of() { kcat -b "$bootstrap" -L -t "$1" 2>/dev/null | sed -n 's/.*replicas: \([0-9,]*\), isrs.*/\1/p'; } # a line for each partition
has_replicas() { [[ $(replicas_of "$1") == "$2" ]]; }
has_factor() { [[ $(replicas_of "$1" | awk -F, '{ print NF }' | sort -u) == "$2" ]]; }

make_topic() { # NAME PARTITIONS REPLICAS KILOBYTES-IN-EACH
  local p
  admin create "$1" "$2" "$3" || return
  for ((p = 0; p < $2; p++)); do seq -f '%01000.0f' "$4" | kcat -q -b "$bootstrap" -P -t "$1" -p $p -X batch.num.messages=10 || return; done
}
checksum_of() { timeout 60 kcat -q -b "$bootstrap" -C -e -X fetch.wait.max.ms=10 -t "$1" -f '%p %o %s\n' 2>/dev/null | sort | cksum; }
