package io.kaiku.simkit;

import io.kaiku.simkit.DurableHistoryChecker.Event;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Predicate;

/**
 * What a {@link DurableHistoryChecker} knows about the order, the offsets and the IDs of an ordered
 * topic's events.
 */
final class ObservedOrder {
  private final Map<String, Columns> publishers = new HashMap<>();
  private final Map<String, Stream> streams = new HashMap<>();

  /** The events of each ID that was used more than once, by the first of them. */
  private final Map<Event, List<Event>> twins = new HashMap<>();

  /** The logical time, which each acknowledgement advances. */
  private int clock = 1;

  private long misplaced;

  /** The facts about the events of one publisher, by their numbers. 0 stands for unknown. */
  private static final class Columns {
    final Column publishedAt = new Column();
    final Column acknowledgedAt = new Column();
    final Column offset = new Column();
    final Column stream = new Column();
    final BitSet originals = new BitSet();
    final BitSet duplicates = new BitSet();
  }

  private static final class Column {
    private int[] values = new int[0];

    int get(Event event) {
      return event.number() < values.length ? values[(int) event.number()] : 0;
    }

    /** Sets a value unless there is one, and returns the previous one. */
    int setIfAbsent(Event event, int value) {
      int number = (int) event.number();
      int previous = get(event);
      if (previous == 0) {
        values = number < values.length ? values : Arrays.copyOf(values, number + number / 2 + 1);
        values[number] = value;
      }
      return previous;
    }
  }

  private record Stream(int number, BitSet offsets) {}

  /** The events of a key, or of a replay, in the order in which a reader has got them. */
  final class Sequence {
    private int publishedAt;
    private int offset;

    /** Adds an event, and returns whether it belongs before an earlier one. */
    boolean addIsLate(Event event) {
      Columns columns = columnsOf(event);
      int acknowledgedAt = columns.acknowledgedAt.get(event);
      int own = columns.offset.get(event);
      boolean isLate =
          (acknowledgedAt > 0 && acknowledgedAt <= publishedAt) || (own > 0 && own <= offset);
      publishedAt = Math.max(publishedAt, columns.publishedAt.get(event));
      offset = Math.max(offset, own);
      return isLate;
    }
  }

  void onPublished(Event event) {
    columnsOf(event).publishedAt.setIfAbsent(event, clock);
  }

  void onSameId(Event event, Event first) {
    twins.computeIfAbsent(first, same -> new ArrayList<>(List.of(first))).add(event);
  }

  void onAcknowledged(Event event) {
    clock = Math.incrementExact(clock);
    columnsOf(event).acknowledgedAt.setIfAbsent(event, clock);
  }

  void onReceipt(Event event, long offset, boolean isDuplicate) {
    Columns columns = columnsOf(event);
    (isDuplicate ? columns.duplicates : columns.originals).set((int) event.number());
    misplaced += hasOtherOffset(event, offset) ? 1 : 0;
  }

  void onRead(Event event, String name, long offset) {
    Stream stream =
        streams.computeIfAbsent(name, same -> new Stream(streams.size() + 1, new BitSet()));
    int known = columnsOf(event).stream.setIfAbsent(event, stream.number);
    if (hasOtherOffset(event, offset)
        || (known == 0 ? stream.offsets.get((int) offset) : known != stream.number)) {
      misplaced++;
    }
    stream.offsets.set((int) offset, offset > 0);
  }

  /**
   * Records the offset of an event, and returns whether a different one was recorded before. A
   * missing offset is stored as -1, so that a later offset counts as different.
   */
  private boolean hasOtherOffset(Event event, long offset) {
    int value = offset == 0 ? -1 : Math.toIntExact(offset);
    int known = columnsOf(event).offset.setIfAbsent(event, value);
    return known != 0 && known != value;
  }

  long misplaced() {
    return misplaced;
  }

  /**
   * Returns the number of expected events that were not delivered, although another event with the
   * same ID was.
   */
  long replaced(Predicate<Event> isExpected, Predicate<Event> isDelivered) {
    return twins.values().stream()
        .filter(events -> events.stream().anyMatch(isDelivered))
        .flatMap(List::stream)
        .filter(isExpected.and(isDelivered.negate()))
        .count();
  }

  long duplicated(Predicate<Event> isDelivered) {
    Predicate<Event> counts =
        isDelivered
            .or(event -> columnsOf(event).originals.get((int) event.number()))
            .and(event -> !columnsOf(event).duplicates.get((int) event.number()));
    long count = 0;
    for (List<Event> events : twins.values()) {
      count += Math.max(0, events.stream().filter(counts).count() - 1);
    }
    for (var publisher : publishers.entrySet()) {
      count +=
          publisher.getValue().duplicates.stream()
              .filter(number -> isDelivered.test(new Event(publisher.getKey(), number)))
              .count();
    }
    return count;
  }

  private Columns columnsOf(Event event) {
    return publishers.computeIfAbsent(event.publisher(), name -> new Columns());
  }
}
