package io.kaiku.netty.connection;

import io.netty.buffer.ByteBuf;
import io.netty.channel.Channel;
import io.netty.handler.codec.quic.QuicChannel;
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
  /**
   * The only version of the codec to which {@link #receive} passes raw pointers. A matching
   * signature does not show that they still mean the same, and a wrong one crashes the JVM.
   */
  static final String TESTED_VERSION = "4.2.18.Final";

  private static final String CODEC = "io.netty.handler.codec.quic.";

  private static final @Nullable MethodHandle FORGET =
      find("streamClosed", MethodType.methodType(void.class, long.class));

  private static final @Nullable MethodHandle CAPACITY =
      find("streamCapacity", MethodType.methodType(long.class, long.class));

  private static final @Nullable MethodHandle HOLD =
      find("markInFireChannelReadCompleteQueue", MethodType.methodType(boolean.class));

  private static final @Nullable MethodHandle SEND =
      find("recvComplete", MethodType.methodType(void.class));

  private static final @Nullable MethodHandle LOOK = findLook();
  private static final @Nullable MethodHandle TIMEOUT = findTimeout();
  private static final @Nullable MethodHandle SEND_DATAGRAM = findSendDatagram();
  private static final @Nullable MethodHandle IDS_LEFT = findIdsLeft();
  private static final @Nullable MethodHandle RECEIVE = findReceive(codecVersion());

  /** The codec has nothing to say about a packet. */
  private static final int DONE = -1;

  /** The codec awaits an acknowledgement for less, and a sign of life for longer. */
  private static final long QUIET_NANOS = 2_000_000_000;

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
    if (LOOK == null) {
      effects.add("handshakes take longer");
    }
    if (HOLD == null || SEND == null) {
      effects.add("writes do not share packets");
    }
    if (FORGET == null) {
      effects.add("connections are renewed after many reset streams");
    }
    if (CAPACITY == null) {
      effects.add("STOP_SENDING is noticed only by a write");
    }
    if (TIMEOUT == null) {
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
   * Has the codec notice that a handshake is over, which may happen while it sends. By itself it
   * notices with the next packet, a round trip later.
   */
  static void look(QuicChannel connection) {
    if (LOOK == null) {
      return;
    }
    try {
      LOOK.invokeExact(connection);
    } catch (Throwable e) {
      throw new IllegalStateException(e);
    }
  }

  /**
   * Has what streams write wait for {@link #send}, so that it shares packets; else each write makes
   * a packet of its own.
   *
   * @return false if it need not, because the codec is reading and sends when it is done
   */
  static boolean hold(QuicChannel connection) {
    try {
      return HOLD != null && SEND != null && (boolean) HOLD.invokeExact(connection);
    } catch (Throwable e) {
      throw new IllegalStateException(e);
    }
  }

  /** Sends what was held. */
  static void send(QuicChannel connection) {
    try {
      Objects.requireNonNull(SEND).invokeExact(connection);
    } catch (Throwable e) {
      throw new IllegalStateException(e);
    }
  }

  /**
   * Forgets a stream that both sides are done with, which otherwise stays in memory as long as its
   * connection if it was reset; returns false if it cannot.
   */
  static boolean forget(QuicChannel connection, long stream) {
    if (FORGET == null) {
      return false;
    }
    try {
      FORGET.invokeExact(connection, stream);
      return true;
    } catch (Throwable e) {
      throw new IllegalStateException(e);
    }
  }

  /**
   * Whether the other side has asked for no more bytes of an open stream (STOP_SENDING), which
   * otherwise only a write finds out.
   */
  static boolean isStopped(QuicChannel connection, long stream) {
    try {
      return CAPACITY != null && (long) CAPACITY.invokeExact(connection, stream) < 0;
    } catch (Throwable e) {
      throw new IllegalStateException(e);
    }
  }

  /**
   * Whether all that was sent has been acknowledged, as far as can be told: then nothing is due
   * soon.
   */
  static boolean isQuiet(QuicChannel connection) {
    try {
      return TIMEOUT == null || (long) TIMEOUT.invokeExact(connection) > QUIET_NANOS;
    } catch (Throwable e) {
      throw new IllegalStateException(e);
    }
  }

  /** Whether {@link #receive} can be called with a packet, in which it decrypts. */
  public static boolean receives(ByteBuf packet) {
    return RECEIVE != null && IDS_LEFT != null && packet.isDirect() && !packet.isReadOnly();
  }

  /**
   * Has an open connection read a packet that has come the same way as the one before, and nothing
   * else: what follows from it waits until another one goes through the codec, which looks at each
   * stream of the connection then.
   *
   * @return false if the connection has to be closed for it
   */
  public static boolean receive(QuicChannel connection, ByteBuf packet) {
    try {
      return (int)
              Objects.requireNonNull(RECEIVE)
                  .invokeExact(connection, packet, packet.readableBytes())
          >= DONE;
    } catch (Throwable e) {
      throw new IllegalStateException(e);
    }
  }

  /** Returns whether the connection may issue another connection id; see {@link #receives}. */
  public static boolean lacksConnectionIds(QuicChannel connection) {
    try {
      return (int) Objects.requireNonNull(IDS_LEFT).invokeExact(connection) > 0;
    } catch (Throwable e) {
      throw new IllegalStateException(e);
    }
  }

  /** Whether {@link #sendDatagram} can be called. */
  static boolean sendsDatagrams() {
    return SEND_DATAGRAM != null;
  }

  /**
   * Queues a datagram; false if the codec does not take it, which it keeps for itself when
   * datagrams are written to the channel.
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

  /** Returns null for any version but the tested one; all packets then go through the codec. */
  static @Nullable MethodHandle findReceive(String codecVersion) {
    if (!codecVersion.equals(TESTED_VERSION)) {
      return null;
    }
    MethodHandle address =
        findOnConnection(
            (channel, connection) ->
                channel.findVirtual(connection, "address", MethodType.methodType(long.class)));
    MethodHandle whence =
        findOnConnection(
            (channel, connection) ->
                MethodHandles.filterReturnValue(
                    channel.findVirtual(
                        connection, "nextRecvInfo", MethodType.methodType(ByteBuffer.class)),
                    channel.findStatic(
                        Class.forName(CODEC + "Quiche"),
                        "memoryAddressWithPosition",
                        MethodType.methodType(long.class, ByteBuffer.class))));
    if (address == null || whence == null) {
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
          MethodHandles.filterArguments(receive, 0, address, content, null, whence),
          type,
          0,
          1,
          2,
          0);
    } catch (ReflectiveOperationException otherVersion) {
      return null;
    }
  }

  private static @Nullable MethodHandle findIdsLeft() {
    return findOnConnection(
        (channel, connection) ->
            MethodHandles.filterReturnValue(
                channel.findVirtual(connection, "address", MethodType.methodType(long.class)),
                channel.findStatic(
                    Class.forName(CODEC + "Quiche"),
                    "quiche_conn_scids_left",
                    MethodType.methodType(int.class, long.class))));
  }

  /** When the codec has to do something next, in nanoseconds from now. */
  private static @Nullable MethodHandle findTimeout() {
    return findOnConnection(
        (channel, connection) ->
            MethodHandles.filterReturnValue(
                channel.findVirtual(connection, "address", MethodType.methodType(long.class)),
                channel.findStatic(
                    Class.forName(CODEC + "Quiche"),
                    "quiche_conn_timeout_as_nanos",
                    MethodType.methodType(long.class, long.class))));
  }

  private static @Nullable MethodHandle findLook() {
    try {
      MethodHandles.Lookup channel = lookupIn(CODEC + "QuicheQuicChannel");
      MethodHandles.Lookup inner = lookupIn(CODEC + "QuicheQuicChannel$QuicChannelUnsafe");
      Class<?> connection = Class.forName(CODEC + "QuicheQuicConnection");
      MethodHandle look =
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
          MethodHandles.filterArguments(look, 0, innerOf, connectionOf(channel, connection));
      MethodType onOne = MethodType.methodType(void.class, channel.lookupClass());
      return MethodHandles.permuteArguments(onBoth, onOne, 0, 0)
          .asType(MethodType.methodType(void.class, QuicChannel.class));
    } catch (ReflectiveOperationException otherVersion) {
      return null;
    }
  }

  /** Finds a method of the codec's own connection, to be called with the channel. */
  private static @Nullable MethodHandle findOnConnection(Finder finder) {
    try {
      MethodHandles.Lookup channel = lookupIn(CODEC + "QuicheQuicChannel");
      Class<?> connection = Class.forName(CODEC + "QuicheQuicConnection");
      MethodHandle found =
          MethodHandles.filterArguments(
              finder.find(channel, connection), 0, connectionOf(channel, connection));
      return found.asType(found.type().changeParameterType(0, QuicChannel.class));
    } catch (ReflectiveOperationException otherVersion) {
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
    } catch (ReflectiveOperationException otherVersion) {
      return null;
    }
  }
}
