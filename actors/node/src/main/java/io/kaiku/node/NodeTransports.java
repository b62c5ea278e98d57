package io.kaiku.node;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigFactory;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.machine.Direction;
import io.kaiku.kernel.net.Circuits;
import io.kaiku.netty.NettyTransports;
import io.kaiku.netty.config.NettyConfig;
import io.kaiku.netty.connection.TransportObserver;
import io.kaiku.node.metrics.Counters;
import io.kaiku.node.metrics.MetricNames;
import io.kaiku.node.metrics.Metrics;
import io.kaiku.node.metrics.RateLimitedLog;
import io.kaiku.swarm.limits.Limits;
import io.kaiku.wire.pnet.NetworkKey;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongConsumer;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * TCP, QUIC and in-memory transports for the peers of this process, on event loops that they share.
 * To be closed after the last of these peers has stopped.
 */
public final class NodeTransports implements TransportFactory {

  private static final Logger LOG = LoggerFactory.getLogger(NodeTransports.class);
  private static final AtomicLong NUMBERS = new AtomicLong();

  private final NettyTransports netty;
  private final long maxHeldBytes;
  private final List<Runnable> gauges;

  private NodeTransports(NettyTransports netty, long maxHeldBytes) {
    this.netty = netty;
    this.maxHeldBytes = maxHeldBytes;
    Map<String, String> tag = Map.of("transports", Long.toString(NUMBERS.incrementAndGet()));
    this.gauges =
        List.of(
            Metrics.gaugeOfBytes(MetricNames.MEMORY_HELD, tag, netty::bufferedBytes),
            Metrics.gaugeOfBytes(MetricNames.MEMORY_MAX, tag, () -> maxHeldBytes));
  }

  /**
   * Prepares event loops as {@code kaiku.netty} says; what is missing is taken from {@code
   * reference.conf}.
   */
  public static NodeTransports start(Config settings) {
    Config all =
        settings
            .withFallback(ConfigFactory.defaultReference(NodeTransports.class.getClassLoader()))
            .resolve();
    Config netty = all.getConfig("kaiku.netty");
    NettyConfig config = TransportConfigParser.transports(netty);
    return new NodeTransports(
        NettyTransports.start(config, TransportConfigParser.names(netty), new Incidents()),
        config.substreams().maxBufferedBytes());
  }

  @Override
  public Transports create(Identity identity, String network, Supplier<List<NetworkKey>> keys) {
    return new Transports(
        List.of(
            netty.tcp(identity, network, keys),
            netty.quic(identity, network),
            netty.memory(identity, network)),
        netty.resolver());
  }

  @Override
  public Optional<Circuits> circuits(Identity identity, String network) {
    return Optional.of(netty.circuits(identity, network));
  }

  @Override
  public Optional<Limits.Use> memory() {
    return Optional.of(new Limits.Use("memory", netty.bufferedBytes(), maxHeldBytes));
  }

  /** Ends the event loops; what is left of connections is cut off. */
  public CompletionStage<Void> close() {
    gauges.forEach(Runnable::run);
    return netty.close();
  }

  /**
   * Times handshakes, counts what remote peers did wrong below identity, and logs it within bounds.
   */
  private static final class Incidents implements TransportObserver {
    private final Counters counters = Metrics.incidents();

    /** Bounded: each of the few causes has one fixed sentence. */
    private final Set<String> advised = ConcurrentHashMap.newKeySet();

    private final LongConsumer inbound =
        Metrics.timer(MetricNames.HANDSHAKE, Map.of("direction", "in"));
    private final LongConsumer outbound =
        Metrics.timer(MetricNames.HANDSHAKE, Map.of("direction", "out"));
    private final RateLimitedLog log =
        new RateLimitedLog(LoggerFactory.getLogger("io.kaiku.remote"), AnchoredClock.system());

    @Override
    public void onWarning(String sentence) {
      if (advised.add(sentence)) {
        LOG.warn(sentence);
      }
    }

    @Override
    public void onUpgraded(Direction direction, long nanos) {
      (direction == Direction.INBOUND ? inbound : outbound).accept(nanos);
    }

    @Override
    public void onIncident(String name, Multiaddr remote, String detail) {
      onIncidents(name, remote, 1, detail);
    }

    @Override
    public void onIncidents(String name, Multiaddr remote, long times, String detail) {
      counters.count(name, times);
      log.note(name, remote, () -> detail);
    }
  }
}
