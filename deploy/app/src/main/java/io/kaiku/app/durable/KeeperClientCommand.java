package io.kaiku.app.durable;

import io.kaiku.app.cli.CommandException;
import io.kaiku.app.cli.ExitCode;
import io.kaiku.app.cli.Output;
import io.kaiku.app.cli.OutputOptions;
import io.kaiku.app.cli.StdoutPipe;
import io.kaiku.app.peer.CommandFutures;
import io.kaiku.app.peer.CommandPeer;
import io.kaiku.app.peer.LogFormat;
import io.kaiku.app.peer.PeerOptions;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.streams.bus.DurableTopic;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.EventLog;
import io.kaiku.streams.bus.Table;
import io.kaiku.streams.codec.Codec;
import java.util.Objects;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** A command that starts a peer to send requests to the keepers of one topic. */
public abstract class KeeperClientCommand implements Callable<Integer> {
  private static final long SEED_TIMEOUT_S = 30;

  @Parameters(index = "0", paramLabel = "TOPIC", description = "The durable topic or table.")
  private String name = "";

  @Spec private @Nullable CommandSpec spec;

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
      String topic = LogFormat.topicOf(name);
      bus = EventBus.of(live.peer());
      var durable = bus.topic(topic, Codec.bytes()).durable();
      if (options.hasSeeds()) {
        var unused =
            CommandFutures.await(
                live.peer().seeded(), "dialing the seeds", live.dialTimeoutS(SEED_TIMEOUT_S));
      }
      int exitCode = run(durable, output);
      StdoutPipe.requireWritten(output);
      return exitCode;
    }
  }

  /** Throws a usage error before the peer starts. */
  void validate() {}

  /** Sends the requests, and returns the exit code. */
  abstract int run(DurableTopic<Bytes> topic, Output output);

  /** Returns the named topic as a table, while the command runs. */
  final Table<Bytes> table() {
    return bus().table(name, Codec.bytes());
  }

  final EventBus bus() {
    return Objects.requireNonNull(bus);
  }

  final NextCommand next(Output output) {
    return new NextCommand(Objects.requireNonNull(spec), output);
  }

  /** Returns whether the user has named the dead letters of a topic, as {@code TOPIC.dead}. */
  final boolean isDeadLetters() {
    return LogFormat.isDeadLetters(name);
  }

  /** Returns the log that the user has named: the topic, or its dead letters. */
  final EventLog<?> log(DurableTopic<Bytes> topic) {
    return isDeadLetters() ? topic.deadLetters() : topic;
  }
}
