package io.kaiku.node.protocol;

import java.util.function.Function;
import org.apache.pekko.actor.typed.Behavior;
import org.apache.pekko.actor.typed.javadsl.ActorContext;

/**
 * The handles to one incarnation of a {@link MachineActor}, that is, one run from its start or
 * restart until it fails or stops. They are passed to the constructor of a {@link
 * StateMachineAdapter}.
 *
 * @param actor spawns children; use it only in the actor
 * @param host runs tasks in this incarnation
 * @param driver passes commands to the state machine; not usable until the actor adapter has been
 *     constructed
 * @param <C> the state machine's command type
 * @param <M> the state machine's message type
 */
public record Incarnation<C, M>(
    ActorContext<?> actor, Carrier.Host<M> host, MachineActor.Driver<C> driver) {

  /**
   * Returns the behavior of a protocol's actor. Each time the actor starts or restarts, it creates
   * a new {@link MachineShell}, which connects the state machine to the actor.
   *
   * @param messageType the type of the messages that local callers send to the actor
   */
  public static <X, C, M, T, E> Behavior<X> behavior(
      Class<X> messageType,
      ProtocolContext context,
      Function<Incarnation<C, M>, MachineShell<X, C, M, T, E>> newShell) {
    return MachineActor.behavior(messageType, context, newShell);
  }
}
