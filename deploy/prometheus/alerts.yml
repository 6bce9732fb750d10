# What somebody should look at, and what to do then. "page" can't wait for the morning.
groups:
  - name: millrace
    rules:
      - alert: MillraceDown
        expr: up{job="millrace"} == 0
        for: 1m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} does not answer"
          description: "See the end of its log, then start it again: what was acknowledged is on the disk."

      - alert: MillraceDiskFailed
        expr: kafka_log_logmanager_offlinelogdirectorycount > 0 or kafka_controller_kafkacontroller_offlinepartitionscount > 0
        labels: {severity: page}
        annotations:
          summary: "A disk of {{ $labels.instance }} has failed"
          description: "Nothing is acknowledged that can't be stored. GET /readyz tells what has failed: mend the disk, then restart."

      - alert: MillraceDiskFull
        expr: millrace_logs_full > 0 or millrace_disk_free_bytes / millrace_disk_size_bytes < 0.05
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} has no room for records"
          description: "Reading goes on. Delete topics, lower retention.ms or retention.bytes, or enlarge the volume; writing then goes on by itself."

      - alert: MillraceDiskFillsUp
        expr: predict_linear(millrace_disk_free_bytes[6h], 86400) < 0 and millrace_disk_free_bytes / millrace_disk_size_bytes < 0.5
        for: 30m
        labels: {severity: ticket}
        annotations:
          summary: "The disk of {{ $labels.instance }} will be full within a day"
          description: "kafka_log_log_size tells which topics take the room."

      - alert: MillraceFlushesSlowly
        expr: histogram_quantile(0.99, sum by (instance, le) (rate(millrace_log_flush_duration_seconds_bucket[5m]))) > 0.5
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: "One flush in a hundred takes {{ $value | humanizeDuration }} on {{ $labels.instance }}"
          description: "Producers with acks=all wait for it. Look for others who write to the same disk."

      - alert: MillraceFailsRequests
        expr: sum by (instance, api, error) (rate(millrace_request_errors_total{error=~"UnknownServerError|KafkaStorageError|CorruptMessage"}[5m])) > 0
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} answers {{ $labels.api }} with {{ $labels.error }}"
          description: "The log says why."

      - alert: MillraceMemoryForClientsRunsOut
        expr: >-
          millrace_queued_requests_bytes / millrace_queued_requests_limit_bytes > 0.8
          or millrace_queued_responses_bytes / millrace_queued_responses_limit_bytes > 0.8
          or process_open_fds{job="millrace"} / millrace_connections_limit > 0.8
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} soon disconnects clients"
          description: "Raise queued.max.request.bytes, queued.max.response.bytes or the limit of open files, or find the client that does not take its answers (--trace-requests)."

      - alert: MillraceCoordinatorFillsUp
        expr: >-
          millrace_coordinator_groups / millrace_coordinator_groups_limit > 0.8
          or millrace_coordinator_member_bytes / millrace_coordinator_member_limit_bytes > 0.8
          or millrace_coordinator_transactional_ids / millrace_coordinator_transactional_ids_limit > 0.8
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} soon refuses new groups or transactional ids"
          description: "Find the client that makes up a new name each time (millrace group list, millrace transaction list), or raise group.coordinator.max.groups or transaction.coordinator.max.ids."

      - alert: ConsumerGroupBehind
        expr: max by (instance, consumergroup, topic) (kafka_consumergroup_lag_seconds) > 300
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.consumergroup }} is {{ $value | humanizeDuration }} behind in {{ $labels.topic }}"
          description: "It reads more slowly than others write, or not at all."

      - alert: ConsumerGroupStuck
        expr: kafka_consumergroup_lag > 0 and delta(kafka_consumergroup_current_offset[10m]) == 0 and on (instance, consumergroup) kafka_consumergroup_members > 0
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.consumergroup }} stands still in {{ $labels.topic }}-{{ $labels.partition }}"
          description: "It has members, and has committed nothing for ten minutes although there are records: most often one that it can't process."

      - alert: TransactionHangs
        expr: millrace_transaction_oldest_seconds > 900
        labels: {severity: ticket}
        annotations:
          summary: "A transaction on {{ $labels.instance }} has been open for {{ $value | humanizeDuration }}"
          description: "Consumers with read_committed wait behind it: kafka-transactions.sh find-hanging names it."

      - alert: ConnectorFailed
        expr: millrace_connector_state{state="FAILED"} == 1
        labels: {severity: page}
        annotations:
          summary: "Connector {{ $labels.connector }} has failed"
          description: "millrace cdc status says why. Its slot makes the database keep its log until it runs again."

      - alert: ConnectorBehind
        expr: millrace_connector_lag_seconds > 300
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "Connector {{ $labels.connector }} is {{ $value | humanizeDuration }} behind its database"
          description: "millrace cdc status shows which topics wait."

      - alert: ConnectorMissesChanges
        # The first of a kind is a new series, which has no increase.
        expr: increase(millrace_connector_gaps_total[15m]) > 0 or millrace_connector_gaps_total unless millrace_connector_gaps_total offset 15m
        labels: {severity: page}
        annotations:
          summary: "Changes are missing in the topics of {{ $labels.connector }}: {{ $labels.gap }}"
          description: "With gap.policy=resync the tables are read again; else that is for you to decide."

      - alert: SlotFillsDatabaseDisk
        expr: >-
          millrace_connector_safe_wal_bytes < millrace_connector_retained_wal_bytes
          or millrace_connector_retained_wal_bytes > 10 * 1024 * 1024 * 1024
          or on (instance, connector) millrace_connector_wal_status{status=~"unreserved|lost"} == 1
        for: 5m
        labels: {severity: page}
        annotations:
          summary: "The database keeps its log for {{ $labels.connector }}, and soon can't"
          description: "millrace cdc status says what holds it: a connector that is behind, or a transaction that somebody has left open."
