package io.kaiku.netty.config;

import io.kaiku.netty.engine.IoEngine;
import io.kaiku.wire.yamux.YamuxConfig;
import io.netty.channel.WriteBufferWaterMark;
import java.nio.file.Path;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Optional;

/**
 * All settings of the transports of this module.
 *
 * @param security what connections are secured with; the first is tried first, the others with
 *     those who refuse it
 * @param threads which event loops, and how many
 * @param sockets options of sockets and sizes of their buffers
 * @param timeouts how long what may take
 * @param substreams limits of the negotiation of substreams
 * @param yamux limits and windows of the muxer
 * @param webSocket certificates of WebSockets in TLS
 */
public record NettyConfig(
    List<Security> security,
    ThreadConfig threads,
    SocketConfig sockets,
    TimeoutConfig timeouts,
    SubstreamConfig substreams,
    YamuxConfig yamux,
    WebSocketConfig webSocket) {

  /** A security protocol. */
  public enum Security {
    /** Noise XX, which every libp2p peer speaks. */
    NOISE,
    /** TLS 1.3. */
    TLS
  }

  /** Refuses a peer that would talk to nobody. */
  public NettyConfig {
    security = List.copyOf(new LinkedHashSet<>(security));
    require(!security.isEmpty(), "security names at least one of noise, tls");
  }

  /** What Kaiku uses when nothing is configured. */
  public static NettyConfig defaults() {
    return new NettyConfig(
        List.of(Security.NOISE, Security.TLS),
        ThreadConfig.defaults(),
        SocketConfig.defaults(),
        TimeoutConfig.defaults(),
        SubstreamConfig.defaults(),
        YamuxConfig.defaults(),
        WebSocketConfig.defaults());
  }

  static void require(boolean holds, String rule) {
    if (!holds) {
      throw new IllegalArgumentException("transport settings: " + rule);
    }
  }

  /**
   * The event loops of TCP.
   *
   * @param engines in the order in which they are tried; the first that works here is taken
   * @param count how many event loops; each connection belongs to one of them
   */
  public record ThreadConfig(List<IoEngine> engines, int count) {

    private static final int MAX_COUNT = 1_024;

    /**
     * epoll, then NIO, then io_uring: the order in which they were measured on loopback (NIO 3.0,
     * epoll 2.9 with less work per idle connection, io_uring 2.4–2.8 GB/s). One event loop for each
     * processor.
     */
    public static ThreadConfig defaults() {
      return new ThreadConfig(
          List.of(IoEngine.EPOLL, IoEngine.NIO, IoEngine.IO_URING),
          Runtime.getRuntime().availableProcessors());
    }

    /** Refuses no engine, and fewer than one or more than 1,024 event loops. */
    public ThreadConfig {
      engines = List.copyOf(engines);
      require(!engines.isEmpty(), "engines names at least one of epoll, nio, io_uring");
      require(count >= 1 && count <= MAX_COUNT, "threads is 1 to 1024");
    }
  }

  /**
   * Options of sockets.
   *
   * @param backlog connections that the system has accepted and we have not
   * @param maxReadBytes the most bytes taken by one read; reads grow to it as bytes come
   * @param writeLowWater bytes below which a socket that was full takes more
   * @param writeHighWater bytes that wait for the socket before substreams are told to wait
   */
  public record SocketConfig(int backlog, int maxReadBytes, int writeLowWater, int writeHighWater) {

    private static final int KIB = 1024;
    private static final int MAX_BUFFER = 16 * KIB * KIB;

    /** 1,024 connections, reads up to 512 KiB, 128 KiB to 512 KiB waiting to be written. */
    public static SocketConfig defaults() {
      return new SocketConfig(1_024, 512 * KIB, 128 * KIB, 512 * KIB);
    }

    /** Refuses sizes that cannot work. */
    public SocketConfig {
      require(backlog >= 1, "backlog is at least 1");
      require(maxReadBytes >= 2 * KIB && maxReadBytes <= MAX_BUFFER, "max-read is 2 KiB to 16 MiB");
      require(
          writeLowWater >= 1 && writeLowWater <= writeHighWater && writeHighWater <= MAX_BUFFER,
          "1 <= write-low-water <= write-high-water <= 16 MiB");
    }

    /** Between which bytes that wait a writer is told to wait, too. */
    public WriteBufferWaterMark waterMark() {
      return new WriteBufferWaterMark(writeLowWater, writeHighWater);
    }
  }

  /**
   * How long what may take, in milliseconds.
   *
   * @param connectMs establishing a raw connection
   * @param upgradeMs the whole upgrade of a raw connection, on either side
   * @param negotiationMs the negotiation of a substream, waiting for room included
   * @param lingerMs how long a connection that we close waits for the other side to close it, too
   * @param keepAliveMs after so long without a byte the other side is pinged, and after as long
   *     again without an answer the connection is closed
   */
  public record TimeoutConfig(
      long connectMs, long upgradeMs, long negotiationMs, long lingerMs, long keepAliveMs) {

    private static final long MAX_MS = 24L * 60 * 60 * 1000;

    /** 5 s, 10 s, 10 s, 2 s, 15 s. */
    public static TimeoutConfig defaults() {
      return new TimeoutConfig(5_000, 10_000, 10_000, 2_000, 15_000);
    }

    /** Refuses what is not positive or more than a day. */
    public TimeoutConfig {
      check("connect", connectMs);
      check("upgrade", upgradeMs);
      check("negotiation", negotiationMs);
      check("linger", lingerMs);
      check("keep-alive", keepAliveMs);
    }

    private static void check(String name, long millis) {
      require(millis >= 1 && millis <= MAX_MS, name + " is 1 ms to 1 day");
    }
  }

  /**
   * Limits of substreams.
   *
   * @param maxNegotiating inbound substreams of a connection that are negotiated at a time; more
   *     wait unacknowledged, within the muxer's backlog
   * @param maxWaitingOpens outbound substreams of a connection that wait for the muxer's limits at
   *     a time; more fail
   * @param maxBufferedBytes bytes that all connections together hold: what nobody has read, or may
   *     arrive because windows have grown, and what the other sides have not taken
   */
  public record SubstreamConfig(int maxNegotiating, int maxWaitingOpens, long maxBufferedBytes) {

    private static final long LEAST_HELD = 16L * 1024 * 1024;

    /** A quarter of a heap, at least 16 MiB. */
    public static long maxBufferedBytesFor(long maxHeap) {
      return Math.max(LEAST_HELD, maxHeap / 4);
    }

    /** 128 negotiated at a time, 4,096 waiting to be opened, 128 MiB held. */
    public static SubstreamConfig defaults() {
      return new SubstreamConfig(128, 4_096, maxBufferedBytesFor(512L * 1024 * 1024));
    }

    /** Refuses limits under which nothing could be opened. */
    public SubstreamConfig {
      require(maxNegotiating >= 1, "max-negotiating is at least 1");
      require(maxWaitingOpens >= 0, "max-waiting-opens is not negative");
      require(maxBufferedBytes >= 1 << 20, "max-held is at least 1 MiB");
    }
  }

  /**
   * PEM files for WebSockets in TLS.
   *
   * @param certificate what we show, and after it the certificates up to an authority; without it
   *     nobody can listen
   * @param key its private key; empty: it is in the same file
   * @param trust authorities that we trust beside those of the JVM
   */
  public record WebSocketConfig(
      Optional<Path> certificate, Optional<Path> key, Optional<Path> trust) {

    /** No certificate, and the trust of the JVM. */
    public static WebSocketConfig defaults() {
      return new WebSocketConfig(Optional.empty(), Optional.empty(), Optional.empty());
    }

    /** Refuses a key of nothing. */
    public WebSocketConfig {
      require(
          certificate.isPresent() || key.isEmpty(),
          "websocket key-file needs websocket certificate-file");
    }
  }
}
