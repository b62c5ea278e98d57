package io.kaiku.gossipsub.actor;

import static io.kaiku.gossipsub.actor.ResultDemand.IGNORED_RESULTS;
import static org.assertj.core.api.Assertions.assertThat;

import com.typesafe.config.ConfigFactory;
import io.kaiku.gossipsub.actor.GossipsubCluster.Node;
import io.kaiku.gossipsub.core.rpc.Batch;
import io.kaiku.harness.Wait;
import io.kaiku.kernel.bytes.Bytes;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class ResultDemandTest {
  private static final Batch.Entry EVENT = new Batch.Entry(Bytes.EMPTY, Bytes.wrap(new byte[8]));

  private long nowMs;
  private final ResultDemand demand = demandWith("");

  private ResultDemand demandWith(String publishSetting) {
    var config =
        ConfigFactory.parseString("publish {" + publishSetting + "}")
            .withFallback(ConfigFactory.defaultReference().getConfig("kaiku.gossipsub"));
    return new ResultDemand(GossipsubSettings.parse(config), () -> nowMs);
  }

  private static boolean isAbsentAfterIgnoring(ResultDemand demand, int results) {
    for (int i = 0; i < results; i++) {
      demand.onIgnored();
    }
    return demand.isAbsent();
  }

  @Test
  void onlyAnUnbrokenRunOfIgnoredResultsEndsTheDemand() {
    assertThat(isAbsentAfterIgnoring(demand, IGNORED_RESULTS - 1)).isFalse();
    demand.onUrgent();
    assertThat(isAbsentAfterIgnoring(demand, IGNORED_RESULTS - 1)).isFalse();
    assertThat(isAbsentAfterIgnoring(demand, 1)).isTrue();
    assertThat(isAbsentAfterIgnoring(demand, 1_000)).isTrue();
  }

  @Test
  void aUsedResultKeepsTheDemandForAMinute() {
    assertThat(isAbsentAfterIgnoring(demand, IGNORED_RESULTS)).isTrue();
    demand.onUsed();
    nowMs += ResultDemand.MEMORY_MS - 1;
    assertThat(isAbsentAfterIgnoring(demand, 1_000)).isFalse();
    nowMs++;
    assertThat(isAbsentAfterIgnoring(demand, IGNORED_RESULTS)).isTrue();
  }

  @ParameterizedTest
  @ValueSource(strings = {"max-waiting = 4", "max-waiting-bytes = 64KiB", "min-ack-timeout = 5ms"})
  void aTightWindowOrTimeoutAlwaysNeedsItsResults(String setting) {
    assertThat(isAbsentAfterIgnoring(demandWith(setting), 1_000)).isFalse();
  }

  @Test
  void deferredResultsArriveWithoutFurtherTrafficAndOtherMessagesEndTheDeferral() {
    try (var peers = new GossipsubCluster()) {
      Node alice = peers.start(1);
      Node bob = peers.start(2);
      bob.pubSub().join("t", CollectingSink.ofOthers());
      alice.pubSub().join("t", null);
      GossipsubCluster.connect(bob.handle(), alice.handle());
      Wait.untilAsserted(() -> assertThat(alice.pubSub().state("t").peers()).hasSize(1));
      BatchPublisher batches = alice.pubSub().batches();
      var codec = new RpcStreamCodec(alice.pubSub(), message -> false);
      Wait.value(batches.publish("t", EVENT, Bytes.EMPTY, 0, false));
      assertThat(isAbsentAfterIgnoring(batches.demand, IGNORED_RESULTS)).isTrue();

      for (int i = 0; i < 20; i++) {
        assertThat(Wait.value(batches.publish("t", EVENT, Bytes.EMPTY, 0, false)).acknowledged())
            .containsExactly(bob.handle().id());
      }
      assertThat(codec.ackIntervalMs()).isEqualTo(ResultDemand.ACK_INTERVAL_MS);

      Wait.value(alice.pubSub().publish("t", EVENT.payload(), 0));
      assertThat(codec.ackIntervalMs()).as("after a plain message").isZero();

      assertThat(isAbsentAfterIgnoring(batches.demand, IGNORED_RESULTS)).isTrue();
      Wait.value(batches.publishAlone("t", EVENT, false).result());
      assertThat(codec.ackIntervalMs()).as("after an event with a result of its own").isZero();
    }
  }
}
