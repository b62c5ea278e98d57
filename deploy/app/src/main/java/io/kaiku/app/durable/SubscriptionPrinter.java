package io.kaiku.app.durable;

import io.kaiku.app.cli.ExitCode;
import io.kaiku.app.cli.JsonFields;
import io.kaiku.app.cli.Output;
import io.kaiku.app.cli.StdoutPipe;
import io.kaiku.app.peer.CommandPeer;
import io.kaiku.app.peer.EventFormat;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.streams.bus.DurableConsumer;
import io.kaiku.streams.bus.DurableTopic;
import io.kaiku.streams.bus.Message;
import io.kaiku.streams.bus.Start;
import io.kaiku.streams.internal.spi.ApiStages;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * Prints the events of a named subscription, or runs a command for each. It acknowledges only those
 * that have left stdout, or whose command has succeeded.
 */
public final class SubscriptionPrinter {
  /** The longest timeout and back-off. A slow reader must not make an event fail. */
  private static final Duration FOREVER = Duration.ofDays(1);

  private final CommandPeer live;
  private final Output output;
  private final long limit;
  private final boolean metadata;
  private final @Nullable EventCommand command;
  private final StdoutPipe pipe;

  /** Completes once the start has been announced. */
  private final CompletableFuture<DurableConsumer> started = new CompletableFuture<>();

  /** Completes when no more may be printed. */
  private final CompletableFuture<Void> done = new CompletableFuture<>();

  private long printed;
  private volatile boolean missed;

  /**
   * Creates a printer.
   *
   * @param limit the number of events to print, or 0 for no limit
   * @param metadata whether text output includes the metadata
   * @param command handles the events, or is null to print them
   */
  public SubscriptionPrinter(
      CommandPeer live,
      Output output,
      long limit,
      boolean metadata,
      @Nullable EventCommand command) {
    this.command = command;
    this.pipe = new StdoutPipe(command == null);
    this.live = live;
    this.output = output;
    this.limit = limit;
    this.metadata = metadata;
  }

  /**
   * Prints events until the limit is reached or stdout is closed.
   *
   * @param from where the subscription starts if it is new, or null for the beginning
   * @return the exit code, which indicates failure if any event was missed
   */
  public int run(
      DurableTopic<Bytes> topic,
      String name,
      List<String> subjects,
      @Nullable Start from,
      OriginsOption origins) {
    var builder =
        topic
            .consumer(name)
            .from(from == null ? Start.beginning() : from)
            .retry(Integer.MAX_VALUE, FOREVER)
            .timeout(FOREVER)
            .onMissed(count -> printGap(topic.name(), count));
    if (command != null) {
      builder.retry(command.attempts(), Duration.ofSeconds(1));
    }
    subjects.forEach(builder::subject);
    origins.get().ifPresent(builder::origins);
    try (var consumer = builder.start(this::handle)) {
      var unused = ApiStages.join(consumer.ready());
      output.notice(
          JsonFields.event("consuming").put("topic", topic.name()).put("subscription", name),
          () ->
              "consuming the subscription "
                  + name
                  + " of "
                  + topic.name()
                  + (from == null
                      ? ""
                      : " (start: "
                          + from
                          + "); --from has no effect if it existed, but `kaiku subscription reset`"
                          + " moves it"));
      started.complete(consumer);
      ApiStages.join(CompletableFuture.anyOf(done, consumer.ended().toCompletableFuture()));
    }
    StdoutPipe.requireWritten(output);
    return missed ? ExitCode.FAILED : ExitCode.OK;
  }

  private void handle(Message<Bytes> message) throws IOException, InterruptedException {
    DurableConsumer consumer = started.join();
    requireRunning();
    if (command != null) {
      command.run(message);
    } else {
      EventFormat.printStored(message, metadata, output);
      if (output.isBroken() || !pipe.awaitRead(live::isStopping)) {
        finish(consumer);
      }
      requireRunning();
    }
    if (++printed == limit) {
      finish(consumer);
    }
  }

  private void printGap(String topic, long count) {
    requireRunning();
    missed = true;
    ReplayCommand.printGap(topic, count, output);
  }

  private void finish(DurableConsumer consumer) {
    var unused = consumer.stop();
    done.complete(null);
  }

  /** Leaves an event to the next consumer after the end; see {@link DurableConsumer#stop}. */
  private void requireRunning() {
    if (done.isDone()) {
      throw new CancellationException("the command is ending");
    }
  }
}
