# Sourced by the scripts of this folder. Each runs the Python file of its name, with the nodes of tests/security/rig.py.
. "$(dirname "${BASH_SOURCE[0]}")/../security/lib.sh"

# The nodes have sanitizers where `make check` has built such a program.
run_registry_test() {
  local server=${SKIFF_SERVER:-$root/build/asan/skiff}
  [[ -x $server ]] || server=$skiff
  PYTHONPATH=$root/tests/security python3 -B "$root/tests/registry/$scenario.py" "$work" "$server" "$tools/skiff" || failures=1
}
