# Prometheus alerting rules for Kaiku. Test a change with:
#   promtool test rules alerts-test.yml
groups:
  - name: kaiku
    rules:
      - alert: KaikuNodeDown
        expr: up{job="kaiku"} == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} cannot be scraped"

      - alert: KaikuNodeIsolated
        expr: kaiku_peers_connected == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has no connected peer"

      - alert: KaikuDataCentreLost
        expr: kaiku_data_centres < max_over_time(kaiku_data_centres[1h])
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} reaches fewer data centres than in the last hour"

      - alert: KaikuTopicWithoutPeers
        expr: kaiku_topic_peers == 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "No peer of {{ $labels.instance }} subscribes to {{ $labels.topic }}"

      - alert: KaikuEventsMissed
        expr: increase(kaiku_topic_events_total{event="missed"}[5m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "Subscribers of {{ $labels.topic }} on {{ $labels.instance }} missed events"

      # These counters can appear with their first event, which increase() alone would miss.
      - alert: KaikuEventsUnrecovered
        expr: >-
          increase(kaiku_ordering_events_total{event="unrecovered"}[5m]) > 0
          or (kaiku_ordering_events_total{event="unrecovered"} > 0
          unless kaiku_ordering_events_total{event="unrecovered"} offset 5m)
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} could not recover events of {{ $labels.topic }}"

      - alert: KaikuSendQueueDrops
        expr: >-
          increase(kaiku_events_total{event=~"link.lost.(overflow|expired)"}[5m]) > 0
          or (kaiku_events_total{event=~"link.lost.(overflow|expired)"} > 0
          unless kaiku_events_total{event=~"link.lost.(overflow|expired)"} offset 5m)
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} dropped messages from a send queue"

      - alert: KaikuDuplicatePeerId
        expr: >-
          increase(kaiku_events_total{event="link.duplicate_key"}[5m]) > 0
          or (kaiku_events_total{event="link.duplicate_key"} > 0
          unless kaiku_events_total{event="link.duplicate_key"} offset 5m)
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} saw two processes with the same key"

      - alert: KaikuEventsRejected
        expr: rate(gossipsub_message_rejected_total[5m]) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} keeps rejecting events of {{ $labels.topic }}"

      - alert: KaikuPeersGraylisted
        expr: gossipsub_peers_below{threshold="graylist"} > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} ignores peers because of their score"

      - alert: KaikuLimitNearlyReached
        expr: kaiku_limits_held / kaiku_limits_max > 0.8
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The limit {{ $labels.limit }} of {{ $labels.instance }} is over 80 % full"

      - alert: KaikuBuffersNearlyFull
        expr: kaiku_memory_held_bytes / kaiku_memory_max_bytes > 0.8
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The connection buffers of {{ $labels.instance }} are over 80 % full"
