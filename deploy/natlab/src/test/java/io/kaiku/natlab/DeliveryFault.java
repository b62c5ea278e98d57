package io.kaiku.natlab;

import io.kaiku.natlab.HostLayout.Addresses;
import io.kaiku.natlab.HostLayout.Host;
import java.time.Duration;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;

/** The faults of {@link DeliveryCase}. Each one checks that it has taken effect. */
enum DeliveryFault {
  SUBSCRIBER_CUT_10S,
  DATA_CENTRE_CUT_30S,
  SUBSCRIBER_FROZEN,
  PACKET_LOSS,
  PATH_CUT,
  BRIDGE_KILLED,
  RELAY_KILLED,
  SUBSCRIBER_RESTARTED,
  PUBLISHER_KILLED,
  LONG_OUTAGE;

  /** Exceeds the default {@code kaiku.gossipsub.ordering.retention} of 60 s. */
  private static final int LONG_OUTAGE_SECONDS = 70;

  private static final int LOSS_PERCENT = 5;
  private static final int METER_SECONDS = 2;

  /** Returns whether the fault exists with these addresses. Only NATs make relays necessary. */
  boolean appliesTo(Addresses addresses) {
    return (this == RELAY_KILLED) == (addresses == Addresses.NAT);
  }

  /** Applies the fault while events flow, and returns when it is over. */
  void inject(DeliveryTrial trial) {
    DeliveryCluster cluster = trial.cluster;
    HostLayout hosts = cluster.layout;
    List<Host> us = hosts.subscribersIn("us");
    List<Host> ap = hosts.subscribersIn("ap");
    switch (this) {
      case SUBSCRIBER_CUT_10S -> cutOff(trial, List.of(bridge(trial)), 10);
      case DATA_CENTRE_CUT_30S -> cutOff(trial, us, 30);
      case SUBSCRIBER_FROZEN -> freeze(trial, bridge(trial));
      case PACKET_LOSS -> losePackets(trial);
      case PATH_CUT -> cutPath(trial, ap.getFirst());
      case BRIDGE_KILLED -> {
        cluster.on(bridge(trial)).kill();
        trial.hold(10);
      }
      case RELAY_KILLED -> {
        cluster.killRelay(busiest(trial, hosts.relays(), List.of()));
        trial.hold(15);
      }
      case SUBSCRIBER_RESTARTED -> restart(trial, us.getLast());
      case PUBLISHER_KILLED -> killPublisher(trial);
      case LONG_OUTAGE -> {
        trial.expectMissed(cluster.on(ap.getFirst()));
        cutOff(trial, ap, LONG_OUTAGE_SECONDS);
      }
    }
  }

  @Override
  public String toString() {
    return name().toLowerCase(Locale.ROOT).replace('_', '-');
  }

  private static void cutOff(DeliveryTrial trial, List<Host> victims, int seconds) {
    List<Host> others =
        trial.cluster.layout.services().stream().filter(host -> !victims.contains(host)).toList();
    try (var filter = PacketFilter.partition(victims, others)) {
      holdStalled(trial, victims, seconds);
      Lab.require(filter.matchedShare() > 0, "the cut dropped no packet");
    }
  }

  private static void freeze(DeliveryTrial trial, Host victim) {
    trial.cluster.signal("STOP", List.of(victim));
    holdStalled(trial, List.of(victim), 30);
    trial.cluster.signal("CONT", List.of(victim));
  }

  /** Waits, and checks that the victims handle no event from after the first two seconds. */
  private static void holdStalled(DeliveryTrial trial, List<Host> victims, int seconds) {
    trial.hold(2);
    long published = trial.published();
    trial.hold(seconds - 2);
    for (Host victim : victims) {
      Lab.require(
          trial.position(victim) <= published, victim.name() + " handled events during the outage");
    }
  }

  private static void losePackets(DeliveryTrial trial) {
    try (var filter = PacketFilter.loss(trial.cluster.layout.services(), LOSS_PERCENT)) {
      trial.hold(20);
      double percent = 100 * filter.matchedShare();
      Lab.require(
          Math.abs(percent - LOSS_PERCENT) < 1,
          String.format(Locale.ROOT, "%.1f %% of the packets were dropped", percent));
    }
  }

  /** Cuts a subscriber off from the publisher only, so events must take another path. */
  private static void cutPath(DeliveryTrial trial, Host victim) {
    List<Host> publisher = List.of(trial.cluster.layout.publisher());
    try (var filter = PacketFilter.partition(publisher, List.of(victim))) {
      trial.hold(10);
      long published = trial.published();
      trial.hold(10);
      Lab.require(filter.matchedBytes(victim) > 0, "the cut dropped no packet");
      Lab.require(trial.position(victim) > published, "events did not bypass the cut path");
    }
  }

  private static void restart(DeliveryTrial trial, Host victim) {
    DeliveryCluster cluster = trial.cluster;
    cluster.on(victim).kill();
    cluster.start(victim);
    Lab.require(
        cluster.follow(Duration.ofMinutes(1), () -> cluster.isReady(victim)),
        victim.name() + " did not become ready again");
    trial.hold(5);
  }

  /**
   * Kills the publisher just after it was cut off from the other data centres. Without the cut, its
   * kernel would still send the same last events to all subscribers.
   */
  private static void killPublisher(DeliveryTrial trial) {
    HostLayout hosts = trial.cluster.layout;
    List<Host> remote =
        hosts.subscribers().stream().filter(host -> !host.dataCentre().equals("eu")).toList();
    trial.hold(5);
    try (var filter = PacketFilter.partition(remote, List.of(hosts.publisher()))) {
      trial.cluster.hold(Duration.ofMillis(200));
      trial.cluster.publisher().kill();
      trial.hold(1);
      Lab.require(
          remote.stream().anyMatch(host -> filter.matchedBytes(host) > DeliveryCluster.EVENT_BYTES),
          "none of the publisher's last events was dropped");
    }
  }

  /** Returns the subscriber through which the publisher's events enter the data centre us. */
  private static Host bridge(DeliveryTrial trial) {
    HostLayout hosts = trial.cluster.layout;
    return busiest(trial, hosts.subscribersIn("us"), List.of(hosts.publisher()));
  }

  /** Returns the host that receives the most from the senders, and checks that it gets events. */
  private static Host busiest(DeliveryTrial trial, List<Host> candidates, List<Host> senders) {
    try (var meter = PacketFilter.meter(candidates, senders)) {
      long before = trial.published();
      trial.hold(METER_SECONDS);
      long payloadBytes = (trial.published() - before) * DeliveryCluster.EVENT_BYTES;
      Host busiest =
          candidates.stream().max(Comparator.comparingLong(meter::matchedBytes)).orElseThrow();
      Lab.require(
          meter.matchedBytes(busiest) >= payloadBytes / 2,
          "the events do not pass through " + busiest.name() + " or its alternative");
      return busiest;
    }
  }
}
