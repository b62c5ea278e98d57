package io.kaiku.durable.core.group;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.durable.core.order.LogCommand;
import io.kaiku.durable.core.order.LogEntry;
import io.kaiku.durable.core.rpc.Envelope;
import io.kaiku.gossipsub.core.ordering.StreamWriter;
import io.kaiku.gossipsub.core.rpc.Batch;
import io.kaiku.gossipsub.core.rpc.MessageAuthor;
import io.kaiku.gossipsub.core.rpc.SignaturePolicy;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.simkit.SeedRunner;
import io.kaiku.simkit.SimPeer;
import java.util.List;
import java.util.SortedMap;
import java.util.SplittableRandom;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class CommandQueuePropertyTest {
  @Test
  void aTopicThatHasFilledItsShareNeitherExcludesNorDelaysAnother() {
    var queue = new CommandQueue();
    LogCommand large = batchOf("import", 100_000);
    while (queue.hasRoom("import")) {
      queue.add(large, 0);
    }
    assertThat(queue.bytes()).isBetween(31L << 20, 33L << 20);
    assertThat(List.of("orders", Envelope.GROUP)).allMatch(queue::hasRoom);

    LogCommand small = batchOf("orders", 1);
    queue.add(small, 0);
    queue.add(small, 0);
    queue.add(new LogCommand.Barrier(1), 0);
    queue.add(new LogCommand.Barrier(2), 0);

    assertThat(Stream.generate(() -> queue.remove().command()).limit(6))
        .containsExactly(
            new LogCommand.Barrier(1), new LogCommand.Barrier(2), large, small, small, large);
  }

  @Test
  void eachTopicKeepsItsOrderAndLosesOnlyWhatIsDropped() {
    List<LogCommand> commands =
        List.of(new LogCommand.Barrier(1), batchOf("a", 10), batchOf("b", 500));
    SeedRunner.each(
        50,
        seed -> {
          var random = new SplittableRandom(seed);
          var queue = new CommandQueue();
          SortedMap<Long, LogCommand> model = new TreeMap<>();
          for (long step = 0; step < 300; step++) {
            if (random.nextInt(30) == 0) {
              boolean hadAny = model.values().removeIf(commands.get(1)::equals);
              assertThat(queue.dropBatches(topic -> !topic.equals("b"))).hasSize(hadAny ? 1 : 0);
            } else if (model.isEmpty() || random.nextBoolean()) {
              model.put(step, commands.get(random.nextInt(3)));
              queue.add(model.get(step), step);
            } else {
              CommandQueue.Queued next = queue.remove();
              assertThat(model.remove(next.clockMs())).isSameAs(next.command());
              assertThat(model.headMap(next.clockMs())).doesNotContainValue(next.command());
            }
            assertThat(queue.bytes())
                .isEqualTo(model.values().stream().mapToLong(LogEntry::sizeOf).sum());
            assertThat(queue.isEmpty()).isEqualTo(model.isEmpty());
          }
        });
  }

  private static LogCommand batchOf(String topic, int bytes) {
    var writer =
        new StreamWriter(
            topic,
            new MessageAuthor(
                SimPeer.numbered(1).bytes(), Bytes.EMPTY, signed -> Bytes.utf8("signature"), 1),
            new SplittableRandom(1));
    writer.add(new Batch.Entry(Bytes.EMPTY, Bytes.wrap(new byte[bytes])));
    return new LogCommand.Publish(
        writer.seal(SignaturePolicy.STRICT_SIGN, false, 1).validBatch(), 0);
  }
}
