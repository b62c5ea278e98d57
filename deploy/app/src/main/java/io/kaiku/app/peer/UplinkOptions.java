package io.kaiku.app.peer;

import io.kaiku.streams.PeerBuilder;
import java.util.ArrayList;
import java.util.List;
import picocli.CommandLine.Option;

/** The option that makes a peer publish through an uplink. */
public final class UplinkOptions {
  @Option(
      names = "--uplink",
      paramLabel = "ADDR",
      arity = "1..*",
      parameterConsumer = AddressListConsumer.class,
      description =
          "Send each event once to the first of these uplink servers, which publishes it; the"
              + " others are standbys. The peer then cannot subscribe.")
  private List<String> relays = new ArrayList<>();

  /** Returns whether {@code --uplink} is given. */
  public boolean isSet() {
    return !relays.isEmpty();
  }

  /** Applies the option to a builder, and returns that. */
  public PeerBuilder configure(PeerBuilder builder) {
    return isSet() ? builder.uplink(relays.toArray(String[]::new)) : builder;
  }
}
