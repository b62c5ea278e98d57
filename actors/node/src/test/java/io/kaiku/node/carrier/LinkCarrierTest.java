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
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** The link carrier inside the actor that runs a machine, against stub connections. */
class LinkCarrierTest {

  private static final Identity ALICE = Keys.of(1);
  private static final String A = ChatModule.name(ALICE.peerId());

  private final ActorTestKit kit = ActorTestKit.create(ManualTime.config());
  private final ManualTime time = ManualTime.get(kit.system());
  private final ChatModule chat = new ChatModule();
  private final TestSwarm swarm = new TestSwarm("", chat);
  private ActorRef<ChatModule.Ask> actor;

  @BeforeEach
  void start() throws InterruptedException {
    Behavior<ChatModule.Ask> behavior =
        Behaviors.supervise(
                Behaviors.<ChatModule.Ask>setup(self -> chat.behavior(swarm.context("chat"))))
            .onFailure(
                SupervisorStrategy.restartWithBackoff(
                    Duration.ofMillis(100), Duration.ofSeconds(1), 0));
    actor = kit.spawn(behavior);
    expect("started");
  }

  @AfterEach
  void stop() {
    kit.shutdownTestKit();
  }

  @Test
  void aPeerIsUpWhenItIsKnownToSpeakTheProtocolAndGetsTheHello() throws InterruptedException {
    StubConnection way = swarm.connect(ALICE);
    swarm.connections.setAnnouncedProtocols(ALICE.peerId(), List.of("/other", ChatModule.ID));
    expect("up " + A);

    TextStream far = openLink(way);

    assertThat(far.next()).isEqualTo("hello");
  }

  @Test
  void aFurtherConnectionIsNoFurtherPeerButTold() throws InterruptedException {
    up();
    swarm.connect(ALICE);

    expect("again " + A);
  }

  @Test
  void whatIsQueuedBeforeTheSubstreamIsOpenIsWrittenInOrderOfPriority()
      throws InterruptedException {
    StubConnection way = up();
    actor.tell(new ChatModule.Say(ALICE.peerId(), "one"));
    actor.tell(new ChatModule.Say(ALICE.peerId(), "two"));

    TextStream far = openLink(way);

    assertThat(far.next()).isEqualTo("hello");
    assertThat(far.next()).isEqualTo("one");
    assertThat(far.next()).isEqualTo("two");
    expect("written one");
    expect("written two");
  }

  @Test
  void whatIsSentWhileTheLoopIsBusyTakesOneTask() throws InterruptedException {
    StubConnection way = up();
    TextStream far = openLink(way);
    far.skip("hello");
    Queue<Runnable> tasks = new ConcurrentLinkedQueue<>();
    way.loop = tasks::add;

    actor.tell(new ChatModule.Say(ALICE.peerId(), "one"));
    actor.tell(new ChatModule.Say(ALICE.peerId(), "two"));
    actor.tell(new ChatModule.Say(Keys.of(2).peerId(), "last"));
    expect("lost last DISCONNECTED");

    assertThat(tasks).hasSize(1);
    tasks.remove().run();
    far.skip("one", "two");
  }

  @Test
  void aPeerThatDoesNotReadLosesTheOldestAndTheUserIsTold() throws InterruptedException {
    StubConnection way = up();
    PipedSubstream deaf = answer(way);
    for (int i = 0; i < 20; i++) {
      actor.tell(new ChatModule.Say(ALICE.peerId(), "m" + i));
    }

    // The window takes the hello and three messages, the queue holds ten; the oldest six that
    // waited are lost.
    for (int i = 0; i < 3; i++) {
      expect("written m" + i);
    }
    for (int i = 3; i < 9; i++) {
      expect("lost m" + i + " OVERFLOW");
    }
    TextStream far = new TextStream(deaf);
    far.skip("hello", "m0", "m1", "m2");
    for (int i = 10; i < 20; i++) {
      assertThat(far.next()).isEqualTo("m" + i);
    }
    assertThat(swarm.tools.count("link.lost.overflow")).isEqualTo(7);
  }

  @Test
  void aGoodbyeWaitsForALinkThatIsStillBeingOpenedAndForItsReader() throws Exception {
    StubConnection way = up();
    CompletableFuture<String> flushed = new CompletableFuture<>();
    actor.tell(new ChatModule.Bye(() -> flushed.complete("flushed")));
    settle();
    time.timePasses(Duration.ofMillis(10));
    settle();
    assertThat(flushed).isNotDone();

    TextStream far = openLink(way);
    assertThat(far.next()).isEqualTo("hello");
    time.timePasses(Duration.ofMillis(10));
    assertThat(far.next()).isEqualTo("<end>");
    settle();
    assertThat(flushed).isNotDone();

    far.finish();
    assertThat(flushed.get(5, TimeUnit.SECONDS)).isEqualTo("flushed");
  }

  @Test
  void whatWaitsCanBeCancelled() throws InterruptedException {
    StubConnection way = up();
    actor.tell(new ChatModule.Say(ALICE.peerId(), "secret"));
    actor.tell(new ChatModule.Say(ALICE.peerId(), "cancel secret"));
    actor.tell(new ChatModule.Say(ALICE.peerId(), "public"));
    expect("lost secret CANCELLED");

    TextStream far = openLink(way);

    assertThat(far.next()).isEqualTo("hello");
    assertThat(far.next()).isEqualTo("public");
  }

  @Test
  void aSubstreamThatComesInIsASignThatThePeerSpeaksTheProtocol() throws InterruptedException {
    StubConnection way = swarm.connect(ALICE);

    TextStream far = new TextStream(way.inbound(ChatModule.ID));
    far.send("good morning");

    expect("up " + A);
    expect(A + ": good morning");
  }

  @Test
  void theSenderIsStoppedByItsWindowWhileTheMachineIsBusy() throws InterruptedException {
    StubConnection way = up();
    TextStream far = new TextStream(way.inbound(ChatModule.ID));
    for (int i = 0; i < 50; i++) {
      far.send("n" + i);
    }

    for (int i = 0; i < 50; i++) {
      expect(A + ": n" + i);
    }
  }

  @Test
  void aMalformedMessageResetsTheSubstreamAndTheThirdDisconnects() throws InterruptedException {
    StubConnection way = up();
    for (int i = 0; i < 3; i++) {
      PipedSubstream stream = way.inbound(ChatModule.ID);
      new TextStream(stream).send("bad " + i);
      expect("violated " + A);
      assertThat(stream.ended().code()).isEqualTo(ErrorCode.PROTOCOL_VIOLATION);
    }

    assertThat(way.closed().toCompletableFuture())
        .succeedsWithin(Duration.ofSeconds(5))
        .matches(end -> end.code().equals(ErrorCode.PROTOCOL_VIOLATION));
    assertThat(swarm.tools.count("link.malformed")).isEqualTo(3);
    expect("down " + A);
  }

  @Test
  void aLongMessageIsRefusedByItsLength() throws InterruptedException {
    StubConnection way = up();
    PipedSubstream stream = way.inbound(ChatModule.ID);
    new TextStream(stream).sendRaw(Varint.encode(101));

    expect("violated " + A);
    assertThat(stream.ended().code()).isEqualTo(ErrorCode.PROTOCOL_VIOLATION);
  }

  @Test
  void theNewestInboundSubstreamCounts() throws InterruptedException {
    StubConnection way = up();
    PipedSubstream old = way.inbound(ChatModule.ID);
    TextStream newer = new TextStream(way.inbound(ChatModule.ID));
    newer.send("still here");

    expect(A + ": still here");
    assertThat(old.ended().code()).isEqualTo(ErrorCode.SUPPLANTED);
  }

  @Test
  void aNewerSubstreamThatSaysNothingDoesNotCount() throws InterruptedException {
    StubConnection way = up();
    PipedSubstream first = way.inbound(ChatModule.ID);
    TextStream far = new TextStream(first);
    PipedSubstream probe = way.inbound(ChatModule.ID);
    PipedSubstream another = way.inbound(ChatModule.ID);
    assertThat(probe.ended().code()).isEqualTo(ErrorCode.SUPPLANTED);
    another.reset(ErrorCode.NO_ERROR);

    far.send("still here");

    expect(A + ": still here");
    assertThat(first.ended()).isNull();
  }

  @Test
  void aBrokenLinkIsOpenedAgainAndThePeerGetsAnotherHello() throws InterruptedException {
    StubConnection way = up();
    PipedSubstream first = answer(way);
    new TextStream(first).skip("hello");

    breakLink(first);
    TextStream second = openLink(way);

    expect("up " + A);
    assertThat(second.next()).isEqualTo("hello");
  }

  @Test
  void aBrokenLinkEndsTheOtherDirectionSoThatThePeerSaysEverythingAgain()
      throws InterruptedException {
    StubConnection way = up();
    PipedSubstream link = answer(way);
    new TextStream(link).skip("hello");
    PipedSubstream stale = way.inbound(ChatModule.ID);
    new TextStream(stale).send("said once");
    expect(A + ": said once");

    breakLink(link);

    assertThat(stale.ended().code()).isEqualTo(ErrorCode.NO_ERROR);
    PipedSubstream fresh = way.inbound(ChatModule.ID);
    openLink(way);
    expect("up " + A);
    new TextStream(fresh).send("said again");
    expect(A + ": said again");
  }

  @Test
  void whatABrokenPeerSendsIsHeardAndItsHelloWaitsForTheNewLink() throws InterruptedException {
    StubConnection way = up();
    PipedSubstream first = answer(way);
    new TextStream(first).skip("hello");
    breakLink(first);

    new TextStream(way.inbound(ChatModule.ID)).send("I am back");

    expect("up " + A);
    expect(A + ": I am back");
    TextStream second = openLink(way);
    assertThat(second.next()).isEqualTo("hello");
    assertThat(chat.log).isEmpty();
  }

  @Test
  void aPeerThatTakesNoSubstreamIsAskedAFewTimesAndThenAwaited() throws InterruptedException {
    StubConnection way = up();
    for (int i = 0; i < 6; i++) {
      way.nextOpening().answer().completeExceptionally(new IllegalStateException("no"));
      settle();
      time.timePasses(Duration.ofSeconds(6));
    }
    way.nextOpening().answer().completeExceptionally(new IllegalStateException("no"));
    expect("down " + A);
    assertThat(swarm.tools.count("link.given_up")).isEqualTo(1);

    TextStream far = new TextStream(way.inbound(ChatModule.ID));
    TextStream link = openLink(way);
    far.send("back again");

    expect("up " + A);
    assertThat(link.next()).isEqualTo("hello");
  }

  @Test
  void aCrashIsFollowedByAFreshIncarnationWithEveryPeer() throws InterruptedException {
    StubConnection way = up();
    PipedSubstream first = answer(way);
    actor.tell(new ChatModule.Ring(10, "stale"));
    actor.tell(new ChatModule.Crash());
    expect("stopped");
    PipedSubstream meanwhile = way.inbound(ChatModule.ID);
    new TextStream(meanwhile).send("are you there?");
    time.timePasses(Duration.ofMillis(100));

    expect("started");
    expect("up " + A);
    expect(A + ": are you there?");
    assertThat(first.ended()).isNotNull();
    assertThat(way.ended()).isNull();
    assertThat(openLink(way).next()).isEqualTo("hello");
    time.timePasses(Duration.ofSeconds(1));
    assertThat(chat.log).isEmpty();
  }

  /**
   * Who tells the actor something about a peer has seen it, whatever the actor has heard so far.
   */
  @Test
  void whatIsToldBeforeTheActorHasHeardOfThePeerReachesThePeer() throws InterruptedException {
    StubConnection way = up();
    answer(way);
    actor.tell(new ChatModule.Crash());
    actor.tell(new ChatModule.Say(ALICE.peerId(), "one"));
    expect("stopped");
    time.timePasses(Duration.ofMillis(100));

    expect("started");
    expect("up " + A);
    openLink(way).skip("hello", "one");
  }

  @Test
  void nothingOfAFormerLifeReachesTheNext() throws InterruptedException {
    StubConnection way = up();
    answer(way);
    TextStream far = new TextStream(way.inbound(ChatModule.ID));
    far.send("still here");
    expect(A + ": still here");
    swarm.connections.remove(way, End.FINISHED);
    settle();
    actor.tell(new ChatModule.Crash());
    expect("stopped");
    time.timePasses(Duration.ofMillis(100));

    expect("started");
    settle();
    settle();
  }

  @Test
  void equalTimersAreAllHandedBack() throws InterruptedException {
    actor.tell(new ChatModule.Ring(10, "tick"));
    actor.tell(new ChatModule.Ring(10, "tick"));
    actor.tell(new ChatModule.Ring(20, "tock"));
    settle();

    time.timePasses(Duration.ofMillis(20));

    expect("fired tick");
    expect("fired tick");
    expect("fired tock");
  }

  @Test
  void aDepartedPeerIsDownAndItsMessagesAreNotHeard() throws InterruptedException {
    StubConnection way = up();

    way.close(ErrorCode.NO_ERROR, "gone");

    expect("down " + A);
    actor.tell(new ChatModule.Say(ALICE.peerId(), "anybody?"));
    expect("lost anybody? DISCONNECTED");
  }

  /** Until all is heard that it has said, the machine counts on it. */
  @Test
  void whatIsSaidToAPeerThatIsGoingIsLostAtOnce() throws InterruptedException {
    StubConnection way = up();
    answer(way);
    TextStream far = new TextStream(way.inbound(ChatModule.ID));
    far.send("still here");
    expect(A + ": still here");
    swarm.connections.remove(way, End.FINISHED);
    settle();

    actor.tell(new ChatModule.Say(ALICE.peerId(), "anybody?"));

    expect("lost anybody? DISCONNECTED");
  }

  @Test
  void theSubstreamToAPeerThatSpeaksTheProtocolNoMoreIsEnded() throws InterruptedException {
    StubConnection way = up();
    PipedSubstream link = answer(way);
    new TextStream(link).skip("hello");

    swarm.connections.setAnnouncedProtocols(ALICE.peerId(), List.of("/other"));

    expect("down " + A);
    assertThat(link.ended()).isNotNull();
    assertThat(way.ended()).isNull();
  }

  @Test
  void whatAPeerSaidBeforeItWentIsHeardBeforeItIsDown() throws InterruptedException {
    StubConnection way = up();
    PipedSubstream link = answer(way);
    PipedSubstream last = way.inbound(ChatModule.ID);
    TextStream far = new TextStream(last);
    for (int i = 0; i < 50; i++) {
      far.send("n" + i);
    }
    link.reset(ErrorCode.NO_ERROR);
    swarm.connections.remove(way, End.FINISHED);
    far.send("goodbye");
    far.finish();

    for (int i = 0; i < 50; i++) {
      expect(A + ": n" + i);
    }
    expect(A + ": goodbye");
    expect("down " + A);
  }

  @Test
  void aPeerWhoseSubstreamDoesNotEndIsDownSoonAfterItWent() throws InterruptedException {
    StubConnection way = up();
    answer(way);
    TextStream far = new TextStream(way.inbound(ChatModule.ID));
    far.send("still here");
    expect(A + ": still here");
    swarm.connections.remove(way, End.FINISHED);
    settle();

    time.timePasses(Duration.ofSeconds(5));

    expect("down " + A);
  }

  private StubConnection up() throws InterruptedException {
    StubConnection way = swarm.connect(ALICE);
    swarm.connections.setAnnouncedProtocols(ALICE.peerId(), List.of(ChatModule.ID));
    expect("up " + A);
    return way;
  }

  /** Ends the link to the peer, and lets the time pass until it is opened again. */
  private void breakLink(PipedSubstream link) throws InterruptedException {
    link.reset(ErrorCode.NO_ERROR);
    settle();
    settle();
    time.timePasses(Duration.ofMillis(100));
    expect("down " + A);
  }

  private TextStream openLink(StubConnection way) throws InterruptedException {
    return new TextStream(answer(way));
  }

  private PipedSubstream answer(StubConnection way) throws InterruptedException {
    PipedSubstream.Pair pair = PipedSubstream.pair(ChatModule.ID, way, way);
    way.nextOpening().answer().complete(pair.ours());
    return pair.theirs();
  }

  /** Awaits that the actor has worked off its mailbox. */
  private void settle() throws InterruptedException {
    actor.tell(new ChatModule.Ring(0, "settled"));
    time.timePasses(Duration.ofMillis(1));
    String next = chat.log.poll(5, TimeUnit.SECONDS);
    assertThat(next).isEqualTo("fired settled");
  }

  private void expect(String what) throws InterruptedException {
    assertThat(chat.log.poll(5, TimeUnit.SECONDS)).isEqualTo(what);
  }
}
