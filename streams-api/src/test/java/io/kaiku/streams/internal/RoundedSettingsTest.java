package io.kaiku.streams.internal;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.typesafe.config.ConfigFactory;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.Peer;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class RoundedSettingsTest {
  @Test
  void everySettingWithANumberRejectsAFractionThatItWouldDrop() {
    List<String> keys =
        ConfigFactory.defaultReference().withOnlyPath("kaiku").entrySet().stream()
            .filter(entry -> entry.getValue().unwrapped().toString().matches("-?[\\d.]+ ?\\p{L}*"))
            .map(Map.Entry::getKey)
            .filter(
                key ->
                    !key.matches(
                        ".*\\.score\\.(?!.*(activation|window|period|retain)).*|.*\\.(factor|per-second)"))
            .toList();

    assertThat(keys).hasSizeGreaterThan(150);
    assertThat(reportOf(String.join(" = 0.5\n", keys) + " = 0.5")).contains(keys);
  }

  @ParameterizedTest
  @CsvSource({
    "durable.topics.\"a.b\".max-bytes = 0.5, less than one byte",
    "durable.topic.max-bytes = 1e99, too large",
    "durable.topics.a.copies = 2.9, whole number",
    "durable.topics.a.deduplication-window = PT0.0005S, less than 1ms",
    "streams.topics.a.max-data-bytes = NaN, not a size",
    "dht.instances.a.k = 7d, not a number",
    "swarm.limits.system.connections.total = 0.5, whole number",
    "gossipsub.gossip.factor = NaN, not a number"
  })
  void theReportHasTheLineAndTheCause(String setting, String cause) {
    assertThat(reportOf("\nkaiku." + setting)).contains("String: 2", cause);
  }

  @Test
  void exactValuesAreAccepted() {
    assertThat(
            reportOf(
                "kaiku { durable.topic { max-bytes = 1.1GiB, copies = 2.0, max-age = 1.5w },"
                    + " streams.topics.a.score.weight = 0.5, gossipsub.gossip.factor = 0.5, dht.k ="
                    + " 2e1 }"))
        .isEmpty();
  }

  @ParameterizedTest
  @ValueSource(strings = {"max-duration = 500ms", "max-duration = 120", "max-bytes = 0.5"})
  void aSmallLimitOfARelayDoesNotBecomeNone(String setting) {
    assertThatThrownBy(
            () ->
                Peer.builder()
                    .listen()
                    .config("kaiku.relay.serve." + setting)
                    .startBlocking()
                    .close())
        .isInstanceOf(KaikuException.Misconfigured.class)
        .hasMessageContaining(setting.substring(0, setting.indexOf(' ')));
  }

  /** Returns why the settings are rejected, or an empty string. */
  private static String reportOf(String settings) {
    try {
      var unused = new ReloadableSettings(List.of(ConfigFactory.parseString(settings)));
      return "";
    } catch (KaikuException.Misconfigured e) {
      return String.valueOf(e.getMessage());
    }
  }
}
