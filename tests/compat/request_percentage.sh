#!/usr/bin/env bash
# request_percentage (KIP-124) on a node of Skiff and of Apache Kafka: the same program under the same limit is told to wait, for a second
# at most, and is not heard meanwhile. tests/bench/request_percentage.sh measures the pace that is left.
. "$(dirname "${BASH_SOURCE[0]}")/beside_kafka.sh"
. "$root/tests/system/net/crowd.sh"
limits() { "$tools/limits" "$address" "$@"; }
set_quota() { must "$1: request_percentage=${2:-none}" limits quota client-id "" request_percentage="$2"; } # SYSTEM PERCENT
is_throttled() { report=$(limits ask 10) && (($(told throttled "$report") >= 5)); }
is_free() { (($(told throttled "$(limits ask 50)") == 0)); }

try_limit() { # SYSTEM ADDRESS
  local report
  address=$2
  matches "$1: a topic that takes time to tell of" '^error=0 ' "$(limits create 7 wide 200)"
  same "$1: nobody is told to wait" 0 "$(told throttled "$(limits ask 1000)")"
  set_quota "$1" 0.005 # 50 microseconds of each second, which even a client that seldom gets a core exceeds
  must "$1: until the client has used up what it may at once" await 120 is_throttled
  echo "# $1: $report"
  same "$1: everything is answered" 10 "$(told answered "$report")"
  at_most "$1: the longest wait that is told" 1000 "$(told most_ms "$report")" ms
  # The last wait lies after the end, and each may be rounded up.
  at_least "$1: the client waits for what is told" $(($(told told_ms "$report") - $(told most_ms "$report") - 20)) "$(told ms "$report")" ms
  set_quota "$1" ""
  check "$1: then the debt is forgotten" await 60 is_free
}

# The averages of one second that Skiff has, too: else ten seconds' worth goes through at first.
must "Apache Kafka starts" kafka start 1 --set quota.window.num=2
start_cluster 1
try_limit Kafka "$(kafka bootstrap)"
try_limit Skiff "$bootstrap"
