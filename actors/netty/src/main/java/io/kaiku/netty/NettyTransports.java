package io.kaiku.netty;

import io.kaiku.kernel.crypto.NativeCrypto;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.net.Circuits;
import io.kaiku.kernel.net.NameResolver;
import io.kaiku.kernel.net.Transport;
import io.kaiku.netty.config.DnsConfig;
import io.kaiku.netty.config.NettyConfig;
import io.kaiku.netty.config.NettyConfig.Security;
import io.kaiku.netty.connection.EventLoopContext;
import io.kaiku.netty.connection.FairMemoryBudget;
import io.kaiku.netty.connection.QuicTls;
import io.kaiku.netty.connection.TransportObserver;
import io.kaiku.netty.dns.DnsResolver;
import io.kaiku.netty.engine.IoEngine;
import io.kaiku.netty.engine.NativeLibrary;
import io.kaiku.netty.socket.ByteStreamTransport;
import io.kaiku.netty.socket.MemoryChannelType;
import io.kaiku.netty.socket.NettyCircuitUpgrader;
import io.kaiku.netty.socket.QuicTransport;
import io.kaiku.netty.socket.TcpChannelType;
import io.kaiku.netty.websocket.WebSocketInitializer;
import io.kaiku.wire.pnet.NetworkKey;
import io.netty.channel.EventLoopGroup;
import io.netty.channel.IoHandlerFactory;
import io.netty.channel.MultiThreadIoEventLoopGroup;
import io.netty.channel.local.LocalIoHandler;
import io.netty.handler.ssl.OpenSsl;
import io.netty.util.concurrent.DefaultThreadFactory;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;

/**
 * Event loops and the transports on them: the entrance of this module. One instance serves all
 * peers of a process; each peer has transports of its own, which are closed before it. Thread-safe.
 */
public final class NettyTransports {
  private final NettyConfig config;
  private final TransportObserver events;
  private final IoEngine engine;
  private final EventLoopGroup sockets;
  private final EventLoopGroup pipes;
  private final NameResolver resolver;
  private final FairMemoryBudget memory;
  private final WebSocketInitializer webSockets;

  private NettyTransports(NettyConfig config, DnsConfig dns, TransportObserver events) {
    this.config = config;
    this.events = events;
    this.engine = IoEngine.firstAvailable(config.threads().engines());
    if (config.security().getFirst() == Security.TLS && !OpenSsl.isAvailable()) {
      throw NativeLibrary.TLS.unavailable(OpenSsl.unavailabilityCause());
    }
    this.sockets = eventLoops(engine.toString(), engine.ioHandlers());
    this.pipes = eventLoops("memory", LocalIoHandler.newFactory());
    this.memory = new FairMemoryBudget(config.substreams().maxBufferedBytes());
    this.webSockets = new WebSocketInitializer(config.webSocket());
    this.resolver = new DnsResolver(sockets.next(), engine, dns);
    var unused = sockets.next().schedule(NettyTransports::loadNativeCrypto, 1, TimeUnit.SECONDS);
  }

  /** Their threads are daemons and begin with the first use. */
  private EventLoopGroup eventLoops(String name, IoHandlerFactory ioHandlers) {
    return new MultiThreadIoEventLoopGroup(
        config.threads().count(), new DefaultThreadFactory("kaiku-" + name, true), ioHandlers);
  }

  /** When the start is over, and not for those who are done sooner. */
  private static void loadNativeCrypto() {
    Thread.ofPlatform().name("kaiku-native-crypto").daemon().start(NativeCrypto::load);
  }

  /**
   * Chooses an engine and prepares its event loops, whose threads begin when they are needed.
   *
   * @param events hears what remote peers did wrong, with all transports
   */
  public static NettyTransports start(NettyConfig config, DnsConfig dns, TransportObserver events) {
    return new NettyTransports(config, dns, events);
  }

  /** The engine that was chosen. */
  public IoEngine engine() {
    return engine;
  }

  /**
   * TCP, and WebSockets on it, for the peer with this identity.
   *
   * @param network that it belongs to; empty: none
   * @param keys of the private network that it belongs to, as they are now; none: it belongs to
   *     none
   */
  public Transport tcp(Identity identity, String network, Supplier<List<NetworkKey>> keys) {
    return new ByteStreamTransport(
        new TcpChannelType(engine, config, resolver),
        sockets,
        () -> context(identity, network),
        keys,
        webSockets);
  }

  /**
   * QUIC for the peer with this identity.
   *
   * @param network that it belongs to; empty: none
   */
  public Transport quic(Identity identity, String network) {
    return new QuicTransport(
        engine,
        sockets,
        config,
        resolver,
        () -> context(identity, network),
        () -> new QuicTls(identity, network));
  }

  /**
   * Pipes inside this process for the peer with this identity, whom no network key keeps apart.
   *
   * @param network that it belongs to; empty: none
   */
  public Transport memory(Identity identity, String network) {
    return new ByteStreamTransport(
        new MemoryChannelType(config.sockets()),
        pipes,
        () -> context(identity, network),
        List::of,
        webSockets);
  }

  /**
   * Connections by way of relays for the peer with this identity.
   *
   * @param network that it belongs to; empty: none
   */
  public Circuits circuits(Identity identity, String network) {
    return new NettyCircuitUpgrader(() -> context(identity, network));
  }

  /**
   * Bytes that all connections together hold now, of {@link
   * NettyConfig.SubstreamConfig#maxBufferedBytes}.
   */
  public long bufferedBytes() {
    return memory.used();
  }

  /** Looks names up; closed with this. */
  public NameResolver resolver() {
    return resolver;
  }

  /**
   * Ends the event loops. To be called when all transports are closed; what is left of them is cut
   * off.
   */
  public CompletionStage<Void> close() {
    resolver.close();
    return CompletableFuture.allOf(ended(sockets), ended(pipes));
  }

  private static CompletableFuture<Void> ended(EventLoopGroup loops) {
    CompletableFuture<Void> ended = new CompletableFuture<>();
    loops.shutdownGracefully(0, 5, TimeUnit.SECONDS).addListener(done -> ended.complete(null));
    return ended;
  }

  private EventLoopContext context(Identity identity, String network) {
    return new EventLoopContext(identity, network, config, events, memory);
  }
}
