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

  private static Pending queued(@Nullable Pending pending) {
    assertThat(pending).isNotNull();
    return pending;
  }

  @Test
  void recordsAllSourcesOfAPendingMessage() {
    var queue = new ValidationQueue(10, 10_000);
    Pending pending = queued(add(queue, ONE, ID, message("a"), 0));
    assertThat(queue.addSourceIfPending(TWO, ID, message("b"))).isFalse();
    assertThat(queue.addSourceIfPending(TWO, ID, message("a"))).isTrue();
    assertThat(queue.contains(ID)).isTrue();

    Pending removed = queue.remove(pending.ticket());
    assertThat(removed).isSameAs(pending);
    assertThat(removed.sources()).containsExactly(ONE, TWO);
    assertThat(removed.firstSource()).isEqualTo(ONE);
    assertThat(queue.remove(pending.ticket())).isNull();
    assertThat(queue.contains(ID)).isFalse();
    assertThat(queue.bytes()).isZero();
  }

  @Test
  void aForgeryWithTheSameIdWaitsBesideTheMessage() {
    var queue = new ValidationQueue(100, 10_000);
    Pending forged = queued(add(queue, ONE, ID, message("forged"), 0));
    Pending genuine = queued(add(queue, TWO, ID, message("genuine"), 0));
    assertThat(forged.ticket()).isNotEqualTo(genuine.ticket());
    queued(add(queue, SimPeer.numbered(3), ID, message("forged 3"), 0));
    queued(add(queue, SimPeer.numbered(4), ID, message("forged 4"), 0));
    assertThat(add(queue, SimPeer.numbered(5), ID, message("forged 5"), 0)).isNull();
    queue.remove(forged.ticket());
    assertThat(queue.contains(ID)).isTrue();
    assertThat(queue.size()).isEqualTo(3);
  }

  /**
   * If one peer could queue many messages with the same id, it could guess the id of a future
   * message and crowd that message out with forgeries.
   */
  @Test
  void acceptsOneVariantPerPeer() {
    var queue = new ValidationQueue(100, 10_000);
    queued(add(queue, ONE, ID, message("forged"), 0));
    for (int i = 0; i < 10; i++) {
      assertThat(queue.addSourceIfPending(ONE, ID, message("forged " + i))).isTrue();
    }
    assertThat(queue.addSourceIfPending(TWO, ID, message("genuine"))).isFalse();
    queued(add(queue, TWO, ID, message("genuine"), 0));
  }

  @Test
  void limitsBytesPerPeer() {
    var queue = new ValidationQueue(1_000, 100_000);
    for (int i = 0; i < 100; i++) {
      add(queue, ONE, Bytes.utf8("one " + i), message("x".repeat(10_000) + i), 0);
    }
    assertThat(queue.bytes()).isBetween(20_000L, 25_000L);
    Pending large =
        queued(add(queue, TWO, ID, GossipMessage.unsigned("u", Bytes.wrap(new byte[60_000])), 0));
    assertThat(add(queue, TWO, Bytes.utf8("two"), message("small"), 0)).isNull();
    queue.remove(large.ticket());
    queued(add(queue, TWO, Bytes.utf8("two"), message("small"), 0));
  }

  @Test
  void limitsMessagesInTotalAndPerPeer() {
    var queue = new ValidationQueue(8, 1_000_000);
    List<Pending> queued = new ArrayList<>();
    for (int i = 0; i < 100; i++) {
      Pending pending = add(queue, ONE, Bytes.utf8("one " + i), message("a" + i), 0);
      if (pending != null) {
        queued.add(pending);
      }
    }
    assertThat(queued).hasSize(2);
    for (int peer = 10; peer < 20; peer++) {
      add(
          queue,
          SimPeer.numbered(peer),
          Bytes.utf8("id " + peer),
          GossipMessage.unsigned("t" + peer, ID),
          0);
    }
    assertThat(queue.size()).isEqualTo(8);
    queue.remove(queued.getFirst().ticket());
    queued(add(queue, ONE, Bytes.utf8("again"), message("c"), 0));
  }

  @Test
  void isBoundedInBytes() {
    var queue = new ValidationQueue(1_000, 10_000);
    for (int peer = 0; peer < 100; peer++) {
      add(
          queue,
          SimPeer.numbered(peer),
          Bytes.utf8("id " + peer),
          GossipMessage.unsigned("t" + peer, Bytes.wrap(new byte[1_000])),
          0);
      assertThat(queue.bytes()).isLessThanOrEqualTo(10_000);
    }
    assertThat(queue.size()).isEqualTo(9);
  }

  @Test
  void listsOverdueMessages() {
    var queue = new ValidationQueue(10, 10_000);
    add(queue, ONE, Bytes.utf8("1"), message("a"), 100);
    Pending second = queued(add(queue, TWO, Bytes.utf8("2"), message("b"), 200));
    assertThat(queue.overdue(150)).extracting(Pending::id).containsExactly(Bytes.utf8("1"));
    assertThat(queue.remove(second.ticket())).isSameAs(second);
  }

  @Test
  void limitsMessagesPerTopic() {
    var queue = new ValidationQueue(8, 1_000_000);
    for (int peer = 10; peer < 20; peer++) {
      add(
          queue,
          SimPeer.numbered(peer),
          Bytes.utf8("id " + peer),
          GossipMessage.unsigned("hot", ID),
          0);
    }
    assertThat(queue.size()).isEqualTo(4);
    queued(add(queue, ONE, ID, message("a"), 0));
  }

  private static @Nullable Pending add(
      ValidationQueue to, PeerId from, Bytes id, GossipMessage message, long nowMs) {
    return to.add(
        new MessageCache.Entry(id, message, from, Extension.Served.EMPTY, nowMs),
        false,
        Integer.MAX_VALUE);
  }
}
