package io.kaiku.durable.core;

import static io.kaiku.durable.core.DurableWorld.WEEK;
import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.durable.core.rpc.DurableMessage.Ack;
import io.kaiku.durable.core.rpc.Manifest;
import io.kaiku.durable.core.rpc.Receipt;
import io.kaiku.durable.core.rpc.TopicSpec;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.simkit.DurableHistoryChecker.Event;
import io.kaiku.simkit.DurableHistoryChecker.Verdict;
import io.kaiku.simkit.SimDisk;
import java.util.List;
import java.util.function.UnaryOperator;
import org.junit.jupiter.api.Test;

/** The simulation and its checker must find each of these bugs of an ordered topic. */
class PlantedOrderBugsSimTest {

  @Test
  void anOrderByTheClocksOfThePublishers() {
    var world = EarlierKeeper.start(new DurableWorld(1));
    world.checker.requireTopicOrder();
    for (int i = 0; i < 2; i++) {
      world.keeper(0).clockErrorMs -= 60_000;
      SimPublisher publisher = world.addPublisher();
      publisher.publish("key", "");
      publisher.awaitResults();
    }
    EarlierKeeper.stop(world, 1, List.of());
    world.keeper(0).start();
    world.addMember();

    assertThat(world.settle().reordered()).isEqualTo(1);
    assertThat(world.verdictOfReplay().reordered()).isEqualTo(1);
  }

  @Test
  void forgottenIds() {
    var world =
        new DurableWorld(1).startOrdered(1, new TopicSpec(WEEK, Manifest.Access.OPEN, 0, 0, 0, 0));
    Event first = world.addPublisher().publishWithIdOf(null);
    world.addPublisher().publishWithIdOf(first);
    world.addMember();

    assertThat(world.settle().duplicated()).isEqualTo(1);
    assertThat(world.verdictOfReplay().duplicated()).isEqualTo(1);
  }

  @Test
  void aReceiptWithAnotherOffset() {
    assertThat(
            verdictWith(
                    it -> new Receipt(it.first(), it.offset() + 1, it.timeMs(), it.duplicates()))
                .misplaced())
        .isEqualTo(1);
  }

  @Test
  void aDuplicateThatIsRead() {
    assertThat(
            verdictWith(
                    it -> new Receipt(it.first(), it.offset(), it.timeMs(), Bytes.fromHex("01")))
                .duplicated())
        .isEqualTo(1);
  }

  private static Verdict verdictWith(UnaryOperator<Receipt> bug) {
    var world = DurableWorld.ordered(1, 1);
    world.keeper(0).tamper =
        message ->
            message instanceof Ack ack
                ? new Ack(
                    ack.epoch(),
                    ack.version(),
                    ack.store(),
                    ack.events(),
                    ack.refusal(),
                    ack.receipts().stream().map(bug).toList())
                : message;
    world.addPublisher().store(1);
    return world.verdictOfReplay();
  }

  @Test
  void aRestoredStoreThatContinuesItsStream() {
    var world = DurableWorld.ordered(1, 1);
    SimKeeper keeper = world.keeper(0);
    world.addPublisher().store(1);
    keeper.stop();
    SimDisk backup = keeper.disk.copy();
    keeper.start();
    world.addPublisher().store(1);
    world.assertComplete(keeper);
    keeper.kill();
    keeper.disk = backup;
    keeper.start();
    world.addPublisher().store(1);

    assertThat(world.verdictOfReplay()).returns(1L, Verdict::misplaced).returns(1L, Verdict::lost);
  }
}
