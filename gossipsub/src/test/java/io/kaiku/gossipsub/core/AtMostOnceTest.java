package io.kaiku.gossipsub.core;

import static io.kaiku.gossipsub.core.TestRouter.peer;
import static io.kaiku.gossipsub.core.TestRouter.rpcOf;
import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.gossipsub.core.GossipsubCommand.ValidationResult;
import io.kaiku.gossipsub.core.GossipsubEvent.Delivered;
import io.kaiku.gossipsub.core.rpc.GossipMessage;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.machine.In;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Duplicate suppression after the seen cache has dropped a message id. */
class AtMostOnceTest {
  /** A sequence number derived from a nanosecond clock, as in Kaiku, go and rust. */
  private static final long CLOCK = 1L << 60;

  private TestRouter router = TestRouter.with("limits.max-seen = 100", "").up(1);

  private boolean delivers(int author, long seqno) {
    GossipMessage message = TestRouter.numbered(author, seqno);
    return !router
        .receiveAndValidate(1, rpcOf(message), ValidationResult.ACCEPT)
        .events(Delivered.class)
        .isEmpty();
  }

  private long deliveries(long first, int count) {
    return LongStream.range(first, first + count).filter(seqno -> delivers(9, seqno)).count();
  }

  @ParameterizedTest
  @ValueSource(longs = {CLOCK, 1})
  void rejectsDuplicatesThatOverflowedTheSeenCache(long first) {
    assertThat(deliveries(first, 200)).isEqualTo(200);
    assertThat(deliveries(first, 200)).isZero();
    router.heartbeats(100);
    assertThat(deliveries(first, 200)).isZero();
  }

  @Test
  void rejectsDuplicatesAfterTheProcessWasSuspended() {
    assertThat(delivers(9, CLOCK)).isTrue();
    router.nowMs += 600_000;
    router.handle(new In.Fired<>(GossipsubTimer.HEARTBEAT));
    assertThat(delivers(9, CLOCK)).isFalse();
  }

  @Test
  void aRestartedRouterRejectsWhatItsPredecessorDelivered() {
    assertThat(deliveries(CLOCK, 5_000)).isEqualTo(5_000);

    router = router.restarted().up(1);

    assertThat(deliveries(CLOCK, 5_001)).isEqualTo(1);
  }

  @Test
  void aRestartedRouterPublishesAnUnconfirmedMessageAgain() {
    router.network.ackTimeoutMs = 100;
    router.withPeers("t", 1, 1).publish(1, "t", Bytes.EMPTY);

    router = router.restarted().withPeers("t", 1, 1);
    assertThat(router.messageRecipients()).isEmpty();
    router.command(new GossipsubCommand.ResumePublishing());

    assertThat(router.messageRecipients()).containsExactly(1);
    assertThat(router.events(Delivered.class)).isEmpty();
  }

  @Test
  void releasesTheCacheOfALeftTopicWhenItsIdsHaveExpired() {
    assertThat(delivers(9, CLOCK)).isTrue();
    SeenCache cache = router.gossipsub.retained().seen().of("t");

    router.command(new GossipsubCommand.Unsubscribe(List.of("t"))).heartbeats(135);

    assertThat(cache.size()).isZero();
    assertThat(router.gossipsub.retained().seen().of("t")).isNotSameAs(cache);
  }

  /** nim-libp2p counts from 1 at each start, py-libp2p from the Unix time in seconds. */
  @ParameterizedTest
  @ValueSource(longs = {1, 1_800_000_000})
  void acceptsARestartedCounterOnceItsIdsHaveExpired(long first) {
    assertThat(deliveries(first, 1_000)).isEqualTo(1_000);
    router.heartbeats(135);

    assertThat(deliveries(first, 300)).isEqualTo(300);
    assertThat(deliveries(first, 300)).as("duplicates of the new run").isZero();
  }

  @Test
  void neitherStoresNorRestoresMarksOfCounters() {
    router.gossipsub.retained().seen().restore(new SeenMessages.Mark("t", peer(9).bytes(), 500));

    assertThat(delivers(9, 1)).isTrue();
    assertThat(router.gossipsub.retained().seen().marks()).isEmpty();
  }

  /** Each author's messages arrive shuffled in blocks of eight, among copies of earlier ones. */
  @ParameterizedTest
  @ValueSource(longs = {1, 2, 3, 4, 5})
  void deliversReorderedMessagesExactlyOnceAtAnyRate(long seed) {
    var random = new SplittableRandom(seed);
    Set<Long> delivered = new HashSet<>();
    for (int i = 0; i < 1_000; i++) {
      long seqno = CLOCK + (i ^ 5);
      for (int author = 7; author <= 9; author++) {
        assertThat(delivers(author, seqno)).as("message %d of %d", i, author).isTrue();
      }
      delivered.add(seqno);
      long copy = CLOCK + random.nextInt(i + 1);
      if (delivered.contains(copy)) {
        assertThat(delivers(random.nextInt(7, 10), copy)).as("copy after %d", i).isFalse();
      }
      router.heartbeats(random.nextInt(100) < seed ? 7 : 0);
    }
    assertThat(RouterFootprint.of(router.gossipsub).seen()).isLessThanOrEqualTo(100);
  }
}
