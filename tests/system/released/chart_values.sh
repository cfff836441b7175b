#!/usr/bin/env bash
# Values that were written for the chart of the last release: its defaults, the examples of its manual, and those of its tests.
# Today's chart must accept them, and must render each object, field and setting that the released chart made of them.
# shellcheck source=tests/system/kubernetes/chart.sh
. "$(dirname "${BASH_SOURCE[0]}")/../kubernetes/chart.sh"
use_helm_alone
unpack_released_chart || skip_all "$no_history"

of_release() { git -C "$root" show "$last_release:$1"; }
# Writes each text between the two kinds of lines to a file of its own.
extract() { # NAME FIRST-LINE LAST-LINE
  awk -v name="$1" -v first="$2" -v last="$3" '$0 ~ last { file = "" } file { print >file } $0 ~ first { file = name "-" ++n ".yaml" }'
}

# Prints a line for each field, and for each line of a config. Scripts, hooks and versions are the chart's own business.
# The chart sets log.dirs in a script, so that line is checked below.
fields() { # CHART HELM-ARGUMENT...
  chart=$1 render_json --no-hooks "${@:2}" | jq -r '
    walk(if type == "array" and length > 0 and all(type == "object" and has("name")) then INDEX(.name) else . end) |
    . as $all | paths(scalars) as $path | ($path | map(tostring) | join(".")) as $name |
    select($name | test("\\.sh$|checksum/config|helm.sh/chart|kubernetes.io/version") | not) |
    "\($name): \($all | getpath($path) | tostring | split("\n")[] | select(test("^#|^log.dirs=") | not))"' | sort -u
}
lost_fields() { # HELM-ARGUMENT...
  fields released --set image.tag=kept "$@" >before && fields "$chart" --set image.tag=kept "$@" >after &&
    test -s before && comm -23 before after
}

of_release docs/operate/kubernetes.md | extract manual '^```yaml' '^```$'
# shellcheck disable=SC2016 # the text of a script
of_release tests/system/kubernetes/values.sh | sed 's,$(<endpoint),http://127.0.0.1:9000,; s/\\\$/$/' | extract test ' deploy .*<<' '^END$'
same "the release has these examples" "$(echo manual-{1..6}.yaml test-{1,2}.yaml)" "$(echo ./*.yaml | sed 's,\./,,g')"

prints_nothing "no values" lost_fields
prints_nothing "a copy of the released values.yaml" lost_fields -f released/values.yaml
for file in manual-*.yaml test-1.yaml; do prints_nothing "$file" lost_fields -f "$file"; done
prints_nothing "test-2.yaml, which changes test-1.yaml" lost_fields -f test-1.yaml -f test-2.yaml
prints_nothing "one node without storage" lost_fields --set replicas=1,persistence.enabled=false,fullnameOverride=events,clusterDomain=corp
same "the data is in the same folder" "$(grep '^log_dir=' released/scripts/config.sh)" "$(grep '^log_dir=' "$chart/scripts/config.sh")"

immutable_fields() { # CHART
  chart=$1 render_json --set persistence.storageClass=fast,global.storageClass=slow,external.type=NodePort |
    jq -S '(.["StatefulSet/kafka-skiff"].spec | del(.template)), (.[] | select(.kind == "Service") | .metadata.name, .spec.selector)'
}
# The new templates get the old defaults, as with `helm upgrade --reuse-values`.
cp -r "$chart" reused && cp released/values.yaml reused
same "the released values give the same selectors and claims" "$(immutable_fields released)" "$(immutable_fields reused)"
