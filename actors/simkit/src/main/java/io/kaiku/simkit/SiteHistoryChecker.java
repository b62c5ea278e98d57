package io.kaiku.simkit;

import io.kaiku.simkit.DurableHistoryChecker.Event;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.SequencedSet;
import java.util.Set;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Judges the logs that the sites of a replicated topic end with. It is for simulations and for the
 * logs of real processes. The calls that concern one site must be in the order of time.
 * Thread-safe.
 *
 * <p>A site <em>knows</em> an event once a publisher there has its acknowledgement, or a reader
 * there has seen it. Every log must have an event after all that its site knew when it was
 * published. That is both the order in real time within a site, and the causal order between sites.
 * The versions of the events must have that order too, and be the same everywhere.
 */
public final class SiteHistoryChecker {
  private final Map<Event, Birth> births = new HashMap<>();
  private final Map<String, SequencedSet<Event>> known = new TreeMap<>();
  private final Set<Event> refused = new HashSet<>();
  private final Set<Event> expendable = new HashSet<>();

  /** The first version that was reported for each event, and the events that have had another. */
  private final Map<Event, String> versions = new HashMap<>();

  private final Set<Event> ambiguous = new HashSet<>();

  /** Where an event was published, and how many events that site knew. */
  private record Birth(String site, int known) {}

  /**
   * The faults of some logs.
   *
   * @param lost the events that a log lacks, although a site knows them or another log has them
   * @param repeated the events that a log has more than once
   * @param invented the events in a log that were never published, or were reported as not stored
   * @param reordered the events that precede an earlier one of their publisher, or one of their
   *     site that they follow in the first log
   * @param premature the events that precede one which their site knew when they were published
   * @param misversioned the events that have several versions or share one, and those whose version
   *     is below that of an event which their site knew when they were published
   */
  public record Verdict(
      long lost, long repeated, long invented, long reordered, long premature, long misversioned) {
    /** Returns whether each log is in order and has no event twice, even if it lacks some. */
    public boolean isOrdered() {
      return repeated + invented + reordered + premature + misversioned == 0;
    }

    public boolean isFlawless() {
      return isOrdered() && lost == 0;
    }
  }

  /** Records an event before it is published. */
  public synchronized void published(Event event, String site) {
    births.putIfAbsent(event, new Birth(site, knownIn(site).size()));
  }

  /** Records that a site has acknowledged an event, or that a reader there has seen it. */
  public synchronized void known(Event event, String site) {
    knownIn(site).add(event);
  }

  /** Records the version that a publisher or a reader has seen, as a text that sorts like it. */
  public synchronized void versioned(Event event, String version) {
    if (!versions.computeIfAbsent(event, same -> version).equals(version)) {
      ambiguous.add(event);
    }
  }

  /** Records that the publisher was notified that an event is certainly not stored. */
  public synchronized void refused(Event event) {
    refused.add(event);
  }

  /** Records that a site has lost its store. Its events so far may be missing from all logs. */
  public synchronized void destroyed(String site) {
    births.forEach(
        (event, birth) -> {
          if (birth.site.equals(site)) {
            expendable.add(event);
          }
        });
  }

  /** Returns the site in which an event was published, or null. */
  public synchronized @Nullable String siteOf(Event event) {
    Birth birth = births.get(event);
    return birth == null ? null : birth.site;
  }

  private SequencedSet<Event> knownIn(String site) {
    return known.computeIfAbsent(site, same -> new LinkedHashSet<>());
  }

  /** Returns the faults of the logs of some sites, each read from its beginning. */
  public synchronized Verdict verdictOf(List<List<Event>> logs) {
    Set<Event> required = new HashSet<>();
    known.values().forEach(required::addAll);
    required.removeAll(expendable);
    logs.forEach(required::addAll);
    Map<Event, Integer> reference = logs.isEmpty() ? new HashMap<>() : positionsIn(logs.getFirst());
    var sum = new Verdict(0, 0, 0, 0, 0, ambiguous.size());
    for (List<Event> log : logs) {
      Map<Event, Integer> positions = positionsIn(log);
      List<Event> valid = log.stream().distinct().filter(births::containsKey).toList();
      sum =
          new Verdict(
              sum.lost + required.size() - positions.size(),
              sum.repeated + log.size() - positions.size(),
              sum.invented
                  + positions.size()
                  - valid.size()
                  + valid.stream().filter(refused::contains).count(),
              sum.reordered + reordered(valid, reference),
              sum.premature + premature(valid, positions),
              sum.misversioned + misversioned(valid));
    }
    return sum;
  }

  private long misversioned(List<Event> log) {
    List<Event> sorted =
        log.stream()
            .filter(versions::containsKey)
            .sorted(Comparator.comparing(this::versionOf))
            .toList();
    return sorted.size()
        - sorted.stream().map(this::versionOf).distinct().count()
        + premature(sorted, positionsIn(sorted));
  }

  private String versionOf(Event event) {
    return Objects.requireNonNull(versions.get(event));
  }

  private static Map<Event, Integer> positionsIn(List<Event> log) {
    Map<Event, Integer> positions = new HashMap<>();
    for (Event event : log) {
      positions.putIfAbsent(event, positions.size());
    }
    return positions;
  }

  private long reordered(List<Event> log, Map<Event, Integer> reference) {
    Map<String, Long> numbers = new HashMap<>();
    Map<String, Integer> places = new HashMap<>();
    long count = 0;
    for (Event event : log) {
      Integer place = reference.get(event);
      boolean isLate = numbers.merge(event.publisher(), event.number(), Math::max) > event.number();
      isLate |= place != null && places.merge(birthOf(event).site, place, Math::max) > place;
      count += isLate ? 1 : 0;
    }
    return count;
  }

  private long premature(List<Event> log, Map<Event, Integer> positions) {
    // For each site and each number of known events, the last position of any of those.
    Map<String, int[]> latest = new HashMap<>();
    known.forEach(
        (site, events) -> {
          int[] last = new int[events.size() + 1];
          int count = 0;
          for (Event event : events) {
            last[count + 1] = Math.max(last[count], positions.getOrDefault(event, 0));
            count++;
          }
          latest.put(site, last);
        });
    return log.stream()
        .filter(
            event -> {
              Birth birth = birthOf(event);
              return Objects.requireNonNull(latest.get(birth.site))[birth.known]
                  > Objects.requireNonNull(positions.get(event));
            })
        .count();
  }

  private Birth birthOf(Event event) {
    return Objects.requireNonNull(births.get(event));
  }
}
