package io.kaiku.resume;

import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.Direction;
import io.kaiku.kernel.net.Connection;
import io.kaiku.kernel.net.Substream;
import java.util.List;
import java.util.concurrent.CompletionStage;

/**
 * Provides the carriers of resumable substreams. Its methods must be thread-safe and must not
 * block.
 *
 * <p>An <i>owner</i> is the authenticated identity at the other end: a PeerId, or a longer-lived
 * one for which connections with changing PeerIds count.
 */
public interface CarrierNetwork {

  /** Returns the open connections to an owner. */
  List<Connection> connections(PeerId owner);

  /**
   * Connects to an owner. If that gives a limited connection, the stage also waits for a hole punch
   * in progress, because a transfer would exhaust the circuit on which the punch depends. Each
   * substream repeats the call without waiting for the result, so concurrent calls should share
   * their work.
   *
   * @param direction that of the substream; an inbound one should cause less effort, since the
   *     remote peer controls when it is lost
   */
  CompletionStage<?> connect(PeerId owner, Direction direction);

  /** Opens a carrier, and completes only when the remote peer has responded on that connection. */
  CompletionStage<Substream> open(Connection connection);
}
