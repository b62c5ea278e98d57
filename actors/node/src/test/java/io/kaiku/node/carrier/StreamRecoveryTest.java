package io.kaiku.node.carrier;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.machine.Direction;
import io.kaiku.kernel.net.Connection;
import io.kaiku.kernel.net.End;
import io.kaiku.kernel.net.TransportException;
import io.kaiku.node.testing.ChatModule;
import io.kaiku.node.testing.Keys;
import io.kaiku.node.testing.PipedSubstream;
import io.kaiku.node.testing.StubConnection;
import io.kaiku.node.testing.TestSwarm;
import io.kaiku.node.testing.TextStream;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.Proxy;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.apache.pekko.actor.testkit.typed.javadsl.ActorTestKit;
import org.apache.pekko.actor.testkit.typed.javadsl.ManualTime;
import org.apache.pekko.actor.typed.ActorRef;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Tests how the message stream to a peer recovers from failed substreams and lost connections.
 * Nothing is dialed.
 */
class StreamRecoveryTest {
  private static final String PROTOCOL = "/kaiku/chat/1.0.0";
  private static final String LOOPBACK = "/ip4/127.0.0.1/tcp/4001";
  private static final String PRIVATE = "/ip4/10.0.0.1/tcp/4001";
  private static final End LOST = new End(End.By.NETWORK, ErrorCode.NO_ERROR, "timed out");
  private static final End SUPPLANTED = new End(End.By.PEER, ErrorCode.SUPPLANTED, "");
  private static final Identity ALICE = Keys.of(1);
  private static final String NAME = ChatModule.name(ALICE.peerId());

  @AutoClose("shutdownTestKit")
  private final ActorTestKit kit = ActorTestKit.create(ManualTime.config());

  private final ManualTime time = ManualTime.get(kit.system());
  private final ChatModule chat = new ChatModule(LinkConfig.of(List.of(PROTOCOL), 1_000));
  private final TestSwarm swarm = new TestSwarm("", chat);
  private ActorRef<ChatModule.Command> actor;

  @BeforeEach
  void start() throws InterruptedException {
    actor = kit.spawn(chat.behavior(swarm.context("chat")));
    expect("started");
  }

  @Test
  void retriesContinueAfterThePeerIsReportedDown() throws InterruptedException {
    StubConnection connection = connect(LOOPBACK);
    expect("up " + NAME);
    PipedSubstream inbound = connection.inbound(PROTOCOL);
    for (int failure = 1; failure <= 40; failure++) {
      connection.nextOpen().result().completeExceptionally(new IllegalStateException("reset"));
      if (failure == 7) {
        expect("down " + NAME);
      }
      advance(Duration.ofSeconds(5));
    }

    assertThat(inbound.ended()).as("the peer may keep writing meanwhile").isNull();

    TextStream remote = new TextStream(accept(connection).theirs());

    expect("up " + NAME);
    remote.skip("hello");
    assertThat(inbound.ended()).as("the peer has to send its state again").isNotNull();
    assertThat(swarm.tools.count("link.given_up")).isEqualTo(1);
  }

  /**
   * The remote peer sends its protocol state only once per substream, so a PeerDown after that
   * message would erase the state for good.
   */
  @Test
  void stateSentOnANewSubstreamDuringTheBackoffIsKept() throws InterruptedException {
    StubConnection connection = connect(LOOPBACK);
    expect("up " + NAME);
    PipedSubstream first = accept(connection).theirs();
    new TextStream(first).skip("hello");
    first.reset(ErrorCode.NO_ERROR);

    new TextStream(connection.inbound(PROTOCOL)).send("my topics");

    expect("down " + NAME);
    expect("up " + NAME);
    expect(NAME + ": my topics");
    advance(Duration.ofSeconds(5));
    new TextStream(accept(connection).theirs()).skip("hello");
    assertThat(chat.log).isEmpty();
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "/ip4/127.0.0.1",
        "/ip4/8.8.8.8",
        "/ip4/10.0.0.1",
        "/ip4/100.64.0.1",
        "/ip6/fd12:3456::1",
        "/ip6/fe80::1"
      })
  void unacknowledgedAndQueuedMessagesSurviveALostConnection(String host)
      throws InterruptedException {
    StubConnection first = connect(host + "/tcp/4001");
    expect("up " + NAME);
    PipedSubstream.Pair pipe = accept(first);
    TextStream before = new TextStream(pipe.theirs());
    before.skip("hello", "");
    actor.tell(new ChatModule.Send(ALICE.peerId(), "unacknowledged"));
    before.skip("unacknowledged");

    swarm.connections.remove(first, LOST);
    pipe.ours().closed().toCompletableFuture().complete(LOST);
    actor.tell(new ChatModule.Send(ALICE.peerId(), "queued"));
    advance(Duration.ofSeconds(10));
    StubConnection second = connect(host + "/tcp/4002");

    expect("again " + NAME);
    new TextStream(accept(second).theirs()).skip("hello", "unacknowledged", "queued");
  }

  /**
   * Two peers may prefer different connections between them, so the remote peer may close the
   * connection that carries our messages as redundant.
   */
  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void messagesSurviveWhenThePeerClosesAConnectionAsRedundant(boolean wasOnlyConnection)
      throws InterruptedException {
    StubConnection first = connect(PRIVATE);
    expect("up " + NAME);
    PipedSubstream.Pair pipe = PipedSubstream.pair(PROTOCOL, failingPings(first), first);
    first.nextOpen().result().complete(pipe.ours());
    TextStream before = new TextStream(pipe.theirs());
    before.skip("hello", "");
    actor.tell(new ChatModule.Send(ALICE.peerId(), "unacknowledged"));
    before.skip("unacknowledged");

    if (wasOnlyConnection) {
      swarm.connections.remove(first, SUPPLANTED);
    }
    StubConnection second = connect(PRIVATE);
    expect("again " + NAME);
    swarm.connections.remove(first, SUPPLANTED);
    pipe.ours().closed().toCompletableFuture().complete(SUPPLANTED);

    new TextStream(accept(second).theirs()).skip("hello", "unacknowledged");
    assertThat(swarm.tools.count("link.broken")).isZero();
  }

  /**
   * A substream is resumed without back-off, so two processes with the same PeerId would replace
   * each other's substream endlessly.
   */
  @Test
  void substreamThatIsSupplantedOnALiveConnectionIsNotResumed() throws InterruptedException {
    StubConnection connection = connect(PRIVATE);
    expect("up " + NAME);
    PipedSubstream remote = accept(connection).theirs();
    new TextStream(remote).skip("hello");

    remote.reset(ErrorCode.SUPPLANTED);
    advance(Duration.ofSeconds(5));

    expect("down " + NAME);
    assertThat(swarm.tools.count("link.resumed")).isZero();
  }

  @Test
  void peerIsSlowWhileItsLinkWaitsForAConnection() throws InterruptedException {
    StubConnection connection = connect(PRIVATE);
    expect("up " + NAME);
    PipedSubstream.Pair pipe = accept(connection);
    new TextStream(pipe.theirs()).skip("hello");
    actor.tell(new ChatModule.IsSlow(ALICE.peerId()));
    expect("slow false");

    swarm.connections.remove(connection, LOST);
    pipe.ours().closed().toCompletableFuture().complete(LOST);
    advance(Duration.ofMillis(1));

    actor.tell(new ChatModule.IsSlow(ALICE.peerId()));
    expect("slow true");
  }

  private StubConnection connect(String address) {
    StubConnection connection = new StubConnection(ALICE, Direction.INBOUND, false, address);
    swarm.admission.connected(
        connection, swarm.admission.admit(connection.remoteAddress(), () -> {}).orElseThrow());
    swarm.connections.setAnnouncedProtocols(ALICE.peerId(), List.of(PROTOCOL));
    return connection;
  }

  private static PipedSubstream.Pair accept(StubConnection connection) throws InterruptedException {
    PipedSubstream.Pair pipe = PipedSubstream.pair(PROTOCOL, connection, connection);
    connection.nextOpen().result().complete(pipe.ours());
    return pipe;
  }

  /** Returns a view of a connection whose session has ended but whose socket is still open. */
  private static Connection failingPings(Connection connection) {
    InvocationHandler handler =
        (proxy, method, arguments) ->
            method.getName().equals("ping")
                ? CompletableFuture.failedFuture(
                    new TransportException.ConnectionClosed(SUPPLANTED))
                : method.invoke(connection, arguments);
    return (Connection)
        Proxy.newProxyInstance(
            Connection.class.getClassLoader(), new Class<?>[] {Connection.class}, handler);
  }

  /** Lets the actor drain its mailbox and start its timers, then advances the time. */
  private void advance(Duration duration) throws InterruptedException {
    for (int round = 0; round < 4; round++) {
      actor.tell(new ChatModule.StartTimer(0, "idle"));
      expect("fired idle");
    }
    time.timePasses(duration);
  }

  private void expect(String event) throws InterruptedException {
    assertThat(chat.log.poll(30, TimeUnit.SECONDS)).isEqualTo(event);
  }
}
