package io.kaiku.streams.hostile;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.discovery.pex.core.PeerMetadata;
import io.kaiku.harness.Wait;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.record.PeerRecord;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.hostile.harness.CountingListener;
import io.kaiku.streams.hostile.harness.HardeningFixture;
import io.kaiku.streams.hostile.harness.HostilePeer;
import io.kaiku.streams.hostile.harness.HostileStream;
import io.kaiku.streams.hostile.harness.KamonCounters;
import io.kaiku.streams.hostile.harness.RawProtobuf;
import io.kaiku.streams.hostile.harness.RawSocket;
import io.kaiku.streams.hostile.harness.ScriptedDnsServer;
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

/** Hostile information about other peers, from peer exchange, identify and DNS. */
@Tag("system")
@Isolated("reads the memory use or the incident counters of the process")
class DiscoveryHardeningTest {
  private static final int VIOLATION = (int) ErrorCode.PROTOCOL_VIOLATION.value();
  private static final int MAX_PEERS = 60;

  private static final ScriptedDnsServer DNS = new ScriptedDnsServer();

  private static HardeningFixture fixture;

  @BeforeAll
  static void start() {
    fixture =
        HardeningFixture.start(
            HardeningFixture.NO_TIMEOUTS
                + "kaiku.swarm.peerstore.max-peers = "
                + MAX_PEERS
                + "\nkaiku.node.network = kaiku"
                + "\nkaiku.peers.max-known = 50"
                + "\nkaiku.swarm.dial.dns.allow-private = false"
                + "\nkaiku.netty.dns.servers = [\"127.0.0.1:"
                + DNS.port()
                + "\"]");
  }

  @AfterAll
  static void stop() {
    fixture.close();
    DNS.close();
  }

  /** Sends more than a thousand correctly signed entries of peers that do not exist. */
  @Test
  void entriesAboveTheRateLimitAreNotVerified() throws IOException {
    KamonCounters counters = fixture.newCounters();
    try (HostilePeer attacker = fixture.connectAttacker()) {
      List<byte[]> exchanges = new ArrayList<>();
      for (int i = 0; i < 40; i++) {
        RawProtobuf exchange = RawProtobuf.message();
        for (int entry = 0; entry < 32; entry++) {
          exchange.message(1, entry(HostilePeer.identity(), "kaiku", 5));
        }
        exchanges.add(exchange.toArray());
      }
      sendExchange(
          attacker,
          RawProtobuf.message().message(1, entry(HostilePeer.identity(), "kaiku", 1)).toArray());
      fixture.during(
          () -> {
            for (byte[] exchange : exchanges) {
              sendExchange(attacker, exchange);
            }
          });
      counters.awaitIncrements("peers.ignored.rate", 600);
      assertThat(Wait.value(fixture.victim.peers())).hasSizeLessThanOrEqualTo(MAX_PEERS);
      assertThat(peers()).contains(fixture.bystander.id().toString());
      HardeningFixture.assertPingWorks(attacker);
    }
    // The fake peers are dialed, but only a few at a time.
    assertThat(counters.since("dial.failed.ALL_FAILED")).isLessThan(60);
    fixture.during(fixture::assertAcceptsNewPeer);
  }

  @Test
  void forgedEntriesAndOtherNetworksAreIgnored() throws IOException {
    KamonCounters counters = fixture.newCounters();
    Identity one = HostilePeer.identity();
    Identity other = HostilePeer.identity();
    try (HostilePeer attacker = fixture.connectAttacker()) {
      byte[] record = record(one, 3);
      byte[] corrupted = record.clone();
      corrupted[corrupted.length - 3] ^= 1;
      byte[] metadata = metadata(one, "kaiku");
      byte[] metadataOfOther = metadata(other, "kaiku");
      RawProtobuf exchange =
          RawProtobuf.message()
              .message(1, RawProtobuf.message().bytes(1, corrupted).bytes(2, metadata))
              .message(1, RawProtobuf.message().bytes(1, record).bytes(2, metadataOfOther))
              .message(1, RawProtobuf.message().bytes(1, metadata).bytes(2, record))
              .message(1, RawProtobuf.message().bytes(1, new byte[0]).bytes(2, new byte[0]))
              .message(1, entry(other, "another network", 3));
      sendExchange(attacker, exchange.toArray());
      counters.awaitIncrements("peers.ignored.forged", 4);
      counters.awaitIncrement("peers.ignored.other_network");
      assertThat(peers()).doesNotContain(one.peerId().toString(), other.peerId().toString());
    }
  }

  @Test
  void oversizedExchangesAreReset() throws IOException {
    KamonCounters counters = fixture.newCounters();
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
      try (HostilePeer attacker = fixture.connectAttacker()) {
        HostileStream stream =
            attacker.open(HardeningFixture.PEERS).write(RawProtobuf.delimited(message)).finish();
        assertThat(stream.awaitReset()).isEqualTo(VIOLATION);
        HardeningFixture.assertPingWorks(attacker);
      }
    }
    counters.awaitIncrements("malformed", 3);
    try (HostilePeer attacker = fixture.connectAttacker()) {
      HostileStream stream =
          attacker.open(HardeningFixture.PEERS).write(RawProtobuf.varint((64 << 10) + 1));
      assertThat(stream.awaitReset()).isEqualTo(VIOLATION);
      HostileStream[] silent = new HostileStream[50];
      for (int i = 0; i < silent.length; i++) {
        silent[i] = attacker.propose(HardeningFixture.PEERS);
      }
      Wait.until("all but two are reset", () -> attacker.resets() >= 49);
    }
    counters.awaitIncrements("requests.refused", 48);
    fixture.during(fixture::assertAcceptsNewPeer);
  }

  /** Connects more peers than the peerstore holds, each with a hundred addresses. */
  @Test
  void disconnectedPeersAreEvictedFromThePeerstore() throws IOException {
    for (int i = 0; i < 3 * MAX_PEERS; i++) {
      RawProtobuf message = RawProtobuf.message();
      for (int port = 1; port <= 100; port++) {
        message.bytes(2, Multiaddr.of("/ip4/1.2.3.4/tcp/" + port).bytes().toArray());
      }
      Identity identity = HostilePeer.identity();
      try (HostilePeer attacker =
          HostilePeer.dial(
              RawSocket.dial(fixture.address()), identity, HostilePeer.identify(message))) {
        attacker.awaitProcessed();
      }
    }
    Wait.until("the peerstore is within its limit", () -> peers().size() <= MAX_PEERS);
    assertThat(peers()).contains(fixture.bystander.id().toString());
    fixture.during(fixture::assertAcceptsNewPeer);
  }

  /** One name resolves to 400 addresses through 20 further names. */
  @Test
  void dnsaddrFanOutIsBounded() throws IOException {
    try (CountingListener listener = new CountingListener()) {
      DNS.addFanOut("many.example", 20, 20, listener.port());
      assertConnectFails("/dnsaddr/many.example");
      assertThat(listener.accepted()).isLessThanOrEqualTo(100);
    }
  }

  /** Tests a long chain of names, and a name that refers to itself. */
  @Test
  void dnsaddrRecursionIsBounded() {
    DNS.addChain("deep.example", 40);
    DNS.addDnsaddr("self.example", List.of("dnsaddr=/dnsaddr/self.example"));
    int before = DNS.queries();
    assertConnectFails("/dnsaddr/deep.example");
    assertConnectFails("/dnsaddr/self.example");
    assertThat(DNS.queries() - before).isLessThan(20);
  }

  /**
   * A name that a remote peer advertised must not resolve to a private address. One that the
   * application dials may.
   */
  @Test
  void privateAndMalformedDnsResponsesAreRejected() throws IOException {
    try (CountingListener listener = new CountingListener()) {
      String named = "/dns4/inside.example/tcp/" + listener.port();
      DNS.addDnsaddr(
          "inside.example",
          List.of("dnsaddr=/ip4/127.0.0.1/tcp/" + listener.port(), "nonsense", ""));
      DNS.addAddress("inside.example", new byte[] {127, 0, 0, 1});
      RawProtobuf identifyMessage = RawProtobuf.message();
      for (String address :
          List.of(named, "/dnsaddr/inside.example", "/dns/localhost/tcp/" + listener.port())) {
        identifyMessage.bytes(2, Multiaddr.of(address).bytes().toArray());
      }
      Identity remote = HostilePeer.identity();
      try (HostilePeer attacker =
          HostilePeer.dial(
              RawSocket.dial(fixture.address()), remote, HostilePeer.identify(identifyMessage))) {
        attacker.awaitProcessed();
        Wait.until("the advertised address is stored", () -> hasAddress(remote, named));
      }
      Wait.until("the peer has disconnected", () -> !isConnected(remote));
      assertThatThrownBy(() -> Wait.value(fixture.victim.connect(remote.peerId())))
          .hasMessageContaining("kaiku.swarm.dial.dns.allow-private");
      assertThat(listener.accepted()).isZero();
      assertConnectFails(named);
      Wait.until("the application's own dial connects", () -> listener.accepted() > 0);
    }
    DNS.addMalformed("garbage.example");
    assertConnectFails("/dns4/garbage.example/tcp/1");
    fixture.during(fixture::assertAcceptsNewPeer);
  }

  private static void assertConnectFails(String address) {
    assertThatThrownBy(() -> Wait.value(fixture.victim.connect(address)))
        .cause()
        .isInstanceOf(KaikuException.class);
  }

  private static boolean hasAddress(Identity identityOfPeer, String address) {
    return Wait.value(fixture.victim.peers()).stream()
        .filter(peer -> peer.id().equals(identityOfPeer.peerId()))
        .anyMatch(peer -> peer.addresses().contains(Multiaddr.of(address)));
  }

  private static boolean isConnected(Identity identityOfPeer) {
    return Wait.value(fixture.victim.peers()).stream()
        .anyMatch(peer -> peer.id().equals(identityOfPeer.peerId()) && peer.connected());
  }

  private static void sendExchange(HostilePeer attacker, byte[] exchange) throws IOException {
    HostileStream stream =
        attacker.open(HardeningFixture.PEERS).write(RawProtobuf.delimited(exchange)).finish();
    Wait.until("the exchange is processed", stream::isFinished);
  }

  private static Set<String> peers() {
    Set<String> ids = new TreeSet<>();
    Wait.value(fixture.victim.peers()).forEach(peer -> ids.add(peer.id().toString()));
    return ids;
  }

  private static RawProtobuf entry(Identity identity, String network, long seq) {
    return RawProtobuf.message()
        .bytes(1, record(identity, seq))
        .bytes(2, metadata(identity, network));
  }

  private static byte[] record(Identity identity, long seq) {
    return new PeerRecord(identity.peerId(), seq, List.of(Multiaddr.of("/ip4/127.0.0.1/tcp/1")))
        .seal(identity)
        .encoded()
        .toArray();
  }

  private static byte[] metadata(Identity identity, String network) {
    return new PeerMetadata(identity.peerId(), 1, network, "nowhere").seal(identity).toArray();
  }
}
