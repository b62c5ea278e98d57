package io.kaiku.netty.connection;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.net.Substream;
import io.netty.buffer.ByteBuf;
import io.netty.channel.AbstractChannel;
import io.netty.channel.ChannelConfig;
import io.netty.channel.ChannelFuture;
import io.netty.channel.ChannelHandler;
import io.netty.channel.ChannelMetadata;
import io.netty.channel.ChannelOutboundBuffer;
import io.netty.channel.ChannelPromise;
import io.netty.channel.DefaultChannelConfig;
import io.netty.channel.EventLoop;
import io.netty.channel.local.LocalAddress;
import java.io.IOException;
import java.net.SocketAddress;
import java.util.concurrent.Flow;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * A substream as a channel of bytes, so that a connection can be made of it. Lives on the event
 * loop of the connection that carries it, and keeps its back-pressure both ways.
 */
public final class SubstreamChannel extends AbstractChannel
    implements Flow.Subscriber<Bytes>, Flow.Subscription {
  private static final SocketAddress SOMEWHERE = new LocalAddress("substream");
  private static final ChannelMetadata METADATA = new ChannelMetadata(false);

  private final ChannelConfig config = new DefaultChannelConfig(this);
  private final Substream substream;
  private final EventLoop loop;
  private Flow.@Nullable Subscription source;
  private long demand;
  private volatile boolean open = true;

  /** The channel of a substream whose bytes nobody else reads or writes. */
  public SubstreamChannel(Substream substream) {
    super(null);
    this.substream = substream;
    this.loop = ((MuxedConnection) substream.connection()).pipe().channel().eventLoop();
  }

  /** Where it will live. */
  public EventLoop home() {
    return loop;
  }

  /** Begins to carry bytes through a handler. */
  public void begin(ChannelHandler first) {
    ChannelFuture registered = loop.register(this);
    registered.addListener(
        done -> {
          if (registered.isSuccess()) {
            pipeline().addLast(first);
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
  protected void doWrite(ChannelOutboundBuffer waiting) {
    for (Object next = waiting.current(); next != null; next = waiting.current()) {
      if (next instanceof ByteBuf bytes && bytes.isReadable()) {
        if (demand == 0) {
          return;
        }
        demand--;
        substream.outbound().onNext(Bytes.copyOf(bytes.nioBuffer()));
      } else if (next == RawConnection.EndOfPipe.MARK) {
        substream.outbound().onComplete();
      }
      waiting.remove();
    }
  }

  /** The other side has some time to end its direction, too. */
  @Override
  protected void doClose() {
    open = false;
    substream.outbound().onComplete();
    if (source != null) {
      source.cancel();
    }
    long lingerMs =
        ((MuxedConnection) substream.connection()).pipe().context().config().timeouts().lingerMs();
    var unused =
        loop.schedule(() -> substream.reset(ErrorCode.NO_ERROR), lingerMs, TimeUnit.MILLISECONDS);
  }

  // What the substream asks for, and what it brings.

  @Override
  public void request(long n) {
    demand = demand + n < 0 ? Long.MAX_VALUE : demand + n;
    if (open) {
      unsafe().flush();
    }
  }

  /** Nobody takes what we send; if there is a reason, it comes next. */
  @Override
  public void cancel() {
    loop.execute(() -> unsafe().close(voidPromise()));
  }

  @Override
  public void onSubscribe(Flow.Subscription subscription) {
    source = subscription;
    subscription.request(1);
  }

  /** Copied, for whoever decrypts it does so in place. */
  @Override
  public void onNext(Bytes chunk) {
    ByteBuf bytes = alloc().ioBuffer(chunk.size());
    bytes.writeBytes(chunk.array(), chunk.offset(), chunk.size());
    pipeline().fireChannelRead(bytes);
    pipeline().fireChannelReadComplete();
  }

  @Override
  public void onError(Throwable cause) {
    pipeline().fireExceptionCaught(new IOException("the relay cut it off: " + cause.getMessage()));
    unsafe().close(voidPromise());
  }

  @Override
  public void onComplete() {
    unsafe().close(voidPromise());
  }

  // What every channel has.

  @Override
  public ChannelConfig config() {
    return config;
  }

  @Override
  public boolean isOpen() {
    return open;
  }

  @Override
  public boolean isActive() {
    return open;
  }

  @Override
  public ChannelMetadata metadata() {
    return METADATA;
  }

  @Override
  protected boolean isCompatible(EventLoop candidate) {
    return true; // only begin registers it
  }

  @Override
  protected SocketAddress localAddress0() {
    return SOMEWHERE;
  }

  @Override
  protected SocketAddress remoteAddress0() {
    return SOMEWHERE;
  }

  @Override
  protected void doBind(SocketAddress where) {
    throw new UnsupportedOperationException("it is bound to its substream");
  }

  @Override
  protected void doDisconnect() {
    doClose();
  }

  @Override
  protected AbstractUnsafe newUnsafe() {
    return new AbstractUnsafe() {
      @Override
      public void connect(SocketAddress remote, SocketAddress local, ChannelPromise promise) {
        promise.setFailure(new UnsupportedOperationException("it is connected already"));
      }
    };
  }
}
