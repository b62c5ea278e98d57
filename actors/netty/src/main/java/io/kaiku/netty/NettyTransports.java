package io.kaiku.netty;

import io.kaiku.kernel.crypto.NativeCrypto;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.machine.Direction;
import io.kaiku.kernel.net.Circuits;
import io.kaiku.kernel.net.Line;
import io.kaiku.kernel.net.NameResolver;
import io.kaiku.kernel.net.Transport;
import io.kaiku.kernel.proxy.ProxyUrl;
import io.kaiku.netty.config.DnsConfig;
import io.kaiku.netty.config.NettyConfig;
import io.kaiku.netty.config.NettyConfig.Security;
import io.kaiku.netty.connection.FairMemoryBudget;
import io.kaiku.netty.connection.Libp2pQuic;
import io.kaiku.netty.connection.QuicTls;
import io.kaiku.netty.connection.SharedConnectionState;
import io.kaiku.netty.connection.TransportObserver;
import io.kaiku.netty.dns.DnsResolver;
import io.kaiku.netty.dns.RefusingResolver;
import io.kaiku.netty.engine.IoEngine;
import io.kaiku.netty.engine.NativeLibrary;
import io.kaiku.netty.socket.ByteStreamTransport;
import io.kaiku.netty.socket.LinkTransport;
import io.kaiku.netty.socket.MemoryChannelType;
import io.kaiku.netty.socket.NettyCircuitUpgrader;
import io.kaiku.netty.socket.QuicTransport;
import io.kaiku.netty.socket.Socks5ChannelType;
import io.kaiku.netty.socket.TcpChannelType;
import io.kaiku.netty.socket.TransportEnvironment;
import io.kaiku.netty.socket.TransportProvider;
import io.kaiku.netty.websocket.WebSocketInitializer;
import io.kaiku.wire.pnet.NetworkKey;
import io.netty.channel.EventLoop;
import io.netty.channel.EventLoopGroup;
import io.netty.channel.IoHandlerFactory;
import io.netty.channel.MultiThreadIoEventLoopGroup;
import io.netty.channel.local.LocalIoHandler;
import io.netty.handler.ssl.OpenSsl;
import io.netty.util.concurrent.DefaultThreadFactory;
import java.util.ArrayList;
import java.util.List;
import java.util.ServiceConfigurationError;
import java.util.ServiceLoader;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;

/**
 * Entry point of this module: owns the Netty event loops and creates the transports that run on
 * them.
 *
 * <p>One instance serves all peers of a process. Each peer has its own transports, which must be
 * closed before this instance. Thread-safe.
 */
public final class NettyTransports {
  private static final String UNUSABLE_TRANSPORT =
      "an optional transport on the class path is skipped, because it cannot be loaded: ";

  private static final long LINK_KEEP_ALIVE_MS = 20_000;

  private final NettyConfig config;
  private final TransportObserver observer;
  private final IoEngine engine;
  private final EventLoopGroup socketLoops;
  private final EventLoopGroup memoryLoops;
  private final NameResolver resolver;
  private final FairMemoryBudget memory;
  private final WebSocketInitializer webSockets;
  private final List<TransportProvider> providers;

  private NettyTransports(NettyConfig config, DnsConfig dns, TransportObserver observer) {
    this.config = config;
    this.observer = observer;
    this.engine = IoEngine.firstAvailable(config.threads().engines());
    if (config.security().getFirst() == Security.TLS && !OpenSsl.isAvailable()) {
      throw NativeLibrary.TLS.unavailable(OpenSsl.unavailabilityCause());
    }
    this.socketLoops = eventLoops(engine.toString(), engine.ioHandlers());
    this.memoryLoops = eventLoops("memory", LocalIoHandler.newFactory());
    this.memory = new FairMemoryBudget(config.substreams().maxBufferedBytes());
    this.webSockets = new WebSocketInitializer(config.webSocket());
    this.providers = findProviders(observer);
    this.resolver = new DnsResolver(socketLoops.next(), engine, dns);
    EventLoop loader = socketLoops.next();
    if (config.preferTls() && config.security().contains(Security.TLS)) {
      // The first dial would otherwise wait for the library, after everything else has started.
      loader.execute(OpenSsl::isAvailable);
    }
    var unused = loader.schedule(NettyTransports::loadNativeCrypto, 1, TimeUnit.SECONDS);
  }

  private static List<TransportProvider> findProviders(TransportObserver observer) {
    List<TransportProvider> found = new ArrayList<>();
    try {
      ServiceLoader.load(TransportProvider.class, NettyTransports.class.getClassLoader())
          .forEach(found::add);
    } catch (ServiceConfigurationError | LinkageError e) {
      observer.onWarning(UNUSABLE_TRANSPORT + e);
    }
    return found;
  }

  /** Creates an event loop group whose daemon threads start on first use. */
  private EventLoopGroup eventLoops(String name, IoHandlerFactory ioHandlers) {
    return new MultiThreadIoEventLoopGroup(
        config.threads().count(), new DefaultThreadFactory("kaiku-" + name, true), ioHandlers);
  }

  /**
   * Loads the native crypto providers in the background. It is scheduled with a delay so that it
   * does not slow down start-up, and short-lived processes skip it.
   */
  private static void loadNativeCrypto() {
    Thread.ofPlatform().name("kaiku-native-crypto").daemon().start(NativeCrypto::load);
  }

  /**
   * Selects an I/O engine and creates its event loops, whose threads start on first use.
   *
   * @param observer receives the incidents and warnings of all transports
   */
  public static NettyTransports start(
      NettyConfig config, DnsConfig dns, TransportObserver observer) {
    return new NettyTransports(config, dns, observer);
  }

  /**
   * Creates the TCP and WebSocket transport of a peer.
   *
   * @param network the peer's network name, or empty if it has none
   * @param keys supplies the currently valid pre-shared keys; an empty list means that the peer is
   *     not in a private network
   */
  public Transport tcp(Identity identity, String network, Supplier<List<NetworkKey>> keys) {
    return new ByteStreamTransport(
        new TcpChannelType(engine, config, resolver),
        socketLoops,
        () -> context(identity, network),
        keys,
        webSockets);
  }

  /**
   * Creates the TCP and WebSocket transport of a peer that dials only through a SOCKS5 proxy. See
   * {@link #tcp} for the other parameters.
   *
   * @param minTimeoutMs see {@link NettyConfig#withTimeoutsOfAtLeast}
   */
  public Transport socks5(
      Identity identity,
      String network,
      Supplier<List<NetworkKey>> keys,
      ProxyUrl proxy,
      long minTimeoutMs) {
    NettyConfig slow = config.withTimeoutsOfAtLeast(minTimeoutMs);
    return new ByteStreamTransport(
        new Socks5ChannelType(
            new TcpChannelType(engine, slow, RefusingResolver.INSTANCE), proxy, slow.timeouts()),
        socketLoops,
        () -> new SharedConnectionState(identity, network, slow, observer, memory),
        keys,
        // A shared TLS session cache would let a server link this peer to others in the process.
        new WebSocketInitializer(config.webSocket()));
  }

  /**
   * Creates the QUIC transport of a peer.
   *
   * @param network the peer's network name, or empty if it has none
   */
  public Transport quic(Identity identity, String network) {
    return new QuicTransport(
        environment(identity, network), new Libp2pQuic(() -> new QuicTls(identity, network)));
  }

  /**
   * Creates the transport of one line.
   *
   * @param direction whether the peer dials or listens on it
   */
  public Transport link(Identity identity, String network, Line line, Direction direction) {
    NettyConfig slow = config.forSlowLine(LINK_KEEP_ALIVE_MS);
    var environment =
        new TransportEnvironment(
            identity,
            network,
            engine,
            socketLoops,
            slow,
            resolver,
            () -> new SharedConnectionState(identity, network, slow, observer, memory));
    return new LinkTransport(
        environment, new Libp2pQuic(() -> new QuicTls(identity, network)), line, direction);
  }

  /**
   * Creates a peer's instance of each optional transport that is on the class path. One that cannot
   * be loaded is skipped with a warning.
   *
   * @param network the peer's network name, or empty if it has none
   */
  public List<Transport> optional(Identity identity, String network) {
    TransportEnvironment environment = environment(identity, network);
    List<Transport> transports = new ArrayList<>();
    for (TransportProvider provider : providers) {
      try {
        transports.add(provider.create(environment));
      } catch (RuntimeException | LinkageError e) {
        observer.onWarning(UNUSABLE_TRANSPORT + e);
      }
    }
    return transports;
  }

  /**
   * Returns what a transport of a peer is created from.
   *
   * @param network the peer's network name, or empty if it has none
   */
  public TransportEnvironment environment(Identity identity, String network) {
    return new TransportEnvironment(
        identity, network, engine, socketLoops, config, resolver, () -> context(identity, network));
  }

  /**
   * Creates the in-process transport of a peer. Pre-shared keys do not apply to it.
   *
   * @param network the peer's network name, or empty if it has none
   */
  public Transport memory(Identity identity, String network) {
    return new ByteStreamTransport(
        new MemoryChannelType(config.sockets()),
        memoryLoops,
        () -> context(identity, network),
        List::of,
        webSockets);
  }

  /**
   * Creates the upgrader for a peer's relayed connections.
   *
   * @param network the peer's network name, or empty if it has none
   */
  public Circuits circuits(Identity identity, String network) {
    return new NettyCircuitUpgrader(() -> context(identity, network));
  }

  /**
   * Creates the upgrader for the relayed connections of a peer whose paths are slow.
   *
   * @param minTimeoutMs see {@link NettyConfig#withTimeoutsOfAtLeast}
   */
  public Circuits circuits(Identity identity, String network, long minTimeoutMs) {
    NettyConfig slow = config.withTimeoutsOfAtLeast(minTimeoutMs);
    return new NettyCircuitUpgrader(
        () -> new SharedConnectionState(identity, network, slow, observer, memory));
  }

  /**
   * Returns the bytes that all connections currently buffer, out of {@link
   * NettyConfig.SubstreamConfig#maxBufferedBytes}.
   */
  public long bufferedBytes() {
    return memory.used();
  }

  /** Returns the DNS resolver, which {@link #close} also closes. */
  public NameResolver resolver() {
    return resolver;
  }

  /**
   * Shuts down the event loops. Close all transports first: connections that are still open are
   * dropped.
   */
  public CompletionStage<Void> close() {
    resolver.close();
    return CompletableFuture.allOf(shutDown(socketLoops), shutDown(memoryLoops));
  }

  private static CompletableFuture<Void> shutDown(EventLoopGroup loops) {
    CompletableFuture<Void> terminated = new CompletableFuture<>();
    loops.shutdownGracefully(0, 5, TimeUnit.SECONDS).addListener(done -> terminated.complete(null));
    return terminated;
  }

  private SharedConnectionState context(Identity identity, String network) {
    return new SharedConnectionState(identity, network, config, observer, memory);
  }
}
