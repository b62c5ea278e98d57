package io.kaiku.architecture.access;

import com.typesafe.config.ConfigUtil;
import io.kaiku.app.peer.CommandPeer;
import io.kaiku.harness.Wait;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.streams.Keys;
import io.kaiku.streams.Peer;
import io.kaiku.streams.PeerBuilder;
import io.kaiku.streams.bus.ConsumerBuilder;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.EventTopic;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.rpc.RequestTopic;
import io.kaiku.streams.rpc.ServiceRules;
import io.kaiku.streams.topic.TopicRules;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentLinkedDeque;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.apache.pekko.actor.typed.ActorSystem;

/**
 * A bus that owns one restricted topic or service for each {@link Route}, and its two visitors.
 * They reach only the owner, so only the owner's lists can stop them.
 */
final class Site {
  static final Duration TIMEOUT = Duration.ofMinutes(1);
  private static final String ACKNOWLEDGEMENTS = "kaiku.gossipsub.publish.min-ack-timeout = 30s";

  final Path directory;
  final Broker kafka;
  final Visitor member;
  final Visitor outsider;
  final EventBus owner;

  /** A listed peer that stays connected while a visitor is away. */
  final Peer witness;

  final List<String> listed = new ArrayList<>();
  private final ListSource source;
  private final ActorSystem<?> system;
  private final Deque<AutoCloseable> resources = new ConcurrentLinkedDeque<>();

  Site(ListSource source, Path directory, ActorSystem<?> system, Broker kafka) throws IOException {
    this.source = source;
    this.directory = directory;
    this.system = system;
    this.kafka = kafka;
    member = new Visitor(this, "member");
    outsider = new Visitor(this, "outsider");
    witness = closing(undialable().startBlocking());
    Identity identity = Keys.plain(directory.resolve("owner.key")).loadOrCreate();
    listed.addAll(member.ids());
    listed.addAll(List.of(identity.peerId().toString(), witness.id().toString()));
    owner =
        source.start(
            this,
            Stream.of(Route.values()).flatMap(Route::settings).toList(),
            builder ->
                builder
                    .peer()
                    .config(source == ListSource.POLICY ? "" : "kaiku.node.access = open")
                    .system(system)
                    .identity(identity)
                    .listen(CommandPeer.LOOPBACK)
                    .uplinkRelay(true)
                    .config("kaiku.durable.topic.forward-live = on")
                    .config(ACKNOWLEDGEMENTS)
                    .config(
                        "kaiku.durable.directory = "
                            + ConfigUtil.quoteString(directory.resolve("events").toString()))
                    .keep(
                        Stream.of(Route.values())
                            .filter(Route::isKept)
                            .map(Route::target)
                            .toArray(String[]::new)));
    Stream.of(member.bus.peer(), outsider.bus.peer(), witness)
        .forEach(peer -> Wait.value(peer.connect(address())));
    if (source != ListSource.POLICY) {
      // Without a list of its own, a publisher sends no live events of a topic whose
      // readers are restricted. This one includes the outsider, so that only the owner can stop it.
      Set<PeerId> all =
          Stream.concat(listed.stream(), outsider.ids().stream())
              .map(Site::parse)
              .collect(Collectors.toSet());
      var unused =
          witness.topic(
              Route.LIVE_THROUGH_KEEPER.target(), TopicRules.signed().withSubscribers(all));
    }
  }

  PeerBuilder undialable() {
    return Peer.builder().open().system(system).listen().config(ACKNOWLEDGEMENTS);
  }

  String address() {
    return owner.peer().addresses().getFirst().withPeerId(owner.peer().id()).toString();
  }

  /** Opens the owner's topic of a route. */
  EventTopic<String> topic(Route route) {
    if (source != ListSource.CODE || route.role == Route.Role.MEMBERS) {
      return owner.topic(route.target(), Codec.utf8());
    }
    Set<PeerId> peers = listed.stream().map(Site::parse).collect(Collectors.toSet());
    return owner.topic(
        route.target(),
        Codec.utf8(),
        route.role == Route.Role.PUBLISHERS
            ? TopicRules.signed().withPublishers(peers)
            : TopicRules.signed().withSubscribers(peers));
  }

  ConsumerBuilder<String> group(Route route, String name) {
    ConsumerBuilder<String> group = topic(route).consumer().group(name);
    return source == ListSource.CODE ? group.members(listed.toArray(String[]::new)) : group;
  }

  RequestTopic<String, String> service(Route route) {
    String[] peers = listed.toArray(String[]::new);
    ServiceRules rules =
        route.role == Route.Role.CALLERS
            ? ServiceRules.open().withCallers(peers)
            : ServiceRules.open().withServers(peers);
    return owner.requests(
        route.target(),
        Codec.utf8(),
        Codec.utf8(),
        source == ListSource.CODE ? rules : ServiceRules.open());
  }

  private static PeerId parse(String id) {
    try {
      return PeerId.parse(id);
    } catch (MalformedException e) {
      throw new AssertionError(e);
    }
  }

  <T extends AutoCloseable> T closing(T resource) {
    resources.push(resource);
    return resource;
  }

  void close() throws Exception {
    for (AutoCloseable resource : resources) {
      resource.close();
    }
  }
}
