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

/** The way of an event, as members have told of it so far. */
record TraceTree(Overlay overlay, Overlay.Event event) {

  /** Whether it has come to all subscribers that tell of themselves. */
  boolean isWhole() {
    return without().stream().noneMatch(Member::reports);
  }

  /** The subscribers of which nobody has heard that they have it. */
  private List<Member> without() {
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
            without().stream()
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

  /** The tree, and who has it not. */
  String text() {
    var sentBy = event.arrivals().stream().collect(Collectors.groupingBy(Arrival::via));
    var drawn = new HashSet<String>();
    var text = new StringBuilder(label(event.publisher()) + " published it");
    branches(text, event.publisher(), "", sentBy, drawn);
    var untold = new TreeSet<>(sentBy.keySet()); // who sent it on without telling that he has it
    untold.removeAll(reached());
    for (var peer : untold) {
      text.append('\n').append(label(peer)).append(" sent it on");
      branches(text, peer, "", sentBy, drawn);
    }
    text.append("\n\nIt came to ").append(TopView.plural(event.arrivals().size(), "peer"));
    event.arrivals().stream()
        .mapToDouble(Arrival::afterMs)
        .max()
        .ifPresent(last -> text.append(" in ").append(TopView.millis(last)));
    text.append('.');
    name(text, "Not to", without().stream().filter(Member::reports).toList());
    name(
        text,
        "Nothing is known of those that do not tell of themselves:",
        without().stream().filter(member -> !member.reports()).toList());
    return text.toString();
  }

  /** Each peer once: what members tell could go in circles. */
  private void branches(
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
              scoreOfSender(arrival)
                  .map(score -> "  (scores its sender " + score + ")")
                  .orElse(""));
      branches(text, arrival.peer(), indent + (last ? "   " : "│  "), sentBy, drawn);
    }
  }

  private String label(String peer) {
    var place = member(peer).map(Member::dataCentre).orElse("");
    return TopView.nameOf(overlay, peer)
        + (place.isEmpty() ? "" : " (" + TopView.clean(place, 64) + ")");
  }

  private void name(StringBuilder text, String what, List<Member> members) {
    if (!members.isEmpty()) {
      text.append('\n')
          .append(what)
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
