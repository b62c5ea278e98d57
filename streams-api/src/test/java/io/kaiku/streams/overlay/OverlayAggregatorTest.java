package io.kaiku.streams.overlay;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import java.util.zip.DeflaterOutputStream;
import org.junit.jupiter.api.Test;

/** What a watcher makes of what members say, sound or not; times are those of the test. */
class OverlayAggregatorTest {
  private static final long PAUSE_MS = 2_000;
  private static final String TOPIC = "orders";
  private static final String AUTHOR = "12D3KooWD3eckifWpRn9wQpMG9R9hX3sD158z7EqHWmweQAJU5SA";

  private final OverlayAggregator picture = new OverlayAggregator("eu", 1 << 20, 0);
  private long nowMs = 0;

  /** A member that says something every two seconds. */
  private final class Teller {
    final String name;
    final List<Overlay.Link> links = new ArrayList<>();
    final List<Sighting> sightings = new ArrayList<>();
    long startedMs = 1;
    long received;
    long missed;

    Teller(String name, String... connected) {
      this.name = name;
      for (String peer : connected) {
        links.add(new Overlay.Link(peer, true, "tcp", 10.0, 1, 2, null));
      }
    }

    void tells() {
      var topic = new Overlay.Membership(TOPIC, true, List.of(), 0, received, missed);
      var member =
          new Overlay.Member(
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
      picture.heard(new MemberStatus(member, nowMs, PAUSE_MS, sightings), 1_000, nowMs);
    }
  }

  private Overlay after(long ms, Teller... tellers) {
    nowMs += ms;
    Stream.of(tellers).forEach(Teller::tells);
    return picture.at(nowMs);
  }

  private static List<String> texts(Overlay overlay) {
    return overlay.notes().stream().map(Overlay.Note::text).toList();
  }

  @Test
  void countsWhatDidNotComeAndWhatWasMissed() {
    Teller eu = new Teller("eu", "us", "ap");
    Teller us = new Teller("us");
    Teller ap = new Teller("ap");
    after(0, eu, us, ap);
    for (int i = 0; i < 10; i++) {
      String id = "e" + i;
      eu.sightings.add(new Sighting(id, TOPIC, "eu", "eu", 2_000 + i));
      us.sightings.add(new Sighting(id, TOPIC, "eu", "eu", 2_040 + i));
      if (i > 0) {
        ap.sightings.add(new Sighting(id, TOPIC, "eu", "us", 2_100 + 2 * i));
      }
    }
    Overlay early = after(PAUSE_MS, eu, us, ap);
    assertThat(early.deliveredPercent()).isNull();

    Overlay overlay = after(2 * PAUSE_MS, eu, us, ap);
    assertThat(overlay.deliveredPercent()).isEqualTo(95.0);
    assertThat(overlay.p99Ms()).isEqualTo(109.0);
    assertThat(overlay.events()).hasSize(10);
    assertThat(overlay.events().getFirst().arrivals())
        .containsExactly(new Overlay.Arrival("us", "eu", 40), new Overlay.Arrival("ap", "us", 109));

    us.received = 60;
    ap.received = 40;
    ap.missed = 12;
    overlay = after(PAUSE_MS, eu, us, ap);
    assertThat(overlay.missed()).isEqualTo(12);
    assertThat(overlay.deliveredPercent()).isEqualTo(83.6); // 95 % of 88 %
    ap.missed = 13;
    assertThat(texts(after(PAUSE_MS, eu, us, ap))).containsExactly("ap missed 13 events of orders");

    overlay = after(70_000, eu, us, ap);
    assertThat(overlay.missed()).isZero();
    assertThat(overlay.deliveredPercent()).isNull();
  }

  /** Nobody blames a member for what was published before it subscribed. */
  @Test
  void whoSubscribesLaterIsNotExpectedToHaveIt() {
    Teller eu = new Teller("eu", "us");
    Teller us = new Teller("us");
    after(0, eu);
    eu.sightings.add(new Sighting("e", TOPIC, "eu", "eu", 1_000));
    after(PAUSE_MS, eu, us);
    assertThat(after(3 * PAUSE_MS, eu, us).deliveredPercent()).isNull();
  }

  @Test
  void saysWhatHappened() {
    Teller eu = new Teller("eu", "us", "ap");
    Teller us = new Teller("us", "eu");
    Teller ap = new Teller("ap", "eu");
    assertThat(texts(after(0, eu, us, ap))).isEmpty();
    us.links.add(new Overlay.Link("ap", true, "tcp", null, 0, 0, null));
    assertThat(texts(after(PAUSE_MS, eu, us, ap))).containsExactly("ap and us are connected");

    us.links.clear();
    eu.links.removeFirst();
    us.links.add(new Overlay.Link("ap", true, "tcp", null, 0, 0, null));
    assertThat(texts(after(PAUSE_MS, eu, us, ap))).startsWith("eu lost its connection to us");

    us.links.clear();
    assertThat(after(PAUSE_MS, eu, ap).peers()).hasSize(3);
    eu.links.clear();
    assertThat(texts(after(2 * PAUSE_MS, eu))).startsWith("us is gone");
    after(5 * PAUSE_MS, eu, ap);
    us.startedMs = 2;
    assertThat(texts(after(PAUSE_MS, eu, ap, us))).startsWith("us joined");
    picture.left("us", nowMs);
    assertThat(texts(after(1, us))).startsWith("us left");
    assertThat(picture.at(nowMs).peers()).extracting(Overlay.Member::id).doesNotContain("us");
  }

  /** A hostile member has its own place and no more. */
  @Test
  void nobodyTakesThePlaceOfOthers() {
    Teller eu = new Teller("eu", "us");
    Teller us = new Teller("us", "eu");
    after(0, eu, us);
    us.sightings.add(new Sighting("honest", TOPIC, "us", "us", 1));
    after(1, eu, us);
    for (int i = 0; i < 1_000; i++) {
      Teller bad =
          new Teller(
              "bad" + i % 3, IntStream.range(0, 100).mapToObj(n -> "x" + n).toArray(String[]::new));
      for (int n = 0; n < MemberStatus.MAX_SIGHTINGS; n++) {
        bad.sightings.add(new Sighting("f" + n, TOPIC, bad.name, bad.name, i * 1_000.0 + n));
        bad.sightings.add(new Sighting("honest", TOPIC, "us", "bad", i));
      }
      nowMs++;
      bad.tells();
    }
    for (int i = 0; i < 2_000; i++) {
      new Teller("sybil" + i).tells();
    }
    Overlay overlay = after(1, eu, us);
    assertThat(overlay.peers()).hasSizeLessThanOrEqualTo(1_000);
    assertThat(overlay.peers()).extracting(Overlay.Member::id).contains("eu", "us");
    assertThat(overlay.events()).hasSize(50);
    assertThat(overlay.notes()).hasSizeLessThanOrEqualTo(200);
  }

  @Test
  void aFormerVersionTellsNoLimits() throws MalformedException {
    var json =
        """
        {"member": {"id": "", "name": "old", "dataCentre": "", "version": "", "reports": true,
         "startedMs": 1, "addresses": [], "protocols": [], "connections": [], "topics": []},
         "atMs": 1, "everyMs": 1, "sightings": []}\
        """;

    assertThat(MemberStatus.read(PeerId.parse(AUTHOR), Bytes.utf8(json)).member().limits())
        .isEmpty();
  }

  @Test
  void aStatusIsBoundedAndCleaned() throws MalformedException {
    var link =
        new Overlay.Link(
            "\u202e" + "p".repeat(99), true, "tcp", Double.NaN, -1, Long.MAX_VALUE, Double.NaN);
    var topic =
        new Overlay.Membership("t\n", true, Collections.nCopies(99, "m"), Long.MAX_VALUE, 0, 0);
    var member =
        new Overlay.Member(
            "somebody else",
            "\u001b[31m" + "n".repeat(999),
            "eu",
            "v".repeat(999),
            false,
            -5L,
            Collections.nCopies(999, "a"),
            Collections.nCopies(999, "p"),
            Collections.nCopies(999, link),
            Collections.nCopies(99, topic),
            Collections.nCopies(99, new Overlay.Limit("memory\n", -1, Long.MAX_VALUE)));
    var sighting = new Sighting("e", TOPIC, "p", "v", Double.POSITIVE_INFINITY);
    Bytes sent = new MemberStatus(member, 1, -1, Collections.nCopies(999, sighting)).encode();

    MemberStatus status = MemberStatus.read(PeerId.parse(AUTHOR), MemberStatus.inflate(sent));
    Overlay.Member read = status.member();
    assertThat(read.id()).isEqualTo(AUTHOR);
    assertThat(read.name()).startsWith("[31mnnn").hasSize(64);
    assertThat(read.version()).hasSize(512);
    assertThat(read.reports()).isTrue();
    assertThat(read.startedMs()).isZero();
    assertThat(read.addresses()).hasSize(16);
    assertThat(read.protocols()).hasSize(64);
    assertThat(read.limits()).hasSize(8).containsOnly(new Overlay.Limit("memory", 0, 1L << 52));
    assertThat(read.connections()).hasSize(100);
    assertThat(read.connections().getFirst())
        .isEqualTo(new Overlay.Link("p".repeat(64), true, "tcp", 0.0, 0, 1L << 52, null));
    assertThat(read.topics()).hasSize(50);
    assertThat(read.topics().getFirst().name()).isEqualTo("t");
    assertThat(read.topics().getFirst().mesh()).hasSize(32);
    assertThat(status.everyMs()).isEqualTo(1);
    assertThat(status.sightings()).hasSize(200).allMatch(one -> one.atMs() == 0);
  }

  @Test
  void whatIsNoStatusIsRefused() throws IOException {
    var packed = new ByteArrayOutputStream();
    try (var deflater = new DeflaterOutputStream(packed)) {
      deflater.write(new byte[10_000_000]);
    }
    assertThatThrownBy(() -> MemberStatus.inflate(Bytes.wrap(packed.toByteArray())))
        .isInstanceOf(MalformedException.class)
        .hasMessageContaining("at most");
    for (String bad :
        List.of("", "{}", "null", "[]", "{\"member\":{}}", "{\"sightings\":[null]}")) {
      assertThatThrownBy(() -> MemberStatus.read(PeerId.parse(AUTHOR), Bytes.utf8(bad)))
          .isInstanceOf(MalformedException.class);
    }
    assertThatThrownBy(() -> MemberStatus.inflate(Bytes.utf8("{}")))
        .isInstanceOf(MalformedException.class);
  }
}
