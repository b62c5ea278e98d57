package io.kaiku.durable.core.group;

import io.kaiku.durable.core.order.LogCommand;
import io.kaiku.durable.core.order.LogEntry;
import io.kaiku.durable.core.rpc.Envelope;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.SequencedMap;
import java.util.function.Predicate;

/**
 * The commands that wait for an entry. The topics take turns, so a busy one neither delays nor
 * excludes the others. All commands but batches share one turn, and keep their order.
 */
final class CommandQueue {
  private static final long MAX_BYTES = 40 << 20;

  /** A topic may have this many times the room that is left, so one alone gets 32 MiB. */
  private static final int SHARE = 4;

  /** An estimate of a command's memory beyond its bytes. */
  private static final int OVERHEAD_BYTES = 512;

  /** The topics that have commands, beginning with the one whose turn it is. */
  private final SequencedMap<String, Lane> lanes = new LinkedHashMap<>();

  private long bytes;
  private long count;

  /** A command that was admitted at a time of day, or 0. */
  record Queued(LogCommand command, int bytes, long clockMs) {}

  private static final class Lane {
    final Deque<Queued> commands = new ArrayDeque<>();
    long weight;
  }

  boolean isEmpty() {
    return count == 0;
  }

  long bytes() {
    return bytes;
  }

  /**
   * Returns whether a topic, or with {@link Envelope#GROUP} the group itself, may add a command.
   */
  boolean hasRoom(String topic) {
    Lane lane = lanes.get(topic);
    return (lane == null ? 0 : lane.weight) < SHARE * (MAX_BYTES - bytes - OVERHEAD_BYTES * count);
  }

  void add(LogCommand command, long clockMs) {
    var queued = new Queued(command, LogEntry.sizeOf(command), clockMs);
    String topic =
        command instanceof LogCommand.Publish publish
            ? publish.batch().stream().topic()
            : Envelope.GROUP;
    Lane lane = lanes.computeIfAbsent(topic, same -> new Lane());
    lane.commands.add(queued);
    lane.weight += queued.bytes + OVERHEAD_BYTES;
    bytes += queued.bytes;
    count++;
  }

  Queued peek() {
    return lanes.firstEntry().getValue().commands.getFirst();
  }

  Queued remove() {
    Map.Entry<String, Lane> turn = lanes.pollFirstEntry();
    Lane lane = turn.getValue();
    Queued queued = lane.commands.remove();
    lane.weight -= queued.bytes + OVERHEAD_BYTES;
    bytes -= queued.bytes;
    count--;
    if (!lane.commands.isEmpty()) {
      lanes.put(turn.getKey(), lane);
    }
    return queued;
  }

  /** Drops the batches of some topics, and returns whether there were any. */
  boolean dropBatches(Predicate<String> topics) {
    long before = count;
    for (String topic : List.copyOf(lanes.keySet())) {
      if (!topic.equals(Envelope.GROUP) && topics.test(topic)) {
        for (Queued queued : Objects.requireNonNull(lanes.remove(topic)).commands) {
          bytes -= queued.bytes;
          count--;
        }
      }
    }
    return count < before;
  }
}
