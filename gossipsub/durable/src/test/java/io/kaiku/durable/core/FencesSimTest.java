package io.kaiku.durable.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.durable.core.rpc.Fence;
import io.kaiku.durable.core.rpc.TableRules;
import java.util.Map;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** A table remembers the highest fencing tokens, whatever happens to its keepers. */
class FencesSimTest {
  @ParameterizedTest
  @ValueSource(ints = {1, 3})
  void aLowerTokenIsRefusedAfterCleaningAndPowerLoss(int keepers) {
    DurableWorld world =
        new DurableWorld(1).startOrdered(keepers, DurableWorld.SPEC.asTable(TableRules.PLAIN));
    var user = new SimTableUser(world, "eu", new SimTableUser.History());
    user.valueBytes = 6_000;
    assertThat(applies(user, new Fence(1, 5).toString())).isTrue();
    user.write(
        "any",
        true,
        false,
        Map.of(
            Fence.HEADER,
            new Fence(1, 6).toString(),
            TableRules.CONDITION_HEADER,
            TableRules.NEVER));
    assertThat(applies(user, new Fence(1, 5).toString())).isFalse();

    for (int i = 0; i < 200; i++) {
      user.put("hot");
      world.run(100);
    }
    world.keepers.forEach(SimKeeper::cutPower);
    world.keepers.forEach(SimKeeper::start);

    assertThat(applies(user, new Fence(1, 5).toString())).isFalse();
    assertThat(applies(user, "no fence")).isFalse();
    assertThat(applies(user, new Fence(2, 5).toString())).isTrue();
    assertThat(applies(user, new Fence(1, 6).toString())).isTrue();
  }

  private static boolean applies(SimTableUser user, String fence) {
    SimTableUser.Write write = user.write("key", false, false, Map.of(Fence.HEADER, fence));
    assertThat(user.await()).isTrue();
    return write.version != null;
  }
}
