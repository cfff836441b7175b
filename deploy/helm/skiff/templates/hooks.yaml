{{- /* Takes (list $ HOOK). */}}
{{- define "skiff.hookSpec" -}}
{{- $root := first . }}{{ $hook := last . }}
{{- $name := include "skiff.fullname" $root -}}
restartPolicy: Never
terminationGracePeriodSeconds: 1
{{ include "skiff.pod" . }}
  - {name: chart, configMap: {name: {{ $name }}-{{ $hook }}}}
  - {name: installed, configMap: {name: {{ quote $name }}, optional: true}}
  - {name: upgrade, configMap: {name: {{ $name }}-upgrade, optional: true}}
  - {name: data, emptyDir: {}}
  - name: users
    projected:
      sources:
        {{- range $index, $user := $root.Values.users }}
        {{- if not .absent }}
        - secret:
            name: {{ quote .existingSecret }}
            optional: true
            items: [{key: {{ .key | default "password" | quote }}, path: "{{ $index }}"}]
        {{- end }}
        {{- end }}
containers:
  - command: [bash, /etc/skiff/chart/{{ $hook }}.sh]
    resources:
      requests: {cpu: 10m, memory: 32Mi}
      limits: {{ ($root.Values.resources).limits | toJson }}
    {{- include "skiff.container" . | nindent 4 }}
      - {name: installed, mountPath: /etc/skiff/installed}
      - {name: upgrade, mountPath: /etc/skiff/upgrade}
      - {name: users, mountPath: /etc/skiff/users}
{{- end }}

{{- $settings := include "skiff.settings" . | fromJson }}
{{- $factor := get $settings "default.replication.factor" | default (min .Values.replicas 3) | int }}
{{- $highest_factor := $factor }}
{{- range .Values.topics }}{{ $highest_factor = max $highest_factor .replicationFactor }}{{ end }}
{{- $has_issuer := false }}
{{- range include "skiff.secrets" . | fromJson }}{{ $has_issuer = or .isIssued $has_issuer }}{{ end }}
{{- $before_jobs := dict "helm.sh/hook-weight" "-2" "helm.sh/hook-delete-policy" "before-hook-creation,hook-succeeded" }}
{{- $access_checksum := pick .Values "users" "acls" | toJson | sha256sum }}
{{- $applied := pick .Values "users" "acls" "quotas" "topics" "replicas" }}
{{- $applied_checksum := list $applied (get $settings "min.insync.replicas") | toJson | sha256sum }}
{{- $without_rollback := merge (dict "helm.sh/hook" "post-install,pre-upgrade,post-upgrade") $before_jobs }}
---
# Helm does not tell a job which event has started it, so the job looks for this. A rollback must not have jobs with other names, because
# those would not replace the jobs of an upgrade that has timed out.
apiVersion: v1
kind: ConfigMap
{{ include "skiff.metadata" (list . (print (include "skiff.fullname" .) "-upgrade") $without_rollback) }}
data:
  access-checksum: {{ quote $access_checksum }}
{{- range $hook, $events := dict "prepare" "pre-upgrade,pre-rollback" "apply" "post-install,post-upgrade,post-rollback" "test" "test" }}
{{- $name := print (include "skiff.fullname" $) "-" $hook }}
{{- $annotations := merge (dict "helm.sh/hook" $events) $before_jobs }}
---
# A hook has its own copy of the config, because the nodes' ConfigMap is still the old one before an upgrade.
apiVersion: v1
kind: ConfigMap
{{ include "skiff.metadata" (list $ $name $annotations) }}
data:
  {{- include "skiff.nodeFiles" $ | nindent 2 }}
  {{- ($.Files.Glob (printf "scripts/{hook,%s}.sh" $hook)).AsConfig | nindent 2 }}
  hook-values.sh: |
    REPLICAS={{ $.Values.replicas }}
    REPLICATION_FACTOR={{ $factor }}
    HIGHEST_REPLICATION_FACTOR={{ $highest_factor }}
    MIN_INSYNC_REPLICAS={{ get $settings "min.insync.replicas" | int }} # 0: config does not set it
    IS_TIERED={{ get $settings "remote.log.storage.system.enable" | toString | eq "true" }}
    HAS_TABLES={{ or (get $settings "iceberg.warehouse") (get $settings "iceberg.catalog.uri") | empty | not }}
    HAS_ISSUER={{ $has_issuer }}
    MAY_CREATE_SECRETS={{ include "skiff.mayCreateSecrets" $ }}
    ACCESS_CHECKSUM={{ $access_checksum }}
    DELETE_RECORDS={{ $.Values.deleteRecords | default false }}
    DRAIN_THROTTLE={{ $.Values.drainThrottle }}
  {{- if ne $hook "test" }}
  {{- $files := dict "topics.json" (include "skiff.topicsFile" $) "access.json" (include "skiff.accessFile" $) }}
  {{- $_ := set $files "restrictions.json" (include "skiff.restrictionsFile" $) }}
  {{- set $files "removals.sh" (include "skiff.removals" $ | trim) | toYaml | nindent 2 }}
  {{- end }}
{{- if and (eq $hook "prepare") ($.Values.serviceAccount).create }}
---
apiVersion: v1
kind: ServiceAccount
{{ include "skiff.metadata" (list $ (include "skiff.serviceAccountName" (list $ $hook)) $annotations) }}
automountServiceAccountToken: false
{{- end }}
{{- /* The weight puts a hook before those of a parent chart, which may need the topics. */}}
{{- $annotations = merge (dict "helm.sh/hook-weight" "-1" "helm.sh/hook-output-log-policy" "hook-failed") $annotations }}
{{- /* `kubectl apply` would leave a finished job alone, and report success without revoking anything. It refuses one that differs. */}}
{{- $inputs := dict }}
{{- if eq $hook "apply" }}{{ $_ := set $inputs "checksum/values" $applied_checksum }}{{ end }}
{{- $template := include "skiff.podTemplate" (list $ $hook $inputs (include "skiff.hookSpec" (list $ $hook)) $.Values.hookPodTemplate) }}
---
{{- if eq $hook "test" }}
{{- $pod := fromYaml $template }}
{{- $_ := set $annotations "helm.sh/hook-delete-policy" "before-hook-creation" }}
# `helm test --logs` needs a pod with the hook's name, which is still there afterwards.
apiVersion: v1
kind: Pod
{{ include "skiff.metadata" (list $ $name (merge $annotations $pod.metadata.annotations) $pod.metadata.labels) }}
spec: {{- toYaml $pod.spec | nindent 2 }}
{{- else }}
apiVersion: batch/v1
kind: Job
{{ include "skiff.metadata" (list $ $name $annotations) }}
spec:
  # Without --wait, the second hook runs while pods restart, so it gets more tries, except after a mistake in the values.
  backoffLimit: {{ eq $hook "apply" | ternary 3 0 }}
  {{- if semverCompare ">=1.26-0" $.Capabilities.KubeVersion.Version }}
  podFailurePolicy:
    rules: [{action: FailJob, onExitCodes: {containerName: skiff, operator: In, values: [2]}}]
  {{- end }}
  activeDeadlineSeconds: 86400
  ttlSecondsAfterFinished: 86400
  template: {{- $template | nindent 4 }}
{{- end }}
{{- end }}
