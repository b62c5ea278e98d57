package io.kaiku.gossipsub.actor;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigFactory;
import io.kaiku.gossipsub.core.GossipsubConfig;
import io.kaiku.gossipsub.core.SpecDefaults;
import io.kaiku.gossipsub.core.TopicConfig;
import io.kaiku.gossipsub.core.ordering.OrderingConfig;
import io.kaiku.gossipsub.core.ordering.TestBatches;
import io.kaiku.gossipsub.core.rpc.SignaturePolicy;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class GossipsubSettingsTest {
  private static GossipsubSettings with(String... settings) {
    Config changed = ConfigFactory.parseString(String.join("\n", settings));
    return GossipsubSettings.parse(
        changed.withFallback(ConfigFactory.defaultReference().getConfig("kaiku.gossipsub")));
  }

  @Test
  void theDefaultCacheHoldsFortyFiveSecondsOfSingleEventsInAOneGibibyteHeap() {
    OrderingConfig ordering = GossipsubSettings.load().router().ordering();
    long cacheBytes =
        Math.min(OrderingConfig.DEFAULTS.cacheBytes(), Runtime.getRuntime().maxMemory() / 4);

    assertThat(ordering)
        .isEqualTo(
            new OrderingConfig(
                OrderingConfig.DEFAULTS.retentionMs(),
                cacheBytes,
                OrderingConfig.DEFAULTS.maxStreams()));
    assertThat(45 * 10_000 * TestBatches.costOfOneEvent(128)).isLessThan(240L << 20);
  }

  @Test
  void defaultsMatchTheSpecs() {
    assertThat(with().router()).isEqualTo(SpecDefaults.CONFIG);
    assertThat(with().maxRpcBytes()).isEqualTo(1024 * 1024);
    assertThat(GossipsubSettings.load()).isEqualTo(with());
  }

  @Test
  void everyKeyIsRead() {
    GossipsubConfig router =
        with(
                "mesh { d = 8, d-low = 5, d-high = 9, d-score = 3, d-out = 1 }",
                "gossip { flood-publish = off, d-lazy = 1, factor = 0.5 }",
                "gossip { history-length = 7, history-gossip = 4 }",
                "timing { heartbeat = 700ms, fanout-ttl = 2s, seen-ttl = 3s }",
                "timing { prune-backoff = 5s, unsubscribe-backoff = 4s }",
                "limits { max-pending = 1, max-pending-bytes = 65536, max-cache-bytes = 65537 }",
                "limits { max-seen = 101, peer.max-topics = 3 }",
                "limits { peer.max-topic-bytes = 4, peer.max-ihave-rpcs = 5, peer.max-ids = 6 }",
                "limits.peer.max-retransmissions = 7",
                "topic { signature-policy = strict-no-sign, max-data-bytes = 1000 }")
            .router();
    assertThat(router.mesh()).isEqualTo(new GossipsubConfig.MeshParams(8, 5, 9, 3, 1));
    assertThat(router.gossip())
        .isEqualTo(new GossipsubConfig.GossipParams(false, 1, 0.5, 7, 4, 1_024, 2, true));
    assertThat(router.timing())
        .isEqualTo(new GossipsubConfig.Timing(700, 2_000, 3_000, 5_000, 4_000, 200));
    assertThat(router.limits().peer()).isEqualTo(new GossipsubConfig.PeerLimits(3, 4, 5, 6, 7));
    assertThat(router.limits().maxPending()).isEqualTo(1);
    assertThat(router.limits().maxPendingBytes()).isEqualTo(65_536);
    assertThat(router.limits().maxCacheBytes()).isEqualTo(65_537);
    assertThat(router.limits().maxSeen()).isEqualTo(101);
    assertThat(router.topicDefaults().policy()).isEqualTo(SignaturePolicy.STRICT_NO_SIGN);
    assertThat(router.topicDefaults())
        .isEqualTo(
            TopicConfig.unsigned()
                .withMaxDataBytes(1_000)
                .withMaxPending(8_192)
                .withCompression(false)
                .withScore(router.score().topic()));
  }

  @Test
  void readsValidationAndPublishSettings() {
    GossipsubSettings settings =
        with(
            "validation { verifiers = 3, max-concurrent = 9 }",
            "publish { max-waiting = 7, max-waiting-bytes = 65537, min-ack-timeout = 5s }");
    assertThat(settings)
        .isEqualTo(
            new GossipsubSettings(
                settings.router(),
                settings.maxRpcBytes(),
                settings.rpcCeilingBytes(),
                7,
                false,
                65_537,
                3,
                9,
                List.of(),
                false,
                settings.topic()));
    assertThat(settings.router().timing().minAckTimeoutMs()).isEqualTo(5_000);
    assertThat(with().verifiers()).isBetween(1, 8);
  }

  @ParameterizedTest
  @CsvSource({
    "topic.signature-policy = hop-by-hop, the network is public",
    "topic.message-id = hash, content",
    "score.behaviour.weight = 1, weights <= 0",
    "topic.score.first-deliveries.decay = 2, decay <= 1",
    "direct.0 = /ip4/1.2.3.4/tcp/1, /p2p/",
    "mesh.d = 3, dLow <= d",
    "timing.prune-backoff = 2h, 1 h",
    "topic.signature-policy = lax, strict-no-sign",
    "limits.max-rpc-bytes = 512KiB, raise kaiku.gossipsub.limits.max-rpc-bytes",
    "topic.max-data-bytes = 32MiB, max-pending-bytes",
    "limits.max-rpc-bytes = 1GiB, 64 MiB",
    "validation.verifiers = 65, validation.verifiers",
    "validation.max-concurrent = 0, validation.max-concurrent",
    "publish.max-waiting = 0, max-waiting"
  })
  void rejectsInvalidValues(String setting, String expectedMessage) {
    assertThatThrownBy(() -> with(setting))
        .isInstanceOf(IllegalArgumentException.class)
        .hasMessageContaining(expectedMessage);
  }
}
