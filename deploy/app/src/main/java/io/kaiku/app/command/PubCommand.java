package io.kaiku.app.command;

import io.kaiku.app.cli.CommandException;
import io.kaiku.app.cli.ErrorReporter;
import io.kaiku.app.cli.ExitCode;
import io.kaiku.app.cli.JsonFields;
import io.kaiku.app.cli.Output;
import io.kaiku.app.cli.OutputOptions;
import io.kaiku.app.cli.ProcessInput;
import io.kaiku.app.peer.CommandPeer;
import io.kaiku.app.peer.PeerOptions;
import io.kaiku.app.peer.TopicOptions;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.text.TextReader;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.Peer;
import io.kaiku.streams.internal.flow.Blocking;
import io.kaiku.streams.topic.Handed;
import io.kaiku.streams.topic.Topic;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.FileDescriptor;
import java.io.FileInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.ITypeConverter;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** Publishes lines of text. */
@Command(
    name = "pub",
    description = "Publish lines of text as events; success means that each was taken by a peer.",
    footer = {"", "Example: kaiku pub news \"hello world\" --seed eu-1.example.org:4001"})
public final class PubCommand implements Callable<Integer> {
  private static final long PONG_S = 5;
  private static final int AT_A_TIME = 64;
  private static final int MAX_LINE = 4 << 20;

  @Parameters(index = "0", paramLabel = "TOPIC", description = "The topic.")
  private String topic = "";

  @Parameters(
      index = "1..*",
      paramLabel = "EVENT",
      converter = AsTyped.class,
      description = "The events, one a line (default: the lines of stdin).")
  private List<Bytes> events = new ArrayList<>();

  @Option(
      names = "--wait",
      paramLabel = "SECONDS",
      defaultValue = "20",
      description = "How long to wait for a first peer (default: ${DEFAULT-VALUE}).")
  private int waitSeconds;

  @Mixin private final TopicOptions topicOptions = new TopicOptions();
  @Mixin private final PeerOptions options = new PeerOptions();
  @Mixin private final OutputOptions console = new OutputOptions();

  /** Events that may be under way; whoever has all places sees what became of every event. */
  private final Semaphore places = new Semaphore(AT_A_TIME);

  private final Set<PeerId> takers = new TreeSet<>();
  private final Set<String> beyond = new TreeSet<>();
  private long accepted;
  private long failed;
  private @Nullable Throwable lastFailure;
  private volatile boolean unheard;

  @Override
  public Integer call() throws IOException {
    topicOptions.check();
    if (waitSeconds < 1) {
      throw new CommandException(ExitCode.USAGE, "--wait is at least 1 second");
    }
    if (!options.canMeet()) {
      throw new CommandException(
          ExitCode.USAGE, "nobody could hear it; name a peer with --seed, or --listen for some");
    }
    var output = console.output();
    try (var live = CommandPeer.start(options.peer())) {
      var peer = live.peer();
      if (output.isJson()) {
        live.announce(output, true);
        EventPrinter.printPeers(peer, output);
      }
      var joined = topicOptions.topic(live, topic);
      var nobody = awaitPeer(peer);
      publishAll(joined);
      awaitArrived(peer);
      summarise(peer, output);
      if (failed > 0) {
        throw nobody.orElseGet(this::failure);
      }
      return ExitCode.OK;
    }
  }

  /** Why no peer is there after that time, if none is. */
  private Optional<RuntimeException> awaitPeer(Peer peer) {
    try {
      var unused = Blocking.join(peer.topic(topic).ready(1, Duration.ofSeconds(waitSeconds)));
      return Optional.empty();
    } catch (KaikuException.NotReady nobody) {
      throwIfSeedsAreDown(peer);
      return Optional.of(nobody);
    }
  }

  /** Who cannot reach a seed should be told of that, and not of a topic without peers. */
  private void throwIfSeedsAreDown(Peer peer) {
    var seeded = peer.seeded().toCompletableFuture();
    if (options.hasSeeds()
        && seeded.isCompletedExceptionally()
        && ErrorReporter.cause(seeded.exceptionNow()) instanceof KaikuException unreachable) {
      throw unreachable;
    }
  }

  /** Returns when all lines are published, or when an event has found nobody. */
  private void publishAll(Topic to) throws IOException {
    var lines = TextReader.ofPayloads(input(), MAX_LINE);
    for (var line = lines.nextLine(); line != null && !unheard; line = lines.nextLine()) {
      places.acquireUninterruptibly();
      var unused =
          to.publish(line.bytes())
              .whenComplete(
                  (handed, failure) -> {
                    answered(handed, failure);
                    places.release();
                  });
    }
    places.acquireUninterruptibly(AT_A_TIME);
  }

  /** Returns stdin, or the arguments as lines. */
  private InputStream input() {
    if (events.isEmpty()) {
      return new FileInputStream(FileDescriptor.in);
    }
    var lines = new ByteArrayOutputStream();
    // The reader removes one byte order mark, so this one keeps the first argument intact.
    lines.writeBytes("\uFEFF".getBytes(StandardCharsets.UTF_8));
    for (int i = 0; i < events.size(); i++) {
      if (i > 0) {
        lines.write('\n');
      }
      lines.writeBytes(events.get(i).toArray());
    }
    return new ByteArrayInputStream(lines.toByteArray());
  }

  /** Converts an argument to its bytes, which need not be UTF-8. */
  static final class AsTyped implements ITypeConverter<Bytes> {
    @Override
    public Bytes convert(String argument) {
      return ProcessInput.bytes(argument);
    }
  }

  private synchronized void answered(@Nullable Handed handed, @Nullable Throwable failure) {
    if (handed == null) {
      failed++;
      lastFailure = failure == null ? null : ErrorReporter.cause(failure);
    } else if (handed.received().isEmpty() && handed.sent().isEmpty()) {
      failed++;
      unheard = true;
      lastFailure =
          new CommandException(ExitCode.FAILED, "no peer subscribes to " + topic + " any more");
    } else {
      accepted++;
      takers.addAll(handed.received());
      takers.addAll(handed.sent());
      beyond.addAll(handed.beyond());
    }
  }

  /**
   * Waits until what was written has arrived: pongs come after it. That it is also read, the stop
   * of the peer waits for, as far as the other libraries let it. One that is gone is not waited
   * for.
   */
  private void awaitArrived(Peer peer) {
    var pongs =
        takers.stream()
            .map(taker -> peer.ping(taker, 1, Duration.ZERO, pong -> {}).toCompletableFuture())
            .map(pong -> pong.handle((summary, failure) -> true))
            .toArray(CompletableFuture<?>[]::new);
    CompletableFuture.allOf(pongs).completeOnTimeout(null, PONG_S, TimeUnit.SECONDS).join();
  }

  private void summarise(Peer peer, Output output) {
    var dataCentres = new TreeSet<>(peer.dataCentres(takers).toCompletableFuture().join());
    dataCentres.addAll(beyond);
    output.event(
        JsonFields.event("published")
            .put("topic", topic)
            .put("events", accepted + failed)
            .put("accepted", accepted)
            .put("failed", failed)
            .put("peers", takers.size())
            .put("dataCentres", dataCentres),
        () ->
            String.format(
                Locale.ROOT,
                "%d events to %d peers%s",
                accepted,
                takers.size(),
                dataCentres.isEmpty() ? "" : " in " + String.join(", ", dataCentres)));
  }

  private RuntimeException failure() {
    return lastFailure instanceof RuntimeException known
        ? known
        : new CommandException(ExitCode.FAILED, failed + " events were taken by no peer");
  }
}
