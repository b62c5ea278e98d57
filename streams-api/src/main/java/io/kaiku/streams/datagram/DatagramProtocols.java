package io.kaiku.streams.datagram;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.net.Substream;
import io.kaiku.node.metrics.Counters;
import io.kaiku.node.protocol.Registration;
import io.kaiku.node.swarm.Swarm;
import io.kaiku.streams.internal.flow.ApiFutures;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The protocols whose datagrams a peer takes, and who gets them. */
public final class DatagramProtocols {
  /** What the substreams speak that ways of datagrams begin with. */
  public static final String CONTROL = "/dg/1";

  private static final Logger LOG = LoggerFactory.getLogger(DatagramProtocols.class);

  private final Map<String, Consumer<PeerDatagrams>> handlers = new ConcurrentHashMap<>();
  private final Set<PeerDatagrams> ways = ConcurrentHashMap.newKeySet();
  private final Swarm swarm;
  private final Counters counters;
  private Registration serving = () -> {};

  /** Takes none yet. */
  public DatagramProtocols(Swarm swarm, Counters counters) {
    this.swarm = swarm;
    this.counters = counters;
  }

  /**
   * Serves a protocol until the registration is closed; ways that were opened before go on.
   *
   * @throws IllegalStateException if somebody serves it
   */
  public synchronized Registration serve(String protocol, Consumer<PeerDatagrams> handler) {
    if (handlers.isEmpty()) {
      serving = swarm.handle(List.of(CONTROL), this::accept);
    }
    if (handlers.putIfAbsent(protocol, handler) != null) {
      throw new IllegalStateException("datagrams of " + protocol + " have a handler");
    }
    return () -> leave(protocol, handler);
  }

  private synchronized void leave(String protocol, Consumer<PeerDatagrams> handler) {
    if (handlers.remove(protocol, handler) && handlers.isEmpty()) {
      serving.close();
    }
  }

  /** Makes a way of an opened substream. */
  public PeerDatagrams begin(Substream opened, String protocol) {
    ControlStream control = new ControlStream(opened);
    control.send(Bytes.utf8(protocol));
    return way(control, protocol);
  }

  /** Ends all ways, because the peer stops. */
  public void stop() {
    ways.forEach(way -> way.reset(ErrorCode.SHUTDOWN));
  }

  /** Takes a substream that another peer has opened. */
  private void accept(Substream arrived) {
    ControlStream control = new ControlStream(arrived);
    control.read(name -> begin(control, name.utf8()), broken -> control.finish());
  }

  private PeerDatagrams way(ControlStream control, String protocol) {
    PeerDatagrams way = new PeerDatagrams(control, protocol, counters);
    ways.add(way);
    var unused = way.closed().thenRun(() -> ways.remove(way));
    return way;
  }

  private void begin(ControlStream control, String protocol) {
    Consumer<PeerDatagrams> handler = handlers.get(protocol);
    if (handler == null) {
      control.substream().reset(ErrorCode.PROTOCOL_NEGOTIATION_FAILED);
      return;
    }
    PeerDatagrams datagrams = way(control, protocol);
    ApiFutures.aside(
        () -> {
          try {
            handler.accept(datagrams);
          } catch (RuntimeException | Error thrown) {
            LOG.warn("a handler of {} threw; its datagrams end", protocol, thrown);
            datagrams.reset(ErrorCode.NO_ERROR);
          }
        });
  }
}
