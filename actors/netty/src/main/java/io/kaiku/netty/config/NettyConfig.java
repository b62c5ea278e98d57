package io.kaiku.netty.config;

import io.kaiku.netty.engine.IoEngine;
import io.kaiku.wire.yamux.YamuxConfig;
import io.netty.channel.WriteBufferWaterMark;
import java.nio.file.Path;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Optional;

/**
 * Settings of all transports in this module.
 *
 * @param security security protocols in order of preference; a dialer tries the next one if the
 *     remote peer rejects the previous one
 * @param preferTls whether a direct TCP dial proposes TLS first, if it is listed and available
 * @param threads I/O engine and number of event loops
 * @param sockets socket options and buffer sizes
 * @param timeouts timeouts of connections and substreams
 * @param substreams limits on substream negotiation and buffering
 * @param yamux limits and window sizes of the muxer
 * @param webSocket certificates for secure WebSockets
 */
public record NettyConfig(
    List<Security> security,
    boolean preferTls,
    ThreadConfig threads,
    SocketConfig sockets,
    TimeoutConfig timeouts,
    SubstreamConfig substreams,
    YamuxConfig yamux,
    WebSocketConfig webSocket) {

  /** A security protocol. */
  public enum Security {
    /** Noise XX, which every libp2p implementation supports. */
    NOISE,
    /** TLS 1.3. */
    TLS
  }

  /** Requires at least one security protocol. */
  public NettyConfig {
    security = List.copyOf(new LinkedHashSet<>(security));
    require(!security.isEmpty(), "security must list at least one of noise, tls");
  }

  /** Returns the default settings. */
  public static NettyConfig defaults() {
    return new NettyConfig(
        List.of(Security.NOISE, Security.TLS),
        true,
        ThreadConfig.defaults(),
        SocketConfig.defaults(),
        TimeoutConfig.defaults(),
        SubstreamConfig.defaults(),
        YamuxConfig.defaults(),
        WebSocketConfig.defaults());
  }

  /**
   * Returns these settings for a slow path, such as a Tor circuit. The upgrade timeout and the
   * keep-alive time are raised to the given minimum.
   */
  public NettyConfig withTimeoutsOfAtLeast(long minMs) {
    var raised =
        new TimeoutConfig(
            timeouts.connectMs(),
            Math.max(timeouts.upgradeMs(), minMs),
            timeouts.negotiationMs(),
            timeouts.lingerMs(),
            Math.max(timeouts.keepAliveMs(), minMs));
    return new NettyConfig(
        security, preferTls, threads, sockets, raised, substreams, yamux, webSocket);
  }

  /** Returns these settings for a slow line, on which each step may take half a minute. */
  public NettyConfig forSlowLine(long minKeepAliveMs) {
    long minMs = 30_000;
    var raised =
        new TimeoutConfig(
            Math.max(timeouts.connectMs(), minMs),
            Math.max(timeouts.upgradeMs(), minMs),
            Math.max(timeouts.negotiationMs(), minMs),
            timeouts.lingerMs(),
            Math.max(timeouts.keepAliveMs(), minKeepAliveMs));
    return new NettyConfig(
        security, preferTls, threads, sockets, raised, substreams, yamux, webSocket);
  }

  static void require(boolean condition, String rule) {
    if (!condition) {
      throw new IllegalArgumentException("transport settings: " + rule);
    }
  }

  /**
   * Settings of the event loops.
   *
   * @param engines I/O engines in order of preference; the first available one is used
   * @param count number of event loops; each connection is bound to one of them
   */
  public record ThreadConfig(List<IoEngine> engines, int count) {

    private static final int MAX_COUNT = 1_024;

    /**
     * Returns the defaults: one event loop per processor, and the engines epoll, NIO and io_uring
     * in that order. On loopback NIO reaches 3.0 GB/s, epoll 2.9 GB/s with less work per idle
     * connection, and io_uring 2.4–2.8 GB/s.
     */
    public static ThreadConfig defaults() {
      return new ThreadConfig(
          List.of(IoEngine.EPOLL, IoEngine.NIO, IoEngine.IO_URING),
          Runtime.getRuntime().availableProcessors());
    }

    /** Requires at least one engine, and 1 to 1,024 event loops. */
    public ThreadConfig {
      engines = List.copyOf(engines);
      require(!engines.isEmpty(), "engines must list at least one of epoll, nio, io_uring");
      require(count >= 1 && count <= MAX_COUNT, "threads must be 1 to 1024");
    }
  }

  /**
   * Socket options.
   *
   * @param backlog length of the kernel's accept queue
   * @param maxReadBytes upper bound of the adaptive read buffer
   * @param writeLowWater pending outbound bytes below which a full socket becomes writable again
   * @param writeHighWater pending outbound bytes above which substreams are back-pressured
   */
  public record SocketConfig(int backlog, int maxReadBytes, int writeLowWater, int writeHighWater) {

    private static final int KIB = 1024;
    private static final int MAX_BUFFER = 16 * KIB * KIB;

    /**
     * Returns the defaults: a backlog of 1,024, reads of up to 512 KiB, and water marks of 128 and
     * 512 KiB.
     */
    public static SocketConfig defaults() {
      return new SocketConfig(1_024, 512 * KIB, 128 * KIB, 512 * KIB);
    }

    /** Validates the sizes. */
    public SocketConfig {
      require(backlog >= 1, "backlog must be at least 1");
      require(
          maxReadBytes >= 2 * KIB && maxReadBytes <= MAX_BUFFER,
          "max-read must be 2 KiB to 16 MiB");
      require(
          writeLowWater >= 1 && writeLowWater <= writeHighWater && writeHighWater <= MAX_BUFFER,
          "water marks must satisfy 1 <= write-low-water <= write-high-water <= 16 MiB");
    }

    /** Returns the low and high water marks as a Netty channel option. */
    public WriteBufferWaterMark waterMark() {
      return new WriteBufferWaterMark(writeLowWater, writeHighWater);
    }
  }

  /**
   * Timeouts, in milliseconds.
   *
   * @param connectMs for establishing a raw connection
   * @param upgradeMs for the whole upgrade of a raw connection, inbound or outbound
   * @param negotiationMs for negotiating a substream's protocol, including the wait at the muxer's
   *     stream limit
   * @param lingerMs how long a locally closed connection waits for the remote peer to close too
   * @param keepAliveMs idle time after which the remote peer is pinged; the connection is closed if
   *     the same time passes again without a response
   */
  public record TimeoutConfig(
      long connectMs, long upgradeMs, long negotiationMs, long lingerMs, long keepAliveMs) {

    private static final long MAX_MS = 24L * 60 * 60 * 1000;

    /**
     * Returns the defaults: connect 5 s, upgrade 10 s, negotiation 10 s, linger 2 s, keep-alive 15
     * s.
     */
    public static TimeoutConfig defaults() {
      return new TimeoutConfig(5_000, 10_000, 10_000, 2_000, 15_000);
    }

    /** Requires each timeout to be between 1 ms and one day. */
    public TimeoutConfig {
      check("connect", connectMs);
      check("upgrade", upgradeMs);
      check("negotiation", negotiationMs);
      check("linger", lingerMs);
      check("keep-alive", keepAliveMs);
    }

    private static void check(String name, long millis) {
      require(millis >= 1 && millis <= MAX_MS, name + " must be 1 ms to 1 day");
    }
  }

  /**
   * Limits on substreams.
   *
   * @param maxNegotiating inbound substreams that one connection negotiates concurrently; further
   *     ones wait, unacknowledged, in the muxer's backlog
   * @param maxWaitingOpens outbound substreams of one connection that may wait at the muxer's
   *     stream limit; further opens fail
   * @param maxBufferedBytes memory budget of all connections together; it covers unread data,
   *     receive window growth, and data queued for sending
   */
  public record SubstreamConfig(int maxNegotiating, int maxWaitingOpens, long maxBufferedBytes) {

    private static final long MIN_BUFFERED_BYTES = 16L * 1024 * 1024;

    /** Returns the memory budget for a heap size: a quarter of it, and at least 16 MiB. */
    public static long maxBufferedBytesFor(long maxHeap) {
      return Math.max(MIN_BUFFERED_BYTES, maxHeap / 4);
    }

    /**
     * Returns the defaults: 128 concurrent negotiations, 16,384 waiting opens, and a budget of 128
     * MiB.
     */
    public static SubstreamConfig defaults() {
      return new SubstreamConfig(128, 16_384, maxBufferedBytesFor(512L * 1024 * 1024));
    }

    /** Validates the limits. */
    public SubstreamConfig {
      require(maxNegotiating >= 1, "max-negotiating must be at least 1");
      require(maxWaitingOpens >= 0, "max-waiting-opens must not be negative");
      require(maxBufferedBytes >= 1 << 20, "max-buffered-bytes must be at least 1 MiB");
    }
  }

  /**
   * PEM files for secure WebSockets.
   *
   * @param certificate the server's certificate chain, leaf first; required to listen on {@code
   *     /tls/ws}
   * @param key the private key, or empty if it is in the certificate file
   * @param trust CA certificates to trust in addition to the JVM's
   */
  public record WebSocketConfig(
      Optional<Path> certificate, Optional<Path> key, Optional<Path> trust) {

    /** Returns the defaults: no server certificate, and only the JVM's trust store. */
    public static WebSocketConfig defaults() {
      return new WebSocketConfig(Optional.empty(), Optional.empty(), Optional.empty());
    }

    /** Rejects a key without a certificate. */
    public WebSocketConfig {
      require(
          certificate.isPresent() || key.isEmpty(),
          "websocket key-file needs websocket certificate-file");
    }
  }
}
