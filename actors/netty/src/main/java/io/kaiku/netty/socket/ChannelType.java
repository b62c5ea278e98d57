package io.kaiku.netty.socket;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.net.Dial;
import io.netty.bootstrap.Bootstrap;
import io.netty.bootstrap.ServerBootstrap;
import io.netty.channel.Channel;
import java.net.SocketAddress;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletionStage;

/** The addresses and options of one kind of byte-stream channel, such as TCP. */
public interface ChannelType {
  /** Returns the transport name. */
  String name();

  /** Returns whether {@link #bindAddress} supports the address. */
  boolean listens(Multiaddr address);

  /** Returns the socket address to dial, or empty if the address is not of this type. */
  Optional<SocketAddress> connectAddress(Multiaddr address);

  /**
   * Returns whether a channel may be closed while it is connecting. If not, it must connect
   * immediately, and a cancelled dial closes it once it is connected.
   */
  boolean canCloseWhileConnecting();

  /**
   * Resolves the socket address to bind. The future fails with the cause if that is not possible.
   */
  CompletionStage<SocketAddress> bindAddress(Multiaddr address);

  /** Converts a socket address to a multiaddr. */
  Multiaddr addressOf(SocketAddress socket);

  /** Returns the addresses at which a listener bound to this socket address can be dialed. */
  List<Multiaddr> listenAddresses(SocketAddress bound);

  /** Sets the channel class and options for a dial. */
  void configure(Bootstrap bootstrap, Dial dial);

  /** Sets the channel class and options for a server channel and the channels that it accepts. */
  void configure(ServerBootstrap bootstrap, SocketAddress socketAddress);

  /** Returns whether {@link #connect} honours {@link Dial#hops}. */
  default boolean limitsHops() {
    return false;
  }

  /** Returns whether channels connect through a proxy, which resolves DNS names. */
  default boolean isProxied() {
    return false;
  }

  /** Returns whether channels are TCP connections directly to the remote peer. */
  default boolean isDirectTcp() {
    return false;
  }

  /** Returns the cause to report for a channel that could not connect. */
  default Throwable connectFailure(Throwable cause) {
    return cause;
  }

  /** Runs {@code connect}, which sends the first packet of a dial. */
  default void connect(Channel channel, Dial dial, Runnable connect) {
    connect.run();
  }

  /** Configures a dialed or accepted channel once it is connected. */
  default void onConnected(Channel channel) {}

  /** Configures a server channel once it is bound. */
  default void onBound(Channel listening) {}

  /** Sets the options of a connected channel that becomes a {@link DedicatedSocket}. */
  default void onDedicated(Channel channel) {}
}
