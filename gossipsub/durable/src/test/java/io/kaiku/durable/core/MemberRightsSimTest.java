package io.kaiku.durable.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.durable.core.group.KeeperPeer;
import io.kaiku.durable.core.rpc.CatalogueReply;
import io.kaiku.durable.core.rpc.CatalogueRequest;
import io.kaiku.durable.core.rpc.DurableMessage;
import io.kaiku.durable.core.rpc.TopicEntry;
import io.kaiku.gossipsub.core.rpc.StreamId;
import io.kaiku.kernel.bytes.Bytes;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

/** Takes the right to a topic from members of a group, whose simulated log ignores the policy. */
class MemberRightsSimTest {
  private final DurableWorld world = DurableWorld.ordered(1, 3);
  private final SimKeeper leader = world.awaitLeader();
  private final SimKeeper follower = world.followers().getFirst();

  @Test
  void aFollowerForwardsNoEventToALeaderWithoutTheRight() {
    List<DurableMessage> sent = new ArrayList<>();
    follower.tamper =
        message -> {
          sent.add(message);
          return message;
        };
    var append =
        new DurableMessage.Append(Bytes.wrap(new byte[StreamId.EPOCH_BYTES]), 0, List.of());
    follower.receive(world.operator().id, append);
    world.run(500);
    assertThat(sent).hasAtLeastOneElementOfType(DurableMessage.Forwarded.class);

    sent.clear();
    follower.denied = List.of(leader.id);
    follower.receive(world.operator().id, append);
    world.run(500);

    assertThat(sent).doesNotHaveAnyElementsOfTypes(DurableMessage.Forwarded.class);
  }

  @Test
  void aTopicIsNotDeletedWhileThatWouldReadmitAMember() {
    TopicEntry entry = world.operator().find(DurableWorld.TOPIC);
    CatalogueRequest deletion = CatalogueRequest.delete(entry.name(), entry.version());
    world.keepers.forEach(keeper -> keeper.denied = List.of(follower.id));

    CatalogueReply reply = world.operator().ask(leader, deletion);

    assertThat(reply.outcome()).isEqualTo(CatalogueReply.Outcome.REFUSED);
    assertThat(reply.text()).contains(follower.id + " may keep orders", "remove that keeper");
    world.operator().moveTo(SimOperator.planOf(List.of(leader, world.followers().getLast()), ""));
    world.operator().perform(deletion);
  }

  @Test
  void aTopicThatNoMemberMayKeepNeitherCausesNorPreventsAHandOver() {
    long term = leader.logFiles.term;
    world.keepers.forEach(keeper -> keeper.denied = world.seeds());
    world.run(3_000);
    SimKeeper settled = world.awaitLeader();
    world.run(20_000);
    // One hand-over can precede the pulses that report the missing right.
    assertThat(world.awaitLeader().logFiles.term).isLessThanOrEqualTo(term + 1);

    settled.command(KeeperPeer.Command.RESIGN);
    world.run(3_000);

    assertThat(world.awaitLeader()).isNotEqualTo(settled);
  }

  @Test
  void aMissingRightDoesNotHideAFailedLog() {
    follower.isLogFull = true;
    String failure = follower.machine().problem().orElseThrow();

    follower.denied = world.seeds();

    assertThat(follower.machine().problem()).contains(failure);
  }
}
