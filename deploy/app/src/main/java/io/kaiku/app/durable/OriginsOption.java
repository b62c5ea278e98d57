package io.kaiku.app.durable;

import io.kaiku.streams.bus.Origins;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;

/** The option that states the origins of a subscription. */
public final class OriginsOption {
  @Option(
      names = "--origins",
      paramLabel = "all|own|SITE",
      description =
          "The sites whose events the subscription handles. A new subscription of a replicated"
              + " topic needs this.")
  private @Nullable String text;

  public Optional<Origins> get() {
    return Optional.ofNullable(text).map(Origins::parse);
  }
}
