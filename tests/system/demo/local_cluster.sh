#!/usr/bin/env bash
# deploy/local-cluster.sh itself: every command, the files it keeps, what it says to mistakes.
. "$(dirname "${BASH_SOURCE[0]}")/../../support/lib.sh"

field() { cluster status --json | grep "\"id\": $1," | sed "s/.*\"$2\": \"\{0,1\}\([^\",}]*\).*/\1/"; } # NODE KEY
role_is() { [[ $(field "$1" role) == "$2" ]]; }
one_leader() { [[ $(cluster status --json | grep -c '"role": "leader"') == 1 ]]; }

matches "status before start" 'no cluster in' "$(cluster status 2>&1)"
start_cluster 3 --set num.partitions=7 --set log.segment.bytes=1048576
check "--wait: a client can produce at once" "$probe" ready 3 "$(address_of 0)"
check "--set reaches every node" test "$(grep -l '^num.partitions=7$' "$work"/cluster/[0-2]/server.properties | wc -l)" = 3
for node in 0 1 2; do
  same "node $node: its pid file names the process" "$(field "$node" pid)" "$(node_pid "$node")"
  same "node $node: clients" "$(address_of "$node")" "$(field "$node" client)"
  check "node $node: log and data" test -s "$work/cluster/$node/server.properties" -a -e "$work/cluster/$node/log" -a -d "$work/cluster/$node/data"
done
port=${bootstrap%%,*} port=${port##*:}
same "ports count up" "127.0.0.1:$((port + 2)) 127.0.0.1:$((port + 102))" "$(field 2 client) $(field 2 controller)"
check "one Raft leader" await 10 one_leader
matches "start again" 'already runs' "$(cluster start --nodes 3 2>&1)"

must "pause" cluster pause 1
same "a paused node" paused "$(field 1 role)"
must "resume" cluster resume 1
goes_on() { role_is 1 follower || role_is 1 leader; }
check "it is no longer paused" await 20 goes_on
must "kill" cluster kill 1
same "a killed node" "null down" "$(field 1 pid) $(field 1 role)"
matches "kill it again" 'does not run' "$(cluster kill 1 2>&1)"
must "restart --wait" cluster restart 1 --wait
check "it runs" kill -0 "$(node_pid 1)"
must "stop one" cluster stop 2
same "a stopped node" down "$(field 2 role)"
matches "logs" '.' "$(cluster logs 0)"
matches "no such node" 'there is no node 5' "$(cluster kill 5 2>&1)"
matches "no node given" 'needs the number' "$(cluster kill 2>&1)"
matches "a node too many" 'takes no node' "$(cluster start 3 2>&1)"
matches "an option without its value" '--nodes needs a value' "$("$root/deploy/local-cluster.sh" start --nodes 2>&1)"
matches "a setting without a value" 'give key=value' "$(cluster start --set nonsense 2>&1)"
matches "a wrong port" 'give 0 .* or a port' "$(cluster start --port 99999 2>&1)"
must "stop" cluster stop
same "all are down" 3 "$(cluster status | grep -c ' down ')"

# ---- started again ---------------------------------------------------------------------------------------------------
setting() { sed -n "s/^$2=//p" "$work/cluster/$1/server.properties"; } # NODE KEY
before=$(cat "$work"/cluster/[0-2]/server.properties)
must "start without options" cluster start --wait
same "starts it as it was" "$before" "$(cat "$work"/cluster/[0-2]/server.properties)"
check "with all its nodes" lacks ' down ' cluster status
must "one is killed" cluster kill 1
must "start brings back the one that is down" cluster start --wait
check "it runs" kill -0 "$(node_pid 1)"
matches "an option needs them stopped" 'already runs' "$(cluster start --set num.partitions=5 2>&1)"
must "stop" cluster stop
must "start with an option" cluster start --set num.partitions=5 --wait
same "it replaces what it names, and nothing else" "$(sort <<<"${before//num.partitions=7/num.partitions=5}")" "$(sort "$work"/cluster/[0-2]/server.properties)"
must "stop" cluster stop
must "start on another port" cluster start --port 0 --wait
check "the port is another one" test "$(address_of 0)" != "127.0.0.1:$port"
same "the other settings stay" "5 1048576" "$(setting 2 num.partitions) $(setting 2 log.segment.bytes)"
same "and the program" "server=$skiff" "$(grep ^server= "$work/cluster/cluster")"
must "stop" cluster stop
taken=$(address_of 1)
"$skiff" server --override "port=${taken##*:}" --override "log.dirs=$work/other" </dev/null >"$work/other.log" 2>&1 &
other=$! background+=($!)
must "another program has a port" await 10 "$probe" ready 1 "$taken"
matches "start names it" "port ${taken##*:} is in use: .*--port 0" "$(cluster start 2>&1)"
same "and starts none" 3 "$(cluster status | grep -c ' down ')"
before=$(cluster bootstrap)
check "the demo takes other ports" "$root/deploy/failover-demo.sh" --dir "$work/cluster" --lines 3000 --rate 3000
same "and ends what it started" 6 "$( (cluster status; "$root/deploy/local-cluster.sh" status --dir "$work/cluster-demo") | grep -c ' down ')"
same "the cluster keeps its own" "$before" "$(cluster bootstrap)"
kill "$other"
must "a fourth node" cluster start --nodes 4 --wait
same "has the settings of the others" "5 1048576" "$(setting 3 num.partitions) $(setting 3 log.segment.bytes)"
same "which know it" "$(setting 3 controller.quorum.voters)" "$(setting 0 controller.quorum.voters)"
must "stop" cluster stop

# What stands in a pid file may be another process by now.
sleep 60 &
bystander=$! background+=($!)
echo "$bystander" >"$work/cluster/1/pid"
same "a stale pid file: the node is down" "null down" "$(field 1 pid) $(field 1 role)"
matches "and cannot be killed" 'does not run' "$(cluster kill 1 2>&1)"
must "stop leaves the other process alone" cluster stop
check "which lives" kill -0 "$bystander"
(exec -a "$work/cluster/1/server.properties local-cluster" sleep 60) &
echo $! >"$work/cluster/1/pid"
background+=($!)
same "also one that looks alike" "null down" "$(field 1 pid) $(field 1 role)"

must "clean" cluster clean
check "nothing is left" test ! -e "$work/cluster"
said=$(cluster --wait start --nodes 1 --port 0 --set num.partitions=many 2>&1)
matches "--wait tells at once why a node cannot start" 'num\.partitions.*node 0 exited' "${said//$'\n'/ }"
must "clean again" cluster clean
must "--set says otherwise" cluster start --nodes 3 --port 0 --set default.replication.factor=1
same "then nothing else is set" "1 " "$(setting 0 default.replication.factor) $(setting 0 min.insync.replicas)"
must "clean" cluster clean
must "configure writes only what it is told" cluster configure --nodes 3 --port 0
prints_nothing "as ever" setting 0 '\(default.replication.factor\|min.insync.replicas\)'
must "start after configure" cluster start --wait
prints_nothing "takes the configs as they are" setting 0 '\(default.replication.factor\|min.insync.replicas\)'
must "clean" cluster clean

matches "one HTTP port for three nodes" 'would give 3 nodes one port: --http 9644' \
  "$(cluster start --port 0 --set admin.http.listener=127.0.0.1:9644 2>&1)"
port=$(find_free_ports 3)
must "start with --http" cluster start --nodes 2 --port "$port" --http $((port + 200)) --set num.partitions=7 --wait
matches "add with a setting" 'add takes no --set' "$(cluster add --set num.partitions=8 2>&1)"
must "add a broker to a running cluster" cluster add --wait
check "the old nodes know it" "$probe" ready 3 "127.0.0.1:$port"
same "it has their settings" 7 "$(setting 2 num.partitions)"
must "stop" cluster stop
matches "--nodes after add" 'would make controllers of the added brokers' "$(cluster start --nodes 5 2>&1)"
must "start with the added broker" cluster start --wait
for node in 0 1 2; do same "node $node keeps its HTTP port" "127.0.0.1:$((port + 200 + node))" "$(field "$node" http)"; done
must "clean" cluster clean

# A folder of somebody's.
mkdir -p "$work/cluster"
echo mine >"$work/cluster/notes"
must "configure in a folder with a file" cluster configure --nodes 2 --port 0
must "and again" cluster configure --nodes 2 --port 0
must "clean" cluster clean
same "leaves the file" "notes" "$(ls "$work/cluster")"
matches "a folder that would be two" 'a comma would separate' "$("$root/deploy/local-cluster.sh" start --dir "$work/a,b" 2>&1)"
