#!/usr/bin/env bash
# The share of its pace that request_percentage=1 leaves a client, on a node of Skiff and of Apache Kafka. Skiff should leave the same share
# as Kafka, or the one percent that it promises if that is more, within a factor of four.
# shellcheck source=tests/compat/beside_kafka.sh
. "$(dirname "${BASH_SOURCE[0]}")/../compat/beside_kafka.sh"
# shellcheck source=tests/system/net/crowd.sh
. "$root/tests/system/net/crowd.sh"
limits() { "$tools/limits" "$address" "$@"; }
set_quota() { must "$1: request_percentage=${2:-none}" limits quota client-id "" request_percentage="$2"; } # SYSTEM PERCENT
is_throttled() { (($(told throttled "$(limits ask 400)") > 0)); } # fewer requests stay below the limit on a fast machine
quickest_ms() { # of some rounds: on a machine with much else to do, the others say more about that
  for _ in 1 2 3 4 5 6; do told ms "$(limits ask 400)"; done | sort -n | head -n 1
}
is_free() { (($(told throttled "$(limits ask 50)") == 0)); }

# Sets `share`: thousandths of the pace without a limit that one percent leaves.
measure() { # SYSTEM ADDRESS
  local slow
  address=$2
  must "$1: a topic that takes time to describe" shows '^error=0 ' limits create 7 wide 200
  must "$1: the node is warm" limits ask 1000
  set_quota "$1" 1
  must "$1: the client has used up what it may at once" await 60 is_throttled
  slow=$(told ms "$(limits ask 400)")
  set_quota "$1" ""
  must "$1: the debt is forgotten" await 10 is_free
  share=$((1000 * $(quickest_ms) / slow))
  at_most "$1: not much more than a hundredth is left" 100 "$share" thousandths
}

# The averages of one second that Skiff has, too: else ten seconds' worth goes through at first.
must "Apache Kafka starts" kafka start 1 --set quota.window.num=2
start_cluster 1
measure Kafka "$(kafka bootstrap)"
kafka_share=$share
measure Skiff "$bootstrap"
at_least "Skiff leaves about a hundredth or more, for some of a request's time is the network's and the client's" 5 "$share" thousandths
at_least "Skiff leaves as much as Kafka" $((kafka_share / 4)) "$share" thousandths
# Kafka can charge a throttled request several times what a whole round trip takes without a limit, and then leaves far less than one
# percent. Skiff need not follow it below that.
at_most "and no more" $(((kafka_share > 10 ? kafka_share : 10) * 4)) "$share" thousandths
