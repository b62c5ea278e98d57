package io.kaiku.streams.internal;

import static org.assertj.core.api.Assertions.assertThat;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigFactory;
import io.kaiku.streams.Peer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

class DeprecatedSettingsTest {
  private final List<String> warnings = new ArrayList<>();

  @Test
  void aRenamedSettingSetsItsSuccessor() {
    Config settings = translate("kaiku.streams.publish.max-wait = 3s");

    assertThat(settings.getDuration("kaiku.streams.publish.max-block"))
        .isEqualTo(Duration.ofSeconds(3));
    assertThat(warnings)
        .containsExactly(
            "kaiku.streams.publish.max-wait is deprecated and is applied as"
                + " kaiku.streams.publish.max-block; set that instead");
  }

  @Test
  void anExplicitSuccessorWinsEvenWithItsDefaultValue() {
    Config settings = translate("kaiku.peers.network = old, kaiku.node.network = \"\"");

    assertThat(settings.getString("kaiku.node.network")).isEmpty();
    assertThat(warnings).singleElement().asString().contains("overridden by kaiku.node.network");
  }

  @Test
  void aSettingWithoutASuccessorIsDroppedWithAWarning() {
    assertThat(translate("kaiku.peers.forget = 1m").hasPath("kaiku.peers.forget")).isFalse();
    assertThat(warnings).singleElement().asString().contains("kaiku.peers.forget", "no effect");
  }

  @Test
  void prefixRulesBecomeTheLimitsPerAddress() {
    Config prefix =
        translate(
                """
                kaiku.swarm.limits.prefix {
                  ip4 = [
                    { length = 24, connections = 90, per-second = 9, burst = 9 }
                    { length = 32, connections = 5, per-second = 0.5, burst = 9 }
                  ]
                  networks += { prefix = "10.0.0.0/8", connections = 100 }
                }
                """)
            .getConfig("kaiku.swarm.limits.prefix");

    assertThat(prefix.getInt("connections")).isEqualTo(5);
    assertThat(prefix.getDouble("per-second")).isEqualTo(0.5);
    assertThat(prefix.getStringList("free"))
        .containsExactly("127.0.0.0/8", "::1/128", "10.0.0.0/8");
  }

  @Test
  void theDefaultsHaveNoDeprecatedSetting() {
    assertThat(translate("")).isEqualTo(ConfigFactory.load());
    assertThat(warnings).isEmpty();
  }

  @Test
  void aPeerUsesTheTranslatedValueAlsoAfterAReload() {
    try (Peer peer =
        Peer.builder().config("kaiku.peers.network = shop").listen("/memory/0").startBlocking()) {
      assertThat(peer.reload()).isEmpty();
      assertThat(peer.settings()).containsEntry("kaiku.node.network", "\"shop\"");
    }
  }

  private Config translate(String settings) {
    Config all = ConfigFactory.parseString(settings).withFallback(ConfigFactory.load()).resolve();
    return DeprecatedSettings.translate(all, warnings::add);
  }
}
