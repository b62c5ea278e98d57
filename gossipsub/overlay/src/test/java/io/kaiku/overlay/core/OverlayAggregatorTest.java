package io.kaiku.overlay.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.overlay.core.MemberStatus.Link;
import io.kaiku.overlay.core.MemberStatus.Member;
import io.kaiku.overlay.core.MemberStatus.Membership;
import io.kaiku.overlay.core.MemberStatus.TraceEvent;
import io.kaiku.overlay.core.OverlayView.Arrival;
import io.kaiku.overlay.core.OverlayView.Note;
import io.kaiku.overlay.core.OverlayView.TopicTotals;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Aggregates honest and hostile reports, with a clock that the test controls. */
class OverlayAggregatorTest {
  private static final long INTERVAL_MS = 2_000;
  private static final String TOPIC = "orders";

  private final OverlayAggregator aggregator = new OverlayAggregator("eu", 1 << 20, 0);
  private long nowMs = 0;

  /** A member that reports every two seconds. */
  private final class FakeMember {
    final String name;
    final List<Link> links = new ArrayList<>();
    final List<TraceEvent> sightings = new ArrayList<>();
    long startedMs = 1;
    long received;
    long missed;
    long repaired;

    FakeMember(String name, String... connected) {
      this.name = name;
      for (String peer : connected) {
        links.add(new Link(peer, true, "tcp", 10.0, 1, 2, null));
      }
    }

    void report() {
      var topic =
          new Membership(
              TOPIC, true, List.of(), 0, received, missed, repaired / 10, repaired, missed, 0);
      var member =
          new Member(
              name,
              name,
              name,
              "",
              true,
              startedMs,
              List.of(),
              List.of(),
              links,
              List.of(topic),
              List.of());
      aggregator.onReport(
          new MemberStatus(member, nowMs, INTERVAL_MS, sightings, SiteStatus.NONE, null),
          1_000,
          nowMs);
    }
  }

  private OverlayView after(long ms, FakeMember... members) {
    nowMs += ms;
    Stream.of(members).forEach(FakeMember::report);
    return aggregator.view(nowMs);
  }

  private static List<String> texts(OverlayView overlay) {
    return overlay.notes().stream().map(Note::text).toList();
  }

  @Test
  void aConnectionInTheFirstReportsOfItsEndsIsNotNew() {
    FakeMember eu = new FakeMember("eu", "us", "ap");
    after(0, eu);

    assertThat(texts(after(INTERVAL_MS, eu, new FakeMember("us", "eu", "ap")))).isEmpty();
  }

  @Test
  void deliveryRateCoversLostAndMissedEvents() {
    FakeMember eu = new FakeMember("eu", "us", "ap");
    FakeMember us = new FakeMember("us");
    FakeMember ap = new FakeMember("ap");
    after(0, eu, us, ap);
    for (int i = 0; i < 10; i++) {
      String id = "e" + i;
      eu.sightings.add(new TraceEvent(id, TOPIC, "eu", "eu", 2_000 + i, null));
      us.sightings.add(new TraceEvent(id, TOPIC, "eu", "eu", 2_040 + i, null));
      if (i > 0) {
        ap.sightings.add(new TraceEvent(id, TOPIC, "eu", "us", 2_100 + 2 * i, null));
      }
    }
    OverlayView early = after(INTERVAL_MS, eu, us, ap);
    assertThat(early.deliveredPercent()).isNull();

    OverlayView overlay = after(2 * INTERVAL_MS, eu, us, ap);
    assertThat(overlay.deliveredPercent()).isEqualTo(95.0);
    assertThat(overlay.p99Ms()).isEqualTo(109.0);
    assertThat(overlay.events()).hasSize(10);
    assertThat(overlay.events().getFirst().arrivals())
        .containsExactly(new Arrival("us", "eu", 40), new Arrival("ap", "us", 109));

    us.received = 60;
    ap.received = 40;
    ap.missed = 12;
    overlay = after(INTERVAL_MS, eu, us, ap);
    assertThat(overlay.missed()).isEqualTo(12);
    assertThat(overlay.deliveredPercent()).isEqualTo(83.6); // 95 % of 88 %
    ap.missed = 13;
    assertThat(texts(after(INTERVAL_MS, eu, us, ap)))
        .containsExactly("ap missed 13 events of orders");

    overlay = after(70_000, eu, us, ap);
    assertThat(overlay.missed()).isZero();
    assertThat(overlay.deliveredPercent()).isNull();
  }

  @Test
  void sumsRepairsAndTakesMetadataOnlyFromThePublisher() {
    FakeMember eu = new FakeMember("eu", "us");
    FakeMember us = new FakeMember("us");
    var published = new EventMetadata("00", 7, "42", "eu.placed", Collections.emptyMap());
    var forged = new EventMetadata("00", 7, "forged", "", Collections.emptyMap());
    eu.sightings.add(new TraceEvent("e", TOPIC, "eu", "eu", 1, published));
    us.sightings.add(new TraceEvent("e", TOPIC, "eu", "eu", 2, forged));
    eu.repaired = 10;
    us.repaired = 20;
    us.missed = 5;

    OverlayView overlay = after(1, eu, us);

    assertThat(overlay.topics()).containsExactly(new TopicTotals(TOPIC, 2, 0, 0, 5, 3, 30, 5));
    assertThat(overlay.events().getFirst().metadata()).isEqualTo(published);
  }

  @Test
  void lateSubscriberIsNotExpectedToReceiveAnEvent() {
    FakeMember eu = new FakeMember("eu", "us");
    FakeMember us = new FakeMember("us");
    after(0, eu);
    eu.sightings.add(new TraceEvent("e", TOPIC, "eu", "eu", 1_000, null));
    after(INTERVAL_MS, eu, us);
    assertThat(after(3 * INTERVAL_MS, eu, us).deliveredPercent()).isNull();
  }

  @Test
  void logsJoinsDeparturesAndConnections() {
    FakeMember eu = new FakeMember("eu", "us", "ap");
    FakeMember us = new FakeMember("us", "eu");
    FakeMember ap = new FakeMember("ap", "eu");
    assertThat(texts(after(0, eu, us, ap))).isEmpty();
    us.links.add(new Link("ap", true, "tcp", null, 0, 0, null));
    assertThat(texts(after(INTERVAL_MS, eu, us, ap))).containsExactly("ap and us are connected");

    us.links.clear();
    eu.links.removeFirst();
    us.links.add(new Link("ap", true, "tcp", null, 0, 0, null));
    assertThat(texts(after(INTERVAL_MS, eu, us, ap))).startsWith("eu lost its connection to us");

    us.links.clear();
    assertThat(after(INTERVAL_MS, eu, ap).peers()).hasSize(3);
    eu.links.clear();
    assertThat(texts(after(2 * INTERVAL_MS, eu))).startsWith("us is gone");
    after(5 * INTERVAL_MS, eu, ap);
    us.startedMs = 2;
    assertThat(texts(after(INTERVAL_MS, eu, ap, us))).startsWith("us joined");
    aggregator.onLeft("us", nowMs);
    assertThat(texts(after(1, us))).startsWith("us left");
    assertThat(aggregator.view(nowMs).peers()).extracting(Member::id).doesNotContain("us");
  }

  @Test
  void hostileMembersCannotDisplaceOthers() {
    FakeMember eu = new FakeMember("eu", "us");
    FakeMember us = new FakeMember("us", "eu");
    after(0, eu, us);
    us.sightings.add(new TraceEvent("honest", TOPIC, "us", "us", 1, null));
    after(1, eu, us);
    for (int i = 0; i < 1_000; i++) {
      FakeMember hostile =
          new FakeMember(
              "bad" + i % 3, IntStream.range(0, 100).mapToObj(n -> "x" + n).toArray(String[]::new));
      for (int n = 0; n < MemberStatus.MAX_TRACE_EVENTS; n++) {
        hostile.sightings.add(
            new TraceEvent("f" + n, TOPIC, hostile.name, hostile.name, i * 1_000.0 + n, null));
        hostile.sightings.add(new TraceEvent("honest", TOPIC, "us", "bad", i, null));
      }
      nowMs++;
      hostile.report();
    }
    for (int i = 0; i < 2_000; i++) {
      new FakeMember("sybil" + i).report();
    }
    OverlayView overlay = after(1, eu, us);
    assertThat(overlay.peers()).hasSizeLessThanOrEqualTo(1_000);
    assertThat(overlay.peers()).extracting(Member::id).contains("eu", "us");
    assertThat(overlay.events()).hasSize(50);
    assertThat(overlay.notes()).hasSizeLessThanOrEqualTo(200);
  }
}
