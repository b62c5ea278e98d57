package io.kaiku.app.command;

import io.kaiku.app.cli.ExitCode;
import io.kaiku.app.cli.JsonFields;
import io.kaiku.app.cli.OutputOptions;
import io.kaiku.app.peer.CommandFutures;
import io.kaiku.app.peer.CommandPeer;
import io.kaiku.app.peer.PeerOptions;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.streams.Identification;
import io.kaiku.trust.core.Credential;
import java.util.Locale;
import java.util.Optional;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Parameters;

/** Runs the identify protocol against a peer and prints the response. */
@Command(
    name = "identify",
    description = "Print a peer's agent version, addresses and protocols (/ipfs/id/1.0.0).",
    footer = {"", "Example: kaiku identify eu-1.example.org:4001"})
public final class IdentifyCommand implements Callable<Integer> {
  private static final long TIMEOUT_S = 15;

  @Parameters(paramLabel = "ADDR", description = "The remote peer, as a multiaddr or host:port.")
  private String address = "";

  @Mixin private final PeerOptions options = new PeerOptions();
  @Mixin private final OutputOptions outputOptions = new OutputOptions();

  @Override
  public Integer call() {
    var target = CommandPeer.checkAddress(address);
    var output = outputOptions.output();
    try (var live = CommandPeer.start(options.builder())) {
      if (output.isJson()) {
        live.announce(output, true);
      }
      var remote = live.connect(target);
      var identification =
          CommandFutures.await(live.peer().identify(remote), "identify", TIMEOUT_S);
      Optional<Credential> credential =
          live.peer().runtime().trust().flatMap(module -> module.trust().credentialOf(remote));
      output.event(
          fields(identification)
              .put("service", credential.map(Credential::service).orElse(null))
              .put("certificate", credential.map(IdentifyCommand::serialOf).orElse(null)),
          () -> text(identification, credential));
      return ExitCode.OK;
    }
  }

  private static JsonFields fields(Identification identification) {
    return JsonFields.event("identify")
        .put("peerId", identification.peer().toString())
        .put("agentVersion", identification.agentVersion())
        .put("protocolVersion", identification.protocolVersion())
        .put("protocols", identification.protocols())
        .put("addresses", identification.addresses().stream().map(Multiaddr::toString).toList())
        .put(
            "observedAddress",
            identification.observed().address().map(Multiaddr::toString).orElse(null))
        .put("signedRecord", identification.observed().signedRecord());
  }

  private static String serialOf(Credential credential) {
    return credential.serial().toString(16).toUpperCase(Locale.ROOT);
  }

  private static String text(Identification identification, Optional<Credential> credential) {
    var lines = new StringBuilder();
    line(lines, "peer", identification.peer().toString());
    credential.ifPresent(
        shown -> {
          line(lines, "service", shown.service());
          line(lines, "certificate", serialOf(shown));
        });
    line(lines, "agent", identification.agentVersion());
    line(lines, "version", identification.protocolVersion());
    line(lines, "record", identification.observed().signedRecord() ? "signed" : "none");
    line(
        lines, "observed", identification.observed().address().map(Multiaddr::toString).orElse(""));
    identification.addresses().forEach(address -> line(lines, "listens on", address.toString()));
    identification.protocols().forEach(protocol -> line(lines, "protocol", protocol));
    return lines.toString().stripTrailing();
  }

  private static void line(StringBuilder lines, String name, String value) {
    lines.append(String.format(Locale.ROOT, "%-12s%s%n", name, value.isEmpty() ? "(none)" : value));
  }
}
