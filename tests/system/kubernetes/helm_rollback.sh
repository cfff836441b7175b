#!/usr/bin/env bash
# A rollback grants nothing, and ends the job of an upgrade that has timed out. Rendered manifests revoke, too.
. "$(dirname "$0")/lib.sh"

entries() { # USER IS-ABSENT
  echo "{users: [{name: $1, existingSecret: $1, absent: $2}], acls: [{principal: 'User:$1', topic: $1-log, operations: [Write], absent: $2}]}"
}
access() { { in_pod skiff user list --json && in_pod skiff acls --list --json; } </dev/null | jq -r '.user // .name'; }

for name in admin ann eve; do must "a password for $name" put_secret "$name" --from-literal={admin,password}=secret; done
must "one node is installed" deploy --set replicas=1,sasl.existingSecret=admin -f <(entries ann false)
same "with a user and an ACL" "ann ann-log" "$(access | xargs)"
must "both are revoked" deploy --reuse-values -f <(entries ann true)
must "a rollback passes" helm rollback kafka 1 --wait --timeout 4m
prints_nothing "and brings neither back" access

check "an upgrade times out, because its job lacks a secret" refuses 'pre-upgrade hooks failed' deploy --reuse-values --timeout 10s \
  -f <(entries eve false) --set-json 'extraEnv=[{"name": "A", "valueFrom": {"secretKeyRef": {"name": "late", "key": "a"}}}]'
must "the revoked user's secret is deleted" kubectl delete secret ann
must "a rollback passes without it" helm rollback kafka 1 --wait --timeout 4m
check "no job is left that could still grant" await 30 lacks prepare kubectl get jobs,pods
prints_nothing "and nothing was granted" access
must "the next upgrade passes" deploy --reuse-values -f <(entries eve false)
same "and grants" "eve eve-log" "$(access | xargs)"

# The section "Apply rendered manifests" of docs/operate/kubernetes.md.
export values=$work/values.yaml
write_values() { entries eve "$1" | sed 's/^{/{replicas: 1, sasl: {existingSecret: admin}, /' >"$values"; } # IS-ABSENT
must "the release is uninstalled" uninstall kafka default
write_values false
must "the manual's commands apply rendered manifests" manual 'helm template'
check "which kubectl takes a second time" kubectl apply -f <(render --skip-tests -f "$values")
check "but not with a revocation that no job would carry out" refuses 'field is immutable' \
  kubectl apply -f <(render --skip-tests -f "$values" --set 'acls[0].absent=true')
write_values true
must "the manual's commands run the jobs again" manual 'helm template'
prints_nothing "which revoke" access
