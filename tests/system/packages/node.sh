#!/usr/bin/env bash
# The npm package in a root that has only Node, as docs/use/testing.md installs it: with node:test, Jest and TypeScript.
# shellcheck source=tests/system/packages/lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"
need node npm
fetch npm install --prefix "$bare" --ignore-scripts --no-audit --no-fund kafkajs@2.2.4 jest@30.5.2 typescript@7.1.2 @types/node@26.6.13

node=$(node -p process.execPath)
npm=$(realpath "$(command -v npm)")
mounts+=("$node" "${npm%/bin/*}")
[[ ! -d /usr/share/nodejs ]] || mounts+=(/usr/share/nodejs) # Debian keeps parts of Node there
add_libraries "$node"

npm() { in_root "$node" "$npm" --offline --no-audit "$@"; }
run_tests() { in_root "$node" --test-reporter=tap --test-name-pattern="^$1" suite.mjs; }

echo '{}' >"$bare/app/package.json"
must "the package installs" as_the_manual_says "npm install"
must "and again from the lock file" npm ci
chmod -x "$bare"/app/node_modules/skiff-kafka/skiff-*
check "it has the command, even if its mode was lost" shows '^skiff ' in_root "$node" node_modules/.bin/skiff --version
check_suite "# pass 7"

manual_block "startKafka" >"$bare/app/manual.test.js"
check "the manual's example passes in Jest" shows 'Tests: +1 passed' \
  in_root "$node" /node_modules/.bin/jest --runInBand --no-watchman --transform '{}' manual
check "the suite agrees with the types" \
  in_root "$node" /node_modules/.bin/tsc --checkJs --strict --noEmit --skipLibCheck --module node16 --types node suite.mjs
