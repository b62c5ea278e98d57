package io.kaiku.netty.socket;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.net.Connection;
import io.kaiku.kernel.net.Dial;
import io.kaiku.kernel.net.Inbound;
import io.kaiku.kernel.net.Listener;
import io.kaiku.kernel.net.PendingDial;
import io.kaiku.kernel.net.Transport;
import io.kaiku.kernel.net.TransportException;
import io.kaiku.netty.connection.SharedConnectionState;
import io.kaiku.netty.connection.UpgradeHandler;
import io.netty.channel.Channel;
import io.netty.channel.EventLoop;
import java.net.SocketAddress;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.RejectedExecutionException;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** Base class of the transports: validates listen and dial requests, and tracks open channels. */
abstract class AbstractTransport implements Transport {
  private final Supplier<SharedConnectionState> newContext;
  private final Map<EventLoop, SharedConnectionState> contexts = new ConcurrentHashMap<>();
  private final ChannelRegistry channels = new ChannelRegistry();

  /**
   * Creates the transport of one peer.
   *
   * @param newContext creates the state that the peer's connections share on one event loop
   */
  AbstractTransport(Supplier<SharedConnectionState> newContext) {
    this.newContext = newContext;
  }

  /**
   * Returns the socket address to dial, or empty if this transport does not support the address.
   */
  abstract Optional<SocketAddress> connectAddress(Multiaddr address);

  /**
   * Resolves the socket address to bind. The future fails with the cause if that is not possible.
   */
  abstract CompletionStage<SocketAddress> bindAddress(Multiaddr address);

  /** Binds the socket address, and completes {@code result} with the listener or the failure. */
  abstract void listen(
      Multiaddr address,
      SocketAddress socketAddress,
      Inbound inbound,
      CompletableFuture<Listener> result);

  /** Creates a dial that has not started yet. */
  abstract AbstractDial newDial(Dial dial);

  @Override
  public final boolean dials(Multiaddr address) {
    return connectAddress(address).isPresent();
  }

  @Override
  public final CompletionStage<Listener> listen(Multiaddr address, Inbound inbound) {
    if (channels.isClosing()) {
      return CompletableFuture.failedFuture(new TransportException.TransportClosed(name()));
    }
    if (!listens(address)) {
      return CompletableFuture.failedFuture(new TransportException.Unsupported(address));
    }
    CompletableFuture<Listener> result = new CompletableFuture<>();
    bindAddress(address)
        .whenComplete(
            (socketAddress, failure) -> {
              if (failure != null) {
                result.completeExceptionally(new TransportException.ListenFailed(address, failure));
              } else {
                guarded(
                    () -> listen(address, socketAddress, inbound, result),
                    thrown ->
                        result.completeExceptionally(
                            new TransportException.ListenFailed(address, thrown)));
              }
            });
    return result;
  }

  @Override
  public final PendingDial dial(Dial dial) {
    AbstractDial pending = newDial(dial);
    Optional<SocketAddress> socketAddress = connectAddress(dial.address());
    if (channels.isClosing()) {
      pending.onFailure(new TransportException.TransportClosed(name()));
    } else if (socketAddress.isEmpty()) {
      pending.onFailure(new TransportException.Unsupported(dial.address()));
    } else {
      guarded(() -> pending.start(socketAddress.get()), pending::onException);
    }
    return pending;
  }

  @Override
  public final CompletionStage<Void> close() {
    return channels.close();
  }

  @Override
  public final String toString() {
    return name();
  }

  /**
   * Runs a step of a listen or dial, and passes any exception to {@code onFailure}. Futures and
   * event loops would swallow the exception, and the caller would wait forever.
   */
  static void guarded(Runnable step, Consumer<Throwable> onFailure) {
    try {
      step.run();
    } catch (RuntimeException | LinkageError thrown) {
      onFailure.accept(thrown);
    }
  }

  final ChannelRegistry channels() {
    return channels;
  }

  final SharedConnectionState contextOf(EventLoop loop) {
    return contexts.computeIfAbsent(loop, absent -> newContext.get());
  }

  /** A dial in progress. It stays on one event loop. */
  abstract class AbstractDial implements PendingDial, UpgradeHandler.Callback {
    final Dial dial;
    final CompletableFuture<Connection> result = new CompletableFuture<>();
    private final CompletableFuture<Connection> early = new CompletableFuture<>();

    /** The event loop of this dial, or null until it is chosen. */
    volatile @Nullable EventLoop loop;

    AbstractDial(Dial dial) {
      this.dial = dial;
    }

    /** Returns the chosen event loop. */
    final EventLoop loop() {
      return Objects.requireNonNull(loop, "loop");
    }

    abstract void start(SocketAddress socketAddress);

    /** Returns the channel being upgraded, or null if there is none yet. */
    abstract @Nullable Channel channel();

    @Override
    public final CompletionStage<Connection> connection() {
      return result;
    }

    @Override
    public final CompletionStage<Connection> early() {
      return early.applyToEither(result, connection -> connection);
    }

    @Override
    public final void onEarly(Connection connection) {
      early.complete(connection);
    }

    @Override
    public final void onUpgraded(Connection connection) {
      Channel upgraded = channel();
      if (upgraded != null) {
        channels.onUpgraded(upgraded, connection);
      }
      if (!result.complete(connection)) {
        connection.close(ErrorCode.NO_ERROR, "the dial was already cancelled or failed");
      }
    }

    @Override
    public final String toString() {
      return "dial of " + dial.address();
    }

    private void onException(Throwable cause) {
      onFailure(new TransportException.Refused(dial.address(), cause));
    }

    final void onLoop(Runnable task) {
      EventLoop eventLoop = loop;
      if (eventLoop == null || eventLoop.inEventLoop()) {
        guarded(task, this::onException);
        return;
      }
      try {
        eventLoop.execute(() -> guarded(task, this::onException));
      } catch (RejectedExecutionException loopTerminated) {
        result.completeExceptionally(new TransportException.TransportClosed(name()));
      }
    }
  }
}
