package io.kaiku.netty.socket;

import io.netty.channel.Channel;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import java.util.concurrent.RejectedExecutionException;

/**
 * Stops a server socket from accepting while too many accepted connections wait for their event
 * loops. No limit counts such a connection yet, so a busy loop would otherwise let a burst use up
 * the file descriptors of the process. The kernel's backlog holds the connections in the meantime.
 */
final class AcceptThrottle extends ChannelInboundHandlerAdapter {
  static final int MAX_WAITING = 16;

  // Only the event loop of the server socket uses these fields.
  private int waiting;
  private boolean isPaused;

  @Override
  public void channelRead(ChannelHandlerContext ctx, Object message) {
    Channel accepted = (Channel) message;
    if (++waiting >= MAX_WAITING) {
      isPaused = true;
      ctx.channel().config().setAutoRead(false);
    }
    // This registers the connection with its loop, which admits or closes it in the same task.
    ctx.fireChannelRead(accepted);
    Runnable release = () -> release(ctx.channel());
    try {
      accepted.eventLoop().execute(() -> runOn(ctx, release));
    } catch (IllegalStateException | RejectedExecutionException notRegistered) {
      release.run();
    }
  }

  private static void runOn(ChannelHandlerContext ctx, Runnable task) {
    if (!ctx.executor().isShuttingDown()) {
      ctx.executor().execute(task);
    }
  }

  private void release(Channel listening) {
    if (--waiting < MAX_WAITING && isPaused) {
      isPaused = false;
      listening.config().setAutoRead(true);
    }
  }
}
