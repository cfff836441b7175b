#!/usr/bin/env bash
# computes
# pip installs the last commit from a git URL, and compiles it unless SKIFF_BINARY is set.
# shellcheck source=tests/support/lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/../../support/lib.sh"
[[ -e $root/.git ]] || skip_all "this is not a git clone"
cd "$work" || exit
python3 -m venv venv || skip_all "python3-venv is not installed"

must "pip installs" venv/bin/pip install --no-index "git+file://$root@$(git rev-parse HEAD)#subdirectory=deploy/testing/python"
check "its cluster runs" shows '^healthy: 3 brokers' env -u SKIFF_BINARY venv/bin/python -c '
import skiff_kafka, subprocess
with skiff_kafka.Kafka(nodes=3) as kafka:
    subprocess.run(["venv/bin/skiff", "health", "--bootstrap-server", kafka.bootstrap])'
