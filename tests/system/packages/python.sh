#!/usr/bin/env bash
# The wheel in a root that has only Python, and the recipes of docs/use/testing.md with a right and a wrong application.
# shellcheck source=tests/system/packages/lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"
need python3 openssl
libraries=(pytest==9.2.0 pytest-xdist==3.9.0 confluent-kafka==2.17.0 freezegun==1.5.5)
fetch python3 -m venv "$work/venv"
fetch "$work/venv/bin/pip" download --dest "$bare/wheels" pip==26.3.1 "${libraries[@]}"

python=$(realpath "$work/venv/bin/python")
stdlib=$("$python" -c 'import sysconfig; print(sysconfig.get_path("stdlib"))')
mounts+=("$python" "$stdlib")
add_libraries "$python" "$stdlib"/lib-dynload/{_ssl,_ctypes,[b-z]}*.so
openssl req -x509 -newkey ed25519 -nodes -subj /CN=broker -addext subjectAltName=IP:127.0.0.1 -keyout - >"$bare/app/broker.pem" 2>/dev/null

pip() { in_root /venv/bin/python /wheels/pip-26.3.1-py3-none-any.whl/pip "$@"; }
pytest() { in_root /venv/bin/pytest "$@"; }
run_tests() { if [[ $1 == passing ]]; then pytest -n 4; else pytest misbehaving.py -k "$1"; fi; }

must "Python runs" in_root "$python" -m venv --without-pip /venv
must "the wheel installs" as_the_manual_says "pip install"
check "it has the command" shows '^skiff ' in_root /venv/bin/skiff-kafka --version
must "pytest and a client install" pip install --no-compile --no-index --find-links /wheels "${libraries[@]}"
cp "$suites/recipes/right.py" "$bare/app/shop.py"
for example in "def test_orders" "def shared_kafka"; do manual_block "$example"; done >"$bare/app/test_manual.py"
check_suite " 228 passed"

declare -A caught=([lost_acknowledgement]="assert 2 == 1" [refused_record]="DID NOT RAISE" [failed_work]="assert 0 == 1"
  [failed_commit]="assert 2 == 1" [dead_leader]="_MSG_TIMED_OUT")
for recipe in orders "${!caught[@]}"; do manual_block "def test_$recipe"; done >"$bare/app/recipes.py"
check "the right application passes all recipes" shows " 6 passed" pytest recipes.py
cp "$suites/recipes/right.py" "$bare/app"
cp "$suites/recipes/wrong.py" "$bare/app/shop.py"
for recipe in "${!caught[@]}"; do
  matches "$recipe catches the wrong one" "${caught[$recipe]}.* 1 failed" "$(pytest --tb=line "recipes.py::test_$recipe" 2>&1)"
done
