{{- define "millrace.labels" -}}
app.kubernetes.io/name: millrace
app.kubernetes.io/instance: {{ .Release.Name }}
{{- end }}

{{- define "millrace.domain" -}}
{{ .Release.Name }}-nodes.{{ .Release.Namespace }}.svc
{{- end }}

{{- define "millrace.voters" -}}
{{- range $pod := until (int .Values.voters) -}}
{{ if $pod }},{{ end }}{{ add1 $pod }}@{{ $.Release.Name }}-{{ $pod }}.{{ include "millrace.domain" $ }}:9093
{{- end -}}
{{- end }}

{{- define "millrace.listeners" -}}
{{ get (.Values.settings | default dict) "listeners" | default "PLAINTEXT://:9092" | toString | nospace }}
{{- end }}

{{- define "millrace.http" -}}
{{ get (.Values.settings | default dict) "http.listeners" | default "0.0.0.0:8083" }}
{{- end }}

{{- define "millrace.scheme" -}}
{{ include "millrace.http" . | hasPrefix "https:" | ternary "HTTPS" "HTTP" }}
{{- end }}

{{- define "millrace.properties" -}}
log.dirs=/var/lib/millrace/data{{ range $disk := untilStep 1 (int .Values.storage.disks) 1 }},/var/lib/millrace-{{ $disk }}/data{{ end }}
controller.quorum.voters={{ include "millrace.voters" . }}
controller.listener.names=CONTROLLER
http.listeners={{ include "millrace.http" . }}
{{- range $key, $value := omit (.Values.settings | default dict) "listeners" "http.listeners" }}
{{- /* JSON keeps a large number from being printed with an exponent. */}}
{{ $key }}={{ kindIs "string" $value | ternary (toString $value) (toJson $value) | replace "\\" "\\\\" | replace "\n" "\\n" }}
{{- end }}
{{- end }}
