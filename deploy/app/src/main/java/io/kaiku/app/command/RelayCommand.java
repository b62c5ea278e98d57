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

/** Runs a node with the circuit relay v2 service enabled. */
@Command(
    name = "relay",
    description =
        "Run a circuit relay, through which peers behind NATs connect and coordinate hole punching."
            + " Listens on TCP and QUIC port 4001 by default.",
    footer = {"", "Example: kaiku relay --key relay.key --network-key network.key --unlimited"})
public final class RelayCommand extends NodeCommand {
  @Option(
      names = "--unlimited",
      description =
          "Remove the duration and data limits of circuits and accept thousands of reservations;"
              + " meant for private networks (default: 2 minutes and 128 KiB per circuit, 128"
              + " reservations, 8 per IP address).")
  private boolean unlimited;

  @Option(
      names = "--trusted-peer",
      paramLabel = "PEERID",
      arity = "1..*",
      description = "Exempt the circuits of these peers from the limits.")
  private List<String> trusted = new ArrayList<>();

  @Override
  PeerBuilder peer(PeerOptions peerOptions) {
    Map<String, Object> serve = new HashMap<>();
    if (unlimited) {
      serve.putAll(
          Map.of(
              "max-duration",
              0,
              "max-bytes",
              0,
              "max-reservations",
              4_096,
              "max-reservations-per-ip",
              4_096,
              "max-circuits-per-peer",
              256));
    }
    if (!trusted.isEmpty()) {
      serve.put("trusted", trusted);
    }
    return peerOptions
        .builder(peerOptions.wildcardAddresses(4001))
        .relay(true)
        .config(ConfigFactory.parseMap(serve).atPath("kaiku.relay.serve"));
  }
}
