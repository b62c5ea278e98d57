package io.kaiku.netty.connection;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.error.Causes;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.net.Substream;
import io.netty.buffer.ByteBuf;
import io.netty.channel.ChannelFuture;
import io.netty.channel.ChannelHandler;
import io.netty.channel.ChannelOutboundBuffer;
import io.netty.channel.EventLoop;
import io.netty.channel.local.LocalAddress;
import java.io.IOException;
import java.net.SocketAddress;
import java.util.concurrent.Flow;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Presents a substream as a Netty channel, so that a relayed connection can be upgraded like a
 * socket. It runs on the event loop of the substream's connection and preserves back-pressure in
 * both directions.
 */
public final class SubstreamChannel extends VirtualChannel
    implements Flow.Subscriber<Bytes>, Flow.Subscription {
  private static final SocketAddress PLACEHOLDER_ADDRESS = new LocalAddress("substream");

  private final Substream substream;
  private final EventLoop loop;
  private Flow.@Nullable Subscription source;
  private long demand;

  /** Wraps a substream. The channel becomes its only reader and writer. */
  public SubstreamChannel(Substream substream) {
    super(PLACEHOLDER_ADDRESS, PLACEHOLDER_ADDRESS);
    this.substream = substream;
    this.loop = ((MuxedConnection) substream.connection()).raw().channel().eventLoop();
  }

  /** Returns the event loop on which this channel will be registered. */
  public EventLoop substreamEventLoop() {
    return loop;
  }

  /** Registers the channel, adds the handler to its pipeline, and starts to read. */
  public void start(ChannelHandler handler) {
    ChannelFuture registered = loop.register(this);
    registered.addListener(
        done -> {
          if (registered.isSuccess()) {
            pipeline().addLast(handler);
            substream.outbound().onSubscribe(this);
            substream.inbound().subscribe(this);
          }
        });
  }

  @Override
  protected void doBeginRead() {
    if (source != null) {
      source.request(1);
    }
  }

  @Override
  protected void doWrite(ChannelOutboundBuffer outboundBuffer) {
    for (Object next = outboundBuffer.current(); next != null; next = outboundBuffer.current()) {
      if (next instanceof ByteBuf bytes && bytes.isReadable()) {
        if (demand == 0) {
          return;
        }
        demand--;
        substream.outbound().onNext(Bytes.copyOf(bytes.nioBuffer()));
      } else if (next == RawConnection.OutputShutdown.INSTANCE) {
        substream.outbound().onComplete();
      }
      outboundBuffer.remove();
    }
  }

  /**
   * Half-closes the substream, and resets it after the linger time if the remote peer has not
   * closed it.
   */
  @Override
  protected void onClosed() {
    substream.outbound().onComplete();
    if (source != null) {
      source.cancel();
    }
    long lingerMs =
        ((MuxedConnection) substream.connection()).raw().context().config().timeouts().lingerMs();
    var unused =
        loop.schedule(() -> substream.reset(ErrorCode.NO_ERROR), lingerMs, TimeUnit.MILLISECONDS);
  }

  // Signals from the substream.

  @Override
  public void request(long n) {
    demand = demand + n < 0 ? Long.MAX_VALUE : demand + n;
    if (isOpen()) {
      unsafe().flush();
    }
  }

  /** Closes the channel in a later task, so that an error from the substream is delivered first. */
  @Override
  public void cancel() {
    loop.execute(() -> unsafe().close(voidPromise()));
  }

  @Override
  public void onSubscribe(Flow.Subscription subscription) {
    source = subscription;
    subscription.request(1);
  }

  /** Copies the chunk, because the security handler decrypts in place. */
  @Override
  public void onNext(Bytes chunk) {
    ByteBuf bytes = alloc().ioBuffer(chunk.size());
    bytes.writeBytes(chunk.array(), chunk.offset(), chunk.size());
    pipeline().fireChannelRead(bytes);
    pipeline().fireChannelReadComplete();
  }

  @Override
  public void onError(Throwable cause) {
    pipeline()
        .fireExceptionCaught(
            new IOException("the relayed stream was reset: " + Causes.describe(cause)));
    unsafe().close(voidPromise());
  }

  @Override
  public void onComplete() {
    unsafe().close(voidPromise());
  }
}
