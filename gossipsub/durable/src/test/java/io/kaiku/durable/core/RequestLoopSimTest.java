package io.kaiku.durable.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.durable.core.client.RequestEvent;
import io.kaiku.durable.core.client.SubscriptionChange;
import io.kaiku.durable.core.consume.Replay;
import io.kaiku.durable.core.manage.Inspection;
import io.kaiku.durable.core.rpc.DurableMessage;
import io.kaiku.durable.core.rpc.DurableMessage.Description;
import io.kaiku.durable.core.rpc.DurableMessage.Refused;
import io.kaiku.durable.core.rpc.EventRef;
import io.kaiku.durable.core.rpc.Refusal;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

class RequestLoopSimTest {
  private final DurableWorld world = DurableWorld.ordered(1, 1);

  @ParameterizedTest
  @EnumSource(names = {"STORE_FAILED", "POLICY_PENDING", "RETIRED"})
  void everyChangeWaitsOutAPassingRefusal(Refusal refusal) {
    refuseForASecond(refusal);
    assertThat(world.change(SubscriptionChange.Kind.OPEN, DurableWorld.BEGINNING))
        .isInstanceOf(RequestEvent.Done.class);

    world.addPublisher().store(1);
    var stored =
        (Replay.Events)
            world.finish(world.startReplay(DurableWorld.TOPIC, DurableWorld.BEGINNING)).stream()
                .filter(Replay.Events.class::isInstance)
                .findFirst()
                .orElseThrow();
    refuseForASecond(refusal);
    assertThat(world.intervene(new EventRef(stored.batch().stream(), 1), List.of())).hasSize(1);
  }

  @Test
  void aStatusWaitsForThePolicy() {
    refuseForASecond(Refusal.POLICY_PENDING);
    var client =
        new SimClient<>(
            world, (config, random) -> new Inspection(config), new Inspection.Request(false));
    world.runUntil("there is a result", () -> !client.events.isEmpty());

    var result = ((RequestEvent.Done<Inspection.Reports>) client.events.getFirst()).result();
    assertThat(result.reports()).hasSize(1);
    assertThat(result.refusals()).isEmpty();
  }

  private void refuseForASecond(Refusal refusal) {
    long untilMs = world.net.nowMs() + 1_000;
    world.keeper(0).tamper =
        message ->
            world.net.nowMs() < untilMs
                    && !(message instanceof Description)
                    && message instanceof DurableMessage.Response response
                ? new Refused(response.client(), 0, refusal)
                : message;
  }
}
