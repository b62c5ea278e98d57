package io.kaiku.node.config;

import static org.assertj.core.api.Assertions.assertThat;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigFactory;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Isolated;

/** All checks of what a user has typed look only at these settings. */
@Isolated
class ChangedSettingsTest {
  @Test
  void defaultsAndOtherSectionsAreLeftOut() {
    assertThat(changed("kaiku.node.profile = default, shop.name = a, kaiku.node.name = null"))
        .isEmpty();
    assertThat(changed("kaiku { node.profile = small, topics.\"a.b\".c = [1], node.listen.0 = x }"))
        .containsExactly("kaiku.node.listen.0", "kaiku.node.profile", "kaiku.topics.\"a.b\".c");
  }

  @Test
  void aSystemPropertyIsNoDefault() {
    System.setProperty("kaiku.node.profile", "small");
    try {
      ConfigFactory.invalidateCaches();

      assertThat(changed("")).containsExactly("kaiku.node.profile");
    } finally {
      System.clearProperty("kaiku.node.profile");
      ConfigFactory.invalidateCaches();
    }
  }

  private Set<String> changed(String text) {
    Config all = ConfigFactory.parseString(text).withFallback(ConfigFactory.load());
    return ConfigValues.changed(all, ConfigValues.defaults(getClass().getClassLoader())).keySet();
  }
}
