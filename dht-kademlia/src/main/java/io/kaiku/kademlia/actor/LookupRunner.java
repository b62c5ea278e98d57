package io.kaiku.kademlia.actor;

import io.kaiku.kademlia.core.Contact;
import io.kaiku.kademlia.core.Kademlia;
import io.kaiku.kademlia.core.KademliaMessage;
import io.kaiku.kademlia.core.Lookup;
import io.kaiku.kademlia.core.ValidatorRegistry;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.node.metrics.MetricNames;
import io.kaiku.node.metrics.Metrics;
import io.kaiku.node.protocol.MachineActor;
import io.kaiku.node.protocol.MachineModule.Life;
import io.kaiku.node.protocol.ProtocolContext;
import io.kaiku.swarm.peers.Provenance;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import java.util.function.LongConsumer;
import java.util.function.Predicate;

/** Runs each {@link Lookup} in a child actor and passes its events to the caller's listener. */
final class LookupRunner {
  private final KademliaSettings settings;
  private final ValidatorRegistry validators;
  private final AtomicLong ids = new AtomicLong(Kademlia.BACKGROUND);

  /** The listeners of the lookups that have yet to start, by request ID. */
  private final Map<Long, Predicate<Lookup.Event>> listeners = new ConcurrentHashMap<>();

  LookupRunner(KademliaSettings settings, ValidatorRegistry validators) {
    this.settings = settings;
    this.validators = validators;
  }

  /** See {@link KademliaModule#register}. Thread-safe. */
  long register(Predicate<Lookup.Event> listener, CompletionStage<?> done) {
    long requestId = ids.incrementAndGet();
    listeners.put(requestId, listener);
    var unused = done.whenComplete((result, failure) -> listeners.remove(requestId));
    return requestId;
  }

  /** Starts a lookup unless its caller has stopped waiting. Called in the DHT's actor. */
  void start(
      Kademlia.Event.StartLookup start, Life<Kademlia.Command, KademliaMessage> incarnation) {
    Predicate<Lookup.Event> listener =
        start.requestId() == Kademlia.BACKGROUND
            ? event -> true
            : listeners.remove(start.requestId());
    if (listener == null || !start.localResults().stream().allMatch(listener)) {
      return;
    }
    ProtocolContext context = incarnation.context();
    LongConsumer timer = Metrics.timer(MetricNames.DHT_LOOKUP, Map.of());
    long startNanos = System.nanoTime();
    Predicate<Lookup.Event> onEvent =
        event -> {
          storeAddresses(event, context);
          boolean running = listener.test(event) && !(event instanceof Lookup.Event.Finished);
          if (!running) {
            timer.accept(System.nanoTime() - startNanos);
          }
          return running;
        };
    Consumer<Throwable> abort =
        cause -> {
          var unused = listener.test(new Lookup.Event.Aborted(cause));
        };
    incarnation
        .children()
        .task(
            "lookup-" + ids.incrementAndGet(),
            () ->
                MachineActor.child(
                    Lookup.Start.class,
                    context,
                    () -> lookup(start, context),
                    incarnation.shared(),
                    onEvent),
            abort)
        .ifPresentOrElse(
            child -> child.tell(new Lookup.Start()),
            () -> {
              context.tools().counters().count("dht.too_many_lookups");
              abort.accept(new IllegalStateException("too many lookups are running"));
            });
  }

  private Lookup lookup(Kademlia.Event.StartLookup start, ProtocolContext context) {
    return new Lookup(
        context.localPeer(),
        start.goal(),
        settings.lookup(),
        validators,
        start.seeds(),
        start.networkSize(),
        peer -> context.swarm().peer(peer).isPresent());
  }

  /** Adds the addresses that a lookup has learned to the peerstore, so that they can be dialed. */
  private void storeAddresses(Lookup.Event event, ProtocolContext context) {
    Contact learned =
        switch (event) {
          case Lookup.Event.Discovered(Contact contact) -> contact;
          case Lookup.Event.PeerFound(Contact contact) -> contact;
          case Lookup.Event.Provider(Contact contact) -> contact;
          default -> null;
        };
    if (learned == null) {
      return;
    }
    List<Multiaddr> addresses = settings.contact(learned.peer(), learned.addresses()).addresses();
    if (!addresses.isEmpty()) {
      context
          .peerstore()
          .update(
              (peerstore, nowMs) ->
                  peerstore.add(learned.peer(), addresses, Provenance.PEER_EXCHANGE, nowMs));
    }
  }
}
