package io.kaiku.app.trust;

import com.typesafe.config.ConfigFactory;
import io.kaiku.app.cli.CommandException;
import io.kaiku.app.cli.ExitCode;
import io.kaiku.app.cli.Logging;
import io.kaiku.app.peer.CommandFutures;
import io.kaiku.app.peer.CommandPeer;
import io.kaiku.app.peer.PeerOptions;
import io.kaiku.kernel.access.Authorizer;
import io.kaiku.kernel.access.Policy;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.error.Causes;
import io.kaiku.kernel.error.UnusableFileException;
import io.kaiku.streams.Peer;
import io.kaiku.streams.PeerBuilder;
import io.kaiku.trust.NetworkDirectory;
import io.kaiku.trust.TrustModule;
import io.kaiku.trust.core.SignedPolicy;
import io.kaiku.trust.core.TrustExchange;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Optional;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;

/** A peer that joins a network to read or replace its policy. */
final class PolicyClient implements AutoCloseable {
  private static final long TIMEOUT_S = 30;

  private final CommandPeer live;
  private final TrustModule module;

  private PolicyClient(CommandPeer live, TrustModule module) {
    this.live = live;
    this.module = module;
  }

  /** Returns once a seed has admitted the peer, and has thereby given it the policy. */
  static PolicyClient join(PeerOptions options) {
    if (!options.administer().hasSeeds()) {
      throw new CommandException(
          ExitCode.USAGE, "specify a peer of the network, such as --seed 127.0.0.1:4001");
    }
    return join(options.builder());
  }

  static PolicyClient join(PeerBuilder builder) {
    Logging.setLevel("io.kaiku.access", "error"); // The commands report a missing policy.
    CommandPeer live = CommandPeer.start(builder);
    try {
      TrustModule module =
          live.peer().runtime().trust().orElseThrow(PolicyClient::missingCertificate);
      var unused =
          CommandFutures.await(
              live.peer().seeded(), "dialing the seeds", live.dialTimeoutS(TIMEOUT_S));
      return new PolicyClient(live, module);
    } catch (RuntimeException e) {
      live.close();
      throw e;
    }
  }

  static CommandException missingCertificate() {
    return new CommandException(
        ExitCode.USAGE,
        "this needs a certificate, such as --service-certificates pki/admin, or a ticket of `kaiku"
            + " ticket admin`");
  }

  /** Returns the home directory in which this user founds networks. */
  static Optional<Path> home() {
    return NetworkDirectory.home(ConfigFactory.load().getConfig("kaiku.trust"));
  }

  Peer peer() {
    return live.peer();
  }

  Authorizer authorizer() {
    return module.trust().authorizer();
  }

  Optional<SignedPolicy> policy() {
    return module.trust().policy();
  }

  SignedPolicy requirePolicy() {
    return policy()
        .orElseThrow(
            () ->
                new CommandException(
                    ExitCode.FAILED,
                    "the network has no policy, so it denies everything; apply one with `kaiku"
                        + " policy apply`"));
  }

  /** Signs a policy, and returns once another peer has put it into effect. */
  SignedPolicy apply(Policy policy) {
    BlockingQueue<TrustExchange.Event> events = new LinkedBlockingQueue<>();
    module.addListener(events::add);
    try {
      SignedPolicy signed = module.trust().apply(policy);
      long endNanos = System.nanoTime() + TimeUnit.SECONDS.toNanos(TIMEOUT_S);
      while (true) {
        switch (events.poll(endNanos - System.nanoTime(), TimeUnit.NANOSECONDS)) {
          case TrustExchange.Reported reported when reported.version() == signed.version() -> {
            rememberForTickets(signed);
            return signed;
          }
          case TrustExchange.Reported reported when reported.version() > signed.version() ->
              throw failure("a later policy has been applied at the same time, and is in effect");
          case TrustExchange.Declined declined ->
              throw failure(declined.by() + " refuses the policy: " + declined.reason());
          case null ->
              throw failure("no peer has confirmed the policy; check with `kaiku policy show`");
          default -> {}
        }
      }
    } catch (MalformedException e) {
      throw new CommandException(ExitCode.FAILED, String.valueOf(e.getMessage()), e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new CommandException(ExitCode.FAILED, "the command was interrupted", e);
    }
  }

  private static void rememberForTickets(SignedPolicy policy) {
    NetworkDirectory own =
        home().flatMap(home -> NetworkDirectory.find(home, policy.network())).orElse(null);
    try {
      if (own != null) {
        own.remember(policy);
      }
    } catch (IOException | UnusableFileException e) {
      throw new CommandException(
          ExitCode.FAILED,
          "the policy is in effect, but new tickets will have the previous one: "
              + Causes.describe(e),
          e);
    }
  }

  private static CommandException failure(String message) {
    return new CommandException(ExitCode.FAILED, message);
  }

  @Override
  public void close() {
    live.close();
  }
}
