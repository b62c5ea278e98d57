package io.kaiku.app.durable;

import io.kaiku.app.cli.CommandException;
import io.kaiku.app.cli.ExitCode;
import io.kaiku.app.cli.Output;
import io.kaiku.app.cli.OutputOptions;
import io.kaiku.app.cli.StdoutPipe;
import io.kaiku.app.peer.CommandFutures;
import io.kaiku.app.peer.CommandPeer;
import io.kaiku.app.peer.PeerOptions;
import io.kaiku.streams.bus.EventBus;
import java.util.Objects;
import java.util.concurrent.Callable;
import java.util.function.ToIntFunction;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Mixin;

/** A command that starts a peer to send requests to keepers. */
public abstract class BusCommand implements Callable<Integer> {
  private static final long SEED_TIMEOUT_S = 30;

  @Mixin(name = NextCommand.PEER_OPTIONS)
  private final PeerOptions options = PeerOptions.ofAdministrator();

  @Mixin private final OutputOptions outputOptions = new OutputOptions();

  private @Nullable EventBus bus;

  /** Throws a usage error if the options lead to no other peer, and not to Kafka. */
  public static void requireSeed(PeerOptions options) {
    if (!options.canFindDurableTopics()) {
      throw new CommandException(
          ExitCode.USAGE,
          "specify a keeper, or another peer of its network, with --seed, such as --seed"
              + " 127.0.0.1:4001");
    }
  }

  @Override
  public final Integer call() {
    validate();
    requireSeed(options);
    var output = outputOptions.output();
    try (var live = CommandPeer.start(options.builder())) {
      if (output.isJson()) {
        live.announce(output, true);
      }
      bus = EventBus.of(live.peer());
      ToIntFunction<Output> requests = prepare();
      if (options.hasSeeds()) {
        var unused =
            CommandFutures.await(
                live.peer().seeded(), "dialing the seeds", live.dialTimeoutS(SEED_TIMEOUT_S));
      }
      int exitCode = requests.applyAsInt(output);
      StdoutPipe.requireWritten(output);
      return exitCode;
    }
  }

  /** Throws a usage error before the peer starts. */
  void validate() {}

  /** Runs before the seeds are dialed. Its result sends the requests, and returns the exit code. */
  abstract ToIntFunction<Output> prepare();

  final EventBus bus() {
    return Objects.requireNonNull(bus);
  }
}
