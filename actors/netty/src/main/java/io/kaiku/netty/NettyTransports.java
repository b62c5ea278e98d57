package io.kaiku.netty;

import io.kaiku.kernel.crypto.NativeCrypto;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.net.Circuits;
import io.kaiku.kernel.net.NameResolver;
import io.kaiku.kernel.net.Transport;
import io.kaiku.netty.config.DnsConfig;
import io.kaiku.netty.config.NettyConfig;
import io.kaiku.netty.config.NettyConfig.Security;
import io.kaiku.netty.connection.FairBudget;
import io.kaiku.netty.connection.LoopContext;
import io.kaiku.netty.connection.QuicTls;
import io.kaiku.netty.dns.DnsResolver;
import io.kaiku.netty.engine.Engine;
import io.kaiku.netty.engine.NativeLibrary;
import io.kaiku.netty.socket.MemoryMedium;
import io.kaiku.netty.socket.NettyCircuits;
import io.kaiku.netty.socket.NettyTransport;
import io.kaiku.netty.socket.QuicTransport;
import io.kaiku.netty.socket.TcpMedium;
import io.kaiku.netty.websocket.WebSockets;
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
  private final TransportEvents events;
  private final Engine engine;
  private final EventLoopGroup sockets;
  private final EventLoopGroup pipes;
  private final NameResolver names;
  private final FairBudget memory;
  private final WebSockets webSockets;

  private NettyTransports(NettyConfig config, DnsConfig dns, TransportEvents events) {
    this.config = config;
    this.events = events;
    this.engine = Engine.firstAvailable(config.threads().engines());
    if (config.security().getFirst() == Security.TLS && !OpenSsl.isAvailable()) {
      throw NativeLibrary.TLS.unavailable(OpenSsl.unavailabilityCause());
    }
    this.sockets = eventLoops(engine.toString(), engine.ioHandlers());
    this.pipes = eventLoops("memory", LocalIoHandler.newFactory());
    this.memory = new FairBudget(config.substreams().maxHeld());
    this.webSockets = new WebSockets(config.webSocket());
    this.names = new DnsResolver(sockets.next(), engine, dns);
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
  public static NettyTransports start(NettyConfig config, DnsConfig dns, TransportEvents events) {
    return new NettyTransports(config, dns, events);
  }

  /** The engine that was chosen. */
  public Engine engine() {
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
    return new NettyTransport(
        new TcpMedium(engine, config, names),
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
        names,
        () -> context(identity, network),
        () -> new QuicTls(identity, network));
  }

  /**
   * Pipes inside this process for the peer with this identity, whom no network key keeps apart.
   *
   * @param network that it belongs to; empty: none
   */
  public Transport memory(Identity identity, String network) {
    return new NettyTransport(
        new MemoryMedium(config.sockets()),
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
    return new NettyCircuits(() -> context(identity, network));
  }

  /**
   * Bytes that all connections together hold now, of {@link NettyConfig.SubstreamConfig#maxHeld}.
   */
  public long heldBytes() {
    return memory.used();
  }

  /** Looks names up; closed with this. */
  public NameResolver names() {
    return names;
  }

  /**
   * Ends the event loops. To be called when all transports are closed; what is left of them is cut
   * off.
   */
  public CompletionStage<Void> close() {
    names.close();
    return CompletableFuture.allOf(ended(sockets), ended(pipes));
  }

  private static CompletableFuture<Void> ended(EventLoopGroup loops) {
    CompletableFuture<Void> ended = new CompletableFuture<>();
    loops.shutdownGracefully(0, 5, TimeUnit.SECONDS).addListener(done -> ended.complete(null));
    return ended;
  }

  private LoopContext context(Identity identity, String network) {
    return new LoopContext(identity, network, config, events, memory);
  }
}
