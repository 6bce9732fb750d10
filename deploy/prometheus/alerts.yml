# Alerts for Millrace. Severity "page" needs immediate action.
groups:
  - name: millrace
    rules:
      - alert: MillraceDown
        expr: up{job="millrace"} == 0
        for: 1m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} is not responding"
          description: "Check the end of its log, then restart it. Records acknowledged with acks=all are on disk."

      - alert: MillraceDiskFailed
        expr: kafka_log_logmanager_offlinelogdirectorycount > 0
        labels: {severity: page}
        annotations:
          summary: "A disk of {{ $labels.instance }} has failed"
          description: "A data directory is offline. The server log names it and the failure; repair or replace the disk, then restart the server."

      - alert: MillracePartitionsOffline
        expr: max by (job) (kafka_controller_kafkacontroller_offlinepartitionscount) > 0
        for: 1m
        labels: {severity: page}
        annotations:
          summary: "{{ $value }} partitions can be neither read nor written"
          description: "'millrace cluster status' lists them with their replicas. Start one of those nodes."

      - alert: MillraceUnderMinIsr
        expr: kafka_server_replicamanager_underminisrpartitioncount > 0
        for: 1m
        labels: {severity: page}
        annotations:
          summary: "{{ $value }} partitions on {{ $labels.instance }} refuse acks=all"
          description: "Too few replicas are in sync. 'millrace cluster status' shows the nodes to start."

      - alert: MillraceUnderReplicated
        expr: kafka_server_replicamanager_underreplicatedpartitions > 0
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $value }} partitions on {{ $labels.instance }} lack a replica"
          description: "One more failure may stop writes. 'millrace cluster status' shows the node that is down or behind."

      - alert: MillraceIsrFlaps
        expr: rate(kafka_server_replicamanager_isrshrinks_total[5m]) > 0
        for: 30m
        labels: {severity: ticket}
        annotations:
          summary: "Followers of {{ $labels.instance }} keep falling out of sync"
          description: "The leader's log names them. Check their disks and the network."

      - alert: MillraceNoQuorum
        expr: kafka_server_raftmetrics_current_leader < 0
        for: 1m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} reaches no metadata quorum"
          description: "Leaders keep serving, but none is replaced if it fails. Start a majority of the voters, and check their controller ports."

      - alert: MillraceNodeError
        expr: millrace_node_problems{severity="error"} > 0
        for: 1m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} reports {{ $labels.kind }}"
          description: "'millrace doctor' and the node's log describe the problem and its remedy."

      - alert: MillraceNodeWarning
        expr: millrace_node_problems{severity="warning"} > 0
        for: 15m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} reports {{ $labels.kind }}"
          description: "'millrace doctor' and the node's log describe the problem and its remedy."

      - alert: MillraceDiskFull
        expr: millrace_logs_full > 0 or millrace_disk_free_bytes / millrace_disk_size_bytes < 0.05
        labels: {severity: page}
        annotations:
          summary: "The disk of {{ $labels.instance }} is full"
          description: "Reads continue. Delete topics, lower retention.ms or retention.bytes, or enlarge the volume; writes then resume automatically."

      - alert: MillraceScrubFindings
        expr: increase(millrace_scrub_damaged_ranges_total[1h]) > 0 or increase(millrace_scrub_differences_total[1h]) > 0
        labels: {severity: ticket}
        annotations:
          summary: "The scrub has found damaged or differing records on {{ $labels.instance }}"
          description: "The server log says whether they were repaired. Check the disk of {{ $labels.directory }}."

      - alert: MillraceDiskFillsUp
        expr: predict_linear(millrace_disk_free_bytes[6h], 86400) < 0 and millrace_disk_free_bytes / millrace_disk_size_bytes < 0.5
        for: 30m
        labels: {severity: ticket}
        annotations:
          summary: "The disk of {{ $labels.instance }} will be full within a day"
          description: "millrace_topic_size_bytes shows which topics use the space."

      - alert: MillraceUploadsBehind
        expr: max by (instance, topic) (millrace_remote_upload_lag_seconds) > on (instance) group_left millrace_remote_upload_interval_seconds + 600
        for: 5m
        labels: {severity: page}
        annotations:
          summary: "Records of {{ $labels.topic }} have waited {{ $value | humanizeDuration }} for their upload"
          description: "They stay on the disks, which fill up. Check the store, the upload quota and open transactions; 'millrace topic describe' shows the backlog."

      - alert: MillraceRestorePointOld
        expr: millrace_restore_point_age_seconds > millrace_remote_upload_interval_seconds + 600
        for: 5m
        labels: {severity: page}
        annotations:
          summary: "The last complete restore point that {{ $labels.instance }} knows is {{ $value | humanizeDuration }} old"
          description: "A restore would lose the later transactions and group offsets. 'millrace backup now' takes a point, or names the cause."

      - alert: MillraceRemoteStoreErrors
        expr: rate(millrace_remote_request_errors_total[5m]) / rate(millrace_remote_requests_total[5m]) > 0.1
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $value | humanizePercentage }} of the {{ $labels.operation }} requests of {{ $labels.instance }} to the remote store fail"
          description: "The server log has the store's response. Readers of old records wait, and local records are kept."

      - alert: MillraceFlushesSlowly
        expr: histogram_quantile(0.99, sum by (instance, le) (rate(millrace_log_flush_duration_seconds_bucket[5m]))) > 0.5
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: "The p99 flush latency on {{ $labels.instance }} is {{ $value | humanizeDuration }}"
          description: "Producers with acks=all wait for flushes. Look for other processes that write to the same disk."

      - alert: MillraceFailsRequests
        expr: sum by (instance, api, error) (rate(millrace_request_errors_total{error=~"UnknownServerError|KafkaStorageError|CorruptMessage"}[5m])) > 0
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} returns {{ $labels.error }} for {{ $labels.api }}"
          description: "The server log has the cause."

      - alert: MillraceMemoryForClientsRunsOut
        expr: >-
          millrace_queued_requests_bytes / millrace_queued_requests_limit_bytes > 0.8
          or millrace_queued_responses_bytes / millrace_queued_responses_limit_bytes > 0.8
          or process_open_fds{job="millrace"} / millrace_connections_limit > 0.8
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} is close to a connection or buffer limit"
          description: "Raise queued.max.request.bytes, queued.max.response.bytes or the open file limit, or find the client that does not read its responses (--trace-requests)."

      - alert: MillraceCoordinatorFillsUp
        expr: >-
          millrace_coordinator_groups / millrace_coordinator_groups_limit > 0.8
          or millrace_coordinator_member_bytes / millrace_coordinator_member_limit_bytes > 0.8
          or millrace_coordinator_transactional_ids / millrace_coordinator_transactional_ids_limit > 0.8
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} is close to its limit of groups or transactional ids"
          description: "Find the client that uses a new name each time (millrace group list, millrace transaction list), or raise group.coordinator.max.groups or transaction.coordinator.max.ids."

      - alert: ConsumerGroupBehind
        expr: max by (instance, consumergroup, topic) (kafka_consumergroup_lag_seconds) > 300
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.consumergroup }} is {{ $value | humanizeDuration }} behind in {{ $labels.topic }}"
          description: "The group consumes more slowly than the topic is written, or has stopped."

      - alert: ConsumerGroupStuck
        expr: (kafka_consumergroup_lag > 0 unless millrace_group_unread_records == 0) and delta(kafka_consumergroup_current_offset[10m]) == 0 and on (instance, consumergroup) kafka_consumergroup_members > 0
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.consumergroup }} is stalled in {{ $labels.topic }}-{{ $labels.partition }}"
          description: "The group has members and unread records but has committed nothing for ten minutes. The usual cause is a record that it cannot process."

      - alert: TransactionHangs
        expr: millrace_transaction_oldest_seconds > 900
        labels: {severity: ticket}
        annotations:
          summary: "A transaction on {{ $labels.instance }} has been open for {{ $value | humanizeDuration }}"
          description: "The transaction blocks read_committed consumers. millrace transaction list shows it."

      - alert: ConnectorFailed
        expr: millrace_connector_state{state="FAILED"} == 1
        labels: {severity: page}
        annotations:
          summary: "Connector {{ $labels.connector }} has failed"
          description: "millrace connector describe shows the cause. A source's replication slot retains WAL until the connector runs again."

      - alert: ConnectorBehind
        expr: millrace_connector_lag_seconds > 300
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "Connector {{ $labels.connector }} is {{ $value | humanizeDuration }} behind"
          description: "The connector's page in the console shows the lag of each topic."

      - alert: PipelineUnhealthy
        expr: avg_over_time(millrace_pipeline_healthy[5m]) < 0.5
        for: 2m
        labels: {severity: page}
        annotations:
          summary: "Pipeline {{ $labels.pipeline }} does not keep its target equal to its source"
          description: "millrace pipeline status shows the cause, and the command that mends it."

      - alert: WrongResult
        # Every node exports each result. A topic repeats that of its writer, and a pipeline has the alert above.
        expr: max by (kind, name, code) (millrace_wrong_results{kind!~"topic|pipeline"}) > 0
        for: 2m
        labels: {severity: page}
        annotations:
          summary: "The {{ $labels.kind }} {{ $labels.name }} has a wrong result: {{ $labels.code }}"
          description: "millrace doctor shows where it has arisen, the fix, and how to accept it."

      - alert: PipelineBehind
        expr: millrace_pipeline_lag_seconds > 300
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "The target of pipeline {{ $labels.pipeline }} is {{ $value | humanizeDuration }} behind"
          description: "millrace pipeline status shows whether it copies, is paused, or waits for a database."

      - alert: SinkRejectsRecords
        # A dead letter in a task's first seconds is in a new series, which has no increase.
        expr: >-
          increase(millrace_sink_dead_letters_total[15m]) > 0
          or millrace_sink_dead_letters_total > 0 unless millrace_sink_dead_letters_total offset 15m
        labels: {severity: ticket}
        annotations:
          summary: "Sink {{ $labels.connector }} has rejected records, so its target lacks them"
          description: "millrace connector dead-letters shows the cause, and millrace connector replay writes them again."

      - alert: ConnectorMissesChanges
        # The first of a kind is a new series, which has no increase.
        expr: increase(millrace_connector_gaps_total[15m]) > 0 or millrace_connector_gaps_total unless millrace_connector_gaps_total offset 15m
        labels: {severity: page}
        annotations:
          summary: "Changes are missing in the topics of {{ $labels.connector }}: {{ $labels.gap }}"
          description: "With gap.policy=resync the connector takes a new snapshot of the tables. Otherwise see millrace cdc status."

      - alert: SlotFillsDatabaseDisk
        expr: >-
          millrace_connector_safe_wal_bytes < millrace_connector_retained_wal_bytes
          or millrace_connector_retained_wal_bytes > 10 * 1024 * 1024 * 1024
          or on (instance, connector) millrace_connector_wal_status{status=~"unreserved|lost"} == 1
        for: 5m
        labels: {severity: page}
        annotations:
          summary: "The replication slot of {{ $labels.connector }} retains too much WAL"
          description: "millrace cdc status shows the cause: connector lag, or a long-running transaction."
