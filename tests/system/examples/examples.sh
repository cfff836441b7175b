#!/usr/bin/env bash
# Runs a copy of each example in deploy/examples: its test passes, and its broker leaves nothing behind.
#   examples.sh [NAME...]
. "$(dirname "${BASH_SOURCE[0]}")/../../support/lib.sh"

declare -A needs=([junit]=mvn [pytest]=python3 [go]=go [jest]=npm)
declare -A fetch=([junit]="mvn -B dependency:resolve" [pytest]="python3 -m venv venv && venv/bin/pip install -r requirements.txt"
  [go]="go mod download" [jest]="npm install --ignore-scripts --no-audit --no-fund")
declare -A run=([junit]="mvn -B test" [pytest]="venv/bin/pytest" [go]="go test -v -count=1" [jest]="npm test")
declare -A passed=([junit]="Tests run: 1, Failures: 0, Errors: 0, Skipped: 0" [pytest]=" 1 passed" [go]="--- PASS: Test" [jest]="Tests: +1 passed")
in_example() (cd "$work/$1" && PATH=$work/bin:$PATH bash -c "$2")

# The examples find this `skiff`, which notes its process id and has a directory of its own for temporary files.
mkdir "$work/bin" "$work/tmp"
printf '#!/usr/bin/env bash\necho $$ >%q\nTMPDIR=%q exec %q "$@"\n' "$work/pid" "$work/tmp" "$skiff" >"$work/bin/skiff"
chmod +x "$work/bin/skiff"

(($#)) || set -- junit pytest go jest
for name; do
  command -v "${needs[$name]}" >/dev/null || { skip "$name" "${needs[$name]} is not installed"; continue; }
  cp -r "$root/deploy/examples/$name" "$work"
  in_example "$name" "${fetch[$name]}" >"$work/output" 2>&1 || { skip "$name" "its libraries could not be fetched"; tail "$work/output"; continue; }
  rm -f "$work/pid"
  touch -d @0 "$work/tmp"
  check "$name: the suite succeeds" in_example "$name" "${run[$name]}" || continue
  matches "$name: its test has run" "${passed[$name]}" "$(<"$work/output")"
  check "$name: the broker has ended" test ! -e "/proc/$(<"$work/pid")"
  same "$name: its data was temporary, and is removed" "$work/tmp" "$(find "$work/tmp" -newermt @1)"
done
