package io.kaiku.streams.internal.spi;

import io.kaiku.overlay.core.MemberStatus;
import io.kaiku.overlay.core.MemberStatus.Member;
import io.kaiku.overlay.core.SiteStatus;
import io.kaiku.streams.Peer;
import io.kaiku.streams.Registration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * How the data centres of a network reach each other, according to the status reports of the
 * overlay monitor. The names of the components are JSON fields of the admin API.
 *
 * @param sites the path from each data centre with a reporting peer to each other one
 * @param borders the border nodes that report
 */
public record SiteMap(List<Path> sites, List<Border> borders) {
  /** The map of a network from which there are no reports. */
  public static final SiteMap EMPTY = new SiteMap(List.of(), List.of());

  /** What to do if a data centre does not reach another. */
  public static final String REMEDY =
      "run `kaiku node --border` in each data centre and let the border nodes reach each other, or"
          + " open the firewall between all peers";

  /** Remote peers choose the labels, and the number of paths is the square of theirs. */
  private static final int MAX_DATA_CENTRES = 32;

  /** The transport of every connection through a relay or a border node. */
  private static final String RELAYED = "relay";

  /**
   * How the peers of one data centre reach those of another.
   *
   * @param how {@code direct}, {@code relay}, {@code border} or {@code none}
   * @param via the third data centres whose border nodes carry the traffic, in order
   * @param failingPeers the number of peers that cannot dial running peers of the destination
   */
  public record Path(String from, String to, String how, List<String> via, int failingPeers) {
    /** Returns whether the destination is reached at all. */
    public boolean reaches() {
      return !how.equals("none");
    }

    /** Describes the path in one clause. */
    public String describe() {
      return switch (how) {
        case "direct" -> from + " reaches " + to + " directly";
        case "relay" -> from + " reaches " + to + " through relays";
        case "border" ->
            from
                + " reaches "
                + to
                + " through border nodes"
                + (via.isEmpty() ? "" : ", by way of " + String.join(" and ", via));
        default ->
            from
                + " does not reach "
                + to
                + (failingPeers == 0
                    ? ": there is no connection between them"
                    : ": "
                        + (failingPeers == 1 ? "1 peer" : failingPeers + " peers")
                        + " cannot connect to running peers there");
      };
    }
  }

  /** A border node, the number of circuits that it forwards, and its links to other sites. */
  public record Border(String peer, long circuits, List<Link> links) {}

  /** See {@link SiteStatus.BorderLink}. */
  public record Link(
      String peer, String dataCentre, boolean up, @Nullable Double rttMs, long bytes) {}

  /** Reports the map with each snapshot of the overlay monitor, which must be enabled. */
  public static Registration watch(Peer peer, Consumer<SiteMap> watcher) {
    return peer.runtime()
            .overlayService()
            .watch(view -> watcher.accept(of(view.peers(), view.sites())))
        ::close;
  }

  /**
   * Summarises the members of the overlay.
   *
   * @param statuses the site status of each reporting member, by its ID
   */
  static SiteMap of(List<Member> members, Map<String, SiteStatus> statuses) {
    Map<String, String> labels = new HashMap<>();
    members.forEach(member -> labels.put(member.id(), member.dataCentre()));
    SortedMap<String, Map<String, Evidence>> evidence = new TreeMap<>();
    SortedSet<String> all = new TreeSet<>(labels.values());
    List<Border> borders = new ArrayList<>();
    for (Member member : members) {
      SiteStatus status = statuses.get(member.id());
      if (status == null || member.dataCentre().isEmpty()) {
        continue;
      }
      collect(
          member,
          status,
          labels,
          evidence.computeIfAbsent(member.dataCentre(), first -> new HashMap<>()));
      if (status.border()) {
        borders.add(border(member, status));
      }
    }
    evidence.values().forEach(destinations -> all.addAll(destinations.keySet()));
    all.remove("");
    List<String> destinations = all.stream().limit(MAX_DATA_CENTRES).toList();
    List<Path> paths = new ArrayList<>();
    for (String from : evidence.keySet().stream().limit(MAX_DATA_CENTRES).toList()) {
      for (String to : destinations) {
        if (!to.equals(from)) {
          paths.add(
              evidence
                  .getOrDefault(from, Map.of())
                  .getOrDefault(to, new Evidence())
                  .path(from, to));
        }
      }
    }
    borders.sort(Comparator.comparing(Border::peer));
    return new SiteMap(List.copyOf(paths), List.copyOf(borders));
  }

  /** Adds what one member reports to the evidence of its data centre, by destination. */
  private static void collect(
      Member member, SiteStatus status, Map<String, String> labels, Map<String, Evidence> found) {
    for (MemberStatus.Link link : member.connections()) {
      Evidence one = about(found, labels.getOrDefault(link.peer(), ""));
      one.isRelayed |= link.transport().equals(RELAYED);
      one.isDirect |= !link.transport().equals(RELAYED);
    }
    for (SiteStatus.Path path : status.paths()) {
      Evidence one = about(found, path.dataCentre());
      if (one.via == null || path.via().size() < one.via.size()) {
        one.via = path.via();
      }
    }
    status.unreachable().stream().distinct().forEach(label -> about(found, label).failingPeers++);
    // A data centre that is cut off sends no reports, but the links to it still name it.
    status.links().forEach(link -> about(found, link.dataCentre()));
  }

  private static Evidence about(Map<String, Evidence> found, String destination) {
    return found.computeIfAbsent(destination, first -> new Evidence());
  }

  private static Border border(Member member, SiteStatus status) {
    return new Border(
        member.id(),
        status.circuits(),
        status.links().stream()
            .filter(link -> !link.dataCentre().equals(member.dataCentre()))
            .map(
                link ->
                    new Link(link.peer(), link.dataCentre(), link.up(), link.rttMs(), link.bytes()))
            .toList());
  }

  /** What the peers of one data centre report about another. */
  private static final class Evidence {
    boolean isDirect;
    boolean isRelayed;
    int failingPeers;

    /** The shortest path through border nodes, or null if there is none. */
    @Nullable List<String> via;

    /** A direct connection proves little, because a firewall may pass only the seeds. */
    Path path(String from, String to) {
      if (failingPeers == 0 && via != null) {
        return new Path(from, to, "border", via, 0);
      }
      String how = failingPeers > 0 ? "none" : isRelayed ? "relay" : isDirect ? "direct" : "none";
      return new Path(from, to, how, List.of(), failingPeers);
    }
  }
}
