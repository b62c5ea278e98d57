package io.kaiku.node.protocol;

import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.Machine;
import java.util.List;
import org.apache.pekko.actor.typed.ActorRef;
import org.apache.pekko.actor.typed.Behavior;
import org.jspecify.annotations.Nullable;

/**
 * The base class for a protocol that consists of a {@link Machine} and a {@link Carrier}. Messages
 * sent to the module's actor are passed to the state machine as commands.
 *
 * {@snippet :
 * public final class CensusModule extends MachineModule<Count, Message, Void, Counted> {
 *   public CensusModule() {
 *     super("census", Count.class, List.of("/example/census/1.0.0"));
 *   }
 *
 *   protected Census machine(ProtocolContext context) {
 *     return new Census(context.localPeer());
 *   }
 *
 *   protected Carrier<Message> carrier() {
 *     return new Requests<>(BOUNDS, List.of(new CensusProtocol()));
 *   }
 *
 *   protected void happened(Counted event, Life<Count, Message> incarnation) {
 *     System.out.println(event.peers() + " peers");
 *   }
 * }
 * }
 *
 * <p>The factory methods and callbacks run in the module's actor and must not block. If the state
 * machine or a callback throws, the actor is restarted with a new state machine and a new carrier,
 * and the new state machine receives {@code PeerUp} for each connected peer that supports the
 * protocol. The fields of the module survive a restart.
 *
 * @param <C> the state machine's command type
 * @param <M> the state machine's message type
 * @param <T> the state machine's timer type
 * @param <E> the state machine's event type
 */
public abstract class MachineModule<C, M, T, E> implements ProtocolModule<C> {

  private final String name;
  private final Class<C> commandType;
  private final List<String> protocols;

  /**
   * Creates a module.
   *
   * @param name see {@link ProtocolModule#name}
   * @param commandType the type of the state machine's commands
   * @param protocols the protocol ids in order of preference; the state machine receives {@code
   *     PeerUp} with the first one that the remote peer supports
   */
  protected MachineModule(String name, Class<C> commandType, List<String> protocols) {
    this.name = name;
    this.commandType = commandType;
    this.protocols = List.copyOf(protocols);
  }

  /** Creates the state machine. Called each time the actor starts or restarts. */
  protected abstract Machine<C, M, T, E> machine(ProtocolContext context);

  /**
   * Creates the carrier for the state machine's messages. Called each time the actor starts or
   * restarts.
   */
  protected abstract Carrier<M> carrier();

  /** Handles an event that the state machine has emitted. */
  protected abstract void happened(E event, Life<C, M> incarnation);

  /**
   * The handles to one incarnation of the module's actor, that is, one run from its start or
   * restart until it fails or stops.
   *
   * @param context gives access to the local peer's identity, swarm, peerstore, clock and counters
   * @param self the module's actor, which accepts commands from any thread
   * @param children the child actors of this incarnation, at most 1,024
   * @param shared the carrier through which child actors send messages to remote peers
   */
  public record Life<C, M>(
      ProtocolContext context, ActorRef<C> self, Children children, Carrier.Shared<M> shared) {}

  /**
   * Returns a command for the state machine, or null for none. Called once after the start, and
   * after each change of the local peer's addresses or protocols.
   */
  protected @Nullable C whenSelfChanges(ProtocolContext context) {
    return null;
  }

  /**
   * Returns a command for the state machine, or null for none. Called when a peer that is already
   * up gets an additional connection, which can mean that the peer has restarted and lost its
   * state.
   */
  protected @Nullable C whenConnectedAgain(PeerId peer) {
    return null;
  }

  /**
   * Returns whether the protocol ids are advertised to remote peers. The default is true; a module
   * that is only a client returns false.
   */
  protected boolean isServed() {
    return true;
  }

  /**
   * Returns whether the state machine receives {@code PeerUp} for every connected peer, not only
   * for those known to support the protocol. The default is false.
   */
  protected boolean isForAll() {
    return false;
  }

  /**
   * Returns whether the state machine ignores peers that are connected only through a relay. The
   * default is false.
   */
  protected boolean isForDirect() {
    return false;
  }

  /**
   * Initializes the module each time its actor starts or restarts. Called after the carrier has
   * started.
   */
  protected void began(Life<C, M> incarnation) {}

  @Override
  public final String name() {
    return name;
  }

  @Override
  public final List<String> protocols() {
    return isServed() ? protocols : List.of();
  }

  @Override
  public final Behavior<C> behavior(ProtocolContext context) {
    return Incarnation.<C, C, M, T, E>behavior(commandType, context, ActorAdapter::new);
  }

  private final class ActorAdapter extends StateMachineAdapter<C, M, T, E> {
    private final Carrier<M> carrier = MachineModule.this.carrier();
    private final Life<C, M> life;

    ActorAdapter(Incarnation<C, M> incarnation) {
      super(incarnation);
      ActorRef<C> self = incarnation.actor().getSelf().unsafeUpcast();
      life = new Life<>(context, self, children(), new Carrier.Shared<>(carrier, host()));
      onSelfChanged(() -> commandIfPresent(whenSelfChanges(context)));
      onStart(() -> began(life));
    }

    @Override
    public Machine<C, M, T, E> machine() {
      return MachineModule.this.machine(context);
    }

    @Override
    public Carrier<M> carrier() {
      return carrier;
    }

    @Override
    public List<String> protocols() {
      return protocols;
    }

    @Override
    public boolean isForAll() {
      return MachineModule.this.isForAll();
    }

    @Override
    public boolean isForDirect() {
      return MachineModule.this.isForDirect();
    }

    @Override
    public void connectedAgain(PeerId peer) {
      commandIfPresent(whenConnectedAgain(peer));
    }

    @Override
    public void emitted(E event) {
      happened(event, life);
    }

    private void commandIfPresent(@Nullable C command) {
      if (command != null) {
        command(command);
      }
    }
  }
}
