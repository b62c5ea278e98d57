package io.kaiku.netty.socket;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.net.Dial;
import io.kaiku.kernel.net.TransportException;
import io.kaiku.netty.config.NettyConfig;
import io.kaiku.netty.config.NettyConfig.TimeoutConfig;
import io.kaiku.netty.connection.QuicApplication;
import io.kaiku.netty.connection.QuicHandshake;
import io.kaiku.netty.connection.QuicInternals;
import io.kaiku.netty.engine.NativeLibrary;
import io.kaiku.netty.engine.NettyVersion;
import io.kaiku.wire.yamux.YamuxConfig;
import io.netty.channel.Channel;
import io.netty.channel.EventLoop;
import io.netty.handler.codec.quic.FlushStrategy;
import io.netty.handler.codec.quic.Quic;
import io.netty.handler.codec.quic.QuicCodecBuilder;
import io.netty.handler.codec.quic.SegmentedDatagramPacketAllocator;
import java.net.InetSocketAddress;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import org.jspecify.annotations.Nullable;

/**
 * What the transports have in common that run a {@link QuicEndpoint}, on a UDP port or on a link.
 */
abstract class AbstractQuicTransport extends AbstractTransport {

  /** QUIC's idle timeout. It applies in addition to the muxer's keep-alive check. */
  private static final long IDLE_TIMEOUT_SECONDS = 30;

  /** Initial flow-control window of a connection. The codec grows it as needed. */
  private static final long CONNECTION_WINDOW = 1 << 20;

  /** Initial flow-control window of a unidirectional stream, which carries only control frames. */
  private static final long UNIDIRECTIONAL_WINDOW = 16 * 1024;

  /** Length of the codec's send and receive queues for datagrams; excess ones are dropped. */
  private static final int DATAGRAM_QUEUE_LENGTH = 256;

  static final FlushStrategy FLUSH_STRATEGY = FlushStrategy.afterNumBytes(64 * 1024);

  final QuicApplication application;
  private final NettyConfig config;
  private final AtomicBoolean internalsChecked = new AtomicBoolean();

  AbstractQuicTransport(TransportEnvironment environment, QuicApplication application) {
    super(environment.newContext());
    this.config = environment.config();
    this.application = application;
  }

  abstract SegmentedDatagramPacketAllocator segmentAllocator();

  abstract List<Multiaddr> listenAddresses(InetSocketAddress bound);

  abstract Multiaddr addressOf(InetSocketAddress socket);

  /** Returns whether a channel stays open without a listener and without connections. */
  boolean keepsUnusedChannel() {
    return false;
  }

  final TimeoutConfig timeouts() {
    return config.timeouts();
  }

  /** Applies the settings that the server and client codecs share. */
  <B extends QuicCodecBuilder<B>> B configure(B codec) {
    return codec
        .maxIdleTimeout(IDLE_TIMEOUT_SECONDS, TimeUnit.SECONDS)
        .initialMaxData(CONNECTION_WINDOW)
        .initialMaxStreamDataBidirectionalLocal(YamuxConfig.INITIAL_WINDOW)
        .initialMaxStreamDataBidirectionalRemote(YamuxConfig.INITIAL_WINDOW)
        .initialMaxStreamsBidirectional(config.yamux().limits().maxInboundStreams())
        .initialMaxStreamsUnidirectional(application.maxUnidirectionalStreams())
        .initialMaxStreamDataUnidirectional(UNIDIRECTIONAL_WINDOW)
        .datagram(DATAGRAM_QUEUE_LENGTH, DATAGRAM_QUEUE_LENGTH)
        .flushStrategy(FLUSH_STRATEGY);
  }

  /** Returns why QUIC is unavailable on this host, or null if it is available. */
  static @Nullable Throwable unavailabilityCause() {
    Optional<String> outdated = NettyVersion.quicProblem();
    if (outdated.isPresent()) {
      return new IllegalStateException(outdated.get());
    }
    Throwable cause = Quic.unavailabilityCause();
    return cause == null ? null : NativeLibrary.QUIC.unavailable(cause);
  }

  final QuicEndpoint newEndpoint(EventLoop loop, boolean accepts) {
    application.prepare();
    if (internalsChecked.compareAndSet(false, true)) {
      QuicInternals.warning().ifPresent(contextOf(loop).observer()::onWarning);
    }
    return new QuicEndpoint(this, application, accepts);
  }

  /** A dial through an endpoint. */
  abstract class QuicDial extends AbstractDial {
    private @Nullable QuicHandshake handshake;

    QuicDial(Dial dial) {
      super(dial);
    }

    @Override
    @Nullable Channel channel() {
      return handshake == null ? null : handshake.channel();
    }

    @Override
    public void cancel() {
      abort(new TransportException.Cancelled(dial.address()));
    }

    @Override
    public void onFailure(TransportException failure) {
      result.completeExceptionally(failure);
    }

    final void startHandshake(QuicEndpoint socket, InetSocketAddress to) {
      if (!result.isDone()) {
        QuicHandshake started = socket.dial(dial, to, this);
        handshake = started;
        channels()
            .add(started.channel(), () -> abort(new TransportException.TransportClosed(name())));
      }
    }

    final void abort(TransportException failure) {
      onLoop(
          () -> {
            if (handshake != null) {
              handshake.fail(failure);
            }
            onFailure(failure);
          });
    }
  }
}
