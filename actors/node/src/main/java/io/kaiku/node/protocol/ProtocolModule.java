package io.kaiku.node.protocol;

import io.kaiku.kernel.net.Transport;
import java.util.List;
import java.util.Optional;
import org.apache.pekko.actor.typed.Behavior;

/**
 * A protocol that a peer runs as one supervised actor. If the actor throws, it is restarted with
 * back-off and keeps its mailbox. Connections, other protocols and the application's substreams are
 * not affected.
 *
 * <p>Most protocols extend {@link MachineModule} instead of implementing this interface.
 *
 * @param <X> the type of the messages that local callers send to the actor
 */
public interface ProtocolModule<X> {

  /**
   * Returns the name of the module, such as {@code gossipsub}. It must be in lower case and unique
   * within the peer. It tags the module's metrics and names its datastore.
   */
  String name();

  /**
   * Returns the path of the module's actor below the peer's root actor. The default is {@link
   * #name}.
   *
   * <p>A path of the form {@code group/child}, such as {@code relay/client}, places the actor below
   * a supervisor that it shares with the other modules of that group. Each of them is still
   * restarted alone.
   */
  default String actorPath() {
    return name();
  }

  /**
   * Returns the protocol ids on which remote peers may open substreams, in order of preference.
   * They are advertised and accepted for as long as the peer runs. While the actor restarts, a
   * limited number of inbound substreams is queued for it.
   */
  List<String> protocols();

  /**
   * Returns whether the {@link #protocols} start out disabled, that is, neither advertised nor
   * accepted. The module enables them with {@link io.kaiku.node.swarm.LocalPeer#withhold}.
   */
  default boolean isWithheldAtFirst() {
    return false;
  }

  /**
   * Returns the behavior of the module's actor. Called again for each restart, so the result must
   * not reuse the mutable state of an earlier one.
   */
  Behavior<X> behavior(ProtocolContext context);

  /**
   * Returns a transport that the protocol adds to the peer, as the relay client does for circuit
   * addresses. Called once before the peer starts. The transport lives as long as the peer,
   * regardless of restarts of the actor.
   */
  default Optional<Transport> transport(ProtocolContext context) {
    return Optional.empty();
  }

  /**
   * Returns the message that is sent to the actor when a graceful shutdown begins. The actor may
   * then send its last messages, and must run {@code flushed} once they are written. The peer waits
   * for that for at most {@code kaiku.node.shutdown.flush-timeout} before it closes its
   * connections.
   *
   * @param flushed may be run on any thread
   * @return the message, or empty if the module has nothing to flush
   */
  default Optional<X> farewell(Runnable flushed) {
    return Optional.empty();
  }
}
