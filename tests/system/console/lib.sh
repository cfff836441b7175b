# Sourced by the tests in this folder: a cluster for the cases of a Python file.
. "$(dirname "${BASH_SOURCE[0]}")/../../support/lib.sh"
[[ -z ${SKIFF_SERVER:-} ]] || skip_all "Skiff's own listener"
for tool in python3 kcat; do command -v $tool >/dev/null || skip_all "$tool is not installed"; done

# Node 0 lets HTTP write records and make changes, node 1 read records, and node 2 has the default.
run_cases() { # FILE
  must "three nodes are configured" cluster configure --nodes 3 --port 0 --set admin.http.listener=127.0.0.1:0 \
    --set offsets.topic.num.partitions=3 --set transaction.state.log.num.partitions=1 --set group.initial.rebalance.delay.ms=0
  printf '%s\n' admin.http.records=write admin.http.changes=true 'admin.http.hosts=one.example, Two.example' >>"$work/cluster/0/server.properties"
  echo admin.http.records=read >>"$work/cluster/1/server.properties"
  must "they start" eval 'cluster restart 0 && cluster restart 1 && cluster restart 2 --wait'
  python3 -B -u "$root/tests/system/console/$1" "$work/cluster"
}
