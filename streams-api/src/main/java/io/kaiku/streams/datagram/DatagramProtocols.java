package io.kaiku.streams.datagram;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.net.Substream;
import io.kaiku.node.metrics.Counters;
import io.kaiku.node.protocol.ProtocolInUseException;
import io.kaiku.node.protocol.Registration;
import io.kaiku.node.swarm.Swarm;
import io.kaiku.streams.internal.flow.ApiFutures;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The datagram handlers and the open datagram flows of one peer. Thread-safe. */
public final class DatagramProtocols {
  /** The protocol ID of the control substream that opens a flow. */
  public static final String CONTROL = "/dg/1";

  private static final Logger LOG = LoggerFactory.getLogger(DatagramProtocols.class);

  private final Map<String, Consumer<PeerDatagrams>> handlers = new ConcurrentHashMap<>();
  private final Set<PeerDatagrams> flows = ConcurrentHashMap.newKeySet();
  private final Swarm swarm;
  private final Counters counters;
  private Registration controlHandler = () -> {};

  /** Creates an instance without handlers. */
  public DatagramProtocols(Swarm swarm, Counters counters) {
    this.swarm = swarm;
    this.counters = counters;
  }

  /**
   * Registers a handler until the returned registration is closed. Closing it does not affect open
   * flows.
   *
   * @throws ProtocolInUseException if the protocol already has a handler
   */
  public synchronized Registration serve(String protocol, Consumer<PeerDatagrams> handler) {
    if (handlers.isEmpty()) {
      controlHandler = swarm.handle(List.of(CONTROL), this::accept);
    }
    if (handlers.putIfAbsent(protocol, handler) != null) {
      throw new ProtocolInUseException("a datagram handler is registered for " + protocol);
    }
    return () -> unregister(protocol, handler);
  }

  private synchronized void unregister(String protocol, Consumer<PeerDatagrams> handler) {
    if (handlers.remove(protocol, handler) && handlers.isEmpty()) {
      controlHandler.close();
    }
  }

  /** Starts a flow on an outbound control substream. */
  public PeerDatagrams open(Substream opened, String protocol) {
    ControlStream control = new ControlStream(opened);
    control.send(Bytes.utf8(protocol));
    return newFlow(control, protocol);
  }

  /** Resets all flows with {@code SHUTDOWN}. */
  public void stop() {
    flows.forEach(flow -> flow.reset(ErrorCode.SHUTDOWN));
  }

  private void accept(Substream substream) {
    accept(substream, handlers::get);
  }

  /**
   * Starts a flow on an inbound control substream, once that has named its protocol.
   *
   * @param handlerOf returns the handler of a protocol, or null
   */
  public void accept(
      Substream substream, Function<String, @Nullable Consumer<PeerDatagrams>> handlerOf) {
    ControlStream control = new ControlStream(substream);
    control.read(
        frame -> dispatch(control, frame.utf8(), handlerOf.apply(frame.utf8())),
        failure -> control.finish());
  }

  private PeerDatagrams newFlow(ControlStream control, String protocol) {
    PeerDatagrams flow = new PeerDatagrams(control, protocol, counters);
    flows.add(flow);
    var unused = flow.closed().thenRun(() -> flows.remove(flow));
    return flow;
  }

  private void dispatch(
      ControlStream control, String protocol, @Nullable Consumer<PeerDatagrams> handler) {
    if (handler == null) {
      control.substream().reset(ErrorCode.PROTOCOL_NEGOTIATION_FAILED);
      return;
    }
    PeerDatagrams datagrams = newFlow(control, protocol);
    ApiFutures.runCallback(
        () -> {
          try {
            handler.accept(datagrams);
          } catch (RuntimeException | Error thrown) {
            LOG.warn("the datagram handler for {} threw; resetting the flow", protocol, thrown);
            datagrams.reset(ErrorCode.NO_ERROR);
          }
        });
  }
}
