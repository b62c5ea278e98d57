package io.kaiku.streams.internal;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigFactory;
import com.typesafe.config.ConfigParseOptions;
import io.kaiku.node.config.ConfigValues;
import io.kaiku.streams.KaikuException;

/**
 * Applies the defaults that {@code kaiku.node.profile} selects, and those of a device on a link.
 */
final class SettingsProfile {
  private static final String SETTING = "kaiku.node.profile";

  private SettingsProfile() {}

  /** Returns the settings with the profile's value for each key that the user has not set. */
  static Config apply(Config configured) {
    Config all =
        configured.getString("kaiku.link.neighbour").isEmpty()
            ? configured
            : withDefaults(configured, "/kaiku-device.conf");
    return switch (all.getString(SETTING)) {
      case "default" -> all;
      case "small" -> withDefaults(all, "/kaiku-small.conf");
      default ->
          throw new KaikuException.Misconfigured(
              SETTING, "there is no such profile", "use default or small");
    };
  }

  private static Config withDefaults(Config all, String resource) {
    Config profile =
        ConfigFactory.parseResources(
            SettingsProfile.class, resource, ConfigParseOptions.defaults().setAllowMissing(false));
    Config result = all;
    for (var entry : profile.entrySet()) {
      if (ConfigValues.isDefault(all, entry.getKey())) {
        result = result.withValue(entry.getKey(), entry.getValue());
      }
    }
    return result;
  }
}
