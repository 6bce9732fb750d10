apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ .Release.Name }}
  labels: {{- include "millrace.labels" . | nindent 4 }}
data:
  server.properties: |
    {{- include "millrace.properties" . | nindent 4 }}
  # Adds the settings that differ between the pods, and runs millrace with the arguments.
  start.sh: |
    export KAFKA_NODE_ID=$((${POD_NAME##*-} + 1))
    unset MILLRACE_HTTP_LISTENERS # the image's value would override the file's
    {{- $listeners := include "millrace.listeners" . }}
    {{- if not (get (.Values.settings | default dict) "advertised.listeners") }}
    {{- $host := printf "://$POD_NAME.%s:" (include "millrace.domain" .) }}
    export KAFKA_ADVERTISED_LISTENERS={{ regexReplaceAllLiteral "://[0.]*:" $listeners $host }}
    {{- end }}
    if [ "$KAFKA_NODE_ID" -le {{ .Values.voters }} ]; then
      export KAFKA_PROCESS_ROLES=broker,controller KAFKA_LISTENERS={{ $listeners }},CONTROLLER://:9093
    else
      export KAFKA_PROCESS_ROLES=broker KAFKA_LISTENERS={{ $listeners }}
    fi
    exec millrace "$@"
