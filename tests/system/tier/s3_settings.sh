#!/usr/bin/env bash
# The settings of the S3 client get from a node's config to its store, which refuses these before it sends anything.
# shellcheck source=tests/support/lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/../../support/lib.sh"
export AWS_EC2_METADATA_DISABLED=true

refused() { # REGEX SETTING...
  { cat "$work/cluster/0/server.properties" && printf 'remote.log.storage.s3.%s\n' "${@:2}"; } >"$work/changed"
  for option in --config --check-config; do
    matches "$option: ${*:2}" "$1.*status 1$" "$(timeout 20 "$skiff" server "$option" "$work/changed" 2>&1; echo "status $?")"
  done
}

must "a node is configured" cluster configure --nodes 1 --port 0 --set remote.log.storage.system.enable=true \
  --set remote.log.storage.url=s3://skiff --set "remote.log.storage.s3.endpoint=http://127.0.0.1:$(free_port)" \
  --set remote.log.storage.s3.access.key.id=test --set remote.log.storage.s3.secret.access.key=test
refused "an endpoint with a name" addressing.style=virtual
refused "AES256 takes no KMS key" encryption=AES256 kms.key.id=logs
refused "aws:kms" encryption=yes
refused "take GLACIER_IR" storage.class=GLACIER
