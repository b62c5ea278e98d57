package io.kaiku.simkit;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/**
 * Judges what subscribers received against what publishers sent, for simulated runs and for the
 * logs of real processes. It knows nothing of the protocol: the test numbers its own events.
 *
 * <p>A history is correct if no event is invented, altered or repeated, each publisher's events are
 * in order, and the missing events equal the reported ones exactly, with each report ahead of the
 * event that follows the gap. Reports name no publisher, so they are summed for each subscriber.
 *
 * <p>Record each publish before its deliveries, and each subscriber's history in its own order. Not
 * thread-safe.
 */
public final class HistoryChecker {

  private static final int MAX_EXAMPLES = 10;

  private final Map<String, Publisher> publishers = new LinkedHashMap<>();
  private final List<Subscriber> subscribers = new ArrayList<>();

  /** The events of one publishing process on one topic, numbered from 1. */
  public static final class Publisher {

    private final String name;
    private long[] digests = new long[16];
    private int count;
    private boolean killed;

    /** The highest number that any subscriber has received. */
    private int highestDelivered;

    private Publisher(String name) {
      this.name = name;
    }

    /** Records the next event, with any hash of its content, and returns its number. */
    public int published(long digest) {
      if (++count == digests.length) {
        digests = Arrays.copyOf(digests, 2 * count);
      }
      digests[count] = digest;
      return count;
    }

    /** Returns the number of events so far. */
    public int count() {
      return count;
    }

    /**
     * Records that the process was killed. The events after the last that any subscriber has
     * received are then not expected, but all subscribers must end at that one.
     */
    public void killed() {
      killed = true;
    }

    private int expectedEnd() {
      return killed ? highestDelivered : count;
    }
  }

  /** The history of one subscription. */
  public final class Subscriber {

    private final String name;
    private final Map<Publisher, Progress> progress = new LinkedHashMap<>();
    private final List<String> examples = new ArrayList<>();
    private long delivered;
    private long missed;
    private long duplicated;
    private long reordered;
    private long invented;
    private long unannounced;

    /** The events that deliveries have skipped so far. */
    private long skipped;

    private Subscriber(String name) {
      this.name = name;
    }

    /**
     * Records that the subscription became ready after a publisher's first events. They may be
     * delivered, without a gap from the first on, but need not be.
     */
    public void joinedAfter(String publisher, int events) {
      progressOf(publisher(publisher)).optional = events;
    }

    /** Records a delivery. */
    public void delivered(String publisherName, long number, long digest) {
      delivered++;
      Publisher publisher = publishers.get(publisherName);
      if (publisher == null
          || number < 1
          || number > publisher.count
          || publisher.digests[(int) number] != digest) {
        invented++;
        addExample(
            "event " + number + " of " + publisherName + " was never published in this form");
        return;
      }
      int index = (int) number;
      Progress stream = progressOf(publisher);
      publisher.highestDelivered = Math.max(publisher.highestDelivered, index);
      if (stream.seen.get(index)) {
        duplicated++;
        addExample("event " + index + " of " + publisherName + " was delivered twice");
      } else if (index < stream.highest) {
        reordered++;
        skipped--;
        addExample("event " + index + " of " + publisherName + " came after " + stream.highest);
      } else {
        int previous = stream.highest > 0 ? stream.highest : Math.min(stream.optional, index - 1);
        skipped += index - previous - 1;
        if (index > previous + 1 && skipped > missed) {
          unannounced++;
          addExample(
              "event "
                  + index
                  + " of "
                  + publisherName
                  + " followed "
                  + previous
                  + " without a report");
        }
        stream.highest = index;
      }
      stream.seen.set(index);
    }

    /** Records a report of missed events. */
    public void missed(long count) {
      missed += count;
    }

    /** Judges the history so far, on the assumption that all events have had time to arrive. */
    public Verdict verdict() {
      long missing = 0;
      List<String> all = new ArrayList<>(examples);
      for (Publisher publisher : publishers.values()) {
        Progress stream = progressOf(publisher);
        int first =
            stream.seen.isEmpty()
                ? stream.optional + 1
                : Math.min(stream.seen.nextSetBit(0), stream.optional + 1);
        long absent = Math.max(0, publisher.expectedEnd() - first + 1 - stream.seen.cardinality());
        missing += absent;
        if (absent > 0 && all.size() < MAX_EXAMPLES) {
          all.add(
              absent
                  + " events of "
                  + publisher.name
                  + " are absent, the first is "
                  + stream.seen.nextClearBit(first));
        }
      }
      return new Verdict(
          name,
          delivered,
          missed,
          Math.max(0, missing - missed),
          Math.max(0, missed - missing),
          duplicated,
          reordered,
          invented,
          unannounced,
          List.copyOf(all));
    }

    private Progress progressOf(Publisher publisher) {
      return progress.computeIfAbsent(publisher, unused -> new Progress());
    }

    private void addExample(String example) {
      if (examples.size() < MAX_EXAMPLES) {
        examples.add(example);
      }
    }
  }

  private static final class Progress {
    final BitSet seen = new BitSet();
    int highest;
    int optional;
  }

  /**
   * The judgement of one subscriber's history.
   *
   * @param missed the events that were reported as missed
   * @param lost the missing events beyond those
   * @param overReported the reported events beyond the missing ones
   * @param invented the deliveries of events that were not published, or were altered
   * @param unannounced the deliveries that followed a gap before it was reported
   * @param examples descriptions of the first irregularities
   */
  public record Verdict(
      String subscriber,
      long delivered,
      long missed,
      long lost,
      long overReported,
      long duplicated,
      long reordered,
      long invented,
      long unannounced,
      List<String> examples) {

    /** Returns whether the history is correct. It may have gaps, if they were reported exactly. */
    public boolean isCorrect() {
      return lost + overReported + duplicated + reordered + invented + unannounced == 0;
    }

    /** Returns whether the history is correct and has no gaps. */
    public boolean isComplete() {
      return isCorrect() && missed == 0;
    }
  }

  /** Returns the publisher with this name, and adds it if it is new. A restart needs a new name. */
  public Publisher publisher(String name) {
    return publishers.computeIfAbsent(name, Publisher::new);
  }

  /** Adds a subscription that is due all events, except as {@link Subscriber#joinedAfter} says. */
  public Subscriber subscriber(String name) {
    var subscriber = new Subscriber(name);
    subscribers.add(subscriber);
    return subscriber;
  }

  /** Judges all subscribers. */
  public List<Verdict> verdicts() {
    return subscribers.stream().map(Subscriber::verdict).toList();
  }
}
