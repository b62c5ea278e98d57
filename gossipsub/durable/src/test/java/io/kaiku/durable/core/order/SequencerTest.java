package io.kaiku.durable.core.order;

import static io.kaiku.durable.core.order.SequencerFixture.MAX_AGE_MS;
import static io.kaiku.durable.core.order.SequencerFixture.PEER;
import static io.kaiku.durable.core.order.SequencerFixture.SPEC;
import static io.kaiku.durable.core.order.SequencerFixture.TOPIC;
import static io.kaiku.durable.core.order.SequencerFixture.WINDOW_MS;
import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.durable.core.rpc.DeadLetterRecord;
import io.kaiku.durable.core.rpc.LogStream;
import io.kaiku.durable.core.rpc.Mark;
import io.kaiku.durable.core.rpc.Receipt;
import io.kaiku.durable.core.rpc.Refusal;
import io.kaiku.gossipsub.core.ordering.StreamWriter;
import io.kaiku.gossipsub.core.rpc.Batch;
import io.kaiku.kernel.bytes.Bytes;
import org.junit.jupiter.api.Test;

class SequencerTest {
  private final SequencerFixture log = new SequencerFixture();

  @Test
  void aRepeatedBatchGetsItsFirstReceipt() {
    log.publish(TOPIC, "a");
    Batch batch = log.seal(log.writer(TOPIC), "b", "a");
    Ruling first = log.publish(batch, 0);
    log.pass(2 * WINDOW_MS);

    assertThat(log.publish(batch, 0)).isEqualTo(first);
    assertThat(log.records).hasSize(2);
  }

  @Test
  void anotherBatchWithTheSameNumbersIsAFork() {
    log.publish(log.seal(SequencerFixture.writer(TOPIC, 9), "a"), 0);

    assertThat(log.publish(log.seal(SequencerFixture.writer(TOPIC, 9), "b"), 0))
        .isEqualTo(new Ruling.Rejected(Refusal.FORK));
  }

  @Test
  void aForgottenPublisherContinuesButCannotRepeat() {
    StreamWriter writer = log.writer(TOPIC);
    Batch old = log.seal(writer, "");
    log.publish(old, 0);
    log.pass(ProducerTable.MEMORY_MS + 1);
    log.apply(new LogCommand.Checkpoint());

    assertThat(log.sequencer.producers()).isZero();
    assertThat(log.publish(old, 0)).isEqualTo(new Ruling.Rejected(Refusal.TOO_LATE));
    assertThat(log.publish(log.seal(writer, ""), 1)).isInstanceOf(Ruling.Stored.class);
  }

  @Test
  void aGapIsALossOnlyIfItsEventsWereAcknowledged() {
    StreamWriter writer = log.writer(TOPIC);
    log.publish(log.seal(writer, ""), 0);
    log.seal(writer, "", "");
    Batch later = log.seal(writer, "");

    assertThat(log.publish(later, 1)).isEqualTo(new Ruling.Rejected(Refusal.BUSY));
    assertThat(log.publish(later, 3)).isInstanceOf(Ruling.Stored.class);
    assertThat(log.lost).isEqualTo(2);
  }

  @Test
  void anOutageDoesNotUseUpTheWindow() {
    log.publish(TOPIC, "a");
    log.clockMs += 10 * WINDOW_MS;
    assertThat(log.publish(TOPIC, "a").isDuplicate(0)).isTrue();

    log.pass(WINDOW_MS + 1_000);
    assertThat(log.publish(TOPIC, "a").isDuplicate(0)).isFalse();
  }

  @Test
  void aDeadLetterIsNeverADuplicate() {
    assertThat(log.publish(DeadLetterRecord.topicFor(TOPIC), "a", "a").duplicates())
        .isEqualTo(Bytes.EMPTY);
  }

  @Test
  void offsetsContinueAfterACorrectedClockAndAfterALongSilence() {
    log.publish(TOPIC, "");
    log.clockMs -= MAX_AGE_MS;
    assertThat(log.publish(TOPIC, "").timeMs()).isEqualTo(log.clockMs);
    log.pass(10 * MAX_AGE_MS);
    log.apply(new LogCommand.Checkpoint());

    assertThat(log.sequencer.tablesOf(TOPIC).ends()).hasSize(1);
    assertThat(log.publish(TOPIC, "").offset()).isEqualTo(3);
    assertThat(log.records)
        .extracting(record -> LogStream.termOf(record.stream()))
        .containsExactly(1, 2, 3);
  }

  @Test
  void aRecreatedTopicInheritsNothingAndSurvivesALateDeletion() {
    log.publish(TOPIC, "a");
    var deletion = new LogCommand.Delete(log.version(), TOPIC);
    log.apply(deletion, SequencerFixture.put(0, SPEC), deletion);

    assertThat(log.publish(TOPIC, "a").onlyPlace())
        .isEqualTo(new Receipt(1, 1, log.clockMs, Bytes.EMPTY));
    assertThat(log.records)
        .extracting(record -> LogStream.of(record.stream()).topicId())
        .doesNotHaveDuplicates();
  }

  @Test
  void eventsCountTowardsAQuotaUntilTheyExpire() {
    log.publish(TOPIC, "", "");
    log.pass(MAX_AGE_MS / 2);
    log.publish(TOPIC, "");

    assertThat(log.sequencer.tablesOf(TOPIC).eventsOf(PEER, 0)).isEqualTo(3);
    assertThat(log.sequencer.tablesOf(TOPIC).eventsOf(PEER, log.clockMs)).isEqualTo(1);
  }

  @Test
  void recognisesAnEntryThatAnotherLeaderHasReplaced() {
    Mark last = log.sequencer.mark();
    log.reign++;
    log.apply();

    assertThat(log.sequencer.hasApplied(last)).isTrue();
    assertThat(log.sequencer.hasApplied(new Mark(last.index() + 1, last.reign()))).isFalse();
    assertThat(log.sequencer.hasApplied(new Mark(last.index() + 2, log.reign))).isFalse();
  }
}
