package io.kaiku.discovery.standby.actor;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigValueType;
import io.kaiku.discovery.standby.core.StandbyConfig;
import io.kaiku.discovery.standby.core.StandbyRole;
import java.util.Arrays;
import java.util.List;

/** Parses the settings below {@code kaiku.standby}. */
public final class StandbySettings {
  private StandbySettings() {}

  /**
   * Parses the section. The result has no roles unless the peer is a standby.
   *
   * @throws IllegalArgumentException if a value is invalid
   */
  public static StandbyConfig parse(Config standby) {
    // A system property or an environment variable can only be a string.
    List<String> names =
        standby.getValue("roles").valueType() == ConfigValueType.STRING
            ? List.of(standby.getString("roles").split(","))
            : standby.getStringList("roles");
    List<StandbyRole> roles = names.stream().map(StandbySettings::role).distinct().toList();
    boolean isEnabled = standby.getBoolean("enabled");
    if (isEnabled && roles.isEmpty()) {
      throw new IllegalArgumentException(
          "kaiku.standby.roles is empty: list relay, dht or seed, or turn kaiku.standby.enabled"
              + " off");
    }
    return new StandbyConfig(
        isEnabled ? roles : List.of(),
        standby.getInt("min-servers"),
        standby.getInt("replacements"),
        standby.getDuration("takeover-after").toMillis(),
        standby.getDuration("step-down-after").toMillis(),
        standby.getDuration("drain-time").toMillis());
  }

  private static StandbyRole role(String name) {
    return Arrays.stream(StandbyRole.values())
        .filter(role -> role.key().equalsIgnoreCase(name.strip()))
        .findFirst()
        .orElseThrow(
            () ->
                new IllegalArgumentException(
                    "kaiku.standby.roles must list relay, dht or seed, not \"" + name + "\""));
  }
}
