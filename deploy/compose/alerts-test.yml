# Unit tests of alerts.yml: a healthy node raises no alert, and a failing node raises each one.
rule_files: [alerts.yml]
tests:
  - name: healthy node
    interval: 1m
    input_series:
      - {series: 'up{job="kaiku"}', values: 1x20}
      - {series: 'kaiku_peers_connected', values: 3x20}
      - {series: 'kaiku_data_centres', values: 3x20}
      - {series: 'kaiku_topic_peers{topic="orders"}', values: 2x20}
      - {series: 'kaiku_topic_events_total{event="missed"}', values: 7x20}
      - {series: 'kaiku_ordering_events_total{event="unrecovered"}', values: 7x20}
      - {series: 'kaiku_ordering_events_total{event="repaired"}', values: 0+9x20}
      - {series: 'kaiku_events_total{event="link.lost.overflow"}', values: 7x20}
      - {series: 'kaiku_events_total{event="link.duplicate_key"}', values: 1x20}
      - {series: 'gossipsub_message_rejected_total{topic="orders"}', values: 7x20}
      - {series: 'gossipsub_peers_below{threshold="graylist"}', values: 0x20}
      - {series: 'kaiku_limits_held{limit="peer.connections"}', values: 1x20}
      - {series: 'kaiku_limits_max{limit="peer.connections"}', values: 8x20}
      - {series: 'kaiku_memory_held_bytes', values: 10x20}
      - {series: 'kaiku_memory_max_bytes', values: 100x20}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 15m
        exp_samples: []

  - name: failing node
    interval: 1m
    input_series:
      - {series: 'up{job="kaiku"}', values: 0x20}
      - {series: 'kaiku_peers_connected', values: 0x20}
      - {series: 'kaiku_data_centres', values: 3 2x19}
      - {series: 'kaiku_topic_peers{topic="orders"}', values: 0x20}
      - {series: 'kaiku_topic_events_total{event="missed"}', values: 0+1x20}
      - {series: 'kaiku_ordering_events_total{event="unrecovered"}', values: 0+1x20}
      - {series: 'kaiku_events_total{event="link.lost.overflow"}', values: 0+1x20}
      - {series: 'kaiku_events_total{event="link.duplicate_key"}', values: _x13 1x7}
      - {series: 'gossipsub_message_rejected_total{topic="orders"}', values: 0+1x20}
      - {series: 'gossipsub_peers_below{threshold="graylist"}', values: 1x20}
      - {series: 'kaiku_limits_held{limit="peer.connections"}', values: 7x20}
      - {series: 'kaiku_limits_max{limit="peer.connections"}', values: 8x20}
      - {series: 'kaiku_memory_held_bytes', values: 90x20}
      - {series: 'kaiku_memory_max_bytes', values: 100x20}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 15m
        exp_samples:
          - {labels: '{alertname="KaikuNodeDown"}', value: 1}
          - {labels: '{alertname="KaikuNodeIsolated"}', value: 1}
          - {labels: '{alertname="KaikuDataCentreLost"}', value: 1}
          - {labels: '{alertname="KaikuTopicWithoutPeers"}', value: 1}
          - {labels: '{alertname="KaikuEventsMissed"}', value: 1}
          - {labels: '{alertname="KaikuEventsUnrecovered"}', value: 1}
          - {labels: '{alertname="KaikuSendQueueDrops"}', value: 1}
          - {labels: '{alertname="KaikuDuplicatePeerId"}', value: 1}
          - {labels: '{alertname="KaikuEventsRejected"}', value: 1}
          - {labels: '{alertname="KaikuPeersGraylisted"}', value: 1}
          - {labels: '{alertname="KaikuLimitNearlyReached"}', value: 1}
          - {labels: '{alertname="KaikuBuffersNearlyFull"}', value: 1}

  - name: one loss raises the alert for five minutes, also if its counter is new
    interval: 1m
    input_series:
      - {series: 'kaiku_ordering_events_total{event="unrecovered", instance="us-1", topic="orders"}', values: 0x9 3x10}
      - {series: 'kaiku_ordering_events_total{event="unrecovered", instance="us-1", topic="other"}', values: _x10 3x10}
    alert_rule_test:
      - {alertname: KaikuEventsUnrecovered, eval_time: 9m, exp_alerts: []}
      - alertname: KaikuEventsUnrecovered
        eval_time: 11m
        exp_alerts:
          - exp_labels: {severity: critical, event: unrecovered, instance: us-1, topic: orders}
            exp_annotations: {summary: us-1 could not recover events of orders}
          - exp_labels: {severity: critical, event: unrecovered, instance: us-1, topic: other}
            exp_annotations: {summary: us-1 could not recover events of other}
      - {alertname: KaikuEventsUnrecovered, eval_time: 17m, exp_alerts: []}
