#!/usr/bin/env bash
# No request ends a node, takes it beyond its memory, or holds its loop: every list of every API, and every HTTP route, on a node with much
# state.
#   costs.sh [--all] [API...] [Batches] [Routes | /PATH...]    --all: every version whose lists differ, both listeners, and more sizes
# "Batches" stands for compressed batches and checked topics. The node runs in a control group where one can be made.
# shellcheck source=tests/support/rig.sh
. "$(dirname "${BASH_SOURCE[0]}")/../../support/rig.sh"
# shellcheck source=tests/support/cgroup.sh
. "$root/tests/support/cgroup.sh"
export PYTHONPATH=$PYTHONPATH:$root/tests/system/registry
if make_group $((512 << 20)); then
  export COSTS_GROUP=$group COSTS_LIMIT_FILE=$group/$limit_file
  trap leave_with_group EXIT
else
  echo "# no control group can be made, so only the node's resident memory is checked"
fi
SKIFF_SERVER=${SKIFF_SERVER:-$skiff} run_python_test "$@"
