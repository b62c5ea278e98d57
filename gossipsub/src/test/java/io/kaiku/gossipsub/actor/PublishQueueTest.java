package io.kaiku.gossipsub.actor;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.gossipsub.core.GossipsubCommand;
import io.kaiku.gossipsub.core.GossipsubCommand.Publish;
import io.kaiku.gossipsub.core.GossipsubCommand.Resend;
import io.kaiku.gossipsub.core.PublishResult;
import io.kaiku.gossipsub.core.rpc.GossipMessage;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.node.protocol.CarrierEvent;
import io.kaiku.node.protocol.CarrierEvent.Cause;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class PublishQueueTest {
  private static final PeerId BOB = peer(1);
  private static final PeerId CAROL = peer(2);
  private static final Bytes ID = Bytes.utf8("id");
  private static final long IN_TURN = -1;

  private final ManualPeerServices manual = new ManualPeerServices();
  private int wakes;
  private final PublishQueue publications =
      new PublishQueue(3, 65_536, manual.tools(), Runnable::run, () -> wakes++);

  private static PeerId peer(int number) {
    byte[] seed = new byte[32];
    seed[0] = (byte) number;
    return Identity.ed25519(Bytes.wrap(seed)).peerId();
  }

  private CompletableFuture<PublishResult> publish(String text) {
    return publish("t", text, 0);
  }

  private CompletableFuture<PublishResult> publish(String topic, String text, long maxBlockMs) {
    return publications
        .publish(GossipMessage.unsigned(topic, Bytes.utf8(text)), maxBlockMs)
        .toCompletableFuture();
  }

  private void submit(String topic, String text) {
    var unused = publish(topic, text, 0);
  }

  private GossipsubCommand next() {
    GossipsubCommand next = publications.next(topic -> true);
    assertThat(next).isNotNull();
    return next;
  }

  /** The router takes the next message and hands it to peers, each of which has 100 ms. */
  private void hand(Bytes id, PeerId... peers) {
    long token =
        switch (next()) {
          case Publish publish -> publish.token();
          case Resend resend -> resend.token();
          case GossipsubCommand other -> throw new AssertionError(other);
        };
    publications.published(token, id, List.of(peers), peer -> 100, Map.of());
  }

  private void assertNothingNext() {
    assertThat(publications.next(topic -> true)).isNull();
    assertThat(publications.isWaiting()).isFalse();
  }

  private static void assertFailed(CompletableFuture<?> answer, Class<?> why) {
    assertThat(answer).isCompletedExceptionally();
    assertThat(answer.exceptionNow()).isInstanceOf(why);
  }

  @Test
  void isAnsweredWhenEverybodyHasSettled() {
    var answer = publish("a");
    hand(ID, BOB, CAROL);
    publications.carried(ID, BOB, new CarrierEvent.Received(ID));
    assertThat(answer).isNotDone();
    publications.carried(ID, CAROL, new CarrierEvent.Written(ID));
    assertThat(answer.join())
        .isEqualTo(new PublishResult("t", ID, List.of(BOB), List.of(CAROL), List.of()));
    assertThat(publications.size()).isZero();
    assertThat(manual.pendingTimers()).isLessThanOrEqualTo(1);
  }

  @Test
  void whoIsLateIsNotWaitedForLonger() {
    var answer = publish("a");
    hand(ID, BOB, CAROL);
    publications.carried(ID, CAROL, new CarrierEvent.Received(ID));
    manual.advanceTo(99);
    assertThat(answer).isNotDone();
    manual.advanceTo(100);
    assertThat(answer.join())
        .isEqualTo(new PublishResult("t", ID, List.of(CAROL), List.of(BOB), List.of()));
  }

  @Test
  void aFirstPeerIsWaitedForLonger() {
    var answer = publish("a");
    hand(ID, BOB, CAROL);
    manual.advanceTo(100);
    manual.advanceTo(1_099);
    assertThat(answer).isNotDone();
    manual.advanceTo(1_100);
    assertThat(answer).isCompleted();
    assertThat(answer.join())
        .isEqualTo(new PublishResult("t", ID, List.of(), List.of(BOB, CAROL), List.of()));
  }

  @Test
  void whoLagsBehindIsNotWaitedForAtAll() {
    var answer = publish("a");
    Publish next = (Publish) next();
    publications.published(
        next.token(), ID, List.of(BOB, CAROL), peer -> peer.equals(BOB) ? 0 : 100, Map.of());
    publications.carried(ID, CAROL, new CarrierEvent.Received(ID));
    assertThat(answer.join())
        .isEqualTo(new PublishResult("t", ID, List.of(CAROL), List.of(BOB), List.of()));
  }

  @Test
  void isAnsweredAtOnceWhereNobodyIs() {
    var answer = publish("a");
    hand(ID);
    assertThat(answer.join())
        .isEqualTo(new PublishResult("t", ID, List.of(), List.of(), List.of()));
  }

  @Test
  void isSentAgainWhenItsPeersWentBeforeTheyHadIt() {
    var answer = publish("a");
    submit("t", "b");
    hand(ID, BOB);
    int before = wakes;
    publications.carried(ID, BOB, new CarrierEvent.Lost(ID, Cause.DISCONNECTED));
    assertThat(answer).isNotDone();
    assertThat(wakes).isEqualTo(before + 1);
    Resend again = (Resend) next();
    assertThat(again.id()).isEqualTo(ID);
    publications.published(again.token(), ID, List.of(CAROL), peer -> 100, Map.of());
    publications.carried(ID, CAROL, new CarrierEvent.Received(ID));
    assertThat(answer.join().acknowledged()).containsExactly(CAROL);
    assertThat(((Publish) next()).message().data()).isEqualTo(Bytes.utf8("b"));
  }

  @ParameterizedTest
  @ValueSource(strings = {"a b c", "c b a", "b a c"})
  void resendsKeepThePublishOrder(String lossOrder) {
    List<Bytes> ids = Stream.of("a", "b", "c").map(Bytes::utf8).toList();
    for (Bytes id : ids) {
      submit("t", id.utf8());
      hand(id, BOB);
    }

    for (String name : lossOrder.split(" ", -1)) {
      Bytes id = Bytes.utf8(name);
      publications.carried(id, BOB, new CarrierEvent.Lost(id, Cause.DISCONNECTED));
    }

    assertThat(List.of(next(), next(), next()))
        .extracting(command -> ((Resend) command).id())
        .isEqualTo(ids);
  }

  @ParameterizedTest
  @CsvSource({"OVERFLOW, overflowed", "EXPIRED, expired"})
  void failsWhenEveryPeerLostTheMessage(Cause cause, String reason) {
    var answer = publish("a");
    hand(ID, BOB, CAROL);

    publications.carried(ID, BOB, new CarrierEvent.Lost(ID, cause));
    publications.carried(ID, CAROL, new CarrierEvent.Lost(ID, cause));

    assertFailed(answer, PublishException.class);
    assertThat(answer.exceptionNow()).hasMessageContaining(reason);
    assertThat(manual.counts()).containsEntry("publish.lost", 1L);
    assertThat(publications.size()).isZero();
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void failsWhenThePeerStopsBeforeTheResend(boolean stopsFirst) {
    var answer = publish("a");
    hand(ID, BOB);
    if (stopsFirst) {
      publications.stop();
    }

    publications.carried(ID, BOB, new CarrierEvent.Lost(ID, Cause.DISCONNECTED));
    publications.end();

    assertFailed(answer, PublishException.Stopping.class);
  }

  @Test
  void whatAPeerDidNotTakeInTimeIsSaid() {
    var answer = publish("a");
    hand(ID, BOB, CAROL);
    publications.carried(ID, BOB, new CarrierEvent.Lost(ID, Cause.OVERFLOW));
    publications.carried(ID, CAROL, new CarrierEvent.Received(ID));
    assertThat(answer.join())
        .isEqualTo(new PublishResult("t", ID, List.of(CAROL), List.of(), List.of()));
  }

  @Test
  void topicsTakeTurnsAndWaitForRoomAlone() {
    submit("t", "1");
    submit("t", "2");
    submit("u", "3");
    assertThat(publications.next(topic -> topic.equals("u")))
        .isInstanceOfSatisfying(
            Publish.class, one -> assertThat(one.message().topic()).isEqualTo("u"));
    assertThat(publications.next(topic -> topic.equals("u"))).isNull();
    assertThat(publications.isWaiting()).isTrue();
    assertThat(List.of(next(), next()))
        .extracting(one -> ((Publish) one).message().data())
        .containsExactly(Bytes.utf8("1"), Bytes.utf8("2"));
    assertNothingNext();
  }

  @Test
  void whoMayNotBlockIsRefusedWhenThereIsNoRoom() {
    submit("t", "a");
    submit("t", "b");
    submit("t", "c");
    var fourth = publish("d");
    assertFailed(fourth, PublishException.QueueFull.class);
    assertThat(fourth.exceptionNow()).hasMessageContaining("3 messages");
    hand(ID);
    assertThat(publish("e")).isNotDone();
  }

  @Test
  void whoTakesTurnsComesInWhenThereIsRoom() {
    submit("t", "a");
    submit("t", "b");
    submit("t", "c");
    var fourth = publish("t", "d", IN_TURN);
    var fifth = publish("t", "e", IN_TURN);
    assertThat(publications.size()).isEqualTo(3);
    hand(ID);
    assertThat(publications.size()).isEqualTo(3);
    hand(ID);
    hand(ID);
    hand(ID);
    hand(ID);
    assertThat(fourth).isCompleted();
    assertThat(fifth).isCompleted();
    assertNothingNext();
  }

  @Test
  void whoBlocksGoesOnWhenThereIsRoom() throws Exception {
    submit("t", "a");
    submit("t", "b");
    submit("t", "c");
    CompletableFuture<PublishResult> answer = new CompletableFuture<>();
    Thread caller =
        Thread.ofVirtual().start(() -> answer.complete(publish("t", "d", 60_000).join()));
    while (caller.getState() != Thread.State.TIMED_WAITING) {
      Thread.onSpinWait();
    }
    for (int i = 0; i < 3; i++) {
      hand(ID);
    }
    while (!publications.isWaiting()) {
      Thread.onSpinWait();
    }
    hand(ID);
    assertThat(answer.join().id()).isEqualTo(ID);
    caller.join();
  }

  @Test
  void isBoundedInBytesButTakesOneOfAnySize() {
    var large = publish("x".repeat(70_000));
    assertFailed(publish("y"), PublishException.QueueFull.class);
    hand(ID);
    assertThat(large).isCompleted();
    assertThat(publish("y")).isNotDone();
  }

  @Test
  void aRefusalSaysTheRemedy() {
    var answer = publish("a");
    publications.refused(((Publish) next()).token(), "split it");
    assertFailed(answer, PublishException.Rejected.class);
    assertThat(answer.exceptionNow()).hasMessageContaining("split it");
  }

  @Test
  void aNewRouterIsGivenWhatNobodyWasWrittenOf() {
    var written = publish("a");
    hand(ID, BOB, CAROL);
    publications.carried(ID, BOB, new CarrierEvent.Written(ID));
    submit("t", "b");
    hand(Bytes.utf8("b"), BOB);
    submit("t", "c");
    publications.begin();
    assertThat(written.join())
        .isEqualTo(new PublishResult("t", ID, List.of(), List.of(BOB, CAROL), List.of()));
    assertThat(List.of(next(), next()))
        .extracting(one -> ((Publish) one).message().data(), one -> ((Publish) one).again())
        .containsExactly(
            org.assertj.core.groups.Tuple.tuple(Bytes.utf8("b"), true),
            org.assertj.core.groups.Tuple.tuple(Bytes.utf8("c"), false));
    assertNothingNext();
  }

  @Test
  void oneIdInTwoTopicsIsTwoMessages() {
    var one = publish("a");
    var two = publish("a");
    hand(ID, BOB);
    hand(ID, BOB);
    publications.carried(ID, BOB, new CarrierEvent.Received(ID));
    assertThat(one).isCompleted();
    assertThat(two).isNotDone();
    publications.carried(ID, BOB, new CarrierEvent.Received(ID));
    assertThat(two).isCompleted();
  }

  @Test
  void isIdleWhenEverythingIsAnswered() {
    var idle = publications.idle().toCompletableFuture();
    assertThat(idle).isCompleted();
    submit("t", "a");
    idle = publications.idle().toCompletableFuture();
    assertThat(idle).isNotDone();
    hand(ID);
    assertThat(idle).isCompleted();
  }

  @Test
  void theEndOfThePeerAnswersEverything() {
    var waiting = publish("a");
    var onItsWay = publish("b");
    Publish first = (Publish) next();
    hand(ID, BOB);
    var late = publish("t", "x".repeat(70_000), IN_TURN);
    publications.stop();
    assertFailed(late, PublishException.Stopping.class);
    assertFailed(publish("c"), PublishException.Stopping.class);
    assertThat(waiting).isNotDone();
    assertThat(publications.end()).isEqualTo(1);
    assertThat(first.message().data()).isEqualTo(Bytes.utf8("a"));
    assertFailed(waiting, PublishException.Stopping.class);
    assertThat(onItsWay.join().sent()).containsExactly(BOB);
  }
}
