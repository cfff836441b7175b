#!/usr/bin/env bash
# Client quotas that are not of bytes, on three nodes: partitions that a client creates (controller_mutation_rate, KIP-599), and the time of the
# broker's thread that its requests take (request_percentage, KIP-124).
. "$(dirname "${BASH_SOURCE[0]}")/../../support/lib.sh"
. "$root/tests/system/net/crowd.sh"
limits() { "$tools/limits" "$address" "$@"; }
# Whoever asks: brokers hear of a quota one after the other.
is_refused() { [[ $(limits create 7 "$1" 4) =~ ^error=89\ throttle_ms=[1-9] ]]; }
is_throttled() { report=$(limits ask 400) && (($(told told_ms "$report") - $(told most_ms "$report") >= 300)); }

start_cluster 3
address=$(address_of 0)

# ---- partitions ------------------------------------------------------------------------------------------------------
must "two partitions a second of each client" limits quota client-id "" controller_mutation_rate=2
same "as many at once as eleven seconds allow, and more" "error=0 throttle_ms=0" "$(limits create 7 first 40)"
check "then a client that knows the error is refused, and told how long to wait" is_refused second
address=$(address_of 1)
check "by whatever broker it asks" is_refused second
matches "one that does not waits afterwards" '^error=0 throttle_ms=[1-9]' "$(limits create 5 second 1)"
must "no quota any more" limits quota client-id "" controller_mutation_rate=
same "nobody is refused" "error=0 throttle_ms=0" "$(limits create 7 third 4)"

# ---- time ------------------------------------------------------------------------------------------------------------
report=$(limits ask 400)
echo "# without a quota: $report"
same "without a quota everything is answered" 400 "$(told answered "$report")"
same "and nobody is told to wait" 0 "$(told throttled "$report")"
# A tenth of a percent is a millisecond of each second: what is asked below takes several.
must "a tenth of a percent of the thread for each client" limits quota client-id "" request_percentage=0.1
check "the client uses up what it may take at once" await 120 is_throttled
echo "# with a quota: $report"
same "with one, too" 400 "$(told answered "$report")"
# The last wait lies after the end, and each is rounded up to a millisecond.
at_least "but the client waits for what it is told" $(($(told told_ms "$report") - $(told most_ms "$report") - $(told throttled "$report"))) \
  "$(told ms "$report")" ms
must "no quota any more" limits quota client-id "" request_percentage=
