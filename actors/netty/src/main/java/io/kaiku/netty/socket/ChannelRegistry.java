package io.kaiku.netty.socket;

import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.net.Connection;
import io.netty.channel.Channel;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;

/**
 * Tracks the open channels of a transport, each with an action that closes it. An action may run
 * more than once. Thread-safe.
 */
public final class ChannelRegistry {
  private final Map<Channel, Runnable> closers = new ConcurrentHashMap<>();
  private final CompletableFuture<Void> allClosed = new CompletableFuture<>();
  private volatile boolean closing;

  /**
   * Tracks a channel until it closes. If the registry is already closing, closes the channel.
   *
   * @param closer initiates closing the channel
   */
  public void add(Channel channel, Runnable closer) {
    closers.put(channel, closer);
    channel.closeFuture().addListener(closed -> remove(channel));
    if (closing) {
      closer.run();
    }
  }

  /** Makes the registry close this channel through its connection, which sends a shutdown code. */
  void onUpgraded(Channel channel, Connection connection) {
    Runnable closer = () -> connection.close(ErrorCode.SHUTDOWN, "the transport is closing");
    if (closers.replace(channel, closer) != null && closing) {
      closer.run();
    }
  }

  public boolean isClosing() {
    return closing;
  }

  int size() {
    return closers.size();
  }

  /** Closes all channels. The future completes when the last one has closed. */
  public CompletionStage<Void> close() {
    closing = true;
    closers.values().forEach(Runnable::run);
    completeIfClosed();
    return allClosed.minimalCompletionStage();
  }

  /**
   * Stops tracking a channel that has closed, or that never opened and so will never report a
   * close.
   */
  public void remove(Channel channel) {
    closers.remove(channel);
    completeIfClosed();
  }

  private void completeIfClosed() {
    if (closing && closers.isEmpty()) {
      allClosed.complete(null);
    }
  }
}
