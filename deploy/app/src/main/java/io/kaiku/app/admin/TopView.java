package io.kaiku.app.admin;

import com.fasterxml.jackson.databind.JsonNode;
import io.kaiku.streams.overlay.Overlay;
import io.kaiku.streams.overlay.Overlay.Link;
import io.kaiku.streams.overlay.Overlay.Member;
import java.time.Instant;
import java.time.ZoneId;
import java.time.format.DateTimeFormatter;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Function;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** The overlay as lines of text: what the page of a node shows, from the important to the rest. */
final class TopView {
  private static final Set<String> SERIOUS = Set.of("lost", "disconnected", "missed");
  private static final DateTimeFormatter CLOCK =
      DateTimeFormatter.ofPattern("HH:mm:ss", Locale.ROOT).withZone(ZoneId.systemDefault());

  private static final String PEERS = "%-22s %-16s %5s %9s %7s %7s %7s";
  private static final String TOPICS = "%-43s %5s %9s %8s %8s";

  /** Lines that are none of peers, topics and notes. */
  private static final int FRAME = 5;

  private static final int MOST_NOTES = 20;

  private final EventRates rates = new EventRates();
  private String reach = "";

  /** What a line is, for those who colour it. */
  enum Tone {
    PLAIN,
    TITLE,
    SERIOUS
  }

  /** A line without control characters. */
  record Line(Tone tone, String text) {}

  /** A name as it may be shown, and at most so long: strangers choose theirs. */
  static String clean(String name, int longest) {
    var text = name.replaceAll("\\p{C}", "");
    return text.length() <= longest ? text : text.substring(0, longest - 1) + "…";
  }

  /** What a peer is called. */
  static String nameOf(Overlay overlay, String peer) {
    return overlay.peers().stream()
        .filter(member -> member.id().equals(peer))
        .findFirst()
        .map(member -> clean(member.name(), 24))
        .orElseGet(() -> clean("…" + peer.substring(Math.max(0, peer.length() - 8)), 24));
  }

  static String millis(@Nullable Double ms) {
    return ms == null ? "-" : number(ms) + " ms";
  }

  /**
   * The overlay now, as one of several that follow one another.
   *
   * @param height how many lines there is room for
   */
  List<Line> lines(Overlay overlay, Map<String, Long> reportTimes, int height) {
    rates.read(overlay, reportTimes);
    var peers = peers(overlay);
    var topics = topics(overlay);
    var notes = notes(overlay);
    int room = Math.max(0, height - FRAME);
    int least = Math.max(3, room / 4);
    int others = Math.min(topics.size(), least) + Math.min(notes.size(), least);
    int shownPeers = Math.min(peers.size(), Math.max(3, room - others));
    int shownTopics = Math.max(3, room - shownPeers - Math.min(notes.size(), least));
    var lines = new ArrayList<Line>();
    lines.add(new Line(Tone.TITLE, head(overlay)));
    lines.add(numbers(overlay));
    lines.add(new Line(Tone.PLAIN, reach));
    lines.addAll(first(peers, shownPeers));
    lines.add(new Line(Tone.PLAIN, ""));
    lines.addAll(first(topics, shownTopics));
    lines.add(new Line(Tone.PLAIN, ""));
    lines.addAll(notes.subList(0, Math.min(notes.size(), Math.max(3, height - lines.size()))));
    return lines.subList(0, Math.min(lines.size(), height));
  }

  /** Says how the node is reached, as its API tells. */
  void reach(JsonNode told) {
    reach = clean(ReachabilityReport.line(told), 200);
  }

  private static String head(Overlay overlay) {
    long dataCentres =
        overlay.peers().stream()
            .map(Member::dataCentre)
            .filter(name -> !name.isEmpty())
            .distinct()
            .count();
    return String.format(
        Locale.ROOT,
        "Kaiku as %s sees it at %s: %s in %s",
        nameOf(overlay, overlay.self()),
        CLOCK.format(Instant.ofEpochMilli(overlay.atMs())),
        plural(overlay.peers().size(), "peer"),
        plural(dataCentres, "data centre"));
  }

  private static Line numbers(Overlay overlay) {
    var delivered = overlay.deliveredPercent();
    return new Line(
        overlay.missed() > 0 ? Tone.SERIOUS : Tone.PLAIN,
        String.format(
            Locale.ROOT,
            "delivered %s   p99 between data centres %s   missed %,d",
            delivered == null ? "-" : number(Math.floor(delivered * 10) / 10) + " %",
            millis(overlay.p99Ms()),
            overlay.missed()));
  }

  private List<Line> peers(Overlay overlay) {
    var lines = new ArrayList<Line>();
    var title =
        String.format(
            Locale.ROOT, PEERS, "PEER", "VERSION", "LINKS", "WORST RTT", "IN/S", "OUT/S", "SCORE");
    lines.add(new Line(Tone.TITLE, title));
    Comparator<String> unknownLast =
        Comparator.comparing(String::isEmpty).thenComparing(Function.identity());
    Map<String, List<Member>> places =
        overlay.peers().stream()
            .sorted(Comparator.comparing(Member::name))
            .collect(
                Collectors.groupingBy(
                    Member::dataCentre, () -> new TreeMap<>(unknownLast), Collectors.toList()));
    var scores = lowestScores(overlay);
    places.forEach(
        (name, members) -> {
          var place = name.isEmpty() ? "data centre not known" : clean(name, 64);
          lines.add(new Line(Tone.PLAIN, place));
          members.forEach(member -> lines.add(row(member, scores.get(member.id()))));
        });
    return lines;
  }

  /** For each peer, the lowest score that a neighbour gives it. */
  private static Map<String, Double> lowestScores(Overlay overlay) {
    Map<String, Double> lowest = new HashMap<>();
    for (Member member : overlay.peers()) {
      for (Link link : member.connections()) {
        Double score = link.score();
        if (score != null) {
          lowest.merge(link.peer(), score, Math::min);
        }
      }
    }
    return lowest;
  }

  private Line row(Member member, @Nullable Double score) {
    var rate =
        member.topics().stream()
            .map(topic -> rates.of(member, topic))
            .reduce(EventRates.Rate.NONE, EventRates.Rate::plus);
    var worst =
        member.connections().stream()
            .map(Link::rttMs)
            .filter(Objects::nonNull)
            .max(Comparator.naturalOrder());
    return new Line(
        score != null && score < 0 ? Tone.SERIOUS : Tone.PLAIN,
        String.format(
            Locale.ROOT,
            PEERS,
            "  " + clean(member.name(), 20),
            clean(member.version(), 16),
            member.connections().size(),
            millis(worst.orElse(null)),
            member.reports() ? number(rate.received()) : "-",
            member.reports() ? number(rate.published()) : "-",
            score == null ? "-" : number(score)));
  }

  private List<Line> topics(Overlay overlay) {
    Map<String, EventRates.Rate> all = new HashMap<>();
    for (var member : overlay.peers()) {
      for (var topic : member.topics()) {
        all.merge(topic.name(), rates.of(member, topic), EventRates.Rate::plus);
      }
    }
    var lines = new ArrayList<Line>();
    var title =
        String.format(Locale.ROOT, TOPICS, "TOPIC", "PEERS", "EVENTS/S", "EVENTS", "MISSED");
    lines.add(new Line(Tone.TITLE, title));
    overlay.topics().stream()
        .sorted(Comparator.comparingLong(Overlay.Topic::published).reversed())
        .forEach(
            topic ->
                lines.add(
                    new Line(
                        topic.missed() > 0 ? Tone.SERIOUS : Tone.PLAIN,
                        String.format(
                            Locale.ROOT,
                            TOPICS,
                            clean(topic.name(), 43),
                            topic.peers(),
                            number(
                                all.getOrDefault(topic.name(), EventRates.Rate.NONE).published()),
                            number((double) topic.published()),
                            number((double) topic.missed())))));
    return lines;
  }

  private static List<Line> notes(Overlay overlay) {
    var lines = new ArrayList<Line>();
    lines.add(new Line(Tone.TITLE, "WHAT HAPPENED"));
    for (var note : overlay.notes().subList(0, Math.min(overlay.notes().size(), MOST_NOTES))) {
      lines.add(
          new Line(
              SERIOUS.contains(note.kind()) ? Tone.SERIOUS : Tone.PLAIN,
              CLOCK.format(Instant.ofEpochMilli(note.atMs())) + " " + clean(note.text(), 512)));
    }
    return lines;
  }

  /** As many as there is room for, and how many more there are. */
  private static List<Line> first(List<Line> lines, int room) {
    if (lines.size() <= room) {
      return lines;
    }
    var some = new ArrayList<>(lines.subList(0, room - 1));
    some.add(new Line(Tone.PLAIN, "  and " + (lines.size() - some.size()) + " more"));
    return some;
  }

  private static String number(double value) {
    return String.format(
        Locale.ROOT, Math.abs(value) < 10 && value != Math.rint(value) ? "%.1f" : "%,.0f", value);
  }

  static String plural(long count, String noun) {
    return count + " " + noun + (count == 1 ? "" : "s");
  }
}
