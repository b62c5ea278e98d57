package io.kaiku.queue.actor;

import io.kaiku.node.PeerHandle;
import io.kaiku.node.protocol.Incarnation;
import io.kaiku.node.protocol.MachineShell;
import io.kaiku.node.protocol.ProtocolContext;
import io.kaiku.node.protocol.ProtocolModule;
import io.kaiku.node.protocol.Registration;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Function;
import org.apache.pekko.actor.typed.Behavior;
import org.apache.pekko.actor.typed.SupervisorStrategy;
import org.apache.pekko.actor.typed.javadsl.ActorContext;
import org.apache.pekko.actor.typed.javadsl.Behaviors;

/**
 * Supervises one actor for each queue group that a peer is a member of. The members are kept here,
 * so a restarted parent starts them again. Thread-safe.
 */
public final class QueueGroupModule implements ProtocolModule<QueueGroupModule.Command> {
  private static final Duration MIN_BACKOFF = Duration.ofMillis(100);
  private static final Duration MAX_BACKOFF = Duration.ofSeconds(10);

  private final Set<Member> members = ConcurrentHashMap.newKeySet();
  private final AtomicLong spawned = new AtomicLong();

  /** A message to the parent actor. */
  public sealed interface Command {}

  private record SpawnMissing() implements Command {}

  private record Ended(Member member) implements Command {}

  @FunctionalInterface
  private interface Member {
    Behavior<?> behavior(ProtocolContext context);
  }

  /**
   * Starts the actor of a member. An actor that stops is replaced until the registration is closed.
   */
  public <C, M, T, E> Registration start(
      PeerHandle peer,
      Class<C> commandType,
      Function<Incarnation<C, M>, MachineShell<C, C, M, T, E>> newShell) {
    Member member =
        context ->
            Behaviors.supervise(Incarnation.behavior(commandType, context, newShell))
                .onFailure(SupervisorStrategy.restartWithBackoff(MIN_BACKOFF, MAX_BACKOFF, 0.2));
    members.add(member);
    peer.protocol(this).tell(new SpawnMissing());
    return () -> members.remove(member);
  }

  @Override
  public String name() {
    return "queue_groups";
  }

  @Override
  public List<String> protocols() {
    return List.of();
  }

  @Override
  public Behavior<Command> behavior(ProtocolContext context) {
    return Behaviors.setup(
        actor -> {
          Set<Member> running = new HashSet<>();
          spawnMissing(actor, context, running);
          return Behaviors.withTimers(
              timers ->
                  Behaviors.receiveMessage(
                      command -> {
                        switch (command) {
                          case SpawnMissing() -> spawnMissing(actor, context, running);
                          case Ended(Member member) -> {
                            running.remove(member);
                            timers.startSingleTimer(member, new SpawnMissing(), MIN_BACKOFF);
                          }
                        }
                        return Behaviors.same();
                      }));
        });
  }

  private void spawnMissing(
      ActorContext<Command> actor, ProtocolContext context, Set<Member> running) {
    for (Member member : members) {
      if (running.add(member)) {
        actor.watchWith(
            actor.spawn(member.behavior(context), "member-" + spawned.incrementAndGet()),
            new Ended(member));
      }
    }
  }
}
