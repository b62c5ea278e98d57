package io.kaiku.node;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.harness.Wait;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.Reason;
import io.kaiku.kernel.net.Connection;
import io.kaiku.kernel.net.Substream;
import io.kaiku.kernel.net.TransportException;
import io.kaiku.node.protocol.PeerState;
import io.kaiku.node.protocol.ProtocolContext;
import io.kaiku.node.protocol.ProtocolModule;
import io.kaiku.node.protocol.SwarmException;
import io.kaiku.node.testing.ChatModule;
import io.kaiku.node.testing.Keys;
import io.kaiku.node.testing.PeerFixture;
import io.kaiku.node.testing.TextStream;
import io.kaiku.swarm.dial.DialFailure;
import io.kaiku.swarm.peers.Provenance;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import org.apache.pekko.actor.ActorRef;
import org.apache.pekko.actor.ActorSelection;
import org.apache.pekko.actor.Kill;
import org.apache.pekko.actor.PoisonPill;
import org.apache.pekko.actor.typed.Behavior;
import org.apache.pekko.actor.typed.javadsl.Adapter;
import org.apache.pekko.actor.typed.javadsl.Behaviors;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Complete peers on the in-memory transport: start, stop, and the failure and recovery of each
 * actor.
 */
class PeerSupervisorTest {

  @AutoClose
  private final PeerFixture peers =
      new PeerFixture("kaiku.node { identify-timeout = 50ms, restart.max-backoff = 1s }");

  private final ChatModule aliceChat = new ChatModule();
  private final ChatModule bobChat = new ChatModule();

  @Test
  void twoPeersConnectAndOpenSubstreams() throws InterruptedException {
    PeerHandle alice = peers.start(Keys.of(1));
    PeerHandle bob = peers.start(Keys.of(2));
    bob.swarm().handle(List.of("/echo/1.0.0"), PeerSupervisorTest::echo);
    PeerFixture.connect(alice, bob);

    TextStream stream = open(alice, bob);

    stream.send("hello");
    assertThat(stream.next()).isEqualTo("hello");
    PeerState seen = alice.swarm().peer(bob.id()).orElseThrow();
    assertThat(seen.protocols()).containsExactly("/echo/1.0.0");
    assertThat(seen.connections()).hasSize(1);
  }

  /** A client-only module has no protocol ids, so protocol probing must skip it. */
  @Test
  void clientOnlyModuleDoesNotStopTheProbingOfProtocols() {
    PeerHandle alice = peers.start(Keys.of(1), new IdleModule(), aliceChat);
    PeerHandle bob = peers.start(Keys.of(2), new IdleModule(), bobChat);
    PeerFixture.connect(alice, bob);

    Wait.untilAsserted(
        () -> {
          PeerState seen = alice.swarm().peer(bob.id()).orElseThrow();
          assertThat(seen.protocols()).contains(ChatModule.ID);
        });
  }

  @Test
  void withheldProtocolIsNotAdvertisedUntilItIsEnabled() {
    var withheld =
        new IdleModule() {
          @Override
          public List<String> protocols() {
            return List.of("/shy");
          }

          @Override
          public boolean isWithheldAtFirst() {
            return true;
          }
        };
    var self = peers.start(Keys.of(1), withheld).self();
    assertThat(self.protocols()).isEmpty();

    self.withhold("/shy", false);
    assertThat(self.protocols()).containsExactly("/shy");
  }

  private static class IdleModule implements ProtocolModule<Void> {
    @Override
    public String name() {
      return "quiet";
    }

    @Override
    public List<String> protocols() {
      return List.of();
    }

    @Override
    public Behavior<Void> behavior(ProtocolContext context) {
      return Behaviors.empty();
    }
  }

  @Test
  void openDialsAPeerThatIsNotConnected() throws InterruptedException {
    PeerHandle alice = peers.start(Keys.of(1));
    PeerHandle bob = peers.start(Keys.of(2));
    bob.swarm().handle(List.of("/echo/1.0.0"), PeerSupervisorTest::echo);
    alice
        .peerstore()
        .update(
            (peerstore, nowMs) ->
                peerstore.add(bob.id(), bob.self().listenAddresses(), Provenance.USER, nowMs));

    TextStream stream = open(alice, bob);

    stream.send("hello");
    assertThat(stream.next()).isEqualTo("hello");
  }

  @Test
  void failedDialReportsItsCause() {
    PeerHandle alice = peers.start(Keys.of(1));
    PeerHandle bob = peers.start(Keys.of(2));

    assertThat(dialFailure(alice.swarm().dial(bob.id()))).isEqualTo(DialFailure.Kind.NO_ADDRESS);
    assertThat(dialFailure(alice.swarm().dial(alice.id()))).isEqualTo(DialFailure.Kind.SELF);
    assertThat(
            dialFailure(
                alice
                    .swarm()
                    .dial(
                        PeerFixture.address(bob).withoutPeerId().withPeerId(Keys.of(3).peerId()))))
        .isEqualTo(DialFailure.Kind.ALL_FAILED);
    assertThat(failure(alice.swarm().openConnected(bob.id(), List.of("/echo/1.0.0"))))
        .isInstanceOf(SwarmException.NotConnected.class);
  }

  @Test
  void manyCallersShareOneDial() {
    PeerHandle alice = peers.start(Keys.of(1));
    PeerHandle bob = peers.start(Keys.of(2));

    List<CompletableFuture<Connection>> dials =
        IntStream.range(0, 50)
            .mapToObj(i -> alice.swarm().dial(PeerFixture.address(bob)).toCompletableFuture())
            .toList();

    Connection first = Wait.value(dials.getFirst());
    assertThat(dials).allSatisfy(dial -> assertThat(Wait.value(dial)).isSameAs(first));
    assertThat(alice.swarm().peer(bob.id()).orElseThrow().connections()).hasSize(1);
  }

  @Test
  void unsupportedProtocolIsNamedInTheFailure() {
    PeerHandle alice = peers.start(Keys.of(1));
    PeerHandle bob = peers.start(Keys.of(2));
    PeerFixture.connect(alice, bob);

    assertThat(failure(alice.swarm().open(bob.id(), List.of("/nope/1.0.0"))))
        .isInstanceOf(TransportException.NegotiationFailed.class)
        .hasMessageContaining("/nope/1.0.0");
  }

  @Test
  void peersWithoutIdentifyAreProbedForTheirProtocols() throws InterruptedException {
    connectedPair();

    expect(aliceChat, "started", "up " + name(2));
    expect(bobChat, "started", "up " + name(1));
    expect(aliceChat, name(2) + ": hello");
    expect(bobChat, name(1) + ": hello");
  }

  @Test
  void disconnectSendsTheErrorCode() throws Throwable {
    PeerHandle alice = peers.start(Keys.of(1));
    PeerHandle bob = peers.start(Keys.of(2));
    PeerFixture.connect(alice, bob);
    Wait.untilAsserted(() -> assertThat(bob.swarm().peers()).hasSize(1));
    Connection connection = bob.swarm().peers().getFirst().connections().getFirst();

    alice.swarm().disconnect(bob.id(), new Reason(ErrorCode.PROTOCOL_VIOLATION, "a test"));

    var closed = Wait.value(connection.closed().toCompletableFuture());
    assertThat(closed.code()).isEqualTo(ErrorCode.PROTOCOL_VIOLATION);
    assertThat(closed.byRemote()).isTrue();
    Wait.untilAsserted(() -> assertThat(alice.swarm().peers()).isEmpty());
  }

  @Test
  void addressInUseFailsTheStart() {
    PeerHandle alice = peers.start(Keys.of(1));
    String taken = alice.self().listenAddresses().getFirst().toString();

    assertThat(failure(peers.starting(Keys.of(2), taken)))
        .isInstanceOf(TransportException.ListenFailed.class)
        .hasMessageContaining(taken);
  }

  @Test
  void failedStartReleasesItsBoundAddresses() {
    PeerHandle alice = peers.start(Keys.of(1), "/ip4/127.0.0.1/tcp/0", peers.transports);
    Multiaddr taken = alice.self().listenAddresses().getFirst();
    PeerHandle probe = peers.start(Keys.of(2), "/ip4/127.0.0.1/tcp/0", peers.transports);
    Multiaddr free = probe.self().listenAddresses().getFirst();
    Wait.value(probe.stop().toCompletableFuture());
    PeerConfig both = PeerConfig.load().withListen(List.of(free, taken));
    PeerSettings settings = new PeerSettings(Keys.of(3), both, peers.transports, List.of());

    assertThat(failure(PeerSupervisor.start(peers.system, settings)))
        .isInstanceOf(TransportException.ListenFailed.class);
    assertThat(peers.start(Keys.of(4), free.toString(), peers.transports)).isNotNull();
  }

  @Test
  void aPeerCannotBeStartedWhenItsSystemHasEnded() {
    peers.system.terminate();
    Wait.value(peers.system.getWhenTerminated().toCompletableFuture());

    assertThat(failure(peers.starting(Keys.of(1), "/memory/0")))
        .hasMessageContaining("the ActorSystem peers has ended");
  }

  @Test
  void operationsOfAStoppedPeerFailImmediately() {
    PeerHandle alice = peers.start(Keys.of(1));
    Wait.value(alice.stop().toCompletableFuture());

    assertThat(alice.peerstore().ask((store, nowMs) -> "known").toCompletableFuture())
        .isCompletedExceptionally();
    assertThat(alice.swarm().dial(Keys.of(2).peerId()).toCompletableFuture())
        .isCompletedExceptionally();
  }

  @Test
  void timerFiresImmediatelyAfterTheSystemHasTerminated() {
    PeerHandle alice = peers.start(Keys.of(1));
    peers.system.terminate();
    Wait.value(peers.system.getWhenTerminated().toCompletableFuture());
    CompletableFuture<String> fired = new CompletableFuture<>();

    alice.tools().alarms().in(60_000, () -> fired.complete("at once"));

    assertThat(fired).isCompletedWithValue("at once");
  }

  @Test
  void stopFlushesMessagesAndClosesWithShutdown() throws Throwable {
    PeerHandle alice = peers.start(Keys.of(1), aliceChat);
    PeerHandle bob = peers.start(Keys.of(2), bobChat);
    PeerFixture.connect(alice, bob);
    expect(bobChat, "started", "up " + name(1), name(1) + ": hello");
    Connection connection = bob.swarm().peers().getFirst().connections().getFirst();
    alice.protocol(aliceChat).tell(new ChatModule.Send(bob.id(), "last words"));

    Wait.value(alice.stop().toCompletableFuture());

    expect(bobChat, name(1) + ": last words", "down " + name(1));
    assertThat(Wait.value(connection.closed().toCompletableFuture()).code())
        .isEqualTo(ErrorCode.SHUTDOWN);
    assertThat(failure(alice.swarm().dial(PeerFixture.address(bob)))).isInstanceOf(Exception.class);
  }

  /** Each actor is first stopped from outside, and then fails with an unexpected exception. */
  @ParameterizedTest
  @ValueSource(strings = {"chat", "swarm", "peerstore", "swarm/remote-*"})
  void connectionsAndSubstreamsSurviveTheKillingOfAnyActor(String victim) throws Throwable {
    PeerHandle alice = peers.start(Keys.of(1), aliceChat);
    PeerHandle bob = peers.start(Keys.of(2), bobChat);
    PeerHandle carol = peers.start(Keys.of(3), new ChatModule());
    bob.swarm().handle(List.of("/echo/1.0.0"), PeerSupervisorTest::echo);
    PeerFixture.connect(alice, bob);
    TextStream stream = open(alice, bob);
    stream.send("before");
    assertThat(stream.next()).isEqualTo("before");
    expect(aliceChat, "started", "up " + name(2), name(2) + ": hello");
    Connection connection = alice.swarm().peer(bob.id()).orElseThrow().connections().getFirst();

    for (Object poison : List.of(PoisonPill.getInstance(), Kill.getInstance())) {
      child(alice, victim).tell(poison, ActorRef.noSender());
      if (victim.equals("chat")) {
        expect(aliceChat, "stopped", "started", "up " + name(2));
      }
      stream.send("after " + poison);
      assertThat(stream.next()).isEqualTo("after " + poison);
    }

    assertThat(connection.closed().toCompletableFuture()).isNotDone();
    Wait.untilAsserted(() -> assertThat(echoOnce(alice, bob)).isEqualTo("again"));
    Wait.untilAsserted(() -> assertThat(Wait.value(dial(alice, carol))).isNotNull());
    Wait.untilAsserted(
        () -> assertThat(aliceChat.log.poll(1, TimeUnit.MILLISECONDS)).isEqualTo("up " + name(3)));
  }

  @Test
  void protocolThatThrowsRestartsAndRecoversItsPeers() throws Throwable {
    PeerHandle alice = connectedPair();
    expect(aliceChat, "started", "up " + name(2), name(2) + ": hello");
    expect(bobChat, "started", "up " + name(1), name(1) + ": hello");

    alice.protocol(aliceChat).tell(new ChatModule.Crash());

    expect(aliceChat, "stopped", "started", "up " + name(2));
    expect(bobChat, "down " + name(1), "up " + name(1), name(1) + ": hello");
    expect(aliceChat, name(2) + ": hello");
  }

  @Test
  void messagesSentDuringARestartAreDelivered() {
    PeerHandle alice = peers.start(Keys.of(1), aliceChat);
    alice.protocol(aliceChat).tell(new ChatModule.Crash());
    IntStream.range(0, 5_000)
        .forEach(i -> alice.protocol(aliceChat).tell(new ChatModule.StartTimer(0, "ring " + i)));

    Wait.untilAsserted(
        () ->
            assertThat(aliceChat.log)
                .filteredOn(entry -> entry.startsWith("fired ring"))
                .hasSize(5_000));
  }

  @Test
  void crashCausedByARemotePeerLeavesOtherSubstreamsOpen() throws Throwable {
    PeerHandle alice = connectedPair();
    expect(bobChat, "started", "up " + name(1), name(1) + ": hello");
    TextStream stream = open(alice, Keys.of(2).peerId());
    alice.protocol(aliceChat).tell(new ChatModule.Send(Keys.of(2).peerId(), "crash"));

    expect(bobChat, "stopped", "started", "up " + name(1));
    stream.send("still there?");
    assertThat(stream.next()).isEqualTo("still there?");
  }

  @Test
  void killingTheRootActorStopsThePeerWithAFailure() throws Throwable {
    PeerHandle alice = peers.start(Keys.of(1));
    PeerHandle bob = peers.start(Keys.of(2));
    PeerFixture.connect(alice, bob);
    Wait.untilAsserted(() -> assertThat(bob.swarm().peers()).hasSize(1));

    child(alice, "").tell(PoisonPill.getInstance(), ActorRef.noSender());

    assertThatThrownBy(() -> Wait.value(alice.stopped().toCompletableFuture()))
        .hasMessageContaining("unexpectedly");
    Wait.untilAsserted(() -> assertThat(bob.swarm().peers()).isEmpty());
  }

  @Test
  void severalPeersRunInOneActorSystem() throws Throwable {
    List<PeerHandle> many = IntStream.range(1, 11).mapToObj(i -> peers.start(Keys.of(i))).toList();
    for (PeerHandle peer : many.subList(1, 10)) {
      PeerFixture.connect(peer, many.getFirst());
    }

    Wait.untilAsserted(() -> assertThat(many.getFirst().swarm().peers()).hasSize(9));
    Wait.value(many.getFirst().stop().toCompletableFuture());
    Wait.untilAsserted(
        () -> assertThat(many.subList(1, 10)).allMatch(peer -> peer.swarm().peers().isEmpty()));
  }

  private PeerHandle connectedPair() {
    PeerHandle alice = peers.start(Keys.of(1), aliceChat);
    PeerHandle bob = peers.start(Keys.of(2), bobChat);
    bob.swarm().handle(List.of("/echo/1.0.0"), PeerSupervisorTest::echo);
    PeerFixture.connect(alice, bob);
    return alice;
  }

  private static CompletableFuture<Connection> dial(PeerHandle from, PeerHandle to) {
    return from.swarm().dial(PeerFixture.address(to)).toCompletableFuture();
  }

  private static TextStream open(PeerHandle from, PeerHandle to) {
    return open(from, to.id());
  }

  private static TextStream open(PeerHandle from, PeerId to) {
    return new TextStream(
        Wait.value(from.swarm().open(to, List.of("/echo/1.0.0")).toCompletableFuture()));
  }

  private static String echoOnce(PeerHandle from, PeerHandle to) throws InterruptedException {
    TextStream stream = open(from, to);
    stream.send("again");
    return stream.next();
  }

  /** Echoes all inbound bytes. */
  private static void echo(Substream substream) {
    substream.inbound().subscribe(substream.outbound());
  }

  private ActorSelection child(PeerHandle of, String path) {
    String root = "/system/kaiku-" + of.id() + "-*";
    String below = path.isEmpty() ? "" : "/" + path;
    return Adapter.toClassic(peers.system).actorSelection(root + below);
  }

  private static String name(int key) {
    return ChatModule.name(Keys.of(key).peerId());
  }

  /**
   * Asserts the next log entries of a module. Received "hello" messages may appear at any time and
   * are skipped unless expected.
   */
  private static void expect(ChatModule chat, String... what) throws InterruptedException {
    for (String next : what) {
      String seen = chat.log.poll(1, TimeUnit.MINUTES);
      while (seen != null && !seen.equals(next) && seen.endsWith(": hello")) {
        seen = chat.log.poll(1, TimeUnit.MINUTES);
      }
      assertThat(seen).isEqualTo(next);
    }
  }

  private static DialFailure.Kind dialFailure(CompletionStage<Connection> dial) {
    Throwable cause = failure(dial);
    assertThat(cause).isInstanceOf(SwarmException.DialFailed.class);
    return ((SwarmException.DialFailed) cause).failure().kind();
  }

  private static Throwable failure(CompletionStage<?> stage) {
    Throwable cause =
        Wait.value(
            stage
                .handle(
                    (value, failed) -> failed == null ? new AssertionError("it succeeded") : failed)
                .toCompletableFuture());
    return cause instanceof CompletionException && cause.getCause() != null
        ? cause.getCause()
        : cause;
  }
}
