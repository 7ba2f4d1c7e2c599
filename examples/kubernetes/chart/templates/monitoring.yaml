{{- $name := .Release.Name -}}
{{- $monitoring := .Values.monitoring | default dict -}}
{{- $labels := merge (dict) ($monitoring.labels | default dict) (dict "app" $name) -}}
{{- if $monitoring.podMonitor }}
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ $name }}
  labels: {{ toJson $labels }}
spec:
  selector:
    matchLabels: { app: {{ $name }} }
  podMetricsEndpoints: [{ port: admin, interval: 15s }]
{{- end }}
{{- if $monitoring.rules }}
{{- $docs := $monitoring.docsUrl | default "docs" | trimSuffix "/" }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ $name }}
  labels: {{ toJson $labels }}
spec:
  {{- .Files.Get "alerts.yml" | replace "runbook_url: docs/" (print "runbook_url: " $docs "/") | nindent 2 }}
{{- end }}
