package io.kaiku.streams.internal;

import static org.assertj.core.api.Assertions.assertThat;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigFactory;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class DurationSettingsTest {
  private static Config load(String key, String value) {
    return new ReloadableSettings(List.of(ConfigFactory.parseString(key + " = " + value)))
        .initial();
  }

  @ParameterizedTest
  @CsvSource({
    "kaiku.durable.topic.max-age, 2w, P14D",
    "kaiku.durable.topics.\"shop.orders\".max-age, 1h30m, PT90M",
    "kaiku.streams.publish.max-block, PT5S, PT5S",
    "kaiku.gossipsub.ordering.retention, 5 min, PT5M"
  })
  void aSettingTakesTheDurationsOfTheCommandLine(String key, String value, Duration expected) {
    assertThat(load(key, value).getDuration(key)).isEqualTo(expected);
  }

  @ParameterizedTest
  @CsvSource({
    "kaiku.node.network, 2w",
    "kaiku.uplink.window, 1M",
    "kaiku.durable.topic.max-age, 3d",
    "shop.max-age, 2w"
  })
  void otherValuesStayAsTheyAre(String key, String value) {
    assertThat(load(key, value).getString(key)).isEqualTo(value);
  }
}
