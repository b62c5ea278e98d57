package io.kaiku.durable.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.durable.core.rpc.CatalogueReply;
import io.kaiku.durable.core.rpc.CatalogueReply.Outcome;
import io.kaiku.durable.core.rpc.CatalogueRequest;
import io.kaiku.durable.core.rpc.DurableMessage.Manage;
import io.kaiku.durable.core.rpc.DurableMessage.Managed;
import io.kaiku.durable.core.rpc.Envelope;
import io.kaiku.durable.core.rpc.GroupPlan;
import io.kaiku.durable.core.rpc.TopicEntry;
import io.kaiku.durable.core.rpc.TopicSpec;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.In;
import io.kaiku.kernel.machine.Machine;
import java.util.List;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/** A process that manages the topics and the group of the keepers. */
final class SimOperator extends SimProcess<SimOperator.Command, Void, Managed> {
  private long lastRequest;
  private @Nullable CatalogueReply reply;

  /** Sends a request to some keepers. */
  record Command(List<PeerId> keepers, long number, CatalogueRequest request) {}

  SimOperator(DurableWorld world) {
    super(world, "eu");
    topic = Envelope.GROUP;
    start();
  }

  @Override
  Machine<Command, Envelope, Void, Managed> create(RandomGenerator random) {
    return (in, nowMs, out) -> {
      if (in instanceof In.Do(Command command)) {
        for (PeerId keeper : command.keepers) {
          out.dial(keeper);
          out.send(keeper, new Envelope(topic, new Manage(1, command.number, command.request)));
        }
      } else if (in instanceof In.Received(PeerId from, Envelope(String name, Managed response))) {
        out.emit(response);
      }
    };
  }

  @Override
  Command startCommand() {
    return new Command(List.of(), 0, CatalogueRequest.status());
  }

  @Override
  void onEvent(Managed response) {
    reply = response.request() == lastRequest ? response.body() : reply;
  }

  /** Sends a request once, without waiting for the reply. */
  void send(SimKeeper keeper, CatalogueRequest request) {
    lastRequest++;
    reply = null;
    command(new Command(List.of(keeper.id), lastRequest, request));
  }

  /** Sends a request once, and returns the reply. Silence counts as unavailable. */
  CatalogueReply ask(SimKeeper keeper, CatalogueRequest request) {
    send(keeper, request);
    return world.net.runUntil(() -> reply != null, 1_000)
        ? reply
        : CatalogueReply.of(Outcome.UNAVAILABLE, "no reply");
  }

  /** Repeats a request at random keepers until it is decided. */
  CatalogueReply ask(CatalogueRequest request) {
    world.runUntil(
        request.kind() + " is decided",
        () -> {
          Outcome outcome = ask(world.any(world.running()), request).outcome();
          return outcome != Outcome.UNAVAILABLE && outcome != Outcome.IN_PROGRESS;
        });
    return reply;
  }

  /** Carries out a request that must succeed, and returns its topics. */
  List<TopicEntry> perform(CatalogueRequest request) {
    assertThat(ask(request)).returns(Outcome.DONE, CatalogueReply::outcome);
    return reply.topics();
  }

  TopicEntry declare(String name, TopicSpec spec) {
    return perform(CatalogueRequest.declare(name, spec)).getFirst();
  }

  TopicEntry find(String name) {
    return perform(CatalogueRequest.find(name)).getFirst();
  }

  /** Lets the first of some keepers found a group of them. */
  void found(List<SimKeeper> keepers) {
    GroupPlan plan = planOf(keepers, "");
    assertThat(ask(keepers.getFirst(), CatalogueRequest.found(plan)))
        .returns(Outcome.DONE, CatalogueReply::outcome);
    await(plan);
  }

  /** Returns the request that gives the group a plan. */
  CatalogueRequest requestFor(GroupPlan plan) {
    return CatalogueRequest.plan(world.awaitLeader().groupStatus().roster().version(), plan);
  }

  void moveTo(GroupPlan plan) {
    world.runUntil("the plan is accepted", () -> ask(requestFor(plan)).outcome() == Outcome.DONE);
    await(plan);
  }

  void await(GroupPlan plan) {
    world.runUntil(
        "the group has reached its plan",
        () ->
            world
                .leader()
                .map(SimKeeper::groupStatus)
                .filter(
                    status -> status.progress().isEmpty() && status.roster().plan().equals(plan))
                .isPresent());
  }

  static GroupPlan planOf(List<SimKeeper> keepers, String preferredDataCentre) {
    return new GroupPlan(DurableWorld.placesOf(keepers), preferredDataCentre);
  }
}
