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
 * excludes the others. All commands but batches go first, in their order.
 */
final class CommandQueue {
  private static final long MAX_BYTES = 40 << 20;

  /** A topic may have this many times the room that is left, so one alone gets 32 MiB. */
  private static final int SHARE = 4;

  /** The room of the commands other than batches. */
  private static final long GROUP_BYTES = 4 << 20;

  /** The bytes after which a topic's turn ends. */
  private static final long TURN_BYTES = 64 << 10;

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
    long turnBytes;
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
    return (lane == null ? 0 : lane.weight)
        < (topic.equals(Envelope.GROUP)
            ? GROUP_BYTES
            : SHARE * (MAX_BYTES - bytes - OVERHEAD_BYTES * count));
  }

  void add(LogCommand command, long clockMs) {
    var queued = new Queued(command, LogEntry.sizeOf(command), clockMs);
    String topic =
        switch (command) {
          case LogCommand.Publish publish -> publish.batch().stream().topic();
          case LogCommand.Import imported -> imported.batch().stream().topic();
          case LogCommand.Copy copy -> copy.batch().stream().topic();
          case LogCommand.SkipAll skip -> skip.topic();
          case LogCommand.Skip skip -> skip.topic(); // It must not overtake the imports.
          default -> Envelope.GROUP;
        };
    Lane lane = lanes.computeIfAbsent(topic, same -> new Lane());
    lane.commands.add(queued);
    lane.weight += queued.bytes + OVERHEAD_BYTES;
    bytes += queued.bytes;
    count++;
    if (topic.equals(Envelope.GROUP)) {
      lanes.putFirst(topic, lane);
    }
  }

  Queued peek() {
    return lanes.firstEntry().getValue().commands.getFirst();
  }

  Queued remove() {
    Map.Entry<String, Lane> turn = lanes.firstEntry();
    Lane lane = turn.getValue();
    Queued queued = lane.commands.remove();
    lane.weight -= queued.bytes + OVERHEAD_BYTES;
    bytes -= queued.bytes;
    count--;
    lane.turnBytes += queued.bytes;
    if (lane.commands.isEmpty()) {
      lanes.remove(turn.getKey());
    } else if (lane.turnBytes >= TURN_BYTES && !turn.getKey().equals(Envelope.GROUP)) {
      lane.turnBytes = 0;
      lanes.putLast(turn.getKey(), lane);
    }
    return queued;
  }

  /** Drops the batches of some topics, and returns those of them that had any. */
  List<String> dropBatches(Predicate<String> topics) {
    List<String> dropped =
        lanes.keySet().stream()
            .filter(topic -> !topic.equals(Envelope.GROUP) && topics.test(topic))
            .toList();
    for (String topic : dropped) {
      for (Queued queued : Objects.requireNonNull(lanes.remove(topic)).commands) {
        bytes -= queued.bytes;
        count--;
      }
    }
    return dropped;
  }
}
