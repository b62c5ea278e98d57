package io.kaiku.netty.connection;

import io.kaiku.netty.engine.ChannelOperations;
import io.netty.buffer.ByteBuf;
import io.netty.channel.Channel;
import io.netty.handler.codec.quic.QuicChannel;
import io.netty.handler.codec.quic.QuicStreamChannel;
import io.netty.util.Version;
import java.lang.invoke.MethodHandle;
import java.lang.invoke.MethodHandles;
import java.lang.invoke.MethodType;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * Calls members of Netty's QUIC codec that are not public. Where one is missing, QUIC still works,
 * but more slowly, with more memory or without datagrams; {@link #warning} says which.
 */
public final class QuicInternals {
  /** The version of the codec that Kaiku is built with. */
  static final String TESTED_VERSION = "4.2.22.Final";

  /**
   * The versions of the codec whose native pointers Kaiku uses. A matching signature does not prove
   * that a pointer still means the same, and a wrong one crashes the JVM, so the code of each
   * version has been compared.
   */
  static final List<String> COMPARED_VERSIONS =
      List.of("4.2.18.Final", "4.2.19.Final", "4.2.20.Final", "4.2.21.Final", TESTED_VERSION);

  private static final String CODEC = "io.netty.handler.codec.quic.";

  private static final @Nullable MethodHandle RELEASE_STREAM =
      find("streamClosed", MethodType.methodType(void.class, long.class));

  private static final @Nullable MethodHandle STREAM_CAPACITY =
      find("streamCapacity", MethodType.methodType(long.class, long.class));

  private static final @Nullable MethodHandle DEFER_SEND =
      find("markInFireChannelReadCompleteQueue", MethodType.methodType(boolean.class));

  private static final @Nullable MethodHandle SEND_DEFERRED =
      find("recvComplete", MethodType.methodType(void.class));

  private static final @Nullable MethodHandle PROCESS_RECEIVED = findProcessReceived();
  private static final @Nullable MethodHandle NEXT_TIMEOUT =
      findQuicheFunction("quiche_conn_timeout_as_nanos", long.class);
  private static final @Nullable MethodHandle SEND_DATAGRAM = findSendDatagram();
  private static final @Nullable MethodHandle SHUT_DOWN_STREAM =
      findQuicheFunction(
          "quiche_conn_stream_shutdown", int.class, long.class, int.class, long.class);
  private static final @Nullable MethodHandle IDS_LEFT =
      findQuicheFunction("quiche_conn_scids_left", int.class);
  private static final @Nullable MethodHandle RECEIVE = findReceive(codecVersion());

  // The values of quiche's enum quiche_shutdown.
  private static final int SHUTDOWN_READ = 0;
  private static final int SHUTDOWN_WRITE = 1;

  /** QUICHE_ERR_DONE: quiche had nothing to do for a packet, which is not an error. */
  private static final int DONE = -1;

  /**
   * The longest delay of quiche's retransmission timer. A timer that is due later is taken to be
   * the idle timer.
   */
  private static final long MAX_RETRANSMIT_NANOS = 2_000_000_000;

  private QuicInternals() {}

  private interface Finder {
    MethodHandle find(MethodHandles.Lookup channel, Class<?> connection)
        throws ReflectiveOperationException;
  }

  /** Returns a warning that lists what this version of Netty lacks, if it lacks anything. */
  public static Optional<String> warning() {
    List<String> effects = new ArrayList<>();
    if (SEND_DATAGRAM == null) {
      effects.add("QUIC datagrams are off");
    }
    if (PROCESS_RECEIVED == null) {
      effects.add("handshakes take longer");
    }
    if (DEFER_SEND == null || SEND_DEFERRED == null) {
      effects.add("writes do not share packets");
    }
    if (RELEASE_STREAM == null) {
      effects.add("connections are renewed after many reset streams");
    }
    if (STREAM_CAPACITY == null) {
      effects.add("STOP_SENDING is noticed only by a write");
    }
    if (SHUT_DOWN_STREAM == null) {
      effects.add("resets of WebTransport streams have no error code");
    }
    if (NEXT_TIMEOUT == null) {
      effects.add("data lost just before a close is not retransmitted");
    }
    return effects.isEmpty()
        ? Optional.empty()
        : Optional.of(
            "Netty's QUIC codec (version "
                + codecVersion()
                + ") lacks methods that Kaiku uses: "
                + String.join(", ", effects)
                + "; use Netty "
                + TESTED_VERSION);
  }

  /** Returns the version of the codec's jar; shading may have removed that information. */
  static String codecVersion() {
    Version version =
        Version.identify(QuicChannel.class.getClassLoader()).get("netty-codec-classes-quic");
    return version == null ? "unknown" : version.artifactVersion();
  }

  /**
   * Makes the codec check whether the handshake has completed, which can happen while it sends.
   * Otherwise it would notice only on the next packet, one round trip later.
   */
  static void checkHandshakeCompletion(QuicChannel connection) {
    if (PROCESS_RECEIVED == null) {
      return;
    }
    try {
      PROCESS_RECEIVED.invokeExact(connection);
    } catch (Throwable e) {
      throw new IllegalStateException(e);
    }
  }

  /**
   * Defers stream writes until {@link #sendDeferred}, so that they share packets. Otherwise each
   * write produces its own packet.
   *
   * @return whether the caller must call {@link #sendDeferred}; false if the codec is reading and
   *     will send when it has finished
   */
  static boolean deferSend(QuicChannel connection) {
    try {
      return DEFER_SEND != null
          && SEND_DEFERRED != null
          && (boolean) DEFER_SEND.invokeExact(connection);
    } catch (Throwable e) {
      throw new IllegalStateException(e);
    }
  }

  /** Sends the writes that {@link #deferSend} has held back. */
  static void sendDeferred(QuicChannel connection) {
    try {
      Objects.requireNonNull(SEND_DEFERRED).invokeExact(connection);
    } catch (Throwable e) {
      throw new IllegalStateException(e);
    }
  }

  /**
   * Removes a finished stream from the codec, which would otherwise keep a reset stream in memory
   * until the connection closes. Returns false if this version of Netty does not allow it.
   */
  static boolean releaseStream(QuicChannel connection, long stream) {
    if (RELEASE_STREAM == null) {
      return false;
    }
    try {
      RELEASE_STREAM.invokeExact(connection, stream);
      return true;
    } catch (Throwable e) {
      throw new IllegalStateException(e);
    }
  }

  /**
   * Resets both directions of a stream. The public API takes error codes of only 31 bits, so a
   * larger one is passed to quiche first; quiche then ignores the second shutdown.
   */
  public static void resetStream(QuicStreamChannel stream, long code) {
    boolean large = code > Integer.MAX_VALUE;
    QuicChannel connection = stream.parent();
    if (large && SHUT_DOWN_STREAM != null && connection.isOpen()) {
      try {
        long id = stream.streamId();
        var unused = (int) SHUT_DOWN_STREAM.invokeExact(connection, id, SHUTDOWN_READ, code);
        unused = (int) SHUT_DOWN_STREAM.invokeExact(connection, id, SHUTDOWN_WRITE, code);
      } catch (Throwable e) {
        throw new IllegalStateException(e);
      }
    }
    ChannelOperations.ignoreResult(stream.shutdown(large ? 0 : (int) code));
  }

  /**
   * Returns whether the remote peer has sent STOP_SENDING for an open stream. The public API
   * reveals that only on a write.
   */
  static boolean isStopped(QuicChannel connection, long stream) {
    try {
      return STREAM_CAPACITY != null && (long) STREAM_CAPACITY.invokeExact(connection, stream) < 0;
    } catch (Throwable e) {
      throw new IllegalStateException(e);
    }
  }

  /**
   * Returns whether all sent data appears to be acknowledged: no retransmission timer is pending.
   */
  static boolean isAllAcknowledged(QuicChannel connection) {
    try {
      return NEXT_TIMEOUT == null
          || (long) NEXT_TIMEOUT.invokeExact(connection) > MAX_RETRANSMIT_NANOS;
    } catch (Throwable e) {
      throw new IllegalStateException(e);
    }
  }

  /** Returns whether {@link #receiveDirectly} can take this packet, which it decrypts in place. */
  public static boolean canReceiveDirectly(ByteBuf packet) {
    return RECEIVE != null && IDS_LEFT != null && packet.isDirect() && !packet.isReadOnly();
  }

  /**
   * Passes a packet straight to quiche, bypassing the codec, which scans every stream of the
   * connection for each packet. The packet must belong to an established connection and come from
   * the same address as the previous one. Its effects surface when a later packet passes through
   * the codec.
   *
   * @return false if the packet caused a connection error
   */
  public static boolean receiveDirectly(QuicChannel connection, ByteBuf packet) {
    try {
      return (int)
              Objects.requireNonNull(RECEIVE)
                  .invokeExact(connection, packet, packet.readableBytes())
          >= DONE;
    } catch (Throwable e) {
      throw new IllegalStateException(e);
    }
  }

  /**
   * Returns whether the connection may issue another connection ID. Requires {@link
   * #canReceiveDirectly}.
   */
  public static boolean lacksConnectionIds(QuicChannel connection) {
    try {
      return (int) Objects.requireNonNull(IDS_LEFT).invokeExact(connection) > 0;
    } catch (Throwable e) {
      throw new IllegalStateException(e);
    }
  }

  /** Returns whether {@link #sendDatagram} is available. */
  static boolean canSendDatagrams() {
    return SEND_DATAGRAM != null;
  }

  /**
   * Queues a datagram, and returns false if quiche rejects it. Writing the datagram to the channel
   * would hide that rejection.
   */
  static boolean sendDatagram(QuicChannel connection, ByteBuf datagram) {
    try {
      return (int) Objects.requireNonNull(SEND_DATAGRAM).invokeExact(connection, datagram) >= 0;
    } catch (Throwable e) {
      throw new IllegalStateException(e);
    }
  }

  private static @Nullable MethodHandle findSendDatagram() {
    return findOnConnection(
        (channel, connection) ->
            channel.findStatic(
                channel.lookupClass(),
                "sendDatagram",
                MethodType.methodType(int.class, connection, ByteBuf.class)));
  }

  /**
   * Finds quiche's native receive function. Returns null for a codec version that has not been
   * compared; all packets then go through the codec.
   */
  static @Nullable MethodHandle findReceive(String codecVersion) {
    if (!COMPARED_VERSIONS.contains(codecVersion)) {
      return null;
    }
    MethodHandle address =
        findOnConnection(
            (channel, connection) ->
                channel.findVirtual(connection, "address", MethodType.methodType(long.class)));
    MethodHandle recvInfo =
        findOnConnection(
            (channel, connection) ->
                MethodHandles.filterReturnValue(
                    channel.findVirtual(
                        connection, "nextRecvInfo", MethodType.methodType(ByteBuffer.class)),
                    channel.findStatic(
                        Class.forName(CODEC + "Quiche"),
                        "memoryAddressWithPosition",
                        MethodType.methodType(long.class, ByteBuffer.class))));
    if (address == null || recvInfo == null) {
      return null;
    }
    try {
      MethodHandles.Lookup quiche = lookupIn(CODEC + "Quiche");
      MethodHandle receive =
          quiche.findStatic(
              quiche.lookupClass(),
              "quiche_conn_recv",
              MethodType.methodType(int.class, long.class, long.class, int.class, long.class));
      MethodHandle content =
          quiche.findStatic(
              quiche.lookupClass(),
              "readerMemoryAddress",
              MethodType.methodType(long.class, ByteBuf.class));
      MethodType type =
          MethodType.methodType(int.class, QuicChannel.class, ByteBuf.class, int.class);
      return MethodHandles.permuteArguments(
          MethodHandles.filterArguments(receive, 0, address, content, null, recvInfo),
          type,
          0,
          1,
          2,
          0);
    } catch (ReflectiveOperationException unsupportedVersion) {
      return null;
    }
  }

  /** Finds a native quiche function whose first argument is the connection. */
  private static @Nullable MethodHandle findQuicheFunction(
      String name, Class<?> result, Class<?>... further) {
    return findOnConnection(
        (channel, connection) ->
            MethodHandles.filterArguments(
                channel.findStatic(
                    Class.forName(CODEC + "Quiche"),
                    name,
                    MethodType.methodType(result, long.class, further)),
                0,
                channel.findVirtual(connection, "address", MethodType.methodType(long.class))));
  }

  private static @Nullable MethodHandle findProcessReceived() {
    try {
      MethodHandles.Lookup channel = lookupIn(CODEC + "QuicheQuicChannel");
      MethodHandles.Lookup inner = lookupIn(CODEC + "QuicheQuicChannel$QuicChannelUnsafe");
      Class<?> connection = Class.forName(CODEC + "QuicheQuicConnection");
      MethodHandle processReceived =
          inner.findVirtual(
              inner.lookupClass(),
              "processReceived",
              MethodType.methodType(void.class, connection));
      MethodHandle innerOf =
          channel
              .findVirtual(
                  channel.lookupClass(), "unsafe", MethodType.methodType(Channel.Unsafe.class))
              .asType(MethodType.methodType(inner.lookupClass(), channel.lookupClass()));
      MethodHandle onBoth =
          MethodHandles.filterArguments(
              processReceived, 0, innerOf, connectionOf(channel, connection));
      MethodType onOne = MethodType.methodType(void.class, channel.lookupClass());
      return MethodHandles.permuteArguments(onBoth, onOne, 0, 0)
          .asType(MethodType.methodType(void.class, QuicChannel.class));
    } catch (ReflectiveOperationException unsupportedVersion) {
      return null;
    }
  }

  /** Finds a method of the codec's connection object, and adapts it to take the channel instead. */
  private static @Nullable MethodHandle findOnConnection(Finder finder) {
    try {
      MethodHandles.Lookup channel = lookupIn(CODEC + "QuicheQuicChannel");
      Class<?> connection = Class.forName(CODEC + "QuicheQuicConnection");
      MethodHandle found =
          MethodHandles.filterArguments(
              finder.find(channel, connection), 0, connectionOf(channel, connection));
      return found.asType(found.type().changeParameterType(0, QuicChannel.class));
    } catch (ReflectiveOperationException unsupportedVersion) {
      return null;
    }
  }

  private static MethodHandle connectionOf(MethodHandles.Lookup channel, Class<?> connection)
      throws ReflectiveOperationException {
    return channel.findGetter(channel.lookupClass(), "connection", connection);
  }

  private static MethodHandles.Lookup lookupIn(String type) throws ReflectiveOperationException {
    return MethodHandles.privateLookupIn(Class.forName(type), MethodHandles.lookup());
  }

  private static @Nullable MethodHandle find(String method, MethodType type) {
    try {
      MethodHandles.Lookup lookup = lookupIn(CODEC + "QuicheQuicChannel");
      MethodHandle found = lookup.findVirtual(lookup.lookupClass(), method, type);
      return found.asType(found.type().changeParameterType(0, QuicChannel.class));
    } catch (ReflectiveOperationException unsupportedVersion) {
      return null;
    }
  }
}
