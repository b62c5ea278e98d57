package io.kaiku.nats.server;

import io.kaiku.kernel.id.PeerId;
import io.kaiku.nats.core.SubjectIndex;
import io.kaiku.nats.core.Subjects;
import io.kaiku.nats.proto.Wire;
import io.kaiku.services.GatewayCalls;
import io.kaiku.services.Services;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ThreadLocalRandom;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/** The subscriptions at other gateways, and the choice of those that get a request. */
final class RemoteSubscribers {
  private final Context context;
  private final Services services;
  private final GatewayCalls calls;
  private final SubjectIndex<Entry> index = new SubjectIndex<>();
  private final Map<GatewayLink, Known> gateways = new HashMap<>();

  private record Entry(GatewayLink link, Wire.Interest interest) {}

  private static final class Known {
    final Set<Wire.Interest> interests = new HashSet<>();
    final boolean isNear;
    int tokens;

    Known(boolean isNear) {
      this.isNear = isNear;
    }
  }

  RemoteSubscribers(Context context, Services services, GatewayCalls calls) {
    this.context = context;
    this.services = services;
    this.calls = calls;
  }

  void open(GatewayLink link, String dataCentre) {
    gateways.put(
        link, new Known(dataCentre.equals(services.environment().directory().dataCentre())));
  }

  void close(GatewayLink link) {
    Known known = gateways.remove(link);
    if (known != null) {
      known.interests.forEach(
          interest -> index.remove(interest.getPattern(), new Entry(link, interest)));
    }
  }

  void add(GatewayLink link, Wire.Interest interest) {
    Known known = gateways.get(link);
    if (known != null && known.interests.add(interest)) {
      index.add(interest.getPattern(), new Entry(link, interest));
      known.tokens += Subjects.split(interest.getPattern()).length;
      if (known.tokens > Subscribers.MAX_TOKENS) {
        link.fail("it has more subscriptions than a gateway allows");
      }
    }
  }

  void remove(GatewayLink link, Wire.Interest interest) {
    Known known = gateways.get(link);
    if (known != null && known.interests.remove(interest)) {
      index.remove(interest.getPattern(), new Entry(link, interest));
      known.tokens -= Subjects.split(interest.getPattern()).length;
    }
  }

  boolean hasResponder(String subject) {
    return !respondersOf(subject).isEmpty();
  }

  private List<Entry> respondersOf(String subject) {
    if (index.isEmpty()) {
      return List.of();
    }
    String topic = context.names.addressOf(subject).topic();
    List<Entry> found = index.match(subject);
    found.removeIf(
        entry ->
            !context.names.addressOf(entry.interest.getPattern()).topic().equals(topic)
                || !context.access.mayServe(entry.link.peer, entry.interest.getService(), subject));
    return found;
  }

  /**
   * Returns the queue groups for which each gateway gets a request, where the empty name stands for
   * the subscribers outside groups. A group is served in the own data centre if possible.
   *
   * @param taken the groups that have received it here
   */
  Map<GatewayLink, Set<String>> choose(String subject, Set<String> taken) {
    List<Entry> order = new ArrayList<>(respondersOf(subject));
    Collections.shuffle(order, ThreadLocalRandom.current());
    Map<GatewayLink, Integer> ranks = new HashMap<>();
    order.forEach(entry -> ranks.computeIfAbsent(entry.link, this::rankOf));
    order.sort(Comparator.comparing(entry -> ranks.getOrDefault(entry.link, 0)));
    Set<String> groups = new HashSet<>(taken);
    Map<GatewayLink, Set<String>> chosen = new HashMap<>();
    for (Entry entry : order) {
      String queue = entry.interest.getQueue();
      if (queue.isEmpty() || groups.add(queue)) {
        chosen.computeIfAbsent(entry.link, same -> new HashSet<>()).add(queue);
      }
    }
    return chosen;
  }

  private int rankOf(GatewayLink link) {
    return (link.isSilent() ? 2 : 0) + (Objects.requireNonNull(gateways.get(link)).isNear ? 0 : 1);
  }

  /**
   * Returns a peer that responds on a subject by other means than the NATS clients that have
   * already got the request, or null.
   */
  @Nullable PeerId otherResponderOf(String subject, Predicate<PeerId> hasGotIt) {
    List<PeerId> others = calls.respondersOf(subject).filter(hasGotIt.negate()).toList();
    return others.isEmpty() ? null : others.get(ThreadLocalRandom.current().nextInt(others.size()));
  }
}
