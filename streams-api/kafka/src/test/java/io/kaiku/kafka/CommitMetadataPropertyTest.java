package io.kaiku.kafka;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.durable.core.rpc.FailedEvent;
import io.kaiku.durable.core.rpc.KafkaPartition;
import io.kaiku.durable.core.rpc.SubscriptionDetails;
import io.kaiku.durable.core.store.Ranges;
import io.kaiku.kafka.core.PartitionState;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.simkit.SeedRunner;
import java.util.List;
import java.util.SplittableRandom;
import java.util.stream.IntStream;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.junit.jupiter.api.Test;

class CommitMetadataPropertyTest {
  private static final KafkaPartition PARTITION =
      KafkaPartition.of("orders", Bytes.utf8("0123456789abcdef"), 3, false);
  private static final SubscriptionDetails.Load LOAD =
      new SubscriptionDetails.Load("eu", 8, 2, 100, false);

  @Test
  void readsTheFirstFormat() {
    var commit =
        new OffsetAndMetadata(40, "kaiku1:BygJ8C4JAQgCZAJldQEp6AfQDwIAAognuBcBawZicm9rZW4BAgg=");

    assertThat(CommitMetadata.decode(commit, PARTITION)).isEqualTo(sample());
    assertThat(sample().encode(CommitMetadata.MAX_CHARS)).isEqualTo(commit);
  }

  private static CommitMetadata sample() {
    var failure =
        new FailedEvent(
            PARTITION.refOf(41),
            1_000,
            "k",
            false,
            2_000,
            new FailedEvent.Attempts(2, "broken", 5_000, 3_000, false),
            0,
            true);
    return CommitMetadata.of(
        7,
        new PartitionState(
            40,
            Ranges.of(42, 50),
            new PartitionState.Owner(9, true, false),
            List.of(failure),
            6_000),
        LOAD);
  }

  @Test
  void fitsItsLimitByOmittingOnlyWhatCausesRepeats() {
    SeedRunner.each(
        100,
        seed -> {
          var random = new SplittableRandom(seed);
          PartitionState state = randomState(random);
          int limit = 256 << random.nextInt(5);

          OffsetAndMetadata commit = CommitMetadata.of(1, state, LOAD).encode(limit);

          CommitMetadata decoded = CommitMetadata.decode(commit, PARTITION);
          PartitionState kept = decoded.state();
          assertThat(commit.metadata().length()).isLessThanOrEqualTo(limit);
          assertThat(kept.handled()).isEqualTo(state.handled());
          assertThat(kept.finished()).isEqualTo(state.finished().limit(kept.finished().size()));
          assertThat(decoded.finished()).isEqualTo(state.finished().count());
          if (limit == CommitMetadata.MAX_CHARS) {
            assertThat(kept.failures().stream().map(FailedEvent::event))
                .containsExactlyElementsOf(
                    state.failures().stream().map(FailedEvent::event).toList());
            assertThat(kept.finished().size())
                .isGreaterThanOrEqualTo(Math.min(state.finished().size(), 500));
          }
        });
  }

  @Test
  void treatsAnyOtherMetadataAsAPlainOffset() {
    SeedRunner.each(
        300,
        seed -> {
          var random = new SplittableRandom(seed);
          OffsetAndMetadata intact = CommitMetadata.of(1, randomState(random), LOAD).encode(1_024);
          char[] text = intact.metadata().toCharArray();
          random.ints(3, 0, text.length).forEach(at -> text[at] = (char) random.nextInt('+', '{'));
          String damaged = new String(text, 0, text.length - 4 * random.nextInt(3));

          CommitMetadata decoded =
              CommitMetadata.decode(new OffsetAndMetadata(intact.offset(), damaged), PARTITION);

          assertThat(decoded == null ? intact.offset() : decoded.state().handled())
              .isEqualTo(intact.offset());
          assertThat(
                  CommitMetadata.decode(
                      new OffsetAndMetadata(intact.offset() + 1, intact.metadata()), PARTITION))
              .isNull();
        });
  }

  private static PartitionState randomState(SplittableRandom random) {
    long handled = random.nextLong(1L << 40);
    long[] bounds = new long[2 * random.nextInt(3_000)];
    for (int i = 0; i < bounds.length; i++) {
      bounds[i] = (i == 0 ? handled : bounds[i - 1]) + random.nextInt(2, 50);
    }
    long nowMs = 1_800_000_000_000L;
    List<FailedEvent> failures =
        IntStream.range(0, random.nextInt(33))
            .mapToObj(
                i ->
                    new FailedEvent(
                        PARTITION.refOf(handled + 1 + i),
                        nowMs,
                        "k" + i,
                        false,
                        nowMs,
                        new FailedEvent.Attempts(
                            i, "\ud83d\ude00".repeat(random.nextInt(200)), nowMs, 1_000, false),
                        0,
                        false))
            .toList();
    return new PartitionState(
        handled,
        Ranges.ofBounds(bounds),
        new PartitionState.Owner(nowMs, true, true),
        failures,
        nowMs);
  }
}
