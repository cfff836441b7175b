# Sourced by the tests in this folder: reads the commands of docs/operate/runbook.md and runs them on a node of a local cluster.
#
# Page: a section of the runbook with a heading of level 3. Step: a numbered item of a page that has a block of commands.
# The test of the page "Add a node" is the function page_add_a_node. It must run every step of the page.
. "$(dirname "${BASH_SOURCE[0]}")/../../support/lib.sh"
[[ -z ${SKIFF_SERVER:-} ]] || skip_all "the runbook is about Skiff"
runbook=$root/docs/operate/runbook.md
monitoring=$root/deploy/monitoring
here=$root/tests/system/runbook
skiff=$here/installed.sh
export no_proxy=127.0.0.1

need() { # PROGRAM...
  local program
  for program; do command -v "$program" >/dev/null || skip_all "$program is not installed"; done
}

# ---- reading the runbook ---------------------------------------------------------------------------------------------
pages_of() { awk -v part="## $1" '/^## / { inside = $0 == part } inside && sub(/^### /, "")' "$runbook"; } # PART
function_of() { local name=${1,,}; echo "page_${name// /_}"; } # PAGE

# Prints "STEP COMMAND" for each line of commands below a heading. A block outside of a numbered item is step 0.
commands_of() { # HEADING
  awk -v heading="$1" '
    /^ *```/ { in_block = !in_block; indent = index($0, "`"); next }
    in_block { if (inside) print step, substr($0, indent); next }
    sub(/^#+ /, "") { inside = $0 == heading; step = 0 }
    /^[0-9]+\. / { step = $1 + 0 }' "$runbook"
}

# ---- running it ------------------------------------------------------------------------------------------------------
config_of() { echo "$work/cluster/$1/server.properties"; }
setting_of() { sed -n "s/^$2=//p" "$(config_of "$1")" | tail -n 1; } # NODE KEY
set_setting() { sed -i "/^$2=/d" "$(config_of "$1")" && echo "$2=$3" >>"$(config_of "$1")"; } # NODE KEY VALUE

# The following steps run on this node.
on_node() {
  NODE=$1 BOOTSTRAP=$bootstrap CONFIG=$(config_of "$1") HTTP=$(setting_of "$1" admin.http.listener)
  DATA=$(setting_of "$1" log.dirs | cut -d, -f1)
  export NODE BOOTSTRAP CONFIG HTTP DATA
}

# Runs a step of the current page. Each command must succeed, and the output must match each expression.
step() { # NUMBER [REGEX]...
  local commands expected
  commands=$(commands_of "$page" | sed -n "s/^$1 //p")
  [[ -n $commands ]] || { not_ok "$page has no step $1"; exit 1; }
  { cat "$here/host.sh"; commands_of "Before you begin" | cut -d' ' -f2-; echo "$commands"; } >"$work/step.sh"
  must "$page: step $1 on node $NODE" env -C "$work" -u SKIFF_COMMAND_CONFIG XDG_CONFIG_HOME="$work/cluster/config" \
    PATH="$tools:$root/deploy:$PATH" SKIFF_CLUSTER_DIR="$work/cluster" timeout --verbose 120 bash -euo pipefail step.sh
  sed 's/^/#   /' "$work/output"
  for expected in "${@:2}"; do matches "$page: step $1 shows '$expected'" "$expected" "$(<"$work/output")" || exit 1; done
  steps_run+=("$1")
}

# Tests the named pages, or else all pages of a part of the runbook. The test defines before_page and after_page.
run_pages() { # PART [PAGE]...
  local pages=("${@:2}")
  ((${#pages[@]})) || mapfile -t pages < <(pages_of "$1")
  for page in "${pages[@]}"; do
    steps_run=() why_skipped=
    before_page
    "$(function_of "$page")"
    after_page
    [[ -z $why_skipped ]] || { skip "$page" "$why_skipped"; continue; }
    same "$page: every step was run" "$(commands_of "$page" | cut -d' ' -f1 | sort -nu)" "$(printf '%s\n' "${steps_run[@]}" | sort -nu)"
  done
}

# ---- the cluster -----------------------------------------------------------------------------------------------------
# Like `must`, for a preparation, which is not counted as a test.
given() { "$@" >"$work/output" 2>&1 || { not_ok "${page:-preparation}: $*"; cat "$work/output"; exit 1; }; }

configure_nodes() { # COUNT
  local i
  given cluster configure --nodes "$1" --port 0 --set default.replication.factor=3 --set min.insync.replicas=2 \
    --set offsets.topic.num.partitions=3 --set group.initial.rebalance.delay.ms=0 --set log.retention.check.interval.ms=500
  for ((i = 0; i < $1; i++)); do set_setting "$i" admin.http.listener "127.0.0.1:$(free_port)"; done
  bootstrap=$(cluster bootstrap)
}

admin() { "$tools/skiff" "$@" --bootstrap-server "$bootstrap"; }
create_topic() { export TOPIC=$1 && given admin topic apply "$@"; } # NAME [ARGUMENT]...
produce() { seq "$2" | kcat -b "$bootstrap" -P -t "$1" -X enable.idempotence=true -X message.timeout.ms=60000 "${@:3}"; } # TOPIC COUNT [OPTION]...
consume() { timeout 60 kcat -q -b "$bootstrap" -C -e -t "$1"; } # TOPIC

# The topic "orders", and the group "billing" that has committed an offset in it.
create_orders() {
  given admin topic apply orders --partitions 3
  given produce orders 1000 -p 0
  given "$tools/admin" "$bootstrap" commit billing orders 10
}
has_orders() { cmp <(seq 1000) <(consume orders) && shows '^10$' "$tools/admin" "$bootstrap" committed billing orders; }

# A link to a new node with one topic, which both have this name. Sets `link_source`.
create_link() { # NAME
  export LINK=$1
  link_source=127.0.0.1:$(free_port)
  "$tools/skiff" server --override "log.dirs=$work/$1" --override "listeners=PLAINTEXT://$link_source" >"$work/$1.log" 2>&1 &
  background+=($!)
  given await 30 "$probe" ready 1 "$link_source"
  bootstrap=$link_source given produce "$1" 10
  given admin link create "$1" --source "$link_source" --topic "$1"
  given await 60 shows "^ready" admin link status "$1"
}

create_table() { # TOPIC
  create_topic "$1" iceberg.mode=append iceberg.commit.ms=1000
  given produce "$1" 10
  given await 60 shows "running +10 " admin table status "$1"
}

# Creates a partition on two nodes. Node `behind` has 10 records and runs. Node `ahead` has 15 and is killed.
lose_the_complete_replica() { # TOPIC
  create_topic "$1" min.insync.replicas=1 --partitions 1 --replication-factor 2
  given produce "$1" 10
  read -r ahead behind < <(kcat -b "$bootstrap" -LJ -t "$1" | jq -r '[.topics[0].partitions[0].replicas[].id] | @tsv')
  given cluster stop "$behind"
  given produce "$1" 5
  given cluster kill "$ahead"
  given cluster restart "$behind" --wait
}

# Sets `released` to the program of the previous release, or else `why_skipped`.
find_previous_release() {
  . "$root/tests/system/released/lib.sh"
  build_released "$last_release" || { why_skipped=$why_not; return 1; }
}
install_on() { ln -sf "$2" "$work/cluster/$1/program"; } # NODE PROGRAM
