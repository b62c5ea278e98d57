package io.kaiku.netty.link;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.net.Line;
import io.kaiku.netty.connection.TransportObserver;
import io.kaiku.netty.connection.VirtualChannel;
import io.netty.buffer.ByteBuf;
import io.netty.channel.ChannelOutboundBuffer;
import io.netty.channel.ChannelPromise;
import io.netty.channel.socket.DatagramPacket;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.concurrent.Semaphore;

/**
 * Presents a line as a UDP socket with one remote peer. Its addresses only satisfy the QUIC codec,
 * and reach no network.
 */
public final class LinkChannel extends VirtualChannel {

  /** The address of the other end. */
  public static final InetSocketAddress REMOTE =
      new InetSocketAddress(InetAddress.getLoopbackAddress(), 2);

  private static final InetSocketAddress LOCAL =
      new InetSocketAddress(InetAddress.getLoopbackAddress(), 1);

  /** The most packets that wait for the event loop. */
  private static final int MAX_UNREAD = 1_024;

  private final LineDriver driver;
  private final Semaphore unread = new Semaphore(MAX_UNREAD);

  /** Creates a channel that opens its line when it is registered. */
  public LinkChannel(Line line, TransportObserver observer) {
    super(LOCAL, REMOTE);
    this.driver = new LineDriver(line, observer, this::onPacket);
  }

  @Override
  protected void doRegister(ChannelPromise promise) {
    driver.start();
    promise.setSuccess();
  }

  private void onPacket(Bytes packet) {
    if (isOpen() && unread.tryAcquire()) {
      eventLoop()
          .execute(
              () -> {
                unread.release();
                ByteBuf content = alloc().directBuffer(packet.size()).writeBytes(packet.array());
                pipeline().fireChannelRead(new DatagramPacket(content, LOCAL, REMOTE));
                pipeline().fireChannelReadComplete();
              });
    }
  }

  @Override
  protected void doWrite(ChannelOutboundBuffer outbound) {
    for (Object next = outbound.current(); next != null; next = outbound.current()) {
      if (next instanceof DatagramPacket packet && packet.content().isReadable()) {
        driver.send(Bytes.copyOf(packet.content().nioBuffer()));
      }
      outbound.remove();
    }
  }

  @Override
  protected void onClosed() {
    driver.close();
  }

  @Override
  protected void doBeginRead() {}
}
