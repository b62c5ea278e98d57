package io.kaiku.node.swarm;

import io.kaiku.kernel.net.Connection;
import io.kaiku.kernel.net.Substream;
import java.util.Optional;
import java.util.concurrent.CompletionStage;
import java.util.function.Function;

/**
 * The hooks by which a module charges for protocols. They apply to a whole peer, and stay in place.
 *
 * <p><b>Internal.</b> Any release may change or remove this type.
 */
public final class Tolls {

  private Tolls() {}

  /** Refuses the inbound substreams of a protocol, unless they come through {@link #pass}. */
  public static void guard(Swarm swarm, String protocol) {
    swarm.admission().inbound.guarded.add(protocol);
  }

  /** Passes an inbound substream to the handler of its protocol. */
  public static void pass(Swarm swarm, Substream substream) {
    swarm.state().self().inbound().dispatch(substream);
  }

  /** Returns whether a protocol has a handler. */
  public static boolean isServed(Swarm swarm, String protocol) {
    return swarm.state().self().inbound().supports(protocol);
  }

  /**
   * Sets how the substreams of a protocol are opened.
   *
   * @param opener yields empty if the remote peer does not charge for the protocol
   */
  public static void openBy(
      Swarm swarm,
      String protocol,
      Function<Connection, CompletionStage<Optional<Substream>>> opener) {
    swarm.state().openers.put(protocol, opener);
  }

  /** Returns whether a protocol is served only for payment. */
  public static boolean isGuarded(Swarm swarm, String protocol) {
    return swarm.admission().inbound.guarded.contains(protocol);
  }
}
