{{- $name := include "skiff.fullname" . }}
{{- $settings := include "skiff.settings" . | fromJson }}
{{- range $hook, $events := dict "prepare" "pre-upgrade,pre-rollback" "apply" "post-install,post-upgrade,post-rollback" }}
---
# A hook has its own copy of the config, because the nodes' ConfigMap is still the old one before an upgrade.
apiVersion: v1
kind: ConfigMap
{{ include "skiff.metadata" (list $ (print "-" $hook)) }}
  annotations:
    helm.sh/hook: {{ $events }}
    helm.sh/hook-weight: "-2"
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
data:
  {{- include "skiff.nodeFiles" $ | nindent 2 }}
  {{- ($.Files.Glob (printf "scripts/{hook,%s}.sh" $hook)).AsConfig | nindent 2 }}
  hook-values.sh: |
    REPLICAS={{ $.Values.replicas }}
    REPLICATION_FACTOR={{ get $settings "default.replication.factor" | int }}
    MIN_INSYNC_REPLICAS={{ get $settings "min.insync.replicas" | int }}
    DRAIN_THROTTLE={{ $.Values.drainThrottle }}
  {{- if eq $hook "apply" }}
  {{- dict "cluster.json" (include "skiff.clusterFile" $) "removals.sh" (include "skiff.removals" $ | trim) | toYaml | nindent 2 }}
  {{- end }}
---
apiVersion: batch/v1
kind: Job
{{ include "skiff.metadata" (list $ (print "-" $hook)) }}
  annotations:
    helm.sh/hook: {{ $events }}
    # Before the hooks of a parent chart, which may need the topics.
    helm.sh/hook-weight: "-1"
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
    helm.sh/hook-output-log-policy: hook-failed
spec:
  # Without --wait, the second hook runs while pods restart, so it gets more tries.
  backoffLimit: {{ eq $hook "apply" | ternary 3 0 }}
  activeDeadlineSeconds: 86400
  ttlSecondsAfterFinished: 86400
  template:
    metadata:
      labels: {{ merge (dict "app.kubernetes.io/component" $hook) (include "skiff.labels" $ | fromYaml) $.Values.podLabels | toJson }}
      annotations: {{ toJson $.Values.podAnnotations }}
    spec:
      restartPolicy: Never
      terminationGracePeriodSeconds: 1
      {{- include "skiff.pod" $ | nindent 6 }}
        - {name: chart, configMap: {name: {{ $name }}-{{ $hook }}}}
        - {name: installed, configMap: {name: {{ quote $name }}, optional: true}}
        - {name: data, emptyDir: {}}
        - name: users
          projected:
            sources:
              {{- range $index, $user := $.Values.users }}
              {{- if not .absent }}
              - secret:
                  name: {{ quote .existingSecret }}
                  optional: true
                  items: [{key: {{ .key | default "password" | quote }}, path: "{{ $index }}"}]
              {{- end }}
              {{- end }}
      containers:
        - name: {{ $hook }}
          command: [bash, /etc/skiff/chart/{{ $hook }}.sh]
          resources:
            requests: {cpu: 10m, memory: 32Mi}
            limits: {{ ($.Values.resources).limits | toJson }}
          {{- include "skiff.container" $ | nindent 10 }}
            - {name: installed, mountPath: /etc/skiff/installed}
            - {name: users, mountPath: /etc/skiff/users}
{{- end }}
