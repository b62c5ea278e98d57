package io.kaiku.app.admin;

import com.fasterxml.jackson.databind.JsonNode;
import io.kaiku.streams.internal.spi.SiteMap;
import io.kaiku.streams.overlay.Overlay;
import io.kaiku.streams.overlay.Overlay.Link;
import io.kaiku.streams.overlay.Overlay.Member;
import java.time.Instant;
import java.time.ZoneId;
import java.time.format.DateTimeFormatter;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Function;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Renders the overlay as lines of text for {@code kaiku top}, with the most important lines first.
 */
final class TopView {
  private static final Set<String> ALERT_KINDS = Set.of("lost", "disconnected", "missed");
  private static final DateTimeFormatter CLOCK =
      DateTimeFormatter.ofPattern("HH:mm:ss", Locale.ROOT).withZone(ZoneId.systemDefault());

  private static final String PEER_ROW = "%-22s %-16s %5s %9s %7s %7s %7s";
  private static final String TOPIC_ROW = "%-43s %5s %9s %8s %8s";

  /** The number of lines outside the sections for peers, topics and recent activity. */
  private static final int FIXED_LINES = 5;

  private static final int MAX_NOTES = 20;

  private final EventRates rates = new EventRates();
  private String updateReachability = "";

  /** The style in which a line is displayed. */
  enum Tone {
    PLAIN,
    TITLE,
    ALERT
  }

  /** A line without control characters. */
  record Line(Tone tone, String text) {}

  /**
   * Removes control characters from a name, which a remote peer may have chosen, and truncates it.
   */
  static String sanitize(String name, int maxLength) {
    var text = name.replaceAll("\\p{C}", "");
    return text.length() <= maxLength ? text : text.substring(0, maxLength - 1) + "…";
  }

  /** Returns a peer's display name, or the end of its PeerId if the peer is unknown. */
  static String nameOf(Overlay overlay, String peer) {
    return overlay.peers().stream()
        .filter(member -> member.id().equals(peer))
        .findFirst()
        .map(member -> sanitize(member.name(), 24))
        .orElseGet(() -> sanitize("…" + peer.substring(Math.max(0, peer.length() - 8)), 24));
  }

  static String millis(@Nullable Double ms) {
    return ms == null ? "-" : number(ms) + " ms";
  }

  /**
   * Renders the next frame. Rates are computed from successive calls.
   *
   * @param height the number of lines available
   */
  List<Line> render(AdminClient.Snapshot snapshot, int height) {
    Overlay overlay = snapshot.overlay();
    rates.update(overlay, snapshot.reportTimes());
    var faults = faults(overlay, snapshot.sites());
    faults = truncate(faults, Math.max(2, height / 4));
    var peers = peers(overlay, snapshot.sites());
    var topics = topics(overlay);
    var notes = notes(overlay);
    int available = Math.max(0, height - FIXED_LINES - faults.size());
    int minSection = Math.max(3, available / 4);
    int otherSections = Math.min(topics.size(), minSection) + Math.min(notes.size(), minSection);
    int shownPeers = Math.min(peers.size(), Math.max(3, available - otherSections));
    int shownTopics = Math.max(3, available - shownPeers - Math.min(notes.size(), minSection));
    var lines = new ArrayList<Line>();
    lines.add(new Line(Tone.TITLE, title(overlay)));
    lines.add(summary(overlay));
    lines.addAll(faults);
    lines.add(new Line(Tone.PLAIN, updateReachability));
    lines.addAll(truncate(peers, shownPeers));
    lines.add(new Line(Tone.PLAIN, ""));
    lines.addAll(truncate(topics, shownTopics));
    lines.add(new Line(Tone.PLAIN, ""));
    lines.addAll(notes.subList(0, Math.min(notes.size(), Math.max(3, height - lines.size()))));
    return lines.subList(0, Math.min(lines.size(), height));
  }

  /** Updates the reachability line from a response of {@code /api/reach}. */
  void updateReachability(JsonNode response) {
    updateReachability = sanitize(ReachabilityReport.summary(response), 200);
  }

  private static String title(Overlay overlay) {
    long dataCentres =
        overlay.peers().stream()
            .map(Member::dataCentre)
            .filter(name -> !name.isEmpty())
            .distinct()
            .count();
    return String.format(
        Locale.ROOT,
        "Kaiku overlay seen from %s at %s: %s in %s",
        nameOf(overlay, overlay.self()),
        CLOCK.format(Instant.ofEpochMilli(overlay.atMs())),
        plural(overlay.peers().size(), "peer"),
        plural(dataCentres, "data centre"));
  }

  private static Line summary(Overlay overlay) {
    var delivered = overlay.deliveredPercent();
    return new Line(
        overlay.missed() > 0 ? Tone.ALERT : Tone.PLAIN,
        String.format(
            Locale.ROOT,
            "delivered %s   p99 between data centres %s   missed %,d",
            delivered == null ? "-" : number(Math.floor(delivered * 10) / 10) + " %",
            millis(overlay.p99Ms()),
            overlay.missed()));
  }

  /** Lists the data centres that cannot be reached, and the border links that are down. */
  private static List<Line> faults(Overlay overlay, SiteMap sites) {
    var texts = new ArrayList<String>();
    sites.sites().stream()
        .filter(path -> path.failingPeers() > 0)
        .forEach(path -> texts.add("  " + path.describe()));
    if (!texts.isEmpty()) {
      texts.addFirst("THE NETWORK IS SPLIT: " + SiteMap.REMEDY);
    }
    var listed = new HashSet<List<String>>();
    for (SiteMap.Border border : sites.borders()) {
      for (SiteMap.Link link : border.links()) {
        if (!link.up() && !listed.contains(List.of(link.peer(), border.peer()))) {
          listed.add(List.of(border.peer(), link.peer()));
          texts.add(
              "the link from the border node "
                  + nameOf(overlay, border.peer())
                  + " to "
                  + nameOf(overlay, link.peer())
                  + " in "
                  + link.dataCentre()
                  + " is down");
        }
      }
    }
    return texts.stream().map(text -> new Line(Tone.ALERT, sanitize(text, 512))).toList();
  }

  private List<Line> peers(Overlay overlay, SiteMap sites) {
    var lines = new ArrayList<Line>();
    var title =
        String.format(
            Locale.ROOT,
            PEER_ROW,
            "PEER",
            "VERSION",
            "LINKS",
            "WORST RTT",
            "IN/S",
            "OUT/S",
            "SCORE");
    lines.add(new Line(Tone.TITLE, title));
    Comparator<String> unknownLast =
        Comparator.comparing(String::isEmpty).thenComparing(Function.identity());
    Map<String, List<Member>> dataCentres =
        overlay.peers().stream()
            .sorted(Comparator.comparing(Member::name))
            .collect(
                Collectors.groupingBy(
                    Member::dataCentre, () -> new TreeMap<>(unknownLast), Collectors.toList()));
    var scores = lowestScores(overlay);
    Map<String, String> roles = new HashMap<>();
    for (SiteMap.Border border : sites.borders()) {
      roles.put(border.peer(), "  border node, " + plural(border.circuits(), "circuit"));
    }
    dataCentres.forEach(
        (name, members) -> {
          var heading = name.isEmpty() ? "unknown data centre" : sanitize(name, 64);
          lines.add(new Line(Tone.PLAIN, heading));
          members.forEach(
              member ->
                  lines.add(
                      row(member, scores.get(member.id()), roles.getOrDefault(member.id(), ""))));
        });
    return lines;
  }

  /** Returns the lowest score that each peer has at any of its neighbours. */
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

  private Line row(Member member, @Nullable Double score, String role) {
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
        score != null && score < 0 ? Tone.ALERT : Tone.PLAIN,
        String.format(
                Locale.ROOT,
                PEER_ROW,
                "  " + sanitize(member.name(), 20),
                sanitize(member.version(), 16),
                member.connections().size(),
                millis(worst.orElse(null)),
                member.reports() ? number(rate.received()) : "-",
                member.reports() ? number(rate.published()) : "-",
                score == null ? "-" : number(score))
            + role);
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
        String.format(Locale.ROOT, TOPIC_ROW, "TOPIC", "PEERS", "EVENTS/S", "EVENTS", "MISSED");
    lines.add(new Line(Tone.TITLE, title));
    overlay.topics().stream()
        .sorted(Comparator.comparingLong(Overlay.Topic::published).reversed())
        .forEach(
            topic ->
                lines.add(
                    new Line(
                        topic.missed() > 0 ? Tone.ALERT : Tone.PLAIN,
                        String.format(
                            Locale.ROOT,
                            TOPIC_ROW,
                            sanitize(topic.name(), 43),
                            topic.peers(),
                            number(
                                all.getOrDefault(topic.name(), EventRates.Rate.NONE).published()),
                            number((double) topic.published()),
                            number((double) topic.missed())))));
    return lines;
  }

  private static List<Line> notes(Overlay overlay) {
    var lines = new ArrayList<Line>();
    lines.add(new Line(Tone.TITLE, "RECENT ACTIVITY"));
    for (var note : overlay.notes().subList(0, Math.min(overlay.notes().size(), MAX_NOTES))) {
      lines.add(
          new Line(
              ALERT_KINDS.contains(note.kind()) ? Tone.ALERT : Tone.PLAIN,
              CLOCK.format(Instant.ofEpochMilli(note.atMs())) + " " + sanitize(note.text(), 512)));
    }
    return lines;
  }

  /** Truncates lines to the available height, ending with the number of omitted lines. */
  private static List<Line> truncate(List<Line> lines, int available) {
    if (lines.size() <= available) {
      return lines;
    }
    var shown = new ArrayList<>(lines.subList(0, available - 1));
    shown.add(new Line(Tone.PLAIN, "  and " + (lines.size() - shown.size()) + " more"));
    return shown;
  }

  private static String number(double value) {
    return String.format(
        Locale.ROOT, Math.abs(value) < 10 && value != Math.rint(value) ? "%.1f" : "%,.0f", value);
  }

  static String plural(long count, String noun) {
    return count + " " + noun + (count == 1 ? "" : "s");
  }
}
