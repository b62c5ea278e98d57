package io.kaiku.node.carrier;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.bytes.Varint;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.net.End;
import io.kaiku.node.testing.ChatModule;
import io.kaiku.node.testing.Keys;
import io.kaiku.node.testing.PipedSubstream;
import io.kaiku.node.testing.StubConnection;
import io.kaiku.node.testing.TestSwarm;
import io.kaiku.node.testing.TextStream;
import java.time.Duration;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.TimeUnit;
import org.apache.pekko.actor.testkit.typed.javadsl.ActorTestKit;
import org.apache.pekko.actor.testkit.typed.javadsl.ManualTime;
import org.apache.pekko.actor.typed.ActorRef;
import org.apache.pekko.actor.typed.Behavior;
import org.apache.pekko.actor.typed.SupervisorStrategy;
import org.apache.pekko.actor.typed.javadsl.Behaviors;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/**
 * Tests {@link LinkCarrier} inside the actor that runs a state machine, against stub connections.
 */
class LinkCarrierTest {

  private static final Identity ALICE = Keys.of(1);
  private static final String A = ChatModule.name(ALICE.peerId());

  @AutoClose("shutdownTestKit")
  private final ActorTestKit kit = ActorTestKit.create(ManualTime.config());

  private final ManualTime time = ManualTime.get(kit.system());
  private final ChatModule chat = new ChatModule();
  private final TestSwarm swarm = new TestSwarm("", chat);
  private ActorRef<ChatModule.Command> actor;

  @BeforeEach
  void start() throws InterruptedException {
    Behavior<ChatModule.Command> behavior =
        Behaviors.supervise(
                Behaviors.<ChatModule.Command>setup(self -> chat.behavior(swarm.context("chat"))))
            .onFailure(
                SupervisorStrategy.restartWithBackoff(
                    Duration.ofMillis(100), Duration.ofSeconds(1), 0));
    actor = kit.spawn(behavior);
    expect("started");
  }

  @Test
  void peerThatSupportsTheProtocolIsUpAndReceivesTheHello() throws InterruptedException {
    StubConnection connection = swarm.connect(ALICE);
    swarm.connections.setAnnouncedProtocols(ALICE.peerId(), List.of("/other", ChatModule.ID));
    expect("up " + A);

    TextStream remote = openLink(connection);

    assertThat(remote.next()).isEqualTo("hello");
  }

  @Test
  void additionalConnectionIsReportedWithoutASecondPeerUp() throws InterruptedException {
    up();
    swarm.connect(ALICE);

    expect("again " + A);
  }

  @Test
  void messagesQueuedBeforeTheSubstreamOpensAreWrittenByPriority() throws InterruptedException {
    StubConnection connection = up();
    actor.tell(new ChatModule.Send(ALICE.peerId(), "one"));
    actor.tell(new ChatModule.Send(ALICE.peerId(), "two"));

    TextStream remote = openLink(connection);

    assertThat(remote.next()).isEqualTo("hello");
    assertThat(remote.next()).isEqualTo("one");
    assertThat(remote.next()).isEqualTo("two");
    expect("written one");
    expect("written two");
  }

  @Test
  void messagesSentWhileTheEventLoopIsBusyShareOneTask() throws InterruptedException {
    StubConnection connection = up();
    TextStream remote = openLink(connection);
    remote.skip("hello");
    Queue<Runnable> tasks = new ConcurrentLinkedQueue<>();
    connection.loop = tasks::add;

    actor.tell(new ChatModule.Send(ALICE.peerId(), "one"));
    actor.tell(new ChatModule.Send(ALICE.peerId(), "two"));
    actor.tell(new ChatModule.Send(Keys.of(2).peerId(), "last"));
    expect("lost last DISCONNECTED");

    assertThat(tasks).hasSize(1);
    tasks.remove().run();
    remote.skip("one", "two");
  }

  @Test
  void peerThatDoesNotReadLosesTheOldestMessagesAndTheLossIsReported() throws InterruptedException {
    StubConnection connection = up();
    PipedSubstream unread = acceptLink(connection);
    for (int i = 0; i < 20; i++) {
      actor.tell(new ChatModule.Send(ALICE.peerId(), "m" + i));
    }

    // The flow-control window holds "hello" and three messages, and the send queue holds ten. The
    // six oldest queued messages are dropped.
    for (int i = 0; i < 3; i++) {
      expect("written m" + i);
    }
    for (int i = 3; i < 9; i++) {
      expect("lost m" + i + " OVERFLOW");
    }
    TextStream remote = new TextStream(unread);
    remote.skip("hello", "m0", "m1", "m2");
    for (int i = 10; i < 20; i++) {
      assertThat(remote.next()).isEqualTo("m" + i);
    }
    assertThat(swarm.tools.count("link.lost.overflow")).isEqualTo(7);
  }

  @Test
  void flushWaitsForTheLinkToOpenAndForThePeerToCloseIt() throws Exception {
    StubConnection connection = up();
    CompletableFuture<String> flushed = new CompletableFuture<>();
    actor.tell(new ChatModule.Flush(() -> flushed.complete("flushed")));
    settle();
    time.timePasses(Duration.ofMillis(10));
    settle();
    assertThat(flushed).isNotDone();

    TextStream remote = openLink(connection);
    assertThat(remote.next()).isEqualTo("hello");
    time.timePasses(Duration.ofMillis(10));
    assertThat(remote.next()).isEqualTo("<end>");
    settle();
    assertThat(flushed).isNotDone();

    remote.finish();
    assertThat(flushed.get(1, TimeUnit.MINUTES)).isEqualTo("flushed");
  }

  @Test
  void queuedMessageCanBeCancelled() throws InterruptedException {
    StubConnection connection = up();
    actor.tell(new ChatModule.Send(ALICE.peerId(), "secret"));
    actor.tell(new ChatModule.Send(ALICE.peerId(), "cancel secret"));
    actor.tell(new ChatModule.Send(ALICE.peerId(), "public"));
    expect("lost secret CANCELLED");

    TextStream remote = openLink(connection);

    assertThat(remote.next()).isEqualTo("hello");
    assertThat(remote.next()).isEqualTo("public");
  }

  @Test
  void inboundSubstreamBringsThePeerUp() throws InterruptedException {
    StubConnection connection = swarm.connect(ALICE);

    TextStream remote = new TextStream(connection.inbound(ChatModule.ID));
    remote.send("good morning");

    expect("up " + A);
    expect(A + ": good morning");
  }

  @Test
  void burstBeyondTheCreditIsDeliveredInOrder() throws InterruptedException {
    StubConnection connection = up();
    TextStream remote = new TextStream(connection.inbound(ChatModule.ID));
    for (int i = 0; i < 50; i++) {
      remote.send("n" + i);
    }

    for (int i = 0; i < 50; i++) {
      expect(A + ": n" + i);
    }
  }

  @Test
  void aMalformedMessageResetsTheSubstreamAndTheThirdDisconnects() throws InterruptedException {
    StubConnection connection = up();
    for (int i = 0; i < 3; i++) {
      PipedSubstream stream = connection.inbound(ChatModule.ID);
      new TextStream(stream).send("bad " + i);
      expect("violated " + A);
      assertThat(stream.ended().code()).isEqualTo(ErrorCode.PROTOCOL_VIOLATION);
    }

    assertThat(connection.closed().toCompletableFuture())
        .succeedsWithin(Duration.ofSeconds(5))
        .matches(end -> end.code().equals(ErrorCode.PROTOCOL_VIOLATION));
    assertThat(swarm.tools.count("link.malformed")).isEqualTo(3);
    expect("down " + A);
  }

  @Test
  void oversizedMessageIsRejectedByItsLengthPrefix() throws InterruptedException {
    StubConnection connection = up();
    PipedSubstream stream = connection.inbound(ChatModule.ID);
    new TextStream(stream).sendRaw(Varint.encode(101));

    expect("violated " + A);
    assertThat(stream.ended().code()).isEqualTo(ErrorCode.PROTOCOL_VIOLATION);
  }

  @Test
  void newerInboundSubstreamReplacesTheOlder() throws InterruptedException {
    StubConnection connection = up();
    PipedSubstream old = connection.inbound(ChatModule.ID);
    TextStream newer = new TextStream(connection.inbound(ChatModule.ID));
    newer.send("still here");

    expect(A + ": still here");
    assertThat(old.ended().code()).isEqualTo(ErrorCode.SUPPLANTED);
  }

  @Test
  void newerSubstreamWithoutAMessageDoesNotReplaceTheOlder() throws InterruptedException {
    StubConnection connection = up();
    PipedSubstream first = connection.inbound(ChatModule.ID);
    TextStream remote = new TextStream(first);
    PipedSubstream probe = connection.inbound(ChatModule.ID);
    PipedSubstream another = connection.inbound(ChatModule.ID);
    assertThat(probe.ended().code()).isEqualTo(ErrorCode.SUPPLANTED);
    another.reset(ErrorCode.NO_ERROR);

    remote.send("still here");

    expect(A + ": still here");
    assertThat(first.ended()).isNull();
  }

  @Test
  void brokenLinkIsReopenedAndThePeerReceivesAnotherHello() throws InterruptedException {
    StubConnection connection = up();
    PipedSubstream first = acceptLink(connection);
    new TextStream(first).skip("hello");

    breakLink(first);
    TextStream second = openLink(connection);

    expect("up " + A);
    assertThat(second.next()).isEqualTo("hello");
  }

  @Test
  void brokenLinkResetsTheInboundSubstreamSoThatThePeerResendsItsState()
      throws InterruptedException {
    StubConnection connection = up();
    PipedSubstream link = acceptLink(connection);
    new TextStream(link).skip("hello");
    PipedSubstream stale = connection.inbound(ChatModule.ID);
    new TextStream(stale).send("first state");
    expect(A + ": first state");

    breakLink(link);

    assertThat(stale.ended().code()).isEqualTo(ErrorCode.NO_ERROR);
    PipedSubstream fresh = connection.inbound(ChatModule.ID);
    openLink(connection);
    expect("up " + A);
    new TextStream(fresh).send("resent state");
    expect(A + ": resent state");
  }

  @Test
  void messageFromABrokenPeerBringsItUpAndTheHelloWaitsForTheNewLink() throws InterruptedException {
    StubConnection connection = up();
    PipedSubstream first = acceptLink(connection);
    new TextStream(first).skip("hello");
    breakLink(first);

    new TextStream(connection.inbound(ChatModule.ID)).send("I am back");

    expect("up " + A);
    expect(A + ": I am back");
    TextStream second = openLink(connection);
    assertThat(second.next()).isEqualTo("hello");
    assertThat(chat.log).isEmpty();
  }

  @Test
  void peerThatRejectsSubstreamsIsDownUntilItOpensOne() throws InterruptedException {
    StubConnection connection = up();
    for (int i = 0; i < 6; i++) {
      connection.nextOpen().result().completeExceptionally(new IllegalStateException("no"));
      settle();
      time.timePasses(Duration.ofSeconds(6));
    }
    connection.nextOpen().result().completeExceptionally(new IllegalStateException("no"));
    expect("down " + A);
    assertThat(swarm.tools.count("link.given_up")).isEqualTo(1);

    TextStream remote = new TextStream(connection.inbound(ChatModule.ID));
    TextStream link = openLink(connection);
    remote.send("back again");

    expect("up " + A);
    assertThat(link.next()).isEqualTo("hello");
  }

  @Test
  void restartedActorRecoversItsPeersAndParkedSubstreams() throws InterruptedException {
    StubConnection connection = up();
    PipedSubstream first = acceptLink(connection);
    actor.tell(new ChatModule.StartTimer(10, "stale"));
    actor.tell(new ChatModule.Crash());
    expect("stopped");
    PipedSubstream meanwhile = connection.inbound(ChatModule.ID);
    new TextStream(meanwhile).send("are you there?");
    time.timePasses(Duration.ofMillis(100));

    expect("started");
    expect("up " + A);
    expect(A + ": are you there?");
    assertThat(first.ended()).isNotNull();
    assertThat(connection.ended()).isNull();
    assertThat(openLink(connection).next()).isEqualTo("hello");
    time.timePasses(Duration.ofSeconds(1));
    assertThat(chat.log).isEmpty();
  }

  /** A caller may know of a peer before the actor has processed its connection. */
  @Test
  void commandThatOvertakesPeerUpReachesThePeer() throws InterruptedException {
    StubConnection connection = up();
    acceptLink(connection);
    actor.tell(new ChatModule.Crash());
    actor.tell(new ChatModule.Send(ALICE.peerId(), "one"));
    expect("stopped");
    time.timePasses(Duration.ofMillis(100));

    expect("started");
    expect("up " + A);
    openLink(connection).skip("hello", "one");
  }

  @Test
  void tasksOfAnEarlierIncarnationAreDropped() throws InterruptedException {
    StubConnection connection = up();
    acceptLink(connection);
    TextStream remote = new TextStream(connection.inbound(ChatModule.ID));
    remote.send("still here");
    expect(A + ": still here");
    swarm.connections.remove(connection, End.FINISHED);
    settle();
    actor.tell(new ChatModule.Crash());
    expect("stopped");
    time.timePasses(Duration.ofMillis(100));

    expect("started");
    settle();
    settle();
  }

  @Test
  void equalTimersAllFire() throws InterruptedException {
    actor.tell(new ChatModule.StartTimer(10, "tick"));
    actor.tell(new ChatModule.StartTimer(10, "tick"));
    actor.tell(new ChatModule.StartTimer(20, "tock"));
    settle();

    time.timePasses(Duration.ofMillis(20));

    expect("fired tick");
    expect("fired tick");
    expect("fired tock");
  }

  @Test
  void disconnectedPeerIsDownAndMessagesToItAreLost() throws InterruptedException {
    StubConnection connection = up();

    connection.close(ErrorCode.NO_ERROR, "gone");

    expect("down " + A);
    actor.tell(new ChatModule.Send(ALICE.peerId(), "greeting"));
    expect("lost greeting DISCONNECTED");
  }

  /** The state machine sees the peer as up until its remaining messages have been delivered. */
  @Test
  void messageToADrainingPeerIsLostImmediately() throws InterruptedException {
    StubConnection connection = up();
    acceptLink(connection);
    TextStream remote = new TextStream(connection.inbound(ChatModule.ID));
    remote.send("still here");
    expect(A + ": still here");
    swarm.connections.remove(connection, End.FINISHED);
    settle();

    actor.tell(new ChatModule.Send(ALICE.peerId(), "greeting"));

    expect("lost greeting DISCONNECTED");
  }

  @Test
  void substreamIsResetWhenThePeerWithdrawsTheProtocol() throws InterruptedException {
    StubConnection connection = up();
    PipedSubstream link = acceptLink(connection);
    new TextStream(link).skip("hello");

    swarm.connections.setAnnouncedProtocols(ALICE.peerId(), List.of("/other"));

    expect("down " + A);
    assertThat(link.ended()).isNotNull();
    assertThat(connection.ended()).isNull();
  }

  @Test
  void lastMessagesOfAPeerPrecedeItsPeerDown() throws InterruptedException {
    StubConnection connection = up();
    PipedSubstream link = acceptLink(connection);
    PipedSubstream last = connection.inbound(ChatModule.ID);
    TextStream remote = new TextStream(last);
    for (int i = 0; i < 50; i++) {
      remote.send("n" + i);
    }
    link.reset(ErrorCode.NO_ERROR);
    swarm.connections.remove(connection, End.FINISHED);
    remote.send("goodbye");
    remote.finish();

    for (int i = 0; i < 50; i++) {
      expect(A + ": n" + i);
    }
    expect(A + ": goodbye");
    expect("down " + A);
  }

  @Test
  void disconnectedPeerIsDownAfterTheDrainTimeout() throws InterruptedException {
    StubConnection connection = up();
    acceptLink(connection);
    TextStream remote = new TextStream(connection.inbound(ChatModule.ID));
    remote.send("still here");
    expect(A + ": still here");
    swarm.connections.remove(connection, End.FINISHED);
    settle();

    time.timePasses(Duration.ofSeconds(5));

    expect("down " + A);
  }

  private StubConnection up() throws InterruptedException {
    StubConnection connection = swarm.connect(ALICE);
    swarm.connections.setAnnouncedProtocols(ALICE.peerId(), List.of(ChatModule.ID));
    expect("up " + A);
    return connection;
  }

  /** Resets the outbound substream, and advances the time to the next attempt. */
  private void breakLink(PipedSubstream link) throws InterruptedException {
    link.reset(ErrorCode.NO_ERROR);
    settle();
    settle();
    time.timePasses(Duration.ofMillis(100));
    expect("down " + A);
  }

  private TextStream openLink(StubConnection connection) throws InterruptedException {
    return new TextStream(acceptLink(connection));
  }

  private PipedSubstream acceptLink(StubConnection connection) throws InterruptedException {
    PipedSubstream.Pair pair = PipedSubstream.pair(ChatModule.ID, connection, connection);
    connection.nextOpen().result().complete(pair.ours());
    return pair.theirs();
  }

  /** Waits until the actor has processed its mailbox. */
  private void settle() throws InterruptedException {
    actor.tell(new ChatModule.StartTimer(0, "settled"));
    time.timePasses(Duration.ofMillis(1));
    String next = chat.log.poll(1, TimeUnit.MINUTES);
    assertThat(next).isEqualTo("fired settled");
  }

  private void expect(String what) throws InterruptedException {
    assertThat(chat.log.poll(1, TimeUnit.MINUTES)).isEqualTo(what);
  }
}
