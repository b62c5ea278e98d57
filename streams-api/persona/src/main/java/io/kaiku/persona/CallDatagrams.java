package io.kaiku.persona;

import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.net.Connection;
import io.kaiku.kernel.net.Substream;
import io.kaiku.node.protocol.Alarms;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.Registration;
import io.kaiku.streams.datagram.PeerDatagrams;
import io.kaiku.streams.internal.spi.DatagramAccess;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.BiConsumer;

/**
 * The datagram flows of a persona's calls. They use only the connections that a call has made, and
 * one protocol ID for all applications, so they disclose nothing that its substreams do not.
 * Thread-safe.
 */
final class CallDatagrams {
  static final String PROTOCOL = "/kaiku/persona-datagrams/1.0.0";

  private static final long TICK_MS = 250;

  private final Map<String, BiConsumer<Call, PeerDatagrams>> handlers = new ConcurrentHashMap<>();

  /** The control substream of each open flow, and its persona. */
  private final Map<Substream, PeerId> flows = new HashMap<>();

  private final Alarms alarms;
  private final Runnable onTick;
  private boolean isTicking;

  /** Creates an instance that runs {@code onTick} four times a second while there are flows. */
  CallDatagrams(Alarms alarms, Runnable onTick) {
    this.alarms = alarms;
    this.onTick = onTick;
  }

  /** Implements {@link Persona#acceptDatagrams}. */
  Registration accept(BiConsumer<Call, PeerDatagrams> handler, String protocol) {
    if (handlers.putIfAbsent(protocol, handler) != null) {
      throw new KaikuException.AlreadyServed(
          List.of(protocol),
          new IllegalStateException("a datagram handler is registered for " + protocol));
    }
    return () -> handlers.remove(protocol, handler);
  }

  /** Starts a flow that the other side of a call has opened. */
  void onControl(Endpoint local, Call call, Substream control) {
    track(control, call.persona());
    DatagramAccess.accept(
        local.peer(),
        control,
        protocol -> {
          BiConsumer<Call, PeerDatagrams> handler = handlers.get(protocol);
          return handler == null ? null : flow -> handler.accept(call, flow);
        });
  }

  CompletionStage<PeerDatagrams> open(
      Endpoint local, Connection connection, PeerId persona, String protocol) {
    return local
        .swarm()
        .openOn(connection, PROTOCOL)
        .thenApply(
            control -> {
              track(control, persona);
              return DatagramAccess.open(local.peer(), control, protocol);
            });
  }

  /** Returns the personas that have a flow. */
  synchronized Set<PeerId> personas() {
    return Set.copyOf(flows.values());
  }

  /** Ends the flows with a persona. */
  void reset(PeerId persona) {
    List<Substream> controls;
    synchronized (this) {
      controls =
          flows.keySet().stream().filter(control -> persona.equals(flows.get(control))).toList();
    }
    controls.forEach(control -> control.reset(ErrorCode.SHUTDOWN));
  }

  private void track(Substream control, PeerId persona) {
    synchronized (this) {
      flows.put(control, persona);
      if (!isTicking) {
        isTicking = true;
        var unused = alarms.in(TICK_MS, this::tick);
      }
    }
    var unused = control.closed().thenRun(() -> forget(control));
  }

  private synchronized void forget(Substream control) {
    flows.remove(control);
  }

  private void tick() {
    synchronized (this) {
      isTicking = !flows.isEmpty();
      if (isTicking) {
        var unused = alarms.in(TICK_MS, this::tick);
      }
    }
    onTick.run();
  }
}
