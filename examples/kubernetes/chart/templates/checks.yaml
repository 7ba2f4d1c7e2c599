{{- /* Rejects values, and changes of a running release, that would cost the quorum. */ -}}
{{- $name := .Release.Name -}}
{{- $namespace := .Release.Namespace -}}
{{- $replicas := int .Values.replicas -}}

{{- if or (.Values.restore).backup (.Values.restore).toTime (ne (toString (dig "pod" "" (.Values.recover | default dict))) "") -}}
{{- fail "`restore` and `recover` are not values: remove them, upgrade, and run `sh operate restore FILE` or `sh operate recover POD`" -}}
{{- else if and .Values.backup.archive (ne .Values.backup.accessMode "ReadWriteMany") -}}
{{- fail "backup.archive needs backup.accessMode: ReadWriteMany, because all servers mount the volume" -}}
{{- else if hasKey (.Values.podLabels | default dict) "app" -}}
{{- fail "podLabels.app is managed by the chart: remove it" -}}
{{- else if lt (include "tidelock.bytes" .Values.storage.size | int64) 1000000000 -}}
{{- fail "storage.size must be at least 1Gi" -}}
{{- end -}}

{{- $config := dig "data" "tidelockd.conf" "" (lookup "v1" "ConfigMap" $namespace $name) -}}
{{- $cluster := regexFind "^cluster = \\S+" $config | trimPrefix "cluster = " -}}
{{- if and $cluster (ne $cluster .Values.cluster) -}}
{{- fail (printf "the servers would not start under another name: set `cluster: %s`" $cluster) -}}
{{- end -}}

{{- /* Server-side apply, which Helm 4 uses, cannot remove a field that Kubernetes has defaulted. */ -}}
{{- $set := lookup "apps/v1" "StatefulSet" $namespace $name -}}
{{- range dig "metadata" "managedFields" list $set -}}
{{- if and (eq .operation "Apply") $set.spec.updateStrategy.rollingUpdate -}}
{{- fail (printf `first turn off rolling updates: kubectl patch -n %s statefulset %s -p '{"spec":{"updateStrategy":{"type":"OnDelete","rollingUpdate":null}}}'` $namespace $name) -}}
{{- end -}}
{{- end -}}

{{- range dig "spec" "volumeClaimTemplates" list $set -}}
{{- $size := .spec.resources.requests.storage -}}
{{- if or (ne (include "tidelock.bytes" $size) (include "tidelock.bytes" $.Values.storage.size)) (ne (.spec.storageClassName | default "") ($.Values.storage.className | default "")) -}}
{{- fail (printf "`storage` differs from the running release (size %s): keep it, or follow \"Enlarge the volumes\" in README.md" $size) -}}
{{- end -}}
{{- end -}}

{{- /* Helm cannot ask for the members. A server counts while it is ready, or has a claim and can be scheduled. */ -}}
{{- $nodes := dict -}}
{{- range $i := until 16 -}}
{{- $server := printf "%s-%d" $name $i -}}
{{- $pod := lookup "v1" "Pod" $namespace $server -}}
{{- $node := dig "spec" "nodeName" "" $pod -}}
{{- if ge $i $replicas -}}
{{- $claim := lookup "v1" "PersistentVolumeClaim" $namespace (print "data-" $server) -}}
{{- $counts := and $claim (not (dig "metadata" "deletionTimestamp" "" $claim)) -}}
{{- range dig "status" "conditions" list $pod -}}
{{- if and (eq .type "Ready") (eq .status "True") }}{{ $counts = true }}{{ end -}}
{{- if eq (.reason | default "") "Unschedulable" }}{{ $counts = false }}{{ end -}}
{{- end -}}
{{- if $counts -}}
{{- fail (printf "`replicas: %d` would stop the server %s: raise it, or first follow \"Shrink to three servers\" in README.md" $replicas $server) -}}
{{- end -}}
{{- else if and $node (not $.Values.shareNodes) -}}
{{- if hasKey $nodes $node -}}
{{- fail (printf "%s and %s share the node %s, whose failure can lose the quorum: add a node and move one of them, or set `shareNodes: true`" (get $nodes $node) $server $node) -}}
{{- end -}}
{{- $_ := set $nodes $node $server -}}
{{- end -}}
{{- end -}}
