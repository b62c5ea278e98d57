package io.kaiku.streams.hostile;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.discovery.pex.core.PeerMetadata;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.record.PeerRecord;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.hostile.bad.CountingListener;
import io.kaiku.streams.hostile.bad.HardeningFixture;
import io.kaiku.streams.hostile.bad.HostilePeer;
import io.kaiku.streams.hostile.bad.HostileStream;
import io.kaiku.streams.hostile.bad.KamonCounters;
import io.kaiku.streams.hostile.bad.RawProtobuf;
import io.kaiku.streams.hostile.bad.RawSocket;
import io.kaiku.streams.hostile.bad.ScriptedDnsServer;
import io.kaiku.streams.testing.Poll;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Isolated;

/** Cases PS: what others tell of peers, by exchange, by identify and by names. */
@Tag("system")
@Isolated("reads the memory use or the incident counters of the process")
class DiscoveryHardeningTest {
  private static final int VIOLATION = (int) ErrorCode.PROTOCOL_VIOLATION.value();
  private static final int MOST = 60;

  private static final ScriptedDnsServer NAMES = new ScriptedDnsServer();

  private static HardeningFixture scene;

  @BeforeAll
  static void start() {
    scene =
        HardeningFixture.start(
            HardeningFixture.NO_TIMEOUTS
                + "kaiku.swarm.peerstore.max-peers = "
                + MOST
                + "\nkaiku.node.network = kaiku"
                + "\nkaiku.peers.max-known = 50"
                + "\nkaiku.swarm.dial.names.allow-private = false"
                + "\nkaiku.netty.dns.servers = [\"127.0.0.1:"
                + NAMES.port()
                + "\"]");
  }

  @AfterAll
  static void stop() {
    scene.close();
    NAMES.close();
  }

  /** PS1 by exchange: thousands of peers that do not exist, all of them signed. */
  @Test
  void ps1PeersBeyondTheRateAreNotEvenVerified() throws IOException {
    KamonCounters counted = scene.counting();
    try (HostilePeer bad = scene.intruder()) {
      List<byte[]> exchanges = new ArrayList<>();
      for (int i = 0; i < 40; i++) {
        RawProtobuf exchange = RawProtobuf.message();
        for (int entry = 0; entry < 32; entry++) {
          exchange.message(1, entry(HostilePeer.identity(), "kaiku", 5));
        }
        exchanges.add(exchange.toArray());
      }
      tell(
          bad,
          RawProtobuf.message().message(1, entry(HostilePeer.identity(), "kaiku", 1)).toArray());
      scene.during(
          () -> {
            for (byte[] exchange : exchanges) {
              tell(bad, exchange);
            }
          });
      counted.roseBy("peers.ignored.rate", 600);
      assertThat(Poll.done(scene.victim.peers())).hasSizeLessThanOrEqualTo(MOST);
      assertThat(peers()).contains(scene.friend.id().toString());
      HardeningFixture.pings(bad);
    }
    // Those who do not exist are dialed, but not many at once.
    assertThat(counted.since("dial.failed.ALL_FAILED")).isLessThan(60);
    scene.during(scene::welcomes);
  }

  @Test
  void ps1ForgeriesAndOtherNetworksAreIgnored() throws IOException {
    KamonCounters counted = scene.counting();
    Identity one = HostilePeer.identity();
    Identity other = HostilePeer.identity();
    try (HostilePeer bad = scene.intruder()) {
      byte[] record = record(one, 3);
      byte[] bent = record.clone();
      bent[bent.length - 3] ^= 1;
      byte[] card = card(one, "kaiku");
      byte[] cardOfOther = card(other, "kaiku");
      RawProtobuf exchange =
          RawProtobuf.message()
              .message(1, RawProtobuf.message().bytes(1, bent).bytes(2, card))
              .message(1, RawProtobuf.message().bytes(1, record).bytes(2, cardOfOther))
              .message(1, RawProtobuf.message().bytes(1, card).bytes(2, record))
              .message(1, RawProtobuf.message().bytes(1, new byte[0]).bytes(2, new byte[0]))
              .message(1, entry(other, "another network", 3));
      tell(bad, exchange.toArray());
      counted.roseBy("peers.ignored.forged", 4);
      counted.rose("peers.ignored.other_network");
      assertThat(peers()).doesNotContain(one.peerId().toString(), other.peerId().toString());
    }
  }

  @Test
  void ps1ExchangesThatAreTooMuchAreReset() throws IOException {
    KamonCounters counted = scene.counting();
    RawProtobuf entries = RawProtobuf.message();
    for (int i = 0; i < 33; i++) {
      entries.message(1, RawProtobuf.message().bytes(1, new byte[3]).bytes(2, new byte[3]));
    }
    RawProtobuf groups = RawProtobuf.message();
    for (int i = 0; i < 30_000; i++) {
      groups.tag(9, 3);
    }
    RawProtobuf large =
        RawProtobuf.message().message(1, RawProtobuf.message().bytes(1, new byte[9_000]));
    byte[][] messages = {entries.toArray(), groups.toArray(), large.toArray()};
    for (byte[] message : messages) {
      try (HostilePeer bad = scene.intruder()) {
        HostileStream stream =
            bad.open(HardeningFixture.PEERS).write(RawProtobuf.delimited(message)).finish();
        assertThat(stream.awaitReset()).isEqualTo(VIOLATION);
        HardeningFixture.pings(bad);
      }
    }
    counted.roseBy("malformed", 3);
    try (HostilePeer bad = scene.intruder()) {
      HostileStream stream =
          bad.open(HardeningFixture.PEERS).write(RawProtobuf.varint((64 << 10) + 1));
      assertThat(stream.awaitReset()).isEqualTo(VIOLATION);
      HostileStream[] silent = new HostileStream[50];
      for (int i = 0; i < silent.length; i++) {
        silent[i] = bad.propose(HardeningFixture.PEERS);
      }
      Poll.until("all but two are reset", () -> bad.resets() >= 49);
    }
    counted.roseBy("requests.refused", 48);
    scene.during(scene::welcomes);
  }

  /** PS1 by identify: more peers than are kept, with a hundred addresses each. */
  @Test
  void ps1PeersThatComeAndGoAreForgotten() throws IOException {
    for (int i = 0; i < 3 * MOST; i++) {
      RawProtobuf message = RawProtobuf.message();
      for (int port = 1; port <= 100; port++) {
        message.bytes(2, Multiaddr.of("/ip4/1.2.3.4/tcp/" + port).bytes().toArray());
      }
      Identity identity = HostilePeer.identity();
      try (HostilePeer bad =
          HostilePeer.dial(
              RawSocket.dial(scene.address()), identity, HostilePeer.identify(message))) {
        bad.settle();
      }
    }
    Poll.until("only so many are kept", () -> peers().size() <= MOST);
    assertThat(peers()).contains(scene.friend.id().toString());
    scene.during(scene::welcomes);
  }

  /** PS3: a name that stands for 400 addresses by way of 20 names. */
  @Test
  void ps3NamesForManyAddressesAreCut() throws IOException {
    try (CountingListener doors = new CountingListener()) {
      NAMES.fan("many.example", 20, 20, doors.port());
      refused("/dnsaddr/many.example");
      assertThat(doors.opened()).isLessThanOrEqualTo(100);
    }
  }

  /** PS3: names for names for names, and a name for itself. */
  @Test
  void ps3NamesForNamesEndSoon() {
    NAMES.chain("deep.example", 40);
    NAMES.text("self.example", List.of("dnsaddr=/dnsaddr/self.example"));
    int before = NAMES.asked();
    refused("/dnsaddr/deep.example");
    refused("/dnsaddr/self.example");
    assertThat(NAMES.asked() - before).isLessThan(20);
  }

  /**
   * PS3: names that a stranger told and that stand for private addresses; and answers that are
   * none.
   */
  @Test
  void ps3PrivateAddressesAndGarbageAreRefused() throws IOException {
    try (CountingListener doors = new CountingListener()) {
      String named = "/dns4/inside.example/tcp/" + doors.port();
      NAMES.text(
          "inside.example", List.of("dnsaddr=/ip4/127.0.0.1/tcp/" + doors.port(), "nonsense", ""));
      NAMES.address("inside.example", new byte[] {127, 0, 0, 1});
      RawProtobuf told = RawProtobuf.message();
      for (String address :
          List.of(named, "/dnsaddr/inside.example", "/dns/localhost/tcp/" + doors.port())) {
        told.bytes(2, Multiaddr.of(address).bytes().toArray());
      }
      Identity stranger = HostilePeer.identity();
      try (HostilePeer bad =
          HostilePeer.dial(RawSocket.dial(scene.address()), stranger, HostilePeer.identify(told))) {
        bad.settle();
        Poll.until("what it tells is known", () -> tells(stranger, named));
      }
      Poll.until("it is gone", () -> !isConnected(stranger));
      assertThatThrownBy(() -> Poll.done(scene.victim.connect(stranger.peerId())))
          .hasMessageContaining("kaiku.swarm.dial.names.allow-private");
      assertThat(doors.opened()).isZero();
      refused(named);
      Poll.until("what the user says is done", () -> doors.opened() > 0);
    }
    NAMES.garbage("garbage.example");
    refused("/dns4/garbage.example/tcp/1");
    scene.during(scene::welcomes);
  }

  private static void refused(String address) {
    assertThatThrownBy(() -> Poll.done(scene.victim.connect(address)))
        .cause()
        .isInstanceOf(KaikuException.class);
  }

  private static boolean tells(Identity who, String address) {
    return Poll.done(scene.victim.peers()).stream()
        .filter(peer -> peer.id().equals(who.peerId()))
        .anyMatch(peer -> peer.addresses().contains(Multiaddr.of(address)));
  }

  private static boolean isConnected(Identity who) {
    return Poll.done(scene.victim.peers()).stream()
        .anyMatch(peer -> peer.id().equals(who.peerId()) && peer.connected());
  }

  private static void tell(HostilePeer bad, byte[] exchange) throws IOException {
    HostileStream stream =
        bad.open(HardeningFixture.PEERS).write(RawProtobuf.delimited(exchange)).finish();
    Poll.until("the exchange is taken", stream::isFinished);
  }

  private static Set<String> peers() {
    Set<String> ids = new TreeSet<>();
    Poll.done(scene.victim.peers()).forEach(peer -> ids.add(peer.id().toString()));
    return ids;
  }

  private static RawProtobuf entry(Identity identity, String network, long seq) {
    return RawProtobuf.message().bytes(1, record(identity, seq)).bytes(2, card(identity, network));
  }

  private static byte[] record(Identity identity, long seq) {
    return new PeerRecord(identity.peerId(), seq, List.of(Multiaddr.of("/ip4/127.0.0.1/tcp/1")))
        .seal(identity)
        .encoded()
        .toArray();
  }

  private static byte[] card(Identity identity, String network) {
    return new PeerMetadata(identity.peerId(), 1, network, "nowhere").seal(identity).toArray();
  }
}
