package io.kaiku.persona;

import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.PeerChange;
import io.kaiku.streams.PeerSubstream;
import io.kaiku.streams.Registration;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.BiConsumer;
import java.util.function.Consumer;

/**
 * The calls of a persona whose remote transport identity is known, and the protocols that it serves
 * to them. A substream from any other peer is reset. Thread-safe.
 */
final class CallTable {
  /** The number of calls on one connection. A further call ends the oldest. */
  private static final int MAX_PER_CONNECTION = 16;

  private record Link(Endpoint local, PeerId remote) {}

  private record Handler(
      BiConsumer<Call, PeerSubstream> code, Map<Endpoint, Registration> registrations) {}

  private final Map<Link, List<Entry>> calls = new HashMap<>();
  private final Map<String, Handler> handlers = new HashMap<>();
  private final Set<Endpoint> endpoints = new HashSet<>();

  /** Serves the protocols on a peer, until it stops. */
  synchronized void serve(Endpoint endpoint) {
    endpoints.add(endpoint);
    handlers.forEach((protocol, handler) -> register(endpoint, protocol, handler));
    var unused =
        endpoint
            .peer()
            .onPeers(
                change -> {
                  if (change instanceof PeerChange.Disconnected) {
                    endIfDisconnected(new Link(endpoint, change.peer()));
                  }
                });
    var unusedStop = endpoint.peer().stopped().whenComplete((done, failure) -> forget(endpoint));
  }

  private synchronized void forget(Endpoint endpoint) {
    endpoints.remove(endpoint);
    handlers.values().forEach(handler -> handler.registrations.remove(endpoint));
    calls.keySet().stream()
        .filter(link -> link.local.equals(endpoint))
        .flatMap(link -> callsOf(link).stream())
        .toList()
        .forEach(Entry::close);
  }

  synchronized Registration accept(BiConsumer<Call, PeerSubstream> code, List<String> protocols) {
    if (protocols.stream().anyMatch(handlers::containsKey)) {
      throw new KaikuException.AlreadyServed(
          protocols, new IllegalStateException("the persona accepts it"));
    }
    Map<String, Handler> added = new HashMap<>();
    for (String protocol : new LinkedHashSet<>(protocols)) {
      var handler = new Handler(code, new HashMap<>());
      endpoints.forEach(endpoint -> register(endpoint, protocol, handler));
      added.put(protocol, handler);
    }
    handlers.putAll(added);
    return () -> remove(added);
  }

  private synchronized void remove(Map<String, Handler> added) {
    added.forEach(
        (protocol, handler) -> {
          handlers.remove(protocol, handler);
          handler.registrations.values().forEach(Registration::close);
        });
  }

  private void register(Endpoint endpoint, String protocol, Handler handler) {
    Consumer<PeerSubstream> dispatch =
        substream -> {
          List<Entry> open = callsOf(new Link(endpoint, substream.peer()));
          if (open.isEmpty()) {
            substream.reset(ErrorCode.GATED);
          } else {
            handler.code.accept(open.getLast(), substream);
          }
        };
    handler.registrations.put(endpoint, endpoint.peer().accept(dispatch, protocol));
  }

  /** Adds a call, which keeps its endpoint running. The caller must be a user of that endpoint. */
  synchronized Entry add(Endpoint local, PeerId remote, PeerId persona, String service) {
    var unused = local.retain();
    var entry = new Entry(new Link(local, remote), persona, service);
    List<Entry> open = calls.computeIfAbsent(entry.link, link -> new ArrayList<>());
    open.add(entry);
    if (open.size() > MAX_PER_CONNECTION) {
      open.getFirst().close();
    }
    return entry;
  }

  private synchronized List<Entry> callsOf(Link link) {
    return List.copyOf(calls.getOrDefault(link, List.of()));
  }

  private synchronized void endIfDisconnected(Link link) {
    if (!link.local.isConnected(link.remote)) {
      callsOf(link).stream().filter(entry -> entry.isEstablished).forEach(Entry::close);
    }
  }

  /** A call in the table. */
  final class Entry implements Call {
    private final Link link;
    private final PeerId persona;
    private final String service;
    private final Registration protection;
    private volatile boolean isEstablished;

    private Entry(Link link, PeerId persona, String service) {
      this.link = link;
      this.persona = persona;
      this.service = service;
      this.protection = link.local.peer().protect(link.remote);
    }

    /** Makes the call end with its connection. */
    void established() {
      isEstablished = true;
      endIfDisconnected(link);
    }

    @Override
    public PeerId persona() {
      return persona;
    }

    @Override
    public String service() {
      return service;
    }

    @Override
    public boolean isDirect() {
      return link.local
          .swarm()
          .peer(link.remote)
          .filter(state -> !state.connections().getFirst().relayed())
          .isPresent();
    }

    @Override
    public CompletionStage<PeerSubstream> open(String protocol) {
      return callsOf(link).contains(this)
          ? link.local.peer().openLimited(link.remote, protocol)
          : CompletableFuture.failedFuture(
              new KaikuException.SubstreamFailed(
                  persona, List.of(protocol), new IOException("the call has ended")));
    }

    @Override
    public void close() {
      synchronized (CallTable.this) {
        List<Entry> open = calls.get(link);
        if (open == null || !open.remove(this)) {
          return;
        }
        if (open.isEmpty()) {
          calls.remove(link);
          link.local.peer().disconnect(link.remote);
        }
      }
      protection.close();
      link.local.release();
    }

    @Override
    public String toString() {
      return "call with " + persona + " for " + service;
    }
  }
}
