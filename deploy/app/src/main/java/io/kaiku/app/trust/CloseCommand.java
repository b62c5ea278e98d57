package io.kaiku.app.trust;

import io.kaiku.app.cli.CommandException;
import io.kaiku.app.cli.ExitCode;
import io.kaiku.app.cli.JsonFields;
import io.kaiku.app.cli.OutputOptions;
import io.kaiku.app.cli.TypedOnly;
import io.kaiku.app.peer.CommandFutures;
import io.kaiku.app.peer.PeerOptions;
import io.kaiku.kernel.access.Authorizer;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.streams.Peer;
import io.kaiku.streams.overlay.Overlay;
import io.kaiku.trust.PolicyText;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Collectors;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** Ends the upgrade of an open network, by removing {@code admit anyone} from its policy. */
@Command(
    name = "close",
    description = {
      "Shut out the peers without a ticket, after `kaiku ticket --open-for`.",
      "It names the running peers that still lack one, and then changes nothing."
    },
    footer = {"", "Example: kaiku close"})
public final class CloseCommand implements Callable<Integer> {
  private static final int TIMEOUT_S = 120;

  /** The snapshots, one a second, in which no further member must have reported. */
  private static final int QUIET_SNAPSHOTS = 5;

  @TypedOnly
  @Option(names = "--force", description = "Close the network although peers lack a ticket.")
  private boolean isForced;

  @Mixin private final PeerOptions options = new PeerOptions();
  @Mixin private final OutputOptions outputOptions = new OutputOptions();

  @Override
  public Integer call() {
    try (var network = PolicyClient.join(options)) {
      if (network.requirePolicy().policy().admitsAnyone() && !isForced) {
        requireTickets(network);
      }
      long version =
          network.apply(PolicyText.admitting(network.requirePolicy().policy(), false)).version();
      outputOptions
          .output()
          .event(
              JsonFields.event("closed").put("version", version),
              () -> "the network is closed; its tickets stay valid");
      return ExitCode.OK;
    }
  }

  private static void requireTickets(PolicyClient network) {
    List<Overlay.Member> members = membersOf(network.peer());
    Authorizer authorizer = network.authorizer();
    String lacking =
        members.stream()
            .filter(member -> lacksTicket(authorizer, member))
            .map(
                member ->
                    (member.id() + " " + member.name()).strip()
                        + member.addresses().stream().findFirst().map(" at "::concat).orElse(""))
            .collect(Collectors.joining(", "));
    if (!lacking.isEmpty()) {
      throw new CommandException(
          ExitCode.FAILED,
          "the network stays open, because these peers have no ticket: "
              + lacking
              + "; restart them with one, or shut them out with --force");
    }
  }

  private static boolean lacksTicket(Authorizer authorizer, Overlay.Member member) {
    try {
      PeerId peer = PeerId.parse(member.id());
      return authorizer.serviceOf(peer) == null && !authorizer.isMember(peer);
    } catch (MalformedException e) {
      return false; // A report has named something that is no peer.
    }
  }

  /** The overlay has the peers that report, and all their neighbours. */
  private static List<Overlay.Member> membersOf(Peer peer) {
    var members = new CompletableFuture<List<Overlay.Member>>();
    var mostReporting = new AtomicInteger();
    var quiet = new AtomicInteger();
    var watch =
        peer.overlay()
            .watch(
                overlay -> {
                  int reporting =
                      (int) overlay.peers().stream().filter(Overlay.Member::reports).count();
                  if (mostReporting.getAndAccumulate(reporting, Math::max) < reporting) {
                    quiet.set(0);
                  } else if (quiet.incrementAndGet() == QUIET_SNAPSHOTS) {
                    members.complete(overlay.peers());
                  }
                });
    try (watch) {
      return CommandFutures.await(members, "listing the peers", TIMEOUT_S);
    }
  }
}
