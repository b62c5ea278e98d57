package io.kaiku.app.durable;

import io.kaiku.app.cli.Output;
import io.kaiku.app.peer.LogFormat;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.streams.bus.DurableTopic;
import io.kaiku.streams.bus.EventLog;
import io.kaiku.streams.bus.Table;
import io.kaiku.streams.codec.Codec;
import java.util.Objects;
import java.util.function.ToIntFunction;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** A command that starts a peer to send requests to the keepers of one topic. */
public abstract class KeeperClientCommand extends BusCommand {

  @Parameters(index = "0", paramLabel = "TOPIC", description = "The durable topic or table.")
  private String name = "";

  @Spec private @Nullable CommandSpec spec;

  @Override
  final ToIntFunction<Output> prepare() {
    DurableTopic<Bytes> topic = bus().topic(LogFormat.topicOf(name), Codec.bytes()).durable();
    return output -> run(topic, output);
  }

  /** Sends the requests, and returns the exit code. */
  abstract int run(DurableTopic<Bytes> topic, Output output);

  /** Returns the named topic as a table, while the command runs. */
  final Table<Bytes> table() {
    return bus().table(name, Codec.bytes());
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
