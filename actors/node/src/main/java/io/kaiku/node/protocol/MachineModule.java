package io.kaiku.node.protocol;

import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.Machine;
import java.util.List;
import org.apache.pekko.actor.typed.ActorRef;
import org.apache.pekko.actor.typed.Behavior;
import org.apache.pekko.actor.typed.javadsl.ActorContext;
import org.jspecify.annotations.Nullable;

/**
 * A protocol that is little more than its machine: what tells it from others is here to be
 * overridden, and the machine's commands are what its actor is told.
 *
 * @param <C> the machine's commands
 * @param <M> the machine's messages
 * @param <T> the machine's timers
 * @param <E> the machine's events
 */
public abstract class MachineModule<C, M, T, E> implements ProtocolModule<C> {
  private static final int MAX_CHILDREN = 1_024;

  private final String name;
  private final Class<C> commands;
  private final List<String> protocols;

  /**
   * Names it.
   *
   * @param name of the actor and of its metrics
   * @param protocols from most to least wanted; by the first that it speaks a peer is up for the
   *     machine
   */
  protected MachineModule(String name, Class<C> commands, List<String> protocols) {
    this.name = name;
    this.commands = commands;
    this.protocols = List.copyOf(protocols);
  }

  /** A machine for a new incarnation of the actor. */
  protected abstract Machine<C, M, T, E> machine(ProtocolContext context);

  /** What carries its messages, for a new incarnation of the actor. */
  protected abstract Carrier<M> carrier();

  /** The machine tells something; called in the actor. */
  protected abstract void happened(E event, Life<C, M> life);

  /**
   * One incarnation of the actor, as its module sees it.
   *
   * @param context what it may touch
   * @param self where commands go, from any thread
   * @param children of this incarnation
   * @param shared by which they ask and send
   */
  public record Life<C, M>(
      ProtocolContext context, ActorRef<C> self, Children children, Carrier.Shared<M> shared) {}

  /**
   * What the machine is told when it begins, and whenever we have changed: our addresses, or the
   * protocols that we speak.
   */
  protected @Nullable C whenSelfChanges(ProtocolContext context) {
    return null;
  }

  /**
   * What the machine is told when a peer that is up has a further connection: it may have begun
   * anew, unnoticed.
   */
  protected @Nullable C whenConnectedAgain(PeerId peer) {
    return null;
  }

  /** Whether remote peers may use its protocols; else only we do. */
  protected boolean isServed() {
    return true;
  }

  /** Whether every connected peer is up for the machine, whatever it is known to speak. */
  protected boolean isForAll() {
    return false;
  }

  /** Whether peers that only relays lead to are not up for the machine. */
  protected boolean isForDirect() {
    return false;
  }

  /** An incarnation begins; called in the actor. */
  protected void began(Life<C, M> life) {}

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
    return MachineActor.<C, C, M, T, E>create(
        commands, context, (actor, driver) -> new Shell(actor, context, driver));
  }

  private final class Shell implements MachineShell<C, C, M, T, E> {
    private final ActorContext<?> actor;
    private final ProtocolContext context;
    private final MachineActor.Driver<C> driver;
    private final Carrier<M> carrier = MachineModule.this.carrier();

    @SuppressWarnings("NullAway.Init") // started comes first
    private Life<C, M> life;

    @SuppressWarnings("NullAway.Init") // started comes first
    private Registration changes;

    Shell(ActorContext<?> actor, ProtocolContext context, MachineActor.Driver<C> driver) {
      this.actor = actor;
      this.context = context;
      this.driver = driver;
    }

    @Override
    public void started(Carrier.Host<M> host) {
      ActorRef<C> self = actor.getSelf().unsafeUpcast();
      Children children = new Children(actor, MAX_CHILDREN);
      life = new Life<>(context, self, children, new Carrier.Shared<>(carrier, host));
      Runnable tell =
          () -> {
            C change = whenSelfChanges(context);
            if (change != null) {
              driver.command(change);
            }
          };
      changes = context.self().onChange(() -> host.step(tell));
      host.step(tell);
      began(life);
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
      C command = whenConnectedAgain(peer);
      if (command != null) {
        driver.command(command);
      }
    }

    @Override
    public void asked(C command) {
      driver.command(command);
    }

    @Override
    public void emitted(E event) {
      happened(event, life);
    }

    @Override
    public void violated(PeerId peer, MalformedException what) {
      context.tools().counters().count("malformed");
      context.tools().log().note(name + ".malformed", peer, what::getMessage);
    }

    @Override
    public void stopped() {
      changes.close();
    }
  }
}
