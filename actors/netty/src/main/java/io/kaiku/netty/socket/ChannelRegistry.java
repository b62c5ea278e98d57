package io.kaiku.netty.socket;

import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.net.Connection;
import io.netty.channel.Channel;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;

/** Every channel of a transport, and how to end it, which may be asked for twice. Thread-safe. */
final class ChannelRegistry {
  private final Map<Channel, Runnable> enders = new ConcurrentHashMap<>();
  private final CompletableFuture<Void> allClosed = new CompletableFuture<>();
  private volatile boolean closing;

  /**
   * Keeps a channel until it is closed. When everything is being closed, so is the channel.
   *
   * @param ender asks for the channel's end
   */
  void add(Channel channel, Runnable ender) {
    enders.put(channel, ender);
    channel.closeFuture().addListener(closed -> remove(channel));
    if (closing) {
      ender.run();
    }
  }

  /** A channel has become a connection, which is told why it ends. */
  void upgraded(Channel channel, Connection connection) {
    Runnable ender = () -> connection.close(ErrorCode.SHUTDOWN, "the transport closes");
    if (enders.replace(channel, ender) != null && closing) {
      ender.run();
    }
  }

  boolean isClosing() {
    return closing;
  }

  int size() {
    return enders.size();
  }

  /** Ends all; completes when the last channel is closed. */
  CompletionStage<Void> close() {
    closing = true;
    enders.values().forEach(Runnable::run);
    completeIfClosed();
    return allClosed.minimalCompletionStage();
  }

  /** Forgets a channel that is closed, or that was never opened and so is never closed. */
  void remove(Channel channel) {
    enders.remove(channel);
    completeIfClosed();
  }

  private void completeIfClosed() {
    if (closing && enders.isEmpty()) {
      allClosed.complete(null);
    }
  }
}
