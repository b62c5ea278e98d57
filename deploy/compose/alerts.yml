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

      # Service discovery drops a target instead of reporting it as down. Targets are counted, because a deployment renames
      # them. The median ignores its extra pods, and accepts a lower number after an hour.
      - alert: KaikuNodeDown
        expr: >-
          count by (job) (up{job="kaiku"}) < quantile_over_time(0.5, count by (job) (up{job="kaiku"})[2h:1m])
          or absent(up{job="kaiku"})
        for: 10m
        labels: {severity: critical, cause: disappeared}
        annotations:
          summary: "Nodes have disappeared from the targets of the job {{ $labels.job }}"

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

      # The peer has already confirmed this for 30 seconds.
      - alert: KaikuNetworkSplit
        expr: kaiku_data_centres_unreachable > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} cannot connect to the running peers of another data centre"

      # Working links are counted, because a border node that was replaced leaves a link that stays down. The median
      # ignores the extra links of a deployment, and accepts a lower number after an hour.
      - alert: KaikuBorderLinkDown
        expr: kaiku_border_links{state="up"} < quantile_over_time(0.5, kaiku_border_links{state="up"}[2h])
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has lost a link to a border node in {{ $labels.remote_data_centre }}"

      - alert: KaikuStandbyServing
        expr: kaiku_standby{state="serving"} == 1
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has taken over the role {{ $labels.role }}, which has too few servers"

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

      # These counters can appear with their first event, which increase() alone would miss. A series that was absent
      # therefore counts as new, unless its node could not be scraped at that time and its value has not changed.
      - alert: KaikuEventsUnrecovered
        expr: >-
          increase(kaiku_ordering_events_total{event="unrecovered"}[5m]) > 0
          or (kaiku_ordering_events_total{event="unrecovered"} > 0
          unless kaiku_ordering_events_total{event="unrecovered"} offset 5m
          unless (kaiku_ordering_events_total{event="unrecovered"}
          == last_over_time(kaiku_ordering_events_total{event="unrecovered"}[1d] offset 5m)
          unless on (job, instance) up offset 5m == 1))
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} could not recover events of {{ $labels.topic }}"

      - alert: KaikuSendQueueDrops
        expr: >-
          increase(kaiku_events_total{event=~"link.lost.(overflow|expired)"}[5m]) > 0
          or (kaiku_events_total{event=~"link.lost.(overflow|expired)"} > 0
          unless kaiku_events_total{event=~"link.lost.(overflow|expired)"} offset 5m
          unless (kaiku_events_total{event=~"link.lost.(overflow|expired)"}
          == last_over_time(kaiku_events_total{event=~"link.lost.(overflow|expired)"}[1d] offset 5m)
          unless on (job, instance) up offset 5m == 1))
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} dropped messages from a send queue"

      - alert: KaikuDuplicatePeerId
        expr: >-
          increase(kaiku_events_total{event="link.duplicate_key"}[5m]) > 0
          or (kaiku_events_total{event="link.duplicate_key"} > 0
          unless kaiku_events_total{event="link.duplicate_key"} offset 5m
          unless (kaiku_events_total{event="link.duplicate_key"}
          == last_over_time(kaiku_events_total{event="link.duplicate_key"}[1d] offset 5m)
          unless on (job, instance) up offset 5m == 1))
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

  # Each keeper of a topic reports all its subscriptions, so their alerts are merged.
  - name: kaiku-durable
    rules:
      - alert: KaikuSubscriptionLagGrowing
        expr: >-
          max by (topic, subscription) (kaiku_subscription_lag > 1000 and deriv(kaiku_subscription_lag[5m]) > 0
          and kaiku_subscription_oldest_age_seconds > 60)
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The subscription {{ $labels.subscription }} of {{ $labels.topic }} keeps falling behind"

      - alert: KaikuSubscriptionStalled
        expr: max by (topic, subscription) (kaiku_subscription_stalled) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The subscription {{ $labels.subscription }} of {{ $labels.topic }} is stalled; `kaiku subscription show` names the cause"

      - alert: KaikuSubscriptionDelayed
        expr: max by (topic, subscription) (kaiku_subscription_oldest_age_seconds) > 900
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The subscription {{ $labels.subscription }} of {{ $labels.topic }} has an unhandled event that is over 15 minutes old"

      - alert: KaikuSubscriptionNearRetention
        expr: >-
          max by (topic, subscription) (kaiku_subscription_oldest_age_seconds
          / ignoring (subscription) group_left kaiku_keeper_retention_seconds) > 0.8
          unless on (topic) min by (topic) (kaiku_keeper_keeps_needed) == 1
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "Events of {{ $labels.topic }} will soon be deleted, although the subscription {{ $labels.subscription }} has not handled them"

      - alert: KaikuSpaceHeldBack
        expr: max by (topic, kind, holder) (kaiku_keeper_held_back_seconds) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Old events of {{ $labels.topic }} cannot be deleted because of {{ $labels.holder }} ({{ $labels.kind }}); `kaiku topics status` names the remedy"

      - alert: KaikuDeadLetters
        expr: >-
          max by (topic) (increase(kaiku_keeper_acknowledged_total{topic=~".+[.]dead"}[15m]) > 0
          or (kaiku_keeper_acknowledged_total{topic=~".+[.]dead"} > 0
          unless kaiku_keeper_acknowledged_total{topic=~".+[.]dead"} offset 15m
          unless (kaiku_keeper_acknowledged_total{topic=~".+[.]dead"}
          == last_over_time(kaiku_keeper_acknowledged_total{topic=~".+[.]dead"}[1d] offset 15m)
          unless on (job, instance) up offset 15m == 1)))
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.topic }} has new dead letters"

      # A single sample can catch events in transit.
      - alert: KaikuEventsUnavailable
        expr: min_over_time(kaiku_keeper_unavailable[2m]) > 0
        for: 3m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} finds no copy of some events of {{ $labels.topic }}, so their streams wait"

      # The keepers learn of each other's copies with a delay, so the last seconds of events do not count. In a group, only
      # the leader acknowledges. Imports are not acknowledged, so replicated topics rely on the alerts of their groups.
      - alert: KaikuEventsUnderReplicated
        expr: >-
          kaiku_keeper_under_replicated > 0 unless kaiku_keeper_under_replicated
          <= on (topic) group_left 5 * max by (topic) (rate(kaiku_keeper_acknowledged_total[2m]))
          unless on (topic) kaiku_site_lag
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} holds events of {{ $labels.topic }} that have too few copies"

      # The leader of each site reports what the other sites lack of its events.
      - alert: KaikuSiteBehind
        expr: max by (topic, site) (kaiku_site_oldest_age_seconds > 300 or kaiku_site_problem > 0)
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The site {{ $labels.site }} does not keep up with {{ $labels.topic }}; `kaiku topics status` names the cause"

      - alert: KaikuSiteNearRetention
        expr: >-
          max by (topic, site) (kaiku_site_oldest_age_seconds / ignoring (site) group_left kaiku_keeper_retention_seconds) > 0.5
          unless on (topic) min by (topic) (kaiku_keeper_keeps_needed) == 1
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "Events of {{ $labels.topic }} will soon be deleted, although the site {{ $labels.site }} has not imported them"

      - alert: KaikuKeeperOutOfTouch
        expr: max by (instance) (1 - kaiku_keeper_up_to_date) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} does not hear from all other keepers"

      # A keeper with a full disk tries again every few seconds, so the gauge flickers.
      - alert: KaikuStoreFull
        expr: max_over_time(kaiku_keeper_refusing{reason=~"disk_full|size_limit"}[5m]) > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} refuses events of {{ $labels.topic }}: {{ $labels.reason }}"

      - alert: KaikuTopicLimitNearlyReached
        expr: max by (topic, limit) (kaiku_keeper_limit_used / kaiku_keeper_limit_max) >= 0.8
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.topic }} uses {{ $value | humanizePercentage }} of its limit {{ $labels.limit }}"

      # KaikuStoreFull covers the size.
      - alert: KaikuTopicLimitReached
        expr: max by (topic, limit) (max_over_time(kaiku_keeper_limit_used{limit!="size"}[5m]) / kaiku_keeper_limit_max) >= 1
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.topic }} has reached its limit {{ $labels.limit }}"

      - alert: KaikuKeeperClockDiffers
        expr: max by (instance) (abs(kaiku_keeper_clock_lead_seconds)) >= 7200
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "The clock of {{ $labels.instance }} has jumped, or its expiry is catching up after an outage"

      # The alert outlasts the restart that a liveness probe causes.
      - alert: KaikuStoreFailed
        expr: max by (instance) (max_over_time(kaiku_keeper_refusing{reason="store_failed"}[15m])) > 0
        labels: {severity: critical}
        annotations:
          summary: "The event store of {{ $labels.instance }} has failed"

      - alert: KaikuStoreDamaged
        expr: >-
          increase(kaiku_events_total{event="store.damaged"}[15m]) > 0
          or (kaiku_events_total{event="store.damaged"} > 0
          unless kaiku_events_total{event="store.damaged"} offset 15m
          unless (kaiku_events_total{event="store.damaged"}
          == last_over_time(kaiku_events_total{event="store.damaged"}[1d] offset 15m)
          unless on (job, instance) up offset 15m == 1))
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} found damaged or missing events in a store"

  - name: kaiku-keeper-groups
    rules:
      # A keeper of release 1.2 needs no group for topics with publisher order.
      - alert: KaikuGroupWithoutLeader
        expr: >-
          kaiku_keeper_group_has_leader == 0
          unless (kaiku_keeper_group_members == 0 and on (instance) kaiku_keeper_events)
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has no leader: it reaches no majority of its keeper group, or is not in one yet"

      - alert: KaikuGroupIncomplete
        expr: kaiku_keeper_group_present < kaiku_keeper_group_planned
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} lacks a working member of its keeper group; `kaiku group status` names it"

      # A rolling restart of seven members changes the leader up to eight times.
      - alert: KaikuGroupLeaderUnstable
        expr: changes(kaiku_keeper_group_term[30m]) > 10
        labels: {severity: warning}
        annotations:
          summary: "The keeper group of {{ $labels.instance }} keeps changing its leader"

      - alert: KaikuKeeperHalted
        expr: kaiku_keeper_halted > 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} cannot serve its ordered topics; its log names the cause"

      # The gauge counts from the keeper's start, and the alert outlasts a restart.
      - alert: KaikuEventsLost
        expr: max_over_time(kaiku_keeper_losses[15m]) > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} reports that acknowledged events may be lost; save the keepers' data before you wipe any"

      # The share suits certificates of an hour as well as of a year. Issuers renew at a third or a half.
      - alert: KaikuCertificateExpiring
        expr: kaiku_certificate_remaining_seconds < 0.15 * kaiku_certificate_lifetime_seconds
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The {{ $labels.certificate }} certificate of {{ $labels.instance }} expires in {{ $value | humanizeDuration }}"

      - alert: KaikuNetworkOpen
        expr: count by (job) (kaiku_policy_admits_anyone == 1)
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} peers admit hosts without a ticket"

      - alert: KaikuPolicySignerExpired
        expr: count by (job) (kaiku_policy_signer_remaining_seconds == 0 and kaiku_policy_version > 0)
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "The certificate that signed the policy of {{ $value }} peers has expired or is no longer trusted"

      - alert: KaikuPolicyOutdated
        expr: kaiku_policy_version == 0 or kaiku_policy_version < on (job) group_left max by (job) (kaiku_policy_version)
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has no policy, or an older one than other peers"
