package io.kaiku.gossipsub.core;

import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.gossipsub.core.GossipsubConfig.GossipParams;
import io.kaiku.gossipsub.core.GossipsubConfig.MeshParams;
import io.kaiku.gossipsub.core.GossipsubConfig.PeerLimits;
import io.kaiku.gossipsub.core.GossipsubConfig.RouterLimits;
import io.kaiku.gossipsub.core.GossipsubConfig.Timing;
import io.kaiku.gossipsub.core.ScoreParams.Thresholds;
import java.util.stream.Stream;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;

class GossipsubConfigTest {
  static Stream<Arguments> invalid() {
    return Stream.of(
        invalid("dLow <= d", () -> new MeshParams(3, 4, 12, 2, 1)),
        invalid("d <= dHigh", () -> new MeshParams(13, 4, 12, 2, 1)),
        invalid("dOut < dLow", () -> new MeshParams(6, 2, 12, 4, 2)),
        invalid("dOut <= d / 2", () -> new MeshParams(6, 5, 12, 4, 4)),
        invalid("dScore <= d", () -> new MeshParams(6, 4, 12, 7, 2)),
        invalid("dHigh <= 1000", () -> new MeshParams(6, 4, 1_001, 4, 2)),
        invalid("0 <= dLazy", () -> new GossipParams(true, -1, 0.25, 5, 3, 1_024, 2, true)),
        invalid("factor <= 1", () -> new GossipParams(true, 6, 1.25, 5, 3, 1_024, 2, true)),
        invalid("0 <= factor", () -> new GossipParams(true, 6, Double.NaN, 5, 3, 1_024, 2, true)),
        invalid(
            "historyGossip <= historyLength",
            () -> new GossipParams(true, 6, 0.25, 3, 5, 1_024, 2, true)),
        invalid("1 <= historyGossip", () -> new GossipParams(true, 6, 0.25, 3, 0, 1_024, 2, true)),
        invalid("1 <= heartbeatMs", () -> new Timing(0, 1, 1, 1_000, 1_000, 200)),
        invalid("fanoutTtlMs", () -> new Timing(1_000, 999, 120_000, 60_000, 10_000, 200)),
        invalid("seenTtlMs", () -> new Timing(1_000, 60_000, 999, 60_000, 10_000, 200)),
        invalid("<= 1 h", () -> new Timing(1_000, 60_000, 120_000, 3_600_001, 10_000, 200)),
        invalid(
            "unsubscribeBackoffMs <=",
            () -> new Timing(1_000, 60_000, 120_000, 5_000, 10_000, 200)),
        invalid("1 s <=", () -> new Timing(1_000, 60_000, 120_000, 60_000, 999, 200)),
        invalid("maxPending", () -> pending(0, 1 << 20)),
        invalid("64 KiB <= maxPendingBytes", () -> pending(1, 65_535)),
        invalid("maxTopics", () -> new PeerLimits(0, 512, 10, 5_000, 3)),
        invalid("maxTopicBytes <= 4096", () -> new PeerLimits(100, 4_097, 10, 5_000, 3)),
        invalid("maxIhaveRpcs", () -> new PeerLimits(10_000, 512, 0, 5_000, 3)),
        invalid("maxIds", () -> new PeerLimits(10_000, 512, 10, 0, 3)),
        invalid("maxRetransmissions", () -> new PeerLimits(10_000, 512, 10, 5_000, 0)),
        invalid("maxDataBytes", () -> TopicConfig.signed().withMaxDataBytes(0)),
        invalid("gossip <= 0", () -> new Thresholds(1, 0, 0, 0, 0)),
        invalid("graylist <= publish", () -> new Thresholds(-1, -2, -1, 0, 0)));
  }

  private static RouterLimits pending(int messages, long bytes) {
    return new RouterLimits(SpecDefaults.PEER, messages, bytes, 64L << 20, 200_000, 32L << 20);
  }

  private static Arguments invalid(String rule, ThrowingCallable construction) {
    return Arguments.of(rule, construction);
  }

  @ParameterizedTest(name = "{0}")
  @MethodSource("invalid")
  void rejectsValuesThatTheSpecsForbid(String rule, ThrowingCallable construction) {
    assertThatThrownBy(construction)
        .isInstanceOf(IllegalArgumentException.class)
        .hasMessageContaining(rule);
  }
}
