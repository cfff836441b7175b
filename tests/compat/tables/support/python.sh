#!/usr/bin/env bash
# The interpreter of the tests that read tables with other people's programs. It installs pyiceberg, DuckDB, ClickHouse and the parts that
# a test's first line names below build/compat/tables, and skips the test if one cannot be had.
#
#   python.sh [PART...] TEST.py [ARGUMENT...]
#
#   isolated          a network namespace that has only loopback, as the fixture listens on all addresses and SeaweedFS on fixed ports,
#                     and a namespace of processes, so that no server outlives the test
#   fixture           Iceberg's REST catalog, in FIXTURE_JARS
#   spark             in SPARK_JARS; with optional-spark the test goes on without it
#   debezium          in DEBEZIUM_PLUGINS, and MariaDB
#   schemas           the libraries of the formats
#   kafka, seaweedfs, localhost
set -uo pipefail
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../../../.." && pwd)
home=$root/tests/compat/tables build=$root/build/compat/tables
# shellcheck source=tests/compat/java/fetch.sh
. "$root/tests/compat/java/fetch.sh"
# shellcheck source=tests/compat/kafka-env.sh
. "$root/tests/compat/kafka-env.sh"
PATH=$PATH:/usr/sbin:${XDG_CACHE_HOME:-~/.cache}/skiff/servers/bin

# Tests share the environment and run side by side, so only one of them installs at a time.
install_packages() { # NAME REQUIREMENTS
  local venv=$build/venv
  mkdir -p "$build"
  (
    flock 9
    cmp -s "$2" "$venv/installed-$1" && exit
    [[ -x $venv/bin/pip ]] || python3 -m venv --clear "$venv" || exit
    "$venv/bin/pip" install -q --no-compile -r "$2" && cp "$2" "$venv/installed-$1"
  ) 9>"$build/venv.lock" >>"$build/pip.log" 2>&1 && return
  echo "the packages of ${2#"$root"/} cannot be installed (see $build/pip.log)"
  return 1
}

prepare() ( # PART: fails and says why, if it cannot be had
  case $1 in
    readers) install_packages readers "$home/requirements.txt" ;;
    schemas) install_packages schemas "$root/tests/compat/schemas/requirements.txt" ;;
    isolated) needs ip && "$root/tests/support/features.py" sandboxes ;;
    localhost) "$root/tests/support/features.py" localhost ;;
    fixture) needs java mvn && fetch "$home/fixture" "$build/fixture" ;;
    *spark) needs java mvn && fetch "$home/spark" "$build/spark" && install_packages spark "$home/spark/requirements.txt" ;;
    debezium) needs mariadbd mariadb-install-db mariadb mvn && fetch "$root/tests/compat/clients/debezium" "$build/debezium" ;;
    kafka) ! kafka_missing | grep . ;;
    seaweedfs) needs weed ;;
    *) false ;;
  esac
)

parts=(readers) isolated=()
while [[ $1 != *.py ]]; do parts+=("$1") && shift; done
for part in "${parts[@]}"; do
  [[ $part != optional-spark || ${TABLE_READERS:-spark} == *spark* ]] || continue
  if ! missing=$(prepare "$part"); then
    [[ -n $missing ]] || { echo "not ok - $part cannot be prepared" && exit 1; }
    [[ $part == optional-spark ]] || { echo "1..0 # SKIP $(basename "$1" .py): $missing" && exit 0; }
    echo "ok - $(basename "$1" .py): Spark # SKIP $missing"
    continue
  fi
  case $part in
    fixture) export FIXTURE_JARS=$build/fixture/libs ;;
    *spark) export SPARK_JARS=$build/spark/libs ;;
    debezium) export DEBEZIUM_PLUGINS=$build/debezium ;;
    isolated)
      isolated=(unshare --net --pid --fork --kill-child --mount-proc)
      ((EUID == 0)) || isolated+=(--map-root-user)
      isolated+=(bash -c 'ip link set lo up && "$@"; exit' bash)
      ;;
  esac
done
export PATH=$build/venv/bin:$PATH PYTHONPATH=$home:$root/tests/support:$root/tests/compat AWS_EC2_METADATA_DISABLED=true
exec "${isolated[@]}" python3 -B "$@"
