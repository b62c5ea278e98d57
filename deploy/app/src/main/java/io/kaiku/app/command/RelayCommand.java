package io.kaiku.app.command;

import com.typesafe.config.ConfigFactory;
import io.kaiku.app.peer.PeerOptions;
import io.kaiku.streams.PeerBuilder;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** A node that is a relay. */
@Command(
    name = "relay",
    description =
        "Run a relay, through which peers behind NATs meet and punch holes; on port 4001 of TCP and"
            + " QUIC unless told.",
    footer = {"", "Example: kaiku relay --key relay.key --network-key network.key --unlimited"})
public final class RelayCommand extends NodeCommand {
  @Option(
      names = "--unlimited",
      description =
          "Limit neither time nor bytes of circuits, and take thousands of peers: for a network of"
              + " your own (default: 2 minutes and 128 KiB, 128 peers, 8 of one address).")
  private boolean unlimited;

  @Option(
      names = "--trust",
      paramLabel = "PEERID",
      arity = "1..*",
      description = "Do not limit the circuits of these peers.")
  private List<String> trusted = new ArrayList<>();

  @Override
  PeerBuilder peer(PeerOptions given) {
    Map<String, Object> serve = new HashMap<>();
    if (unlimited) {
      serve.putAll(
          Map.of(
              "max-duration",
              0,
              "max-bytes",
              0,
              "reservations",
              4_096,
              "reservations-per-address",
              4_096,
              "circuits-per-peer",
              256));
    }
    if (!trusted.isEmpty()) {
      serve.put("trusted", trusted);
    }
    return given
        .peer(given.everywhere(4001))
        .relay(true)
        .config(ConfigFactory.parseMap(serve).atPath("kaiku.relay.serve"));
  }
}
