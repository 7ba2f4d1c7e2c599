{{/* A Kubernetes quantity in bytes. */}}
{{- define "tidelock.bytes" -}}
{{- $text := kindIs "string" . | ternary . (int64 . | toString) -}}
{{- $unit := regexFind "[a-zA-Z]*$" $text -}}
{{- $factors := dict "" 1 "m" 1e-3 "k" 1e3 "M" 1e6 "G" 1e9 "T" 1e12 "P" 1e15 "Ki" 1024 "Mi" 1048576 "Gi" 1073741824 "Ti" 1099511627776 "Pi" 1125899906842624 -}}
{{- mulf (trimSuffix $unit $text) (get $factors $unit) | int64 -}}
{{- end -}}

{{/* The number in .text, in the base unit of .key. As in the server, M means MiB. */}}
{{- define "tidelock.number" -}}
{{- $units := dict -}}
{{- if contains "bytes" .key -}}
{{- range $letter, $factor := dict "K" 1024 "M" 1048576 "G" 1073741824 -}}
{{- $units = merge $units (dict $letter $factor (print $letter "i") $factor (print $letter "iB") $factor) -}}
{{- end -}}
{{- $_ := set $units "Ti" 1099511627776 -}}
{{- else if hasSuffix "-ms" .key -}}
{{- $units = dict "ms" 1 "s" 1000 -}}
{{- else if hasPrefix "scrub" .key -}}
{{- $units = dict "h" 1 "d" 24 -}}
{{- end -}}
{{- $digits := regexFind "^[0-9]+(\\.[0-9]+)?" .text -}}
{{- $unit := trimPrefix $digits .text | trim -}}
{{- $number := mulf $digits (get $units $unit | default 1) -}}
{{- $isWhole := eq (floor $number) $number -}}
{{- if or (not $digits) (not $isWhole) (and $unit (not (hasKey $units $unit))) (lt $number (float64 .rule.min)) (gt $number (float64 .rule.max)) -}}
{{- $advice := empty $units | ternary "" (print "; the units are " (keys $units | sortAlpha | join ", ")) -}}
{{- fail (printf "settings.%s must be a whole number from %d to %d, not %q%s" .key (int64 .rule.min) (int64 .rule.max) .text $advice) -}}
{{- end -}}
{{- int64 $number -}}
{{- end -}}

{{/* The value of one setting, as the server reads it. .rule is its entry in settings.json. */}}
{{- define "tidelock.setting" -}}
{{- if hasKey .rule "max" -}}
{{- include "tidelock.number" . -}}
{{- else if eq .key "zookeeper" -}}
{{- $port := regexReplaceAll "^(0\\.0\\.0\\.0|\\[::\\]):" .text "" -}}
{{- $port = include "tidelock.number" (dict "key" .key "text" $port "rule" (dict "min" 1024 "max" 65535)) -}}
{{- if has $port (list "7400" "7401" "7402") -}}
{{- fail "settings.zookeeper needs a port other than 7400, 7401 and 7402, such as 2181" -}}
{{- end -}}
[::]:{{ $port }}
{{- else if regexMatch .rule.pattern .text -}}
{{- .text -}}
{{- else -}}
{{- fail (printf "settings.%s must be %s, not %q" .key .rule.expected .text) -}}
{{- end -}}
{{- end -}}

{{/* The user's settings as JSON. Fails on anything that would keep a server from starting. */}}
{{- define "tidelock.settings" -}}
{{- $rules := .Files.Get "settings.json" | fromJson -}}
{{- $settings := dict -}}
{{- range $given, $value := .Values.settings -}}
{{- $key := lower $given | replace "_" "-" -}}
{{- if not (hasKey $rules $key) -}}
{{- fail (printf "settings.%s is not a setting of this version: see docs/reference/configuration.md" $given) -}}
{{- else if (get $rules $key).managed -}}
{{- fail (printf "settings.%s is managed by the chart: remove it" $given) -}}
{{- else if hasKey $settings $key -}}
{{- fail (printf "settings.%s is set twice: remove one spelling" $key) -}}
{{- end -}}
{{- $text := toString $value | trim -}}
{{- if kindIs "float64" $value }}{{ $text = printf "%f" $value | trimSuffix ".000000" }}{{ end -}}
{{- $_ := set $settings $key (include "tidelock.setting" (dict "key" $key "text" $text "rule" (get $rules $key))) -}}
{{- end -}}
{{- include "tidelock.checkCombination" (dict "settings" $settings "rules" $rules "resources" .Values.resources) -}}
{{- toJson $settings -}}
{{- end -}}

{{- define "tidelock.checkCombination" -}}
{{- $n := dict -}}
{{- range $key, $rule := .rules }}{{ $_ := set $n $key (get $.settings $key | default $rule.default | int64) }}{{ end -}}
{{- $memory := dig "limits" "memory" "" (.resources | default dict) -}}
{{- if or (gt (mul 3 (get $n "heartbeat-ms")) (get $n "election-min-ms")) (gt (get $n "election-min-ms") (get $n "election-max-ms")) -}}
{{- fail "settings must satisfy 3 * heartbeat-ms <= election-min-ms <= election-max-ms" -}}
{{- else if ge (get $n "lease-ms") (get $n "election-min-ms") -}}
{{- fail "settings.lease-ms must be below election-min-ms" -}}
{{- else if gt (get $n "zookeeper-session-min-ms") (get $n "zookeeper-session-max-ms") -}}
{{- fail "settings.zookeeper-session-min-ms must not exceed zookeeper-session-max-ms" -}}
{{- else if and (regexMatch "^(?i:yes|true|on)$" (get .settings "zookeeper-require-sasl")) (not (hasKey .settings "zookeeper-sasl-users")) -}}
{{- fail "settings.zookeeper-require-sasl needs users: set zookeeper-sasl-users" -}}
{{- else if and $memory (lt 0 (include "tidelock.bytes" $memory | int64)) (ge (get $n "cache-bytes") (include "tidelock.bytes" $memory | int64)) -}}
{{- fail "settings.cache-bytes does not fit into resources.limits.memory: raise the limit" -}}
{{- end -}}
{{- end -}}

{{/* Empty unless the ZooKeeper port is on. */}}
{{- define "tidelock.zookeeperPort" -}}
{{- get (include "tidelock.settings" . | fromJson) "zookeeper" | trimPrefix "[::]:" -}}
{{- end -}}

{{- define "tidelock.config" -}}
{{- $name := .Release.Name -}}
{{- $members := list -}}
{{- range until (int .Values.replicas) -}}
{{- $members = append $members (printf "%d=%s-%d.%s-peers:7401" (add1 .) $name . $name) -}}
{{- end -}}
{{- $volume := include "tidelock.bytes" .Values.storage.size | int64 -}}
{{- $fits := max (div (sub $volume 2147483648) 4) (div $volume 16) | min 17179869184 -}}
cluster = {{ .Values.cluster }}
data    = /var/lib/tidelock
client  = [::]:7400
peer    = [::]:7401
admin   = [::]:7402
tls     = /etc/tidelock/tls/server.pem
access  = closed

# The pod {{ $name }}-0 is server 1. A pod with an empty volume joins the cluster if it exists.
members = {{ join ", " $members }}
bootstrap = auto
{{- if .Values.backup.archive }}
archive = /var/lib/tidelock-backup/archive
{{- end }}
{{- range $key, $value := merge (include "tidelock.settings" . | fromJson) (dict "tree-bytes-max" $fits) }}
{{ $key }} = {{ $value }}
{{- end }}
{{- end -}}
