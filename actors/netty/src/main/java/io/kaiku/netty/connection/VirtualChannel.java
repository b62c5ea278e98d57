package io.kaiku.netty.connection;

import io.netty.channel.AbstractChannel;
import io.netty.channel.ChannelConfig;
import io.netty.channel.ChannelMetadata;
import io.netty.channel.ChannelPromise;
import io.netty.channel.DefaultChannelConfig;
import io.netty.channel.EventLoop;
import java.net.SocketAddress;

/** A channel without a socket, which is connected from its creation until it is closed. */
public abstract class VirtualChannel extends AbstractChannel {
  private static final ChannelMetadata METADATA = new ChannelMetadata(false);

  @SuppressWarnings("this-escape") // The configuration only stores the channel.
  private final ChannelConfig config = new DefaultChannelConfig(this);

  private final SocketAddress local;
  private final SocketAddress remote;
  private volatile boolean open = true;

  protected VirtualChannel(SocketAddress local, SocketAddress remote) {
    super(null);
    this.local = local;
    this.remote = remote;
  }

  /** Releases what carries the bytes. */
  protected abstract void onClosed();

  @Override
  protected final void doClose() {
    open = false;
    onClosed();
  }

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
    return true; // it uses no selector
  }

  @Override
  protected SocketAddress localAddress0() {
    return local;
  }

  @Override
  protected SocketAddress remoteAddress0() {
    return remote;
  }

  @Override
  protected void doBind(SocketAddress address) {
    throw new UnsupportedOperationException("a virtual channel cannot be bound");
  }

  @Override
  protected void doDisconnect() {
    doClose();
  }

  @Override
  protected AbstractUnsafe newUnsafe() {
    return new AbstractUnsafe() {
      @Override
      public void connect(SocketAddress to, SocketAddress from, ChannelPromise promise) {
        promise.setFailure(
            new UnsupportedOperationException("a virtual channel is already connected"));
      }
    };
  }
}
