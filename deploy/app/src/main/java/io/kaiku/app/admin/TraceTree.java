package io.kaiku.app.admin;

import io.kaiku.app.cli.JsonFields;
import io.kaiku.streams.overlay.Overlay;
import io.kaiku.streams.overlay.Overlay.Arrival;
import io.kaiku.streams.overlay.Overlay.Member;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Collectors;

/**
 * The propagation tree of one event, built from the reports of the members that have received it so
 * far.
 */
record TraceTree(Overlay overlay, Overlay.Event event) {

  /** Returns whether the event has reached every subscriber that sends reports. */
  boolean isComplete() {
    return missing().stream().noneMatch(Member::reports);
  }

  /** Returns the subscribers for which no arrival has been reported. */
  private List<Member> missing() {
    var reached = reached();
    return overlay.peers().stream()
        .filter(member -> !reached.contains(member.id()))
        .filter(
            member ->
                member.topics().stream()
                    .anyMatch(topic -> topic.subscribed() && topic.name().equals(event.topic())))
        .toList();
  }

  private Set<String> reached() {
    var reached = event.arrivals().stream().map(Arrival::peer).collect(Collectors.toSet());
    reached.add(event.publisher());
    return reached;
  }

  JsonFields fields() {
    return JsonFields.event("trace")
        .put("topic", event.topic())
        .put("id", event.id())
        .put("publisher", event.publisher())
        .put("atMs", event.atMs())
        .put(
            "arrivals",
            event.arrivals().stream()
                .map(
                    arrival ->
                        peer(arrival.peer())
                            .put("via", arrival.via())
                            .put("afterMs", arrival.afterMs())
                            .put("viaScore", scoreOfSender(arrival).orElse(null)))
                .toList())
        .put(
            "missing",
            missing().stream()
                .map(member -> peer(member.id()).put("reports", member.reports()))
                .toList());
  }

  private JsonFields peer(String id) {
    return JsonFields.document()
        .put("peerId", id)
        .put("name", member(id).map(Member::name).orElse(""))
        .put("dataCentre", member(id).map(Member::dataCentre).orElse(""));
  }

  private Optional<Double> scoreOfSender(Arrival arrival) {
    return member(arrival.peer()).stream()
        .flatMap(member -> member.connections().stream())
        .filter(link -> link.peer().equals(arrival.via()))
        .findFirst()
        .map(Overlay.Link::score);
  }

  private Optional<Member> member(String id) {
    return overlay.peers().stream().filter(member -> member.id().equals(id)).findFirst();
  }

  /** Renders the tree, followed by the subscribers that are missing from it. */
  String text() {
    var sentBy = event.arrivals().stream().collect(Collectors.groupingBy(Arrival::via));
    var drawn = new HashSet<String>();
    var text = new StringBuilder(label(event.publisher()) + " published it");
    appendSubtree(text, event.publisher(), "", sentBy, drawn);
    // The forwarders that did not report receiving the event.
    var unreported = new TreeSet<>(sentBy.keySet());
    unreported.removeAll(reached());
    for (var peer : unreported) {
      text.append('\n').append(label(peer)).append(" forwarded it");
      appendSubtree(text, peer, "", sentBy, drawn);
    }
    text.append("\n\nDelivered to ").append(TopView.plural(event.arrivals().size(), "peer"));
    event.arrivals().stream()
        .mapToDouble(Arrival::afterMs)
        .max()
        .ifPresent(last -> text.append(" in ").append(TopView.millis(last)));
    text.append('.');
    name(text, "Not delivered to", missing().stream().filter(Member::reports).toList());
    name(
        text,
        "Unknown, because they send no reports:",
        missing().stream().filter(member -> !member.reports()).toList());
    return text.toString();
  }

  /**
   * Appends the subtree below a peer. Each peer is expanded once, because reports may form a cycle.
   */
  private void appendSubtree(
      StringBuilder text,
      String from,
      String indent,
      Map<String, List<Arrival>> sentBy,
      Set<String> drawn) {
    var next = drawn.add(from) ? sentBy.getOrDefault(from, List.of()) : List.<Arrival>of();
    for (int i = 0; i < next.size(); i++) {
      var arrival = next.get(i);
      boolean last = i == next.size() - 1;
      text.append('\n')
          .append(indent)
          .append(last ? "└─ " : "├─ ")
          .append(label(arrival.peer()))
          .append("  ")
          .append(TopView.millis(arrival.afterMs()))
          .append(
              scoreOfSender(arrival).map(score -> "  (sender's score: " + score + ")").orElse(""));
      appendSubtree(text, arrival.peer(), indent + (last ? "   " : "│  "), sentBy, drawn);
    }
  }

  private String label(String peer) {
    var dataCentre = member(peer).map(Member::dataCentre).orElse("");
    return TopView.nameOf(overlay, peer)
        + (dataCentre.isEmpty() ? "" : " (" + TopView.sanitize(dataCentre, 64) + ")");
  }

  private void name(StringBuilder text, String heading, List<Member> members) {
    if (!members.isEmpty()) {
      text.append('\n')
          .append(heading)
          .append(' ')
          .append(
              members.stream()
                  .map(member -> label(member.id()))
                  .sorted()
                  .collect(Collectors.joining(", ")))
          .append('.');
    }
  }
}
