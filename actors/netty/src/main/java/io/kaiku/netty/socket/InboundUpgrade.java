package io.kaiku.netty.socket;

import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.net.Connection;
import io.kaiku.kernel.net.Inbound;
import io.kaiku.kernel.net.TransportException;
import io.kaiku.netty.connection.UpgradeHandler;
import io.netty.channel.Channel;

/**
 * Holds the admission permit of an inbound connection during its upgrade. Hands the connection and
 * the permit to {@link Inbound} on success, and releases the permit on failure.
 */
public final class InboundUpgrade implements UpgradeHandler.Callback {
  private final ChannelRegistry channels;
  private final Channel accepted;
  private final Inbound inbound;
  private final Inbound.Permit permit;
  private final Runnable onFinished;

  public InboundUpgrade(
      ChannelRegistry channels,
      Channel accepted,
      Inbound inbound,
      Inbound.Permit permit,
      Runnable onFinished) {
    this.channels = channels;
    this.accepted = accepted;
    this.inbound = inbound;
    this.permit = permit;
    this.onFinished = onFinished;
  }

  @Override
  public void onUpgraded(Connection connection) {
    channels.onUpgraded(accepted, connection);
    onFinished.run();
    try {
      inbound.connected(connection, permit);
    } catch (RuntimeException thrown) {
      connection.close(ErrorCode.NO_ERROR, "the connection handler threw " + thrown);
      permit.release();
    }
  }

  @Override
  public void onFailure(TransportException failure) {
    abort();
  }

  /** Releases the permit, because the channel now counts as part of another connection. */
  void onTaken() {
    onFinished.run();
    permit.release();
  }

  /** Releases the permit once the channel, which is closed or closing, has closed. */
  void abort() {
    onFinished.run();
    accepted.closeFuture().addListener(closed -> permit.release());
  }
}
