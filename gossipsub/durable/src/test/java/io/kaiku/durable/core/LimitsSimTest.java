package io.kaiku.durable.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.durable.core.client.RequestEvent;
import io.kaiku.durable.core.client.SubscriptionChange.Kind;
import io.kaiku.durable.core.consume.SubscriptionMember;
import io.kaiku.durable.core.rpc.DurableMessage.Leases;
import io.kaiku.durable.core.rpc.Manifest;
import io.kaiku.durable.core.store.StateMap;
import io.kaiku.durable.core.store.TopicStore;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.simkit.DurableHistoryChecker.Verdict;
import org.junit.jupiter.api.Test;

/** Checks what publishers and consumers experience when a topic has reached a limit. */
class LimitsSimTest {
  private static final int MIB = 1 << 20;

  private final DurableWorld world =
      new DurableWorld(
          1, 1, new Manifest.Retention(60_000, Long.MAX_VALUE, false), Manifest.Access.OPEN);
  private final SimKeeper keeper = world.keeper(0);

  @Test
  void aFullStateStopsNeitherConsumersNorExpiryAndCommitsResumeWhenThereIsRoom() {
    SimMember member = world.addMember();
    world.run(2_000);
    keeper.restartAfter(LimitsSimTest::fillState);
    SimPublisher publisher = world.addPublisher();
    world.publishFor(2 * Leases.DURATION_MS).run(1_000);

    assertThat(member.handled).isNotEmpty().hasSize((int) publisher.stored);
    assertThat(keeper.status().report().getSubscriptionsList().getFirst().getLag())
        .isEqualTo(publisher.stored);
    world.runUntil("the events have expired", () -> keeper.status().report().getHeld() == 0);

    keeper.restartAfter(store -> store.put(fillerKey(0), null));
    assertThat(world.settle()).matches(Verdict::isExactlyOnce);
  }

  @Test
  void aConsumerThatCannotCommitEndsWithTheCauseAndItsSubscriptionCanBeDeleted() {
    SimMember member = world.addMember();
    world.run(2_000);
    keeper.restartAfter(LimitsSimTest::fillState);
    world.addPublisher();
    world.publishFor(3_000);

    member.command(new SubscriptionMember.Stop());
    world.run(2_000);

    assertThat(member.failure).contains("no room for further positions");
    assertThat(world.change(Kind.DELETE, 0)).isInstanceOf(RequestEvent.Done.class);
  }

  /** Fills the state to exactly 64 MiB, with entries of a kind that keepers ignore. */
  private static void fillState(TopicStore store) {
    var state = new StateMap();
    state.put(fillerKey(0), Bytes.EMPTY);
    long overhead = state.bytes();
    store.state().forEach(state::put);
    store.put(fillerKey(0), Bytes.wrap(new byte[(int) (MIB - state.bytes())]));
    Bytes filler = Bytes.wrap(new byte[(int) (MIB - overhead)]);
    for (int i = 1; i < 64; i++) {
      store.put(fillerKey(i), filler);
    }
  }

  private static Bytes fillerKey(int index) {
    return Bytes.wrap(new byte[] {Byte.MAX_VALUE, (byte) index});
  }
}
