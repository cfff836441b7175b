# Sourced by the scripts of this folder. Each runs the Python file of its name, which starts its own nodes.
. "$(dirname "${BASH_SOURCE[0]}")/../integration/lib.sh"
for tool in python3 openssl; do command -v "$tool" >/dev/null || skip_all "$tool is not installed"; done

# The nodes have sanitizers where `make check` has built such a program.
run_security_test() { # [ARGUMENT...]
  local server=${SKIFF_SERVER:-$root/build/asan/skiff}
  [[ -x $server ]] || server=$skiff
  PYTHONPATH=$root/tests/compat:$root/tests/integration python3 -B "$root/tests/security/$scenario.py" "$work" "$server" "$tools/skiff" "$@" || failures=1
}
