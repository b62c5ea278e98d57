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
import io.kaiku.netty.connection.EventLoopContext;
import io.kaiku.netty.connection.UpgradeHandler.Outcome;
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

/** What all transports of this module have in common, whether their channels are TCP or QUIC. */
abstract class AbstractTransport implements Transport {
  private final Supplier<EventLoopContext> newContext;
  private final Map<EventLoop, EventLoopContext> contexts = new ConcurrentHashMap<>();
  private final ChannelRegistry sockets = new ChannelRegistry();

  /**
   * A transport of one peer.
   *
   * @param newContext makes what the peer's connections share on one event loop
   */
  AbstractTransport(Supplier<EventLoopContext> newContext) {
    this.newContext = newContext;
  }

  /** Where to connect; empty if the address is of another kind. */
  abstract Optional<SocketAddress> connectAddress(Multiaddr address);

  /** Where to bind; fails with an exception that says why. */
  abstract CompletionStage<SocketAddress> bindAddress(Multiaddr address);

  /** Listens there, and says what came of it. */
  abstract void listen(
      Multiaddr address, SocketAddress where, Inbound inbound, CompletableFuture<Listener> result);

  /** A dial that is to begin. */
  abstract Dialing dialing(Dial dial);

  @Override
  public final boolean dials(Multiaddr address) {
    return connectAddress(address).isPresent();
  }

  @Override
  public final CompletionStage<Listener> listen(Multiaddr address, Inbound inbound) {
    if (sockets.isClosing()) {
      return CompletableFuture.failedFuture(new TransportException.TransportClosed(name()));
    }
    if (!listens(address)) {
      return CompletableFuture.failedFuture(new TransportException.Unsupported(address));
    }
    CompletableFuture<Listener> result = new CompletableFuture<>();
    bindAddress(address)
        .whenComplete(
            (where, failure) -> {
              if (failure != null) {
                result.completeExceptionally(new TransportException.ListenFailed(address, failure));
              } else {
                guarded(
                    () -> listen(address, where, inbound, result),
                    thrown ->
                        result.completeExceptionally(
                            new TransportException.ListenFailed(address, thrown)));
              }
            });
    return result;
  }

  @Override
  public final PendingDial dial(Dial dial) {
    Dialing pending = dialing(dial);
    Optional<SocketAddress> where = connectAddress(dial.address());
    if (sockets.isClosing()) {
      pending.failed(new TransportException.TransportClosed(name()));
    } else if (where.isEmpty()) {
      pending.failed(new TransportException.Unsupported(dial.address()));
    } else {
      guarded(() -> pending.begin(where.get()), pending::threw);
    }
    return pending;
  }

  @Override
  public final CompletionStage<Void> close() {
    return sockets.close();
  }

  @Override
  public final String toString() {
    return name();
  }

  /**
   * Runs a step of a listen or dial and passes on what it throws. Futures and event loops would
   * swallow that, and the caller would wait for ever.
   */
  static void guarded(Runnable step, Consumer<Throwable> onFailure) {
    try {
      step.run();
    } catch (RuntimeException | LinkageError thrown) {
      onFailure.accept(thrown);
    }
  }

  final ChannelRegistry sockets() {
    return sockets;
  }

  final EventLoopContext contextOf(EventLoop loop) {
    return contexts.computeIfAbsent(loop, absent -> newContext.get());
  }

  /** One dial, on one event loop from beginning to end. */
  abstract class Dialing implements PendingDial, Outcome {
    final Dial dial;
    final CompletableFuture<Connection> result = new CompletableFuture<>();

    /** Null until it is chosen. */
    volatile @Nullable EventLoop loop;

    Dialing(Dial dial) {
      this.dial = dial;
    }

    /** The event loop that was chosen. */
    final EventLoop loop() {
      return Objects.requireNonNull(loop, "loop");
    }

    abstract void begin(SocketAddress where);

    /** What is upgraded. */
    abstract @Nullable Channel channel();

    @Override
    public final CompletionStage<Connection> connection() {
      return result;
    }

    @Override
    public final void upgraded(Connection connection) {
      Channel upgraded = channel();
      if (upgraded != null) {
        sockets.upgraded(upgraded, connection);
      }
      if (!result.complete(connection)) {
        connection.close(ErrorCode.NO_ERROR, "the dial had ended before");
      }
    }

    @Override
    public final String toString() {
      return "dial of " + dial.address();
    }

    private void threw(Throwable cause) {
      failed(new TransportException.Refused(dial.address(), cause));
    }

    final void onLoop(Runnable task) {
      EventLoop on = loop;
      if (on == null || on.inEventLoop()) {
        guarded(task, this::threw);
        return;
      }
      try {
        on.execute(() -> guarded(task, this::threw));
      } catch (RejectedExecutionException loopHasEnded) {
        result.completeExceptionally(new TransportException.TransportClosed(name()));
      }
    }
  }
}
