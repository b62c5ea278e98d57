package io.kaiku.app.trust;

import io.kaiku.app.cli.CommandException;
import io.kaiku.app.cli.ExitCode;
import io.kaiku.app.cli.JsonFields;
import io.kaiku.app.cli.Output;
import io.kaiku.app.cli.OutputOptions;
import io.kaiku.app.cli.TimeConverter;
import io.kaiku.app.cli.TypedOnly;
import io.kaiku.kernel.access.Policy;
import io.kaiku.kernel.access.ServiceNames;
import io.kaiku.kernel.error.Causes;
import io.kaiku.kernel.error.UnusableFileException;
import io.kaiku.streams.Peer;
import io.kaiku.streams.PeerBuilder;
import io.kaiku.trust.NetworkDirectory;
import io.kaiku.trust.PolicyText;
import io.kaiku.trust.core.TicketText;
import java.io.IOException;
import java.math.BigInteger;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.ScopeType;

/** The {@code kaiku ticket} commands, which found a network and admit and expel its services. */
@Command(
    name = "ticket",
    description = {
      "Print a ticket, with which a service joins a closed network.",
      "The network is in ~/.kaiku. Give a peer its ticket in KAIKU_TICKET."
    },
    footer = {
      "",
      "Examples: export KAIKU_TICKET=$(kaiku ticket keeper --seed eu-1:4001)",
      "          kaiku ticket billing > billing.ticket",
      "          kaiku ticket revoke billing"
    })
public final class TicketCommand implements Callable<Integer> {
  private static final int MAX_NETWORK_BYTES = 64;
  private static final int MAX_OPEN_DAYS = 366;
  private static final int MIN_SERIAL_DIGITS = 8;

  @Parameters(
      arity = "0..1",
      paramLabel = "SERVICE",
      description =
          "The name of the service (default: member). The names keeper, border and admin have the"
              + " rights of those roles.")
  private String service = ServiceNames.DEFAULT;

  @Option(
      names = "--network",
      paramLabel = "NAME",
      scope = ScopeType.INHERIT,
      description =
          "The network, if this user has founded several, such as staging and production.")
  private String network = "";

  @Option(
      names = "--seed",
      paramLabel = "ADDR",
      split = ",",
      scope = ScopeType.INHERIT,
      description =
          "A peer to dial, as a multiaddr or host:port. It can be repeated (default: those of the"
              + " previous ticket, or else port 4001 of this machine).")
  private List<String> seeds = new ArrayList<>();

  @TypedOnly
  @Option(
      names = "--open-for",
      paramLabel = "DAYS",
      converter = TimeConverter.Days.class,
      description =
          "For the upgrade of an open network: also admit peers without a ticket, until `kaiku"
              + " close`. A peer that starts after this time does so only if its neighbours still"
              + " do.")
  private @Nullable Duration openFor;

  private interface Action {
    void run() throws IOException;
  }

  @Override
  public Integer call() {
    if (!ServiceNames.isValid(service)) {
      throw usage("the name of the service is invalid: " + ServiceNames.SYNTAX);
    }
    if (network.getBytes(StandardCharsets.UTF_8).length > MAX_NETWORK_BYTES) {
      throw usage("--network can have at most " + MAX_NETWORK_BYTES + " bytes");
    }
    if (seeds.size() > TicketText.MAX_SEEDS
        || seeds.stream()
            .anyMatch(
                seed -> seed.getBytes(StandardCharsets.UTF_8).length > TicketText.MAX_SEED_BYTES)) {
      throw usage(
          "a ticket can have "
              + TicketText.MAX_SEEDS
              + " seeds of "
              + TicketText.MAX_SEED_BYTES
              + " bytes each");
    }
    if (openFor != null && (openFor.toSeconds() < 1 || openFor.toDays() > MAX_OPEN_DAYS)) {
      throw usage("--open-for must be between one second and " + MAX_OPEN_DAYS + " days");
    }
    var unused = Peer.builder().seeds(seeds.toArray(String[]::new)); // It checks the addresses.
    return run(this::issue);
  }

  private void issue() throws IOException {
    boolean isNew =
        NetworkDirectory.find(home(), network).filter(NetworkDirectory::hasIssuedTickets).isEmpty();
    var directory = NetworkDirectory.findOrCreate(home(), network);
    if (openFor != null) {
      directory.openUntil(Instant.now().plus(openFor));
    }
    List<String> chosen = seeds.isEmpty() ? directory.seeds() : seeds;
    String ticket = directory.issue(service, chosen);
    if (!seeds.isEmpty()) {
      directory.setSeeds(seeds);
    }
    if (isNew) {
      System.err.println(
          "the network in " + directory.path() + " now admits other hosts; back that directory up");
    }
    if (directory.policy().policy().admitsAnyone()) {
      System.err.println("peers without a ticket can still join, until you run `kaiku close`");
    }
    System.err.println(
        "a secret ticket for " + service + ", with the seeds " + String.join(", ", chosen));
    System.out.println(ticket);
  }

  @Command(name = "list", description = "List the tickets that this machine has issued.")
  int list(@Mixin OutputOptions outputOptions) {
    return run(
        () -> {
          NetworkDirectory directory = existing();
          Policy policy = directory.policy().policy();
          for (NetworkDirectory.Issued ticket : directory.tickets()) {
            print(ticket, isRevoked(ticket, policy), outputOptions.output());
          }
        });
  }

  @Command(
      name = "revoke",
      description = "Shut the holders of a ticket out of the running network.")
  int revoke(
      @Parameters(
              paramLabel = "TICKET",
              description =
                  "The first eight or more digits of its serial number, or the name of a service"
                      + " that has one ticket.")
          String name,
      @Option(
              names = "--network-key",
              paramLabel = "FILE",
              description = "The pre-shared key, if the network also has one.")
          @Nullable Path networkKey,
      @Mixin OutputOptions outputOptions) {
    return run(
        () -> {
          NetworkDirectory directory = existing();
          NetworkDirectory.Issued ticket = select(directory, name);
          PeerBuilder administrator =
              Peer.builder()
                  .listen()
                  .ticket(directory.ownTicket(NetworkDirectory.ADMINISTRATOR))
                  .seeds((seeds.isEmpty() ? directory.seeds() : seeds).toArray(String[]::new));
          if (networkKey != null) {
            administrator.networkKeyFile(networkKey);
          }
          try (var client = PolicyClient.join(administrator)) {
            Policy current = client.requirePolicy().policy();
            var unused =
                client.apply(
                    isRevoked(ticket, current)
                        ? current
                        : PolicyText.revoking(current, List.of("certificate " + ticket.serial())));
            if (current.admitsAnyone()) {
              System.err.println("its holders can join without it, until you run `kaiku close`");
            }
          }
          print(ticket, true, outputOptions.output());
        });
  }

  private static NetworkDirectory.Issued select(NetworkDirectory directory, String name)
      throws IOException {
    Policy policy = directory.policy().policy();
    List<NetworkDirectory.Issued> matches =
        directory.tickets().stream()
            .filter(
                ticket ->
                    ticket.service().equals(name)
                        ? !isRevoked(ticket, policy)
                        : name.length() >= MIN_SERIAL_DIGITS
                            && ticket.serial().regionMatches(true, 0, name, 0, name.length()))
            .toList();
    if (matches.size() != 1) {
      // The argument is not repeated, because it may be a ticket.
      throw usage(
          (matches.isEmpty() ? "no ticket in use has" : matches.size() + " tickets have")
              + " that service or serial number; give a serial number of `kaiku ticket list`");
    }
    return matches.getFirst();
  }

  private static boolean isRevoked(NetworkDirectory.Issued ticket, Policy policy) {
    return policy.revokes(new BigInteger(ticket.serial(), 16)) || policy.revokes(ticket.service());
  }

  private static void print(NetworkDirectory.Issued ticket, boolean isRevoked, Output output) {
    output.event(
        JsonFields.event("ticket")
            .put("serial", ticket.serial())
            .put("service", ticket.service())
            .put("issued", ticket.time())
            .put("revoked", isRevoked),
        () ->
            ticket.serial()
                + "  "
                + ticket.time()
                + "  "
                + ticket.service()
                + (isRevoked ? "  revoked" : ""));
  }

  private NetworkDirectory existing() {
    return NetworkDirectory.find(home(), network)
        .orElseThrow(
            () ->
                usage(
                    "this user has founded no such network; run the command where `kaiku ticket`"
                        + " has run, with the same --network"));
  }

  private static Path home() {
    return PolicyClient.home()
        .orElseThrow(() -> usage("this user has no home directory for the network; set HOME"));
  }

  private static int run(Action action) {
    try {
      action.run();
      return ExitCode.OK;
    } catch (UnusableFileException e) {
      throw new CommandException(ExitCode.FAILED, e.problem() + "; " + e.remedy(), e);
    } catch (IllegalArgumentException e) {
      throw new CommandException(ExitCode.USAGE, String.valueOf(e.getMessage()), e);
    } catch (IOException e) {
      throw new CommandException(
          ExitCode.FAILED,
          "cannot use " + home().resolve(NetworkDirectory.NAME) + ": " + Causes.reason(e),
          e);
    }
  }

  private static CommandException usage(String message) {
    return new CommandException(ExitCode.USAGE, message);
  }
}
