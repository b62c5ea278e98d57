package io.kaiku.netty.connection;

import io.netty.channel.ChannelHandler;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.ChannelPipeline;
import io.netty.handler.codec.quic.FlushStrategy;
import io.netty.handler.codec.quic.QuicChannel;
import io.netty.handler.codec.quic.QuicClientCodecBuilder;
import io.netty.handler.codec.quic.QuicCodecBuilder;
import io.netty.handler.codec.quic.QuicSslEngine;
import io.netty.util.concurrent.FastThreadLocal;
import java.lang.invoke.MethodHandle;
import java.lang.invoke.MethodHandles;
import java.lang.invoke.MethodType;
import java.lang.invoke.VarHandle;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.Executor;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * A quiche configuration that the dial-only sockets of one event loop share. Netty creates one for
 * each codec, and quiche then parses the system's CA certificates, which libp2p does not use. That
 * takes longer than a handshake.
 *
 * <p>A codec frees its configuration when it is removed, so the native address is hidden while a
 * codec is added or removed. No other codec needs it meanwhile: a client codec reads it only to
 * connect, which a dial-only socket does once, in a task of its own.
 */
public final class SharedQuicConfig {
  /** The address that marks a configuration as freed. */
  private static final long FREED = -1;

  private static final @Nullable Access ACCESS = findAccess(QuicInternals.codecVersion());

  /**
   * The configurations by transport name. Netty's finalizer frees them after the event loop has
   * ended.
   */
  private static final FastThreadLocal<Map<String, SharedQuicConfig>> OF_LOOP =
      new FastThreadLocal<>() {
        @Override
        protected Map<String, SharedQuicConfig> initialValue() {
          return new HashMap<>();
        }
      };

  private final Access access;
  private final QuicClientCodecBuilder builder;
  private final Object config;

  /** The private members of the codec that sharing needs. */
  record Access(MethodHandle newConfig, MethodHandle newCodec, VarHandle address) {}

  private SharedQuicConfig(Access access, QuicClientCodecBuilder builder) {
    this.access = access;
    this.builder = builder;
    try {
      this.config = access.newConfig().invoke(builder);
    } catch (Throwable e) {
      throw new IllegalStateException("cannot create a QUIC configuration", e);
    }
  }

  /**
   * Returns the current event loop's configuration for a transport, or empty on a version of Netty
   * that has not been compared.
   *
   * @param builder has the settings, which must be the same in all calls for this loop and
   *     transport
   */
  public static Optional<SharedQuicConfig> of(String transport, QuicClientCodecBuilder builder) {
    return Optional.ofNullable(ACCESS)
        .map(
            access ->
                OF_LOOP
                    .get()
                    .computeIfAbsent(transport, absent -> new SharedQuicConfig(access, builder)));
  }

  /**
   * Appends a client codec with this configuration to the pipeline of a registered channel.
   *
   * @param idLength the length of local connection IDs
   */
  public void addCodec(
      ChannelPipeline pipeline,
      Function<QuicChannel, QuicSslEngine> engines,
      int idLength,
      FlushStrategy flush) {
    ChannelHandler codec;
    try {
      codec =
          (ChannelHandler)
              access.newCodec().invoke(builder, config, engines, (Executor) null, idLength, flush);
    } catch (Throwable e) {
      throw new IllegalStateException("cannot create a QUIC codec", e);
    }
    // The pipeline removes a handler at once if it fails to be added.
    withoutFreeing(() -> pipeline.addLast(codec, new CodecRemover(codec)));
  }

  private void withoutFreeing(Runnable change) {
    long hidden = (long) access.address().getAndSet(config, FREED);
    try {
      change.run();
    } finally {
      access.address().set(config, hidden);
    }
  }

  static @Nullable Access findAccess(String codecVersion) {
    if (!QuicInternals.COMPARED_VERSIONS.contains(codecVersion)) {
      return null;
    }
    try {
      Class<?> type = Class.forName(QuicCodecBuilder.class.getPackageName() + ".QuicheConfig");
      var builders = MethodHandles.privateLookupIn(QuicCodecBuilder.class, MethodHandles.lookup());
      return new Access(
          builders.findVirtual(QuicCodecBuilder.class, "createConfig", MethodType.methodType(type)),
          builders.findVirtual(
              QuicCodecBuilder.class,
              "build",
              MethodType.methodType(
                  ChannelHandler.class,
                  type,
                  Function.class,
                  Executor.class,
                  int.class,
                  FlushStrategy.class)),
          MethodHandles.privateLookupIn(type, MethodHandles.lookup())
              .findVarHandle(type, "config", long.class));
    } catch (ReflectiveOperationException inaccessible) {
      return null;
    }
  }

  /** Removes the codec of a closed socket, before the pipeline does. */
  private final class CodecRemover extends ChannelInboundHandlerAdapter {
    private final ChannelHandler codec;

    CodecRemover(ChannelHandler codec) {
      this.codec = codec;
    }

    @Override
    public void channelUnregistered(ChannelHandlerContext ctx) {
      withoutFreeing(() -> ctx.pipeline().remove(codec));
      ctx.fireChannelUnregistered();
    }
  }
}
