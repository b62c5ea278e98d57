package io.kaiku.persona.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.simkit.SeedRunner;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Calls on a channel that stores its messages. */
class StoredChannelSimTest {
  private static final long WAIT_MS = 1_200_000;
  private static final ChannelRoute STORED =
      new ChannelRoute("durable/calls", 2_000, Optional.empty(), WAIT_MS);

  private static CallSimulation simulation(long seed) {
    var simulation = new CallSimulation(seed);
    simulation.route = STORED;
    return simulation;
  }

  private static void comeOnline(CallSimulation simulation, CallSimulation.Member member) {
    simulation.delays = message -> List.of(50L);
    member.restart();
    member.tell(new SignalCommand.Backlog(STORED, List.copyOf(simulation.published)));
    simulation.run(10_000);
  }

  @Test
  void aLateCalleeAnswersOnceWhateverItsRestartsAndTheReplays() {
    SeedRunner.each(
        10,
        seed -> {
          CallSimulation simulation = simulation(seed);
          var caller = simulation.add();
          var callee = simulation.add(simulation.random.nextLong(-20_000, 20_000));
          simulation.delays = message -> List.of();
          Bytes call = caller.call(callee);
          simulation.run(simulation.random.nextLong(1_000, WAIT_MS - 20_000));
          Bytes request = simulation.published.getFirst();

          comeOnline(simulation, callee);
          assertThat(caller.isEstablished(call)).isTrue();
          int published = simulation.published.size();
          comeOnline(simulation, callee);
          callee.deliver(request);
          simulation.run(10_000);

          assertThat(callee.events(SignalEvent.Requested.class)).hasSize(1);
          assertThat(simulation.published).hasSize(published);
          simulation.assertNoStateRemains();
        });
  }

  @Test
  void moreWaitingCallsThanCanBeSetUpAtOnceAreAllAnswered() {
    CallSimulation simulation = simulation(1);
    var caller = simulation.add();
    var callee = simulation.add();
    simulation.delays = message -> List.of();
    List<Bytes> calls = Stream.generate(() -> caller.call(callee)).limit(20).toList();
    simulation.run(60_000);

    comeOnline(simulation, callee);

    assertThat(calls).allMatch(caller::isEstablished);
    simulation.assertNoStateRemains();
  }

  @Test
  void aRequestWhoseCallerHasGivenUpIsNotAnswered() {
    CallSimulation simulation = simulation(1);
    var caller = simulation.add();
    var callee = simulation.add();
    simulation.delays = message -> List.of();
    Bytes call = caller.call(callee);
    simulation.run(WAIT_MS - 1);
    assertThat(caller.events(SignalEvent.Failed.class)).isEmpty();
    simulation.run(60_000);

    comeOnline(simulation, callee);

    assertThat(caller.events)
        .contains(new SignalEvent.Failed(call, SignalEvent.Failure.UNANSWERED));
    assertThat(callee.events(SignalEvent.Requested.class)).isEmpty();
  }
}
