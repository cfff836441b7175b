# shellcheck shell=bash
# Sourced in place of lib.sh by a script that runs the Python file of its name, which starts its own nodes with rig.py.
# shellcheck source=tests/support/lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"
for tool in python3 openssl; do command -v "$tool" >/dev/null || skip_all "$tool is not installed"; done
test_folder=$(realpath "$(dirname "$0")")

# The nodes have sanitizers where `make check` has built such a program.
run_python_test() { # [ARGUMENT...]
  local server=${SKIFF_SERVER:-$root/build/${SKIFF_BUILD:-asan}/skiff}
  [[ -x $server ]] || server=$skiff
  python3 "$test_folder/$scenario.py" "$work" "$server" "$built_skiff" "$@" || failures=1
}
