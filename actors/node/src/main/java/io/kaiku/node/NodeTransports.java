package io.kaiku.node;

import com.typesafe.config.Config;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.machine.Direction;
import io.kaiku.kernel.net.ByteLink;
import io.kaiku.kernel.net.Circuits;
import io.kaiku.kernel.net.Line;
import io.kaiku.kernel.net.Transport;
import io.kaiku.kernel.proxy.ProxyUrl;
import io.kaiku.netty.NettyTransports;
import io.kaiku.netty.config.NettyConfig;
import io.kaiku.netty.connection.TransportObserver;
import io.kaiku.netty.dns.RefusingResolver;
import io.kaiku.netty.engine.AllocatorEvents;
import io.kaiku.netty.link.SerialDevice;
import io.kaiku.node.concurrent.AnchoredClock;
import io.kaiku.node.config.ConfigValues;
import io.kaiku.node.config.TransportConfigParser;
import io.kaiku.node.metrics.Counters;
import io.kaiku.node.metrics.MetricNames;
import io.kaiku.node.metrics.Metrics;
import io.kaiku.node.metrics.RateLimitedLog;
import io.kaiku.swarm.limits.Limits;
import io.kaiku.wire.pnet.NetworkKey;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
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
 * Creates TCP, QUIC, in-memory and optional transports for any number of peers, on shared event
 * loops. Close it after the last of those peers has stopped.
 */
public final class NodeTransports implements TransportFactory {

  private static final Logger LOG = LoggerFactory.getLogger(NodeTransports.class);
  private static final AtomicLong IDS = new AtomicLong();

  private final NettyTransports netty;
  private final long maxHeldBytes;
  private final List<Runnable> gaugeRemovers;

  private NodeTransports(NettyTransports netty, long maxHeldBytes) {
    this.netty = netty;
    this.maxHeldBytes = maxHeldBytes;
    Map<String, String> tag = Map.of("transports", Long.toString(IDS.incrementAndGet()));
    this.gaugeRemovers =
        List.of(
            Metrics.gaugeOfBytes(MetricNames.MEMORY_HELD, tag, netty::bufferedBytes),
            Metrics.gaugeOfBytes(MetricNames.MEMORY_MAX, tag, () -> maxHeldBytes));
  }

  /**
   * Starts the event loops with the settings below {@code kaiku.netty}, using {@code
   * reference.conf} for defaults.
   */
  public static NodeTransports start(Config settings) {
    Config all = ConfigValues.withDefaults(settings);
    Config netty = all.getConfig("kaiku.netty");
    NettyConfig config = TransportConfigParser.transports(netty);
    return new NodeTransports(
        NettyTransports.start(config, TransportConfigParser.names(netty), new MetricsObserver()),
        config.substreams().maxBufferedBytes());
  }

  /** Throws what {@link #start} throws for invalid settings, without starting anything. */
  public static void check(Config settings) {
    Config netty = ConfigValues.withDefaults(settings).getConfig("kaiku.netty");
    var unusedTransports = TransportConfigParser.transports(netty);
    var unusedNames = TransportConfigParser.names(netty);
  }

  @Override
  public Transports create(Identity identity, String network, Supplier<List<NetworkKey>> keys) {
    List<Transport> transports = new ArrayList<>();
    transports.add(netty.tcp(identity, network, keys));
    transports.add(netty.quic(identity, network));
    transports.add(netty.memory(identity, network));
    transports.addAll(netty.optional(identity, network));
    return new Transports(List.copyOf(transports), netty.resolver());
  }

  @Override
  public Optional<Circuits> circuits(Identity identity, String network) {
    return Optional.of(netty.circuits(identity, network));
  }

  @Override
  public Optional<Limits.Use> memory() {
    return Optional.of(new Limits.Use("memory", netty.bufferedBytes(), maxHeldBytes));
  }

  /**
   * Returns a factory for a peer that dials only through a proxy. The peer gets no other transport
   * and no resolver, so it cannot fall back to a direct dial.
   *
   * @param attemptTimeout the time that one dial may take, to which shorter timeouts are raised
   */
  public TransportFactory through(ProxyUrl proxy, Duration attemptTimeout) {
    long minTimeoutMs = attemptTimeout.toMillis();
    return new TransportFactory() {
      @Override
      public Transports create(Identity identity, String network, Supplier<List<NetworkKey>> keys) {
        return new Transports(
            List.of(netty.socks5(identity, network, keys, proxy, minTimeoutMs)),
            RefusingResolver.INSTANCE);
      }

      @Override
      public Optional<Circuits> circuits(Identity identity, String network) {
        return Optional.of(netty.circuits(identity, network, minTimeoutMs));
      }

      @Override
      public Optional<Limits.Use> memory() {
        return NodeTransports.this.memory();
      }
    };
  }

  /**
   * Returns a factory for a peer with links.
   *
   * @param neighbour the line that replaces all other transports, if there is one
   * @param devices the lines on which the peer listens
   */
  public TransportFactory withLinks(Optional<Line> neighbour, List<Line> devices) {
    return new TransportFactory() {
      @Override
      public Transports create(Identity identity, String network, Supplier<List<NetworkKey>> keys) {
        List<Transport> all =
            new ArrayList<>(
                neighbour.isPresent()
                    ? List.of(netty.link(identity, network, neighbour.get(), Direction.OUTBOUND))
                    : NodeTransports.this.create(identity, network, keys).all());
        devices.forEach(line -> all.add(netty.link(identity, network, line, Direction.INBOUND)));
        return new Transports(
            all, neighbour.isPresent() ? RefusingResolver.INSTANCE : netty.resolver());
      }

      @Override
      public Optional<Circuits> circuits(Identity identity, String network) {
        return NodeTransports.this.circuits(identity, network);
      }

      @Override
      public Optional<Limits.Use> memory() {
        return NodeTransports.this.memory();
      }
    };
  }

  /**
   * Returns the link of a serial device, or fails if there is no such device. It needs jSerialComm.
   */
  public static ByteLink serialDevice(String name, int bitsPerSecond) throws IOException {
    var device = new SerialDevice(name, bitsPerSecond);
    device.check();
    return device;
  }

  /** Shuts down the event loops, and aborts any remaining connections. */
  public CompletionStage<Void> close() {
    gaugeRemovers.forEach(Runnable::run);
    return netty.close();
  }

  /**
   * Records the duration of handshakes, and counts and logs the transport-level errors of remote
   * peers.
   */
  private static final class MetricsObserver implements TransportObserver {
    private final Counters counters = Metrics.incidents();

    /**
     * The warnings that were already logged. The set stays small, because there are few causes and
     * each has a fixed message.
     */
    private final Set<String> warnings = ConcurrentHashMap.newKeySet();

    private final LongConsumer inbound =
        Metrics.timer(MetricNames.HANDSHAKE, Map.of("direction", "in"));
    private final LongConsumer outbound =
        Metrics.timer(MetricNames.HANDSHAKE, Map.of("direction", "out"));
    private final RateLimitedLog log =
        new RateLimitedLog(LoggerFactory.getLogger("io.kaiku.remote"), AnchoredClock.system());

    @Override
    public void onWarning(String message) {
      if (warnings.add(message)) {
        LOG.warn(message);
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

  /** Keeps the transports from retaining their class loader. Call it before they first start. */
  public static void allowUnloading() {
    AllocatorEvents.disable();
  }
}
