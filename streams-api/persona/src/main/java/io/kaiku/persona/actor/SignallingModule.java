package io.kaiku.persona.actor;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.In;
import io.kaiku.kernel.machine.Machine;
import io.kaiku.node.Slot;
import io.kaiku.node.protocol.Carrier;
import io.kaiku.node.protocol.MachineModule;
import io.kaiku.node.protocol.ProtocolContext;
import io.kaiku.persona.core.ChannelRoute;
import io.kaiku.persona.core.PersonaKeys;
import io.kaiku.persona.core.SignalCommand;
import io.kaiku.persona.core.SignalEvent;
import io.kaiku.persona.core.SignalTimer;
import io.kaiku.persona.core.Signalling;
import io.kaiku.persona.core.SignedOffer;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Semaphore;
import java.util.function.Consumer;
import java.util.function.Predicate;

/** Runs the {@link Signalling} of one persona, as the actor {@code persona}. Thread-safe. */
public final class SignallingModule
    extends MachineModule<SignalCommand, Void, SignalTimer, SignalEvent> {
  /** The number of messages from one channel that may wait in the mailbox. */
  private static final int MAX_QUEUED_MESSAGES = 1_024;

  /** Receives the module's output in its actor, and must not block. */
  public interface Listener {
    /** Handles an event of the state machine. */
    void onEvent(SignalEvent event);

    /**
     * Reports that a new state machine has started, which knows no call and no offer.
     *
     * @param machine reaches it, whereas the actor's {@link Slot} may still refer to its
     *     predecessor
     */
    void onStart(Consumer<SignalCommand> machine);
  }

  private final PersonaKeys keys;
  private final Predicate<PeerId> isContact;
  private final Listener listener;
  private final Map<String, Semaphore> credits = new ConcurrentHashMap<>();

  /** Creates the module; see {@link Signalling} for the first two parameters. */
  public SignallingModule(PersonaKeys keys, Predicate<PeerId> isContact, Listener listener) {
    super("persona", SignalCommand.class, List.of());
    this.keys = keys;
    this.isContact = isContact;
    this.listener = listener;
  }

  /**
   * Passes a message to the actor, and returns false if it was dropped for its size or for
   * overload.
   */
  public boolean deliver(Slot<SignalCommand> actor, ChannelRoute route, Bytes message) {
    if (message.size() > SignedOffer.MAX_BYTES || !creditOf(route).tryAcquire()) {
      return false;
    }
    actor.tell(new SignalCommand.Deliver(route, message.compact()));
    return true;
  }

  private Semaphore creditOf(ChannelRoute route) {
    return credits.computeIfAbsent(route.channel(), name -> new Semaphore(MAX_QUEUED_MESSAGES));
  }

  @Override
  protected Machine<SignalCommand, Void, SignalTimer, SignalEvent> machine(
      ProtocolContext context) {
    var signalling =
        new Signalling(keys, isContact, context.tools().random(), context.tools().clock().nowMs());
    return (in, nowMs, out) -> {
      if (in instanceof In.Do(SignalCommand.Deliver delivery)) {
        creditOf(delivery.route()).release();
      }
      signalling.handle(in, nowMs, out);
    };
  }

  @Override
  protected Carrier<Void> carrier() {
    return new Carrier<>() {};
  }

  @Override
  protected void began(Life<SignalCommand, Void> incarnation) {
    listener.onStart(incarnation.self()::tell);
  }

  @Override
  protected void happened(SignalEvent event, Life<SignalCommand, Void> incarnation) {
    if (event instanceof SignalEvent.Dropped(SignalEvent.Cause cause)) {
      incarnation
          .context()
          .tools()
          .counters()
          .count("dropped." + cause.name().toLowerCase(Locale.ROOT));
    } else {
      listener.onEvent(event);
    }
  }
}
