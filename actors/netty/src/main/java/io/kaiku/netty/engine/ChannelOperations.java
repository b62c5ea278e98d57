package io.kaiku.netty.engine;

import io.netty.channel.ChannelFuture;
import io.netty.channel.ChannelOutboundInvoker;

/** Helpers for channel operations whose failure surfaces as the channel closing. */
public final class ChannelOperations {

  private ChannelOperations() {}

  /** Closes a channel without waiting for the result. */
  public static void close(ChannelOutboundInvoker channel) {
    ignoreResult(channel.close());
  }

  /** Marks a future as deliberately ignored: if the operation fails, the channel closes. */
  public static void ignoreResult(ChannelFuture future) {
    // A failed write closes the channel, and closing does not fail.
  }
}
