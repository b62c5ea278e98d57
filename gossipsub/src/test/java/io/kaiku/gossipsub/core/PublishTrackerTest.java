package io.kaiku.gossipsub.core;

import static io.kaiku.gossipsub.core.GossipsubCommand.SendOutcome.ACKNOWLEDGED;
import static io.kaiku.gossipsub.core.GossipsubCommand.SendOutcome.DISCONNECTED;
import static io.kaiku.gossipsub.core.GossipsubCommand.SendOutcome.OVERFLOW;
import static io.kaiku.gossipsub.core.GossipsubCommand.SendOutcome.WRITTEN;
import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.gossipsub.core.GossipsubCommand.SendOutcome;
import io.kaiku.gossipsub.core.GossipsubEvent.PublishLost;
import io.kaiku.gossipsub.core.GossipsubEvent.Published;
import io.kaiku.gossipsub.core.PublishTracker.Publication;
import io.kaiku.gossipsub.core.rpc.GossipMessage;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.simkit.SimPeer;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

class PublishTrackerTest {
  private static final PeerId BOB = SimPeer.numbered(1);
  private static final PeerId CAROL = SimPeer.numbered(2);
  private static final Bytes ID = Bytes.utf8("id");

  private final PublishTracker tracker = new PublishTracker();
  private long lastToken;

  private void add(String topic) {
    tracker.add(++lastToken, GossipMessage.unsigned(topic, Bytes.EMPTY));
  }

  private Publication next() {
    Publication next = Objects.requireNonNull(tracker.peek(topic -> true));
    tracker.dequeue(next);
    return next;
  }

  /** Publishes a message at time 0 to peers whose timeout is 100 ms. */
  private void send(Bytes id, PeerId... peers) {
    add("t");
    tracker.onSent(next(), id, List.of(peers), peer -> 100, Map.of(), 0);
  }

  private static Published published(List<PeerId> acknowledged, List<PeerId> sent) {
    return new Published(1, new PublishResult("t", ID, acknowledged, sent, List.of()));
  }

  @Test
  void completesWhenEveryPeerHasAnOutcome() {
    send(ID, BOB, CAROL);
    tracker.onSendCompleted(ID, BOB, ACKNOWLEDGED);
    assertThat(tracker.results()).isEmpty();
    tracker.onSendCompleted(ID, CAROL, WRITTEN);

    assertThat(tracker.results()).containsExactly(published(List.of(BOB), List.of(CAROL)));
    assertThat(tracker.size()).isZero();
    assertThat(tracker.nextDeadlineMs()).isEqualTo(Long.MAX_VALUE);
  }

  @Test
  void completesAtTheDeadlineWithoutALatePeer() {
    send(ID, BOB, CAROL);
    tracker.onSendCompleted(ID, CAROL, ACKNOWLEDGED);
    tracker.expire(99);
    assertThat(tracker.results()).isEmpty();
    tracker.expire(100);
    assertThat(tracker.results()).containsExactly(published(List.of(CAROL), List.of(BOB)));
  }

  @Test
  void waitsLongerForTheFirstAcknowledgement() {
    send(ID, BOB, CAROL);
    tracker.expire(100);
    tracker.expire(1_099);
    assertThat(tracker.results()).isEmpty();
    tracker.expire(1_100);
    assertThat(tracker.results()).containsExactly(published(List.of(), List.of(BOB, CAROL)));
  }

  @Test
  void doesNotWaitForALaggingPeer() {
    add("t");
    tracker.onSent(
        next(), ID, List.of(BOB, CAROL), peer -> peer.equals(BOB) ? 0 : 100, Map.of(), 0);
    tracker.onSendCompleted(ID, CAROL, ACKNOWLEDGED);
    assertThat(tracker.results()).containsExactly(published(List.of(CAROL), List.of(BOB)));
  }

  @Test
  void waitsForAnExpectedDataCentre() {
    add("t");
    tracker.onSent(next(), ID, List.of(BOB), peer -> 100, Map.of("us", 500L), 0);
    tracker.onSendCompleted(ID, BOB, ACKNOWLEDGED);
    assertThat(tracker.nextDeadlineMs()).isEqualTo(500);
    tracker.onReached(ID, "us");
    assertThat(tracker.results())
        .containsExactly(
            new Published(1, new PublishResult("t", ID, List.of(BOB), List.of(), List.of("us"))));
  }

  @Test
  void completesAtOnceWithoutPeers() {
    send(ID);
    assertThat(tracker.results()).containsExactly(published(List.of(), List.of()));
  }

  @Test
  void resendsBeforeLaterMessagesWhenAllPeersDisconnect() {
    send(ID, BOB);
    add("t");
    tracker.onSendCompleted(ID, BOB, DISCONNECTED);
    assertThat(tracker.results()).isEmpty();

    Publication resend = next();
    assertThat(resend.id).isEqualTo(ID);
    tracker.onSent(resend, ID, List.of(CAROL), peer -> 100, Map.of(), 0);
    tracker.onSendCompleted(ID, CAROL, ACKNOWLEDGED);
    assertThat(tracker.results()).containsExactly(published(List.of(CAROL), List.of()));
    assertThat(next().token).isEqualTo(2);
  }

  @ParameterizedTest
  @ValueSource(strings = {"a b c", "c b a", "b a c"})
  void resendsKeepThePublishOrder(String lossOrder) {
    List.of("a", "b", "c").forEach(id -> send(Bytes.utf8(id), BOB));
    for (String id : lossOrder.split(" ", -1)) {
      tracker.onSendCompleted(Bytes.utf8(id), BOB, DISCONNECTED);
    }
    assertThat(List.of(next().token, next().token, next().token)).containsExactly(1L, 2L, 3L);
  }

  @ParameterizedTest
  @EnumSource(names = {"OVERFLOW", "EXPIRED"})
  void failsWhenEveryPeerLostTheMessage(SendOutcome cause) {
    send(ID, BOB, CAROL);
    tracker.onSendCompleted(ID, BOB, cause);
    tracker.onSendCompleted(ID, CAROL, cause);
    assertThat(tracker.results()).containsExactly(new PublishLost(1, cause));
    assertThat(tracker.size()).isZero();
  }

  @Test
  void doesNotResendWhileThePeerStops() {
    send(ID, BOB);
    tracker.beginFinishing();
    tracker.onSendCompleted(ID, BOB, DISCONNECTED);
    assertThat(tracker.results()).containsExactly(new PublishLost(1, DISCONNECTED));
  }

  @Test
  void omitsAPeerWhoseQueueDroppedTheMessage() {
    send(ID, BOB, CAROL);
    tracker.onSendCompleted(ID, BOB, OVERFLOW);
    tracker.onSendCompleted(ID, CAROL, ACKNOWLEDGED);
    assertThat(tracker.results()).containsExactly(published(List.of(CAROL), List.of()));
  }

  @Test
  void topicsTakeTurnsAndWaitForRoomIndependently() {
    List.of("t", "t", "u").forEach(this::add);
    assertThat(tracker.peek("u"::equals).token).isEqualTo(3);
    assertThat(tracker.peek("v"::equals)).isNull();
    assertThat(List.of(next().token, next().token, next().token)).containsExactly(1L, 3L, 2L);
    assertThat(tracker.hasQueued()).isFalse();
  }

  @Test
  void recoveryCompletesWrittenMessagesAndQueuesTheRest() {
    send(ID, BOB, CAROL);
    tracker.onSendCompleted(ID, BOB, WRITTEN);
    send(Bytes.utf8("b"), BOB);
    add("t");

    tracker.recover();
    tracker.add(3, GossipMessage.unsigned("t", Bytes.EMPTY));

    assertThat(tracker.results()).containsExactly(published(List.of(), List.of(BOB, CAROL)));
    assertThat(List.of(next(), next()))
        .allMatch(next -> next.id == null)
        .extracting(next -> next.token)
        .containsExactly(2L, 3L);
    assertThat(tracker.hasQueued()).isFalse();
  }

  @Test
  void tracksMessagesWithTheSameIdSeparately() {
    send(ID, BOB);
    send(ID, BOB);
    tracker.onSendCompleted(ID, BOB, ACKNOWLEDGED);
    assertThat(tracker.results()).containsExactly(published(List.of(BOB), List.of()));
    tracker.onSendCompleted(ID, BOB, ACKNOWLEDGED);
    assertThat(tracker.results()).hasSize(2);
  }

  @Test
  void abortCompletesOnlyMessagesInFlight() {
    send(ID, BOB);
    send(Bytes.utf8("lost"), BOB);
    tracker.onSendCompleted(Bytes.utf8("lost"), BOB, DISCONNECTED);
    add("t");

    assertThat(tracker.abort()).containsExactly(published(List.of(), List.of(BOB)));
    assertThat(tracker.size()).isZero();
  }
}
