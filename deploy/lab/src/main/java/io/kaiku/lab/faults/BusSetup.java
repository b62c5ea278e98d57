package io.kaiku.lab.faults;

import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.EventBusBuilder;
import java.nio.file.Path;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The parameters of a bus, which a test passes to a {@link Workload}.
 *
 * @param listen its address, or an empty string for that of the settings
 * @param data its data directory; without one, it has a new key at each start
 * @param settings further settings, in HOCON
 */
public record BusSetup(
    String dataCentre, String listen, List<String> seeds, @Nullable Path data, String settings) {
  /** Returns a builder with these parameters. */
  public EventBusBuilder builder() {
    EventBusBuilder builder = EventBus.builder().dataCentre(dataCentre).config(settings);
    if (!listen.isEmpty()) {
      builder = builder.listen(listen);
    }
    if (!seeds.isEmpty()) {
      builder = builder.seeds(seeds.toArray(String[]::new));
    }
    return data == null ? builder : builder.dataFolder(data);
  }

  /** Starts the bus. */
  public EventBus start() {
    return builder().startBlocking();
  }
}
