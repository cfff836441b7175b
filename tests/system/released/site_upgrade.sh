#!/usr/bin/env bash
# docs/operate/upgrade.md, as a site follows it. Three nodes of the last release have TLS, SASL and ACLs, tiered storage on S3, a link from
# another cluster of that release, and deleted topics that are kept. Under `skiff verify` they go to today's program one by one, back, and
# forward again. Each feature must work after each node.
# shellcheck source=tests/support/lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/../../support/lib.sh"
# shellcheck source=tests/system/released/lib.sh
. "$root/tests/system/released/lib.sh"
[[ -z ${SKIFF_SERVER:-} ]] || skip_all "the other version is Skiff's"
build_released "$last_release" || skip_all "$why_not"
export AWS_EC2_METADATA_DISABLED=true

"$root/tests/system/store/faulty_s3.py" "$work/objects" --key key:secret >"$work/endpoint" &
background+=($!)
must "an S3 server runs" await 120 test -s "$work/endpoint"
PYTHONPATH=$PYTHONPATH:$root/tests/system/console TEST_WORK=$work \
  python3 "$root/tests/system/released/site_upgrade.py" "$released" "$(<"$work/endpoint")"
