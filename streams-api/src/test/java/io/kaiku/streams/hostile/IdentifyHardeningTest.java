package io.kaiku.streams.hostile;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.harness.Wait;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.record.PeerRecord;
import io.kaiku.streams.RemotePeer;
import io.kaiku.streams.hostile.harness.HardeningFixture;
import io.kaiku.streams.hostile.harness.HostilePeer;
import io.kaiku.streams.hostile.harness.HostileStream;
import io.kaiku.streams.hostile.harness.KamonCounters;
import io.kaiku.streams.hostile.harness.MemoryUsage;
import io.kaiku.streams.hostile.harness.RawNoiseHandshake;
import io.kaiku.streams.hostile.harness.RawProtobuf;
import io.kaiku.streams.hostile.harness.RawSocket;
import java.io.IOException;
import java.net.InetAddress;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Isolated;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Identify and identify/push against a hostile peer. */
@Tag("system")
@Isolated("reads the memory use or the incident counters of the process")
class IdentifyHardeningTest {
  private static final int VIOLATION = (int) ErrorCode.PROTOCOL_VIOLATION.value();

  private static final int KEY = 1;
  private static final int ADDRESS = 2;
  private static final int PROTOCOL = 3;
  private static final int OBSERVED = 4;
  private static final int AGENT = 6;
  private static final int RECORD = 8;

  @AutoClose private static HardeningFixture fixture;

  @BeforeAll
  static void start() {
    fixture = HardeningFixture.start(HardeningFixture.NO_TIMEOUTS);
  }

  @Test
  void endlessResponseIsReset() throws IOException {
    KamonCounters counters = fixture.newCounters();
    long before = MemoryUsage.used();
    List<HostileStream> requests = new ArrayList<>();
    byte[] message =
        RawProtobuf.delimited(RawProtobuf.message().text(AGENT, "x".repeat(8_000)).toArray());
    Map<String, HostilePeer.StreamHandler> endless =
        Map.of(
            HardeningFixture.ID,
            stream -> {
              requests.add(stream);
              while (true) {
                stream.write(message);
              }
            });
    try (HostilePeer attacker =
        HostilePeer.dial(RawSocket.dial(fixture.address()), HostilePeer.identity(), endless)) {
      fixture.during(
          () -> {
            Wait.until("the identify request arrives", () -> !requests.isEmpty());
            assertThat(requests.getFirst().awaitReset()).isEqualTo(VIOLATION);
          });
      HardeningFixture.assertPingWorks(attacker);
    }
    counters.awaitIncrement("identify.unanswered");
    MemoryUsage.awaitWithin(before, 24L << 20);
  }

  /** The pushes have too many messages, an oversized message, or an impossible length. */
  @Test
  void oversizedPushesAreReset() throws IOException {
    byte[] small = RawProtobuf.delimited(RawProtobuf.message().text(AGENT, "x").toArray());
    byte[] large =
        RawProtobuf.delimited(RawProtobuf.message().text(AGENT, "x".repeat(9_000)).toArray());
    byte[] long8k =
        RawProtobuf.delimited(RawProtobuf.message().text(AGENT, "x".repeat(8_000)).toArray());
    byte[][] endless = {
      repeated(small, 11),
      large,
      repeated(long8k, 9),
      RawProtobuf.varint(1L << 40),
      RawProtobuf.varint(-1)
    };
    for (byte[] push : endless) {
      KamonCounters counters = fixture.newCounters();
      try (HostilePeer attacker = fixture.connectAttacker()) {
        HostileStream stream = attacker.open(HardeningFixture.PUSH).write(push);
        assertThat(stream.awaitReset()).isEqualTo(VIOLATION);
        HardeningFixture.assertPingWorks(attacker);
      }
      counters.awaitIncrement("requests.failed");
    }
  }

  @Test
  void listsAndStringsAreTruncated() throws IOException {
    KamonCounters counters = fixture.newCounters();
    List<RawProtobuf> messages = new ArrayList<>();
    int n = 0;
    for (int i = 0; i < 7; i++) {
      RawProtobuf message = RawProtobuf.message();
      while (message.size() < 3_900) {
        message.bytes(ADDRESS, Multiaddr.of("/ip4/1.2.3.4/tcp/" + ++n).bytes().toArray());
      }
      while (message.size() < 8_100) {
        message.text(PROTOCOL, "/p/" + ++n);
      }
      messages.add(message);
    }
    messages.add(
        RawProtobuf.message().text(PROTOCOL, "/" + "x".repeat(300)).text(AGENT, "\u202eevil\n"));
    try (HostilePeer attacker = identified(messages.toArray(RawProtobuf[]::new))) {
      counters.awaitIncrement("identify.ignored.entries");
      Wait.until(
          "the identify response is stored",
          () -> isKnown(attacker) && !known(attacker).protocols().isEmpty());
      RemotePeer known = known(attacker);
      assertThat(known.protocols()).hasSizeLessThanOrEqualTo(1_024).hasSizeGreaterThan(900);
      assertThat(known.addresses()).hasSizeLessThanOrEqualTo(100);
      assertThat(known.protocols()).allMatch(protocol -> protocol.length() <= 256);
      assertThat(known.labels().agentVersion()).doesNotContain("\n", "\u202e");
    }
    try (HostilePeer attacker = identified(RawProtobuf.message().text(AGENT, "x".repeat(8_000)))) {
      Wait.until(
          "the identify response is stored",
          () -> isKnown(attacker) && !known(attacker).labels().agentVersion().isEmpty());
      assertThat(known(attacker).labels().agentVersion()).hasSizeLessThanOrEqualTo(256);
    }
    fixture.during(fixture::assertAcceptsNewPeer);
  }

  /**
   * The handshake has authenticated the peer, so it cannot send keys, records or addresses of
   * another one.
   */
  @Test
  void keysAndRecordsOfOtherPeersAreIgnored() throws IOException {
    KamonCounters counters = fixture.newCounters();
    Identity impersonated = HostilePeer.identity();
    Multiaddr trap = Multiaddr.of("/ip4/9.9.9.9/tcp/9");
    byte[] foreign =
        new PeerRecord(impersonated.peerId(), 9, List.of(trap))
            .seal(impersonated)
            .encoded()
            .toArray();
    Identity liar = HostilePeer.identity();
    byte[] forged = new PeerRecord(liar.peerId(), 9, List.of(trap)).seal(liar).encoded().toArray();
    forged[forged.length - 1] ^= 1;
    String address = trap + "/p2p/" + impersonated.peerId();
    RawProtobuf lies =
        RawProtobuf.message()
            .bytes(KEY, impersonated.publicKey().encoded().toArray())
            .bytes(RECORD, foreign)
            .bytes(ADDRESS, Multiaddr.of(address).bytes().toArray())
            .text(PROTOCOL, "/still/heard/0");
    RawProtobuf corrupted =
        RawProtobuf.message().bytes(RECORD, forged).text(PROTOCOL, "/still/heard/1");
    List<RawProtobuf> messages = List.of(lies, corrupted);
    for (int i = 0; i < messages.size(); i++) {
      String protocol = "/still/heard/" + i;
      try (HostilePeer attacker = dial(liar, messages.get(i))) {
        Wait.until(
            "the valid fields are stored",
            () -> isKnown(attacker) && known(attacker).protocols().contains(protocol));
        assertThat(known(attacker).addresses()).doesNotContain(trap);
      }
      Wait.until("the peer has disconnected", () -> isDisconnected(liar));
    }
    assertThat(Wait.value(fixture.victim.peers()))
        .filteredOn(peer -> peer.id().equals(impersonated.peerId()))
        .isEmpty();
    counters.awaitIncrement("identify.ignored.wrong_public_key");
    counters.awaitIncrement("identify.ignored.other_peers_address");
    counters.awaitIncrements("identify.ignored.bad_record", 2);
  }

  @Test
  void olderRecordsAreIgnored() throws IOException {
    KamonCounters counters = fixture.newCounters();
    Identity identity = HostilePeer.identity();
    try (HostilePeer attacker = dial(identity, record(identity, 7, "/ip4/7.7.7.7/tcp/7"))) {
      Wait.until(
          "the identify response is stored",
          () -> addresses(attacker).contains("/ip4/7.7.7.7/tcp/7"));
      push(attacker, record(identity, 6, "/ip4/6.6.6.6/tcp/6"));
      counters.awaitIncrement("identify.ignored.old_record");
      assertThat(addresses(attacker)).doesNotContain("/ip4/6.6.6.6/tcp/6");
      push(attacker, record(identity, 8, "/ip4/8.8.8.8/tcp/8"));
      Wait.until(
          "the newer record is stored", () -> addresses(attacker).contains("/ip4/8.8.8.8/tcp/8"));
    }
  }

  /**
   * Pushes above the rate limit are read and discarded. Those above the concurrency limit are
   * reset.
   */
  @Test
  void pushesAreRateLimited() throws IOException {
    KamonCounters counters = fixture.newCounters();
    try (HostilePeer attacker =
        identified(RawProtobuf.message().text(PROTOCOL, HardeningFixture.PUSH))) {
      fixture.during(
          () -> {
            for (int i = 0; i < 300; i++) {
              push(attacker, RawProtobuf.message().text(AGENT, "push " + i));
            }
          });
      counters.awaitIncrements("identify.ignored.push_rate", 280);
      for (int i = 0; i < 100; i++) {
        attacker.propose(HardeningFixture.PUSH);
      }
      Wait.until("most are reset", () -> attacker.resets() >= 96);
      HardeningFixture.assertPingWorks(attacker);
    }
    counters.awaitIncrements("requests.refused", 96);
  }

  @Test
  void concurrentRequestsAreBounded() throws IOException {
    KamonCounters counters = fixture.newCounters();
    try (HostilePeer attacker = fixture.connectAttacker()) {
      attacker.stopReading();
      for (int i = 0; i < 100; i++) {
        attacker.propose(HardeningFixture.ID);
      }
      attacker.resumeReading();
      Wait.until("a request is processed", () -> counters.since("in.asked.Who") > 0);
      attacker.awaitProcessed();
      counters.awaitIncrement("requests.refused");
    }
    fixture.during(fixture::assertAcceptsNewPeer);
  }

  /** Three observers cannot establish a false address, however often each repeats it. */
  @Test
  void observedAddressNeedsFourObservers() throws IOException {
    KamonCounters counters = fixture.newCounters();
    Multiaddr lie = Multiaddr.of("/ip4/198.51.100.7/tcp/4001".replace("198.51.100", "93.184.216"));
    List<HostilePeer> liars = new ArrayList<>();
    try {
      for (int host = 2; host <= 4; host++) {
        for (int i = 0; i < 6; i++) {
          liars.add(observer(host, lie));
        }
      }
      counters.awaitIncrements("observed.COUNTED", 18);
      assertThat(advertised()).doesNotContain(lie);
      // A fourth observer establishes it, which proves that the first three were counted.
      liars.add(observer(5, lie));
      Wait.until("the address is advertised", () -> advertised().contains(lie));
    } finally {
      liars.forEach(HostilePeer::close);
    }
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "/ip4/10.1.2.3/tcp/4001",
        "/ip4/127.0.0.1/tcp/4001",
        "/ip4/169.254.1.1/tcp/4001",
        "/ip4/224.0.0.1/tcp/4001",
        "/ip4/255.255.255.255/tcp/4001",
        "/ip4/0.0.0.0/tcp/4001",
        "/ip4/93.184.216.34/tcp/0",
        "/ip4/93.184.216.34/udp/4001/quic-v1",
        "/ip6/::1/tcp/4001",
        "/dns4/victim.example/tcp/4001",
        "/ip4/93.184.216.34",
      })
  void implausibleObservedAddressIsNeverAdvertised(String text) throws IOException {
    KamonCounters counters = fixture.newCounters();
    Multiaddr lie = Multiaddr.of(text);
    List<HostilePeer> liars = new ArrayList<>();
    try {
      for (int host = 10; host < 16; host++) {
        liars.add(observer(host, lie));
      }
      Wait.until(
          "all observations are counted",
          () -> counters.since("observed.NOT_PUBLIC") + counters.since("observed.OTHER_KIND") >= 6);
      assertThat(advertised()).doesNotContain(lie);
    } finally {
      liars.forEach(HostilePeer::close);
    }
  }

  /**
   * The messages have nested groups, unknown fields or wrong wire types, and stay within the size
   * limit.
   */
  @Test
  void messagesAreScannedBeforeDecoding() throws IOException {
    RawProtobuf groups = RawProtobuf.message();
    for (int i = 0; i < 8_000; i++) {
      groups.tag(9, 3);
    }
    KamonCounters counters = fixture.newCounters();
    try (HostilePeer attacker = identified(groups)) {
      counters.awaitIncrement("malformed");
      HardeningFixture.assertPingWorks(attacker);
    }
    RawProtobuf odd =
        RawProtobuf.message().number(77, 7).text(PROTOCOL, "/odd").number(PROTOCOL, 3);
    try (HostilePeer attacker = identified(odd)) {
      counters.awaitIncrements("malformed", 2);
      HardeningFixture.assertPingWorks(attacker);
    }
    fixture.during(fixture::assertAcceptsNewPeer);
  }

  private static HostilePeer identified(RawProtobuf... messages) throws IOException {
    return HostilePeer.dial(
        RawSocket.dial(fixture.address()), HostilePeer.identity(), HostilePeer.identify(messages));
  }

  private static HostilePeer dial(Identity identity, RawProtobuf message) throws IOException {
    return HostilePeer.dial(
        RawSocket.dial(fixture.address()), identity, HostilePeer.identify(message));
  }

  private static HostilePeer observer(int host, Multiaddr claim) throws IOException {
    InetAddress from = InetAddress.getByAddress(new byte[] {127, 0, 0, (byte) host});
    RawProtobuf message = RawProtobuf.message().bytes(OBSERVED, claim.bytes().toArray());
    return HostilePeer.dial(
        RawSocket.dialFrom(from, fixture.address(), 0),
        HostilePeer.identity(),
        HostilePeer.identify(message));
  }

  private static void push(HostilePeer attacker, RawProtobuf message) throws IOException {
    HostileStream stream =
        attacker
            .open(HardeningFixture.PUSH)
            .write(RawProtobuf.delimited(message.toArray()))
            .finish();
    Wait.until("the push is processed", stream::isFinished);
  }

  private static RawProtobuf record(Identity identity, long seq, String address) {
    PeerRecord record = new PeerRecord(identity.peerId(), seq, List.of(Multiaddr.of(address)));
    return RawProtobuf.message().bytes(RECORD, record.seal(identity).encoded().toArray());
  }

  private static Optional<RemotePeer> find(HostilePeer attacker) {
    return Wait.value(fixture.victim.peers()).stream()
        .filter(peer -> peer.id().equals(attacker.id))
        .findFirst();
  }

  private static boolean isKnown(HostilePeer attacker) {
    return find(attacker).isPresent();
  }

  private static RemotePeer known(HostilePeer attacker) {
    return find(attacker).orElseThrow();
  }

  private static List<String> addresses(HostilePeer attacker) {
    if (!isKnown(attacker)) {
      return List.of();
    }
    return known(attacker).addresses().stream().map(a -> a.withoutPeerId().toString()).toList();
  }

  private static boolean isDisconnected(Identity identity) {
    return Wait.value(fixture.victim.peers()).stream()
        .noneMatch(peer -> peer.id().equals(identity.peerId()) && peer.connected());
  }

  /** Returns the addresses in the victim's identify response. */
  private static List<Multiaddr> advertised() {
    try (HostilePeer client = fixture.connectAttacker()) {
      byte[] message = client.open(HardeningFixture.ID).readDelimited();
      List<Multiaddr> addresses = new ArrayList<>();
      for (byte[] encoded : RawProtobuf.fields(message, ADDRESS)) {
        addresses.add(Multiaddr.fromBytes(Bytes.wrap(encoded)).withoutPeerId());
      }
      return addresses;
    } catch (IOException | io.kaiku.kernel.bytes.MalformedException e) {
      throw new AssertionError(e);
    }
  }

  private static byte[] repeated(byte[] bytes, int times) {
    byte[][] parts = new byte[times][];
    java.util.Arrays.fill(parts, bytes);
    return RawNoiseHandshake.join(parts);
  }
}
