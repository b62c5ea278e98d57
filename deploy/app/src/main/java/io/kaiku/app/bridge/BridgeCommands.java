package io.kaiku.app.bridge;

import io.kaiku.app.cli.CommandProvider;
import java.util.Map;

/** Provides {@code kaiku bridge}. */
public final class BridgeCommands implements CommandProvider {
  @Override
  public Map<String, Class<?>> commands() {
    return Map.of("bridge", BridgeCommand.class);
  }
}
