package io.kaiku.gossipsub.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.gossipsub.core.ValidationQueue.Pending;
import io.kaiku.gossipsub.core.rpc.Extension;
import io.kaiku.gossipsub.core.rpc.GossipMessage;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.simkit.SimPeer;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

class ValidationQueueTest {
  private static final PeerId ONE = SimPeer.numbered(1);
  private static final PeerId TWO = SimPeer.numbered(2);
  private static final Bytes ID = Bytes.utf8("id");

  private static GossipMessage message(String data) {
    return GossipMessage.unsigned("t", Bytes.utf8(data));
  }

  private static Pending waiting(@Nullable Pending pending) {
    assertThat(pending).isNotNull();
    return pending;
  }

  @Test
  void remembersWhoSentTheSameMeanwhile() {
    var validation = new ValidationQueue(10, 10_000);
    Pending pending = waiting(add(validation, ONE, ID, message("a"), 0));
    assertThat(validation.addSourceIfPending(TWO, ID, message("b"))).isFalse();
    assertThat(validation.addSourceIfPending(TWO, ID, message("a"))).isTrue();
    assertThat(validation.contains(ID)).isTrue();

    Pending taken = validation.remove(pending.ticket());
    assertThat(taken).isSameAs(pending);
    assertThat(taken.sources()).containsExactly(ONE, TWO);
    assertThat(taken.firstSource()).isEqualTo(ONE);
    assertThat(validation.remove(pending.ticket())).isNull();
    assertThat(validation.contains(ID)).isFalse();
    assertThat(validation.bytes()).isZero();
  }

  @Test
  void aForgeryWithTheSameIdWaitsBesideTheMessage() {
    var validation = new ValidationQueue(100, 10_000);
    Pending forged = waiting(add(validation, ONE, ID, message("forged"), 0));
    Pending genuine = waiting(add(validation, TWO, ID, message("genuine"), 0));
    assertThat(forged.ticket()).isNotEqualTo(genuine.ticket());
    waiting(add(validation, SimPeer.numbered(3), ID, message("forged 3"), 0));
    waiting(add(validation, SimPeer.numbered(4), ID, message("forged 4"), 0));
    assertThat(add(validation, SimPeer.numbered(5), ID, message("forged 5"), 0)).isNull();
    validation.remove(forged.ticket());
    assertThat(validation.contains(ID)).isTrue();
    assertThat(validation.size()).isEqualTo(3);
  }

  /** Else it could guess the id of a message to come, and leave no place for it. */
  @Test
  void onePeerSendsOneMessageOfAnId() {
    var validation = new ValidationQueue(100, 10_000);
    waiting(add(validation, ONE, ID, message("forged"), 0));
    for (int i = 0; i < 10; i++) {
      assertThat(validation.addSourceIfPending(ONE, ID, message("forged " + i))).isTrue();
    }
    assertThat(validation.addSourceIfPending(TWO, ID, message("genuine"))).isFalse();
    waiting(add(validation, TWO, ID, message("genuine"), 0));
  }

  @Test
  void onePeerDoesNotTakeAllBytes() {
    var validation = new ValidationQueue(1_000, 100_000);
    for (int i = 0; i < 100; i++) {
      add(validation, ONE, Bytes.utf8("one " + i), message("x".repeat(10_000) + i), 0);
    }
    assertThat(validation.bytes()).isBetween(20_000L, 25_000L);
    Pending large =
        waiting(
            add(validation, TWO, ID, GossipMessage.unsigned("u", Bytes.wrap(new byte[60_000])), 0));
    assertThat(add(validation, TWO, Bytes.utf8("two"), message("small"), 0)).isNull();
    validation.remove(large.ticket());
    waiting(add(validation, TWO, Bytes.utf8("two"), message("small"), 0));
  }

  @Test
  void isBoundedInMessagesAndOnePeerDoesNotTakeAllPlaces() {
    var validation = new ValidationQueue(8, 1_000_000);
    List<Pending> waiting = new ArrayList<>();
    for (int i = 0; i < 100; i++) {
      Pending pending = add(validation, ONE, Bytes.utf8("one " + i), message("a" + i), 0);
      if (pending != null) {
        waiting.add(pending);
      }
    }
    assertThat(waiting).hasSize(2);
    for (int peer = 10; peer < 20; peer++) {
      add(
          validation,
          SimPeer.numbered(peer),
          Bytes.utf8("id " + peer),
          GossipMessage.unsigned("t" + peer, ID),
          0);
    }
    assertThat(validation.size()).isEqualTo(8);
    validation.remove(waiting.getFirst().ticket());
    waiting(add(validation, ONE, Bytes.utf8("again"), message("c"), 0));
  }

  @Test
  void isBoundedInBytes() {
    var validation = new ValidationQueue(1_000, 10_000);
    for (int peer = 0; peer < 100; peer++) {
      add(
          validation,
          SimPeer.numbered(peer),
          Bytes.utf8("id " + peer),
          GossipMessage.unsigned("t" + peer, Bytes.wrap(new byte[1_000])),
          0);
      assertThat(validation.bytes()).isLessThanOrEqualTo(10_000);
    }
    assertThat(validation.size()).isEqualTo(9);
  }

  @Test
  void givesUpThoseThatWaitTooLong() {
    var validation = new ValidationQueue(10, 10_000);
    add(validation, ONE, Bytes.utf8("1"), message("a"), 100);
    Pending second = waiting(add(validation, TWO, Bytes.utf8("2"), message("b"), 200));
    assertThat(validation.overdue(150)).extracting(Pending::id).containsExactly(Bytes.utf8("1"));
    assertThat(validation.remove(second.ticket())).isSameAs(second);
  }

  @Test
  void oneTopicDoesNotTakeAllPlaces() {
    var validation = new ValidationQueue(8, 1_000_000);
    for (int peer = 10; peer < 20; peer++) {
      add(
          validation,
          SimPeer.numbered(peer),
          Bytes.utf8("id " + peer),
          GossipMessage.unsigned("hot", ID),
          0);
    }
    assertThat(validation.size()).isEqualTo(4);
    waiting(add(validation, ONE, ID, message("a"), 0));
  }

  private static @Nullable Pending add(
      ValidationQueue to, PeerId from, Bytes id, GossipMessage message, long nowMs) {
    return to.add(
        new MessageCache.Entry(id, message, from, Extension.Served.EMPTY, nowMs),
        false,
        Integer.MAX_VALUE);
  }
}
