package io.kaiku.durable.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.durable.core.client.SubscriptionChange;
import io.kaiku.durable.core.consume.SubscriptionMember;
import io.kaiku.durable.core.rpc.CatalogueRequest;
import io.kaiku.durable.core.rpc.Definition;
import io.kaiku.durable.core.rpc.DurableMessage.Define;
import io.kaiku.durable.core.rpc.DurableMessage.Heartbeat;
import io.kaiku.durable.core.rpc.DurableMessage.Leases;
import io.kaiku.durable.core.rpc.OriginFilter;
import io.kaiku.kernel.queue.QueuePolicy;
import io.kaiku.simkit.DurableHistoryChecker.Verdict;
import io.kaiku.simkit.SeedRunner;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** A rolling deployment in which a subscription gains a subject. */
class SubjectChangeSimTest {

  @Test
  void noEventOfTheNewSubjectIsSkippedOnceTheFirstNewReplicaIsReady() {
    SeedRunner.each(2, SubjectChangeSimTest::deploy);
  }

  @Test
  @Tag("long")
  void noEventOfTheNewSubjectIsSkippedInFurtherDeployments() {
    SeedRunner.each(6, SubjectChangeSimTest::deploy);
  }

  @Test
  void aMemberOfAnEarlierReleaseEndsInsteadOfSkippingTheNewSubject() {
    var world = new DurableWorld(1, 1);
    SimPublisher publisher = world.addPublisher();
    SimMember earlier = addMember(world, "placed");
    earlier.tamper =
        message ->
            message instanceof Heartbeat beat
                ? new Heartbeat(
                    beat.client(),
                    beat.request(),
                    beat.name(),
                    beat.generation(),
                    beat.available(),
                    beat.reading(),
                    beat.claims(),
                    beat.offsets(),
                    beat.role(),
                    beat.failures(),
                    beat.load(),
                    0)
                : message;
    publish(world, publisher, "placed");
    assertThat(world.settle()).matches(Verdict::isExactlyOnce);

    SimMember added = addMember(world, "paid", "placed");
    world.runUntil("the new replica is ready", () -> added.ready);
    publish(world, publisher, "paid", "placed");

    assertThat(earlier.failure).contains("has changed its subjects");
    assertThat(world.settle()).matches(Verdict::isExactlyOnce);
  }

  @Test
  void aMemberFailsIfTheKeepersIgnoreItsFurtherSubject() {
    var world = new DurableWorld(1, 3).run(Leases.DURATION_MS);
    SimMember first = addMember(world, "placed");
    world.runUntil("it is ready", () -> first.ready);

    SimMember added = addMember(world, "paid", "placed");
    added.tamper =
        message ->
            message instanceof Define(long client, long request, Definition changed)
                ? new Define(
                    client, request, changed.with(changed.subjects(), Definition.Options.NONE))
                : message;
    world.runUntil("it has ended", () -> !added.failure.isEmpty());

    assertThat(added.failure).contains("upgrade them");
    assertThat(first.failure).isEmpty();
  }

  @Test
  void aFollowerDoesNotBringItsSubscriptionIntoANewTopicOfTheSameName() {
    var world = DurableWorld.ordered(1, 1);
    world.change(SubscriptionChange.Kind.OPEN, DurableWorld.BEGINNING);
    SimMember follower =
        world.addMember(
            member ->
                member.options =
                    new SubscriptionMember.Options(
                        "billing",
                        List.of(),
                        subject -> true,
                        stored -> subject -> true,
                        DurableWorld.BEGINNING,
                        new QueuePolicy(4, 1, 100),
                        "",
                        OriginFilter.UNSTATED,
                        true));
    world.runUntil("it is ready", () -> follower.ready);

    long version = world.operator().find(DurableWorld.TOPIC).version();
    world.operator().perform(CatalogueRequest.delete(DurableWorld.TOPIC, version));
    world.operator().declare(DurableWorld.TOPIC, DurableWorld.SPEC);
    world.run(30_000);

    assertThat(world.keeper(0).status().report().getSubscriptionsList()).isEmpty();
    assertThat(follower.failure).contains("has been deleted");
  }

  private static void deploy(long seed) {
    var world = new DurableWorld(seed, seed % 2 == 0 ? 1 : 3).run(Leases.DURATION_MS);
    SimPublisher publisher = world.addPublisher();
    SimMember first = addMember(world, "placed");
    SimMember second = addMember(world, "placed");
    publish(world, publisher, "placed");
    world.run(world.random.nextInt(2) * 10_000L); // The members may be quiescent.

    SimMember added = addMember(world, "paid", "placed");
    world.runUntil("the new replica is ready", () -> added.ready);
    publish(world, publisher, "paid", "placed");
    assertThat(List.of(first.failure, second.failure)).containsOnly("");
    first.stop();
    first.start();
    publish(world, publisher, "paid", "placed");
    addMember(world, "paid", "placed");
    first.stop();
    second.stop();

    assertThat(world.settle()).matches(Verdict::isExactlyOnce);
    assertThat(world.members).allMatch(member -> member.deadLetters.isEmpty());
  }

  private static void publish(DurableWorld world, SimPublisher publisher, String... subjects) {
    for (int i = 0; i < 100; i++) {
      publisher.publish("k" + i % 30, subjects[world.random.nextInt(subjects.length)]);
      world.run(world.random.nextInt(40));
    }
  }

  private static SimMember addMember(DurableWorld world, String... subjects) {
    return world.addMember(
        member ->
            member.options =
                new SubscriptionMember.Options(
                    "billing",
                    List.of(subjects),
                    List.of(subjects)::contains,
                    stored -> stored::contains,
                    DurableWorld.BEGINNING,
                    new QueuePolicy(4, 1, 100),
                    "",
                    OriginFilter.UNSTATED,
                    false));
  }
}
