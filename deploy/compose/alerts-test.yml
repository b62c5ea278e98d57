# Unit tests of alerts.yml: a healthy node raises no alert, and a failing node raises each one.
rule_files: [alerts.yml]
tests:
  - name: healthy node
    interval: 1m
    input_series:
      - {series: 'up{job="kaiku"}', values: 1x20}
      - {series: 'kaiku_peers_connected', values: 3x20}
      - {series: 'kaiku_data_centres', values: 3x20}
      - {series: 'kaiku_data_centres_unreachable', values: 0x20}
      # A deployment has replaced a border node.
      - {series: 'kaiku_border_links{state="up"}', values: 2x9 3 3 2x8}
      - {series: 'kaiku_border_links{state="down"}', values: 0x11 1x8}
      - {series: 'kaiku_standby{role="relay", state="ready"}', values: 1x20}
      - {series: 'kaiku_standby{role="relay", state="serving"}', values: 0x20}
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
      - {series: 'kaiku_data_centres_unreachable', values: 0x14 1x5}
      - {series: 'kaiku_border_links{state="up"}', values: 2x11 1x8}
      - {series: 'kaiku_standby{role="relay", state="serving"}', values: 1x20}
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
          - {labels: '{alertname="KaikuNetworkSplit"}', value: 1}
          - {labels: '{alertname="KaikuBorderLinkDown"}', value: 1}
          - {labels: '{alertname="KaikuStandbyServing"}', value: 1}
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

  - name: healthy keeper under load, with a subscription that catches up
    interval: 1m
    input_series:
      - {series: 'up{job="kaiku"}', values: 1x30}
      - {series: 'kaiku_keeper_acknowledged_total{topic="orders"}', values: 0+600000x30}
      - {series: 'kaiku_keeper_acknowledged_total{topic="orders.dead"}', values: 7x30}
      - {series: 'kaiku_keeper_retention_seconds{topic="orders"}', values: 3600x30}
      - {series: 'kaiku_keeper_unavailable{topic="orders"}', values: 0x19 50 0 50 0 50 50 0x5}
      - {series: 'kaiku_keeper_under_replicated{topic="orders"}', values: 5000x30}
      - {series: 'kaiku_keeper_up_to_date{topic="orders"}', values: 1x30}
      - {series: 'kaiku_site_oldest_age_seconds{topic="orders", site="us"}', values: 0x20 60 120 180 1x7}
      - {series: 'kaiku_site_problem{topic="orders", site="us"}', values: 0x20 1x2 0x7}
      - {series: 'kaiku_keeper_refusing{topic="orders", reason="disk_full"}', values: 0x30}
      - {series: 'kaiku_keeper_refusing{topic="old", reason="retired"}', values: 1x30}
      - {series: 'kaiku_events_total{event="store.damaged"}', values: 1x30}
      - {series: 'kaiku_subscription_lag{topic="orders", subscription="live"}', values: 2000+10x30}
      - {series: 'kaiku_subscription_oldest_age_seconds{topic="orders", subscription="live"}', values: 1x30}
      - {series: 'kaiku_subscription_lag{topic="orders", subscription="late"}', values: 90000-1000x30}
      - {series: 'kaiku_subscription_oldest_age_seconds{topic="orders", subscription="late"}', values: 800-10x30}
      - {series: 'kaiku_subscription_stalled{topic="orders", subscription="live"}', values: 0x22 1x3 0x4}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 25m
        exp_samples: []

  - name: failing keepers raise one alert for each subscription
    interval: 1m
    input_series:
      - {series: 'up{job="kaiku"}', values: 1x30}
      - {series: 'kaiku_keeper_acknowledged_total{topic="orders"}', values: 0+60x30}
      - {series: 'kaiku_keeper_acknowledged_total{topic="orders.dead"}', values: _x20 1x10}
      - {series: 'kaiku_keeper_unavailable{topic="orders"}', values: 1x30}
      - {series: 'kaiku_keeper_under_replicated{topic="orders"}', values: 0+60x30}
      - {series: 'kaiku_keeper_up_to_date{topic="orders"}', values: 0x30}
      - {series: 'kaiku_site_oldest_age_seconds{instance="a", topic="orders", site="us"}', values: 2000+60x30}
      - {series: 'kaiku_site_oldest_age_seconds{instance="b", topic="orders", site="us"}', values: 0x30}
      - {series: 'kaiku_site_problem{instance="a", topic="orders", site="ap"}', values: 1x30}
      - {series: 'kaiku_keeper_refusing{topic="orders", reason="disk_full"}', values: 0x22 1 0x7}
      - {series: 'kaiku_keeper_refusing{topic="orders", reason="store_failed"}', values: 0x15 1 0x14}
      - {series: 'kaiku_events_total{event="store.damaged"}', values: _x20 1x10}
      - {series: 'kaiku_keeper_retention_seconds{instance="a", topic="orders"}', values: 3600x30}
      - {series: 'kaiku_keeper_retention_seconds{instance="b", topic="orders"}', values: 3600x30}
      - {series: 'kaiku_subscription_lag{instance="a", topic="orders", subscription="billing"}', values: 0+500x30}
      - {series: 'kaiku_subscription_lag{instance="b", topic="orders", subscription="billing"}', values: 0+500x30}
      - {series: 'kaiku_subscription_oldest_age_seconds{instance="a", topic="orders", subscription="billing"}', values: 2000+60x30}
      - {series: 'kaiku_subscription_oldest_age_seconds{instance="b", topic="orders", subscription="billing"}', values: 2000+60x30}
      - {series: 'kaiku_subscription_stalled{instance="a", topic="orders", subscription="billing"}', values: 1x30}
      - {series: 'kaiku_subscription_stalled{instance="b", topic="orders", subscription="billing"}', values: 1x30}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 25m
        exp_samples:
          - {labels: '{alertname="KaikuSubscriptionLagGrowing"}', value: 1}
          - {labels: '{alertname="KaikuSubscriptionStalled"}', value: 1}
          - {labels: '{alertname="KaikuSubscriptionDelayed"}', value: 1}
          - {labels: '{alertname="KaikuSubscriptionNearRetention"}', value: 1}
          - {labels: '{alertname="KaikuDeadLetters"}', value: 1}
          - {labels: '{alertname="KaikuEventsUnavailable"}', value: 1}
          - {labels: '{alertname="KaikuEventsUnderReplicated"}', value: 1}
          - {labels: '{alertname="KaikuSiteBehind"}', value: 2}
          - {labels: '{alertname="KaikuSiteNearRetention"}', value: 1}
          - {labels: '{alertname="KaikuKeeperOutOfTouch"}', value: 1}
          - {labels: '{alertname="KaikuStoreFull"}', value: 1}
          - {labels: '{alertname="KaikuStoreFailed"}', value: 1}
          - {labels: '{alertname="KaikuStoreDamaged"}', value: 1}

  - name: events that are kept while they are needed raise the alert that names their holder, and none of a loss
    interval: 1m
    input_series:
      - {series: 'kaiku_keeper_retention_seconds{topic="orders", instance="a"}', values: 604800x20}
      - {series: 'kaiku_keeper_keeps_needed{topic="orders", instance="a"}', values: 1x20}
      - {series: 'kaiku_subscription_oldest_age_seconds{topic="orders", subscription="billing", instance="a"}', values: 700000x20}
      - {series: 'kaiku_site_oldest_age_seconds{topic="orders", site="us", instance="a"}', values: 700000x20}
      - {series: 'kaiku_keeper_held_back_seconds{topic="orders", kind="subscription", holder="billing", instance="a"}', values: 700000x20}
    promql_expr_test:
      - expr: count by (alertname, holder) (ALERTS{alertstate="firing", alertname=~".*(NearRetention|HeldBack)"})
        eval_time: 15m
        exp_samples:
          - {labels: '{alertname="KaikuSpaceHeldBack", holder="billing"}', value: 1}

  - name: a failed scrape raises no alert for old events
    interval: 1m
    input_series:
      - {series: 'up{job="kaiku", instance="a"}', values: 1x29 0 1x30}
      - {series: 'kaiku_ordering_events_total{event="unrecovered", job="kaiku", instance="a"}', values: 3x29 stale 3x30}
      - {series: 'kaiku_events_total{event="link.lost.overflow", job="kaiku", instance="a"}', values: 3x29 stale 3x30}
      - {series: 'kaiku_events_total{event="link.duplicate_key", job="kaiku", instance="a"}', values: 3x29 stale 3x30}
      - {series: 'kaiku_events_total{event="store.damaged", job="kaiku", instance="a"}', values: 3x29 stale 3x30}
      - {series: 'kaiku_keeper_acknowledged_total{topic="orders.dead", job="kaiku", instance="a"}', values: 3x29 stale 3x30}
    promql_expr_test:
      - expr: count by (alertname) (last_over_time(ALERTS{alertstate="firing"}[30m]))
        eval_time: 55m
        exp_samples: []

  - name: events during a long gap in the scrapes raise their alerts
    interval: 1m
    input_series:
      - {series: 'up{job="kaiku", instance="a"}', values: 1x19 0x19 1x20}
      - {series: 'kaiku_ordering_events_total{event="unrecovered", job="kaiku", instance="a"}', values: 3x19 stale _x19 4x20}
      - {series: 'kaiku_events_total{event="link.lost.overflow", job="kaiku", instance="a"}', values: 3x19 stale _x19 4x20}
      - {series: 'kaiku_events_total{event="link.duplicate_key", job="kaiku", instance="a"}', values: 3x19 stale _x19 4x20}
      - {series: 'kaiku_events_total{event="store.damaged", job="kaiku", instance="a"}', values: 3x19 stale _x19 4x20}
      - {series: 'kaiku_keeper_acknowledged_total{topic="orders.dead", job="kaiku", instance="a"}', values: 3x19 stale _x19 4x20}
    promql_expr_test:
      - expr: count by (alertname) (last_over_time(ALERTS{alertstate="firing"}[30m]))
        eval_time: 55m
        exp_samples:
          - {labels: '{alertname="KaikuEventsUnrecovered"}', value: 1}
          - {labels: '{alertname="KaikuSendQueueDrops"}', value: 1}
          - {labels: '{alertname="KaikuDuplicatePeerId"}', value: 1}
          - {labels: '{alertname="KaikuStoreDamaged"}', value: 1}
          - {labels: '{alertname="KaikuDeadLetters"}', value: 1}
          - {labels: '{alertname="KaikuNodeDown"}', value: 1}

  - name: a counter that returns to its old value after a restart raises its alert
    interval: 1m
    input_series:
      - {series: 'up{job="kaiku", instance="a"}', values: 1x60}
      - {series: 'kaiku_ordering_events_total{event="unrecovered", job="kaiku", instance="a"}', values: 1x19 stale _x19 1x20}
      - {series: 'kaiku_events_total{event="link.lost.overflow", job="kaiku", instance="a"}', values: 1x19 stale _x19 1x20}
      - {series: 'kaiku_events_total{event="link.duplicate_key", job="kaiku", instance="a"}', values: 1x19 stale _x19 1x20}
      - {series: 'kaiku_events_total{event="store.damaged", job="kaiku", instance="a"}', values: 1x19 stale _x19 1x20}
      - {series: 'kaiku_keeper_acknowledged_total{topic="orders.dead", job="kaiku", instance="a"}', values: 1x19 stale _x19 1x20}
    promql_expr_test:
      - expr: count by (alertname) (last_over_time(ALERTS{alertstate="firing"}[30m]))
        eval_time: 55m
        exp_samples:
          - {labels: '{alertname="KaikuEventsUnrecovered"}', value: 1}
          - {labels: '{alertname="KaikuSendQueueDrops"}', value: 1}
          - {labels: '{alertname="KaikuDuplicatePeerId"}', value: 1}
          - {labels: '{alertname="KaikuStoreDamaged"}', value: 1}
          - {labels: '{alertname="KaikuDeadLetters"}', value: 1}

  - name: a target that disappears is down
    interval: 1m
    input_series:
      - {series: 'up{job="kaiku", instance="a"}', values: 1x60}
      - {series: 'up{job="kaiku", instance="b"}', values: 1x29 stale}
    promql_expr_test:
      - expr: count by (alertname) (last_over_time(ALERTS{alertstate="firing"}[30m]))
        eval_time: 55m
        exp_samples:
          - {labels: '{alertname="KaikuNodeDown"}', value: 1}

  - name: the last target stays down after it has disappeared
    interval: 1m
    input_series:
      - {series: 'up{job="kaiku", instance="a"}', values: 1x29 stale}
    promql_expr_test:
      - expr: count by (alertname) (last_over_time(ALERTS{alertstate="firing"}[30m]))
        eval_time: 4h
        exp_samples:
          - {labels: '{alertname="KaikuNodeDown"}', value: 1}

  - name: targets that a deployment replaces are not down
    interval: 1m
    input_series:
      - {series: 'up{job="kaiku", instance="a"}', values: 1x29 stale}
      - {series: 'up{job="kaiku", instance="b"}', values: _x33 1x30}
      - {series: 'up{job="kaiku", instance="c"}', values: 1x39 stale}
      - {series: 'up{job="kaiku", instance="d"}', values: _x36 1x30}
    promql_expr_test:
      - expr: count by (alertname) (last_over_time(ALERTS{alertstate="firing"}[30m]))
        eval_time: 55m
        exp_samples: []

  - name: a limit below 80 % and a short outage raise no alert
    interval: 1m
    input_series:
      - {series: 'up{job="kaiku", instance="a"}', values: 1x60}
      - {series: 'kaiku_keeper_clock_lead_seconds', values: 900x60}
      - {series: 'kaiku_keeper_limit_used{topic="orders", limit="streams"}', values: 6500x60}
      - {series: 'kaiku_keeper_limit_max{topic="orders", limit="streams"}', values: 8192x60}
    promql_expr_test:
      - expr: count by (alertname) (last_over_time(ALERTS{alertstate="firing"}[30m]))
        eval_time: 55m
        exp_samples: []

  - name: a limit at 80 % and a wrong clock raise warnings
    interval: 1m
    input_series:
      - {series: 'up{job="kaiku", instance="a"}', values: 1x60}
      - {series: 'kaiku_keeper_clock_lead_seconds', values: -86400x60}
      - {series: 'kaiku_keeper_limit_used{topic="orders", limit="streams"}', values: 6554x60}
      - {series: 'kaiku_keeper_limit_max{topic="orders", limit="streams"}', values: 8192x60}
    promql_expr_test:
      - expr: count by (alertname) (last_over_time(ALERTS{alertstate="firing"}[30m]))
        eval_time: 55m
        exp_samples:
          - {labels: '{alertname="KaikuTopicLimitNearlyReached"}', value: 1}
          - {labels: '{alertname="KaikuKeeperClockDiffers"}', value: 1}

  - name: a limit that is reached is critical
    interval: 1m
    input_series:
      - {series: 'up{job="kaiku", instance="a"}', values: 1x60}
      - {series: 'kaiku_keeper_limit_used{topic="orders", limit="streams"}', values: 8192x60}
      - {series: 'kaiku_keeper_limit_max{topic="orders", limit="streams"}', values: 8192x60}
    promql_expr_test:
      - expr: count by (alertname) (last_over_time(ALERTS{alertstate="firing", severity="critical"}[30m]))
        eval_time: 55m
        exp_samples:
          - {labels: '{alertname="KaikuTopicLimitReached"}', value: 1}

  - name: a rolling restart of a busy group, and a keeper that needs none, raise no alert
    interval: 1m
    input_series:
      - {series: 'up{job="kaiku", instance="a"}', values: 1x60}
      - {series: 'kaiku_keeper_group_has_leader{instance="a"}', values: 1x39 0 1x20}
      - {series: 'kaiku_keeper_group_members{instance="a"}', values: 3x60}
      - {series: 'kaiku_keeper_group_planned{instance="a"}', values: 3x60}
      - {series: 'kaiku_keeper_group_present{instance="a"}', values: 3x38 2x4 3x20}
      - {series: 'kaiku_keeper_group_term{instance="a"}', values: 1x38 2 0 3 4 5x20}
      - {series: 'kaiku_keeper_under_replicated{instance="a", topic="orders"}', values: 100x60}
      - {series: 'kaiku_keeper_acknowledged_total{instance="a", topic="orders"}', values: 0x60}
      - {series: 'kaiku_keeper_acknowledged_total{instance="c", topic="orders"}', values: 0+6000x60}
      - {series: 'kaiku_keeper_under_replicated{instance="a", topic="imported"}', values: 100x60}
      - {series: 'kaiku_site_lag{instance="c", topic="imported", site="us"}', values: 0x60}
      - {series: 'kaiku_keeper_group_has_leader{instance="b"}', values: 0x60}
      - {series: 'kaiku_keeper_group_members{instance="b"}', values: 0x60}
      - {series: 'kaiku_keeper_events{instance="b"}', values: 0x60}
    promql_expr_test:
      - expr: count by (alertname) (last_over_time(ALERTS{alertstate="firing"}[30m]))
        eval_time: 55m
        exp_samples: []

  - name: a lost majority and a group that was never founded have no leader
    interval: 1m
    input_series:
      - {series: 'up{job="kaiku", instance="a"}', values: 1x60}
      - {series: 'kaiku_keeper_group_has_leader{instance="a"}', values: 1x30 0x30}
      - {series: 'kaiku_keeper_group_members{instance="a"}', values: 3x60}
      - {series: 'kaiku_keeper_group_planned{instance="a"}', values: 3x60}
      - {series: 'kaiku_keeper_group_present{instance="a"}', values: 3x30 1x30}
      - {series: 'kaiku_keeper_events{instance="a"}', values: 5x60}
      - {series: 'kaiku_keeper_group_has_leader{instance="b"}', values: 0x60}
      - {series: 'kaiku_keeper_group_members{instance="b"}', values: 0x60}
    promql_expr_test:
      - expr: count by (alertname) (last_over_time(ALERTS{alertstate="firing"}[30m]))
        eval_time: 55m
        exp_samples:
          - {labels: '{alertname="KaikuGroupWithoutLeader"}', value: 2}
          - {labels: '{alertname="KaikuGroupIncomplete"}', value: 1}

  - name: frequent elections, a halt and a single report of a loss raise alerts
    interval: 1m
    input_series:
      - {series: 'up{job="kaiku", instance="a"}', values: 1x60}
      - {series: 'kaiku_keeper_group_term{instance="a"}', values: 1+1x60}
      - {series: 'kaiku_keeper_halted{instance="a"}', values: 0x30 1x30}
      - {series: 'kaiku_keeper_losses{instance="a"}', values: 0x40 1 0x20}
    promql_expr_test:
      - expr: count by (alertname) (last_over_time(ALERTS{alertstate="firing"}[30m]))
        eval_time: 55m
        exp_samples:
          - {labels: '{alertname="KaikuGroupLeaderUnstable"}', value: 1}
          - {labels: '{alertname="KaikuKeeperHalted"}', value: 1}
          - {labels: '{alertname="KaikuEventsLost"}', value: 1}

  - name: a certificate that is not renewed and a peer that misses a policy raise alerts
    interval: 1m
    input_series:
      - {series: 'up{job="kaiku", instance="a"}', values: 1x60}
      - {series: 'kaiku_certificate_lifetime_seconds{instance="a", certificate="service"}', values: 3600x60}
      - {series: 'kaiku_certificate_remaining_seconds{instance="a", certificate="service"}', values: 3600-60x60}
      - {series: 'kaiku_certificate_lifetime_seconds{instance="b", certificate="service"}', values: 3600x60}
      - {series: 'kaiku_certificate_remaining_seconds{instance="b", certificate="service"}', values: 3600-60x30 3600-60x30}
      - {series: 'kaiku_policy_version{job="kaiku", instance="a"}', values: 5x40 7x20}
      - {series: 'kaiku_policy_version{job="kaiku", instance="b"}', values: 5x41 7x19}
      - {series: 'kaiku_policy_version{job="kaiku", instance="c"}', values: 5x60}
    promql_expr_test:
      - expr: count by (alertname, instance) (last_over_time(ALERTS{alertstate="firing"}[30m]))
        eval_time: 55m
        exp_samples:
          - {labels: '{alertname="KaikuCertificateExpiring", instance="a"}', value: 1}
          - {labels: '{alertname="KaikuPolicyOutdated", instance="c"}', value: 1}

  - name: a network that admits anyone raises one alert until it is closed
    interval: 1m
    input_series:
      - {series: 'kaiku_policy_admits_anyone{job="kaiku", instance="a"}', values: 1x9 0x10}
      - {series: 'kaiku_policy_admits_anyone{job="kaiku", instance="b"}', values: 1x9 0x10}
    alert_rule_test:
      - alertname: KaikuNetworkOpen
        eval_time: 5m
        exp_alerts:
          - exp_labels: {job: kaiku, severity: warning}
            exp_annotations: {summary: 2 peers admit hosts without a ticket}
      - {alertname: KaikuNetworkOpen, eval_time: 15m}

  - name: an expired signer raises one alert until the policy is applied again, and a missing policy does not
    interval: 1m
    input_series:
      - {series: 'kaiku_policy_version{job="kaiku", instance="a"}', values: 5x20 7x10}
      - {series: 'kaiku_policy_signer_remaining_seconds{job="kaiku", instance="a"}', values: 600-60x10 0x9 3600x10}
      - {series: 'kaiku_policy_version{job="kaiku", instance="b"}', values: 0x30}
      - {series: 'kaiku_policy_signer_remaining_seconds{job="kaiku", instance="b"}', values: 0x30}
    alert_rule_test:
      - {alertname: KaikuPolicySignerExpired, eval_time: 9m}
      - alertname: KaikuPolicySignerExpired
        eval_time: 15m
        exp_alerts:
          - exp_labels: {job: kaiku, severity: warning}
            exp_annotations: {summary: The certificate that signed the policy of 1 peers has expired or is no longer trusted}
      - {alertname: KaikuPolicySignerExpired, eval_time: 25m}
