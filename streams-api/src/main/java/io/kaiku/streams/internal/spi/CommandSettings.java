package io.kaiku.streams.internal.spi;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigFactory;
import io.kaiku.node.config.ConfigValues;
import io.kaiku.streams.internal.TypedSettings;

/** Lets the command read its own section of the settings as a peer reads the others. */
public final class CommandSettings {
  private CommandSettings() {}

  /** Loads the settings of this process, and passes them through {@link TypedSettings}. */
  public static Config load() {
    return TypedSettings.clean(
        ConfigFactory.load(), ConfigValues.defaults(CommandSettings.class.getClassLoader()));
  }
}
