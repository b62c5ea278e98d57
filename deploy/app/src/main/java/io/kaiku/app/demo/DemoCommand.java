package io.kaiku.app.demo;

import io.kaiku.app.cli.CommandException;
import io.kaiku.app.cli.ExitCode;
import io.kaiku.app.cli.JsonFields;
import io.kaiku.app.cli.Output;
import io.kaiku.app.cli.OutputOptions;
import io.kaiku.app.cli.TimeConverter;
import io.kaiku.app.peer.CommandFutures;
import java.io.IOException;
import java.nio.file.AccessDeniedException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.UUID;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/**
 * Runs six peers in three data centres as child processes. The first peer of each data centre is
 * its border node, and the second reaches the other data centres through it. Each event must reach
 * every peer that had joined when it was published, once and in its publisher's order, also if the
 * user injects faults. Only a killed peer is excused. The child processes exit with this process,
 * however it ends. A run that is long enough includes the {@link CatchUpDemo}.
 */
@Command(
    name = "demo",
    description =
        "Run six peers in three data centres on this machine, and exchange events among them. Runs"
            + " of at least "
            + CatchUpDemo.SECONDS
            + " s also kill and restart a consumer of a durable topic.",
    footer = {"", "Example: kaiku demo --seconds 30 --rate 200"})
public final class DemoCommand implements Callable<Integer> {
  private static final List<String> DATA_CENTRES = List.of("eu", "us", "ap");
  static final int PEERS = 2 * DATA_CENTRES.size();

  private static final long START_TIMEOUT_S = 120;

  /** How long deliveries may stall before the outstanding ones count as lost. */
  private static final long STALL_TIMEOUT_NANOS = TimeUnit.SECONDS.toNanos(15);

  /** The maximum number of outstanding deliveries at which the next event is published. */
  private static final long MAX_IN_FLIGHT = 200;

  /** How much later than its children this process may receive the same signal. */
  private static final long SIGNAL_DELAY_MS = 2_000;

  private static final long POLL_NANOS = TimeUnit.MILLISECONDS.toNanos(20);

  private static final long DEFAULT_SECONDS = 20;

  /** How long a default run publishes at least after the {@link DemoWarmUp}. */
  private static final long WARM_SECONDS = 5;

  @Option(
      names = "--input",
      paramLabel = "FILE",
      description = "File with one event per line, or - for stdin (default: generated orders).")
  private @Nullable String input;

  @Option(
      names = "--seconds",
      converter = TimeConverter.WholeSeconds.class,
      paramLabel = "N",
      description =
          "How long to publish (default: 20, and longer if the JVMs are slow to start; or until the"
              + " end of --input).")
  private @Nullable Integer seconds;

  @Option(
      names = "--rate",
      paramLabel = "N",
      defaultValue = "100",
      description = "Maximum events per second (default: ${DEFAULT-VALUE}).")
  private double rate;

  @Mixin private final OutputOptions outputOptions = new OutputOptions();

  private final List<DemoPeer> members = new CopyOnWriteArrayList<>();
  private long published;
  private long warmEvents;
  private final FaultInjector faults = new FaultInjector(members, () -> published);
  private final DemoWarmUp warmUp = new DemoWarmUp(System.nanoTime());
  private final CountDownLatch shuttingDown = new CountDownLatch(1);

  private volatile Optional<CatchUpDemo> catchUp = Optional.empty();

  @Override
  public Integer call() throws IOException {
    if ((seconds != null && seconds < 1) || !(rate > 0)) {
      throw new CommandException(
          ExitCode.USAGE, "--seconds must be at least 1, and --rate greater than 0");
    }
    var output = outputOptions.output();
    var source = open();
    printText(output, "starting " + String.join(", ", DATA_CENTRES) + " …");
    var directory = Files.createTempDirectory("kaiku-demo"); // accessible only to its owner
    var hook = new Thread(() -> stopPeers(directory), "demo-shutdown");
    Runtime.getRuntime().addShutdownHook(hook);
    try {
      startMembers(output, directory);
      printText(output, "the data centres have formed one mesh; a second peer is joining in each");
      startCatchUp(output, directory);
      var table =
          new DemoTable(
              output.stream(),
              OutputOptions.isTerminal(),
              members,
              () -> catchUp.map(CatchUpDemo::status));
      Runnable refresh = output.isJson() ? () -> {} : table::refresh;
      publish(source, refresh);
      while (!catchUp.map(CatchUpDemo::isFinished).orElse(true)) {
        tick(refresh);
      }
      if (!output.isJson()) {
        table.draw();
      }
      return summary(output);
    } finally {
      stopPeers(hook, directory);
    }
  }

  /** Returns how long to publish, or 0 for until the input ends. */
  private long plannedSeconds() {
    return seconds != null ? seconds : input == null ? DEFAULT_SECONDS : 0;
  }

  /**
   * Starts the durable consumer, unless it would prolong the run. It excludes {@link #stopPeers}.
   */
  private synchronized void startCatchUp(Output output, Path directory) {
    if (plannedSeconds() < CatchUpDemo.SECONDS) {
      printText(
          output,
          "use --seconds " + CatchUpDemo.SECONDS + " or more to see a killed consumer catch up");
    } else if (shuttingDown.getCount() > 0) {
      String seed = await(members.getFirst().process.address);
      catchUp = Optional.of(new CatchUpDemo(directory.resolve("events"), seed));
      printText(
          output,
          "the consumer "
              + CatchUpDemo.SUBSCRIPTION
              + " of a durable topic will be killed and restarted");
      printText(
          output,
          "the consumer "
              + FailingHandler.SUBSCRIPTION
              + " will be stuck on one event, which you can skip in the web console");
    }
  }

  private DemoInput open() throws IOException {
    try {
      return DemoInput.open(input);
    } catch (NoSuchFileException e) {
      throw new CommandException(
          ExitCode.USAGE,
          "the file " + input + " does not exist; correct --input, or use - for stdin",
          e);
    } catch (AccessDeniedException e) {
      throw new CommandException(
          ExitCode.USAGE, "no permission to read " + input + "; correct --input", e);
    }
  }

  /**
   * Starts the border node of each data centre, waits until they form a mesh, and then starts a
   * service in each.
   */
  private void startMembers(Output output, Path directory) throws IOException {
    var token = UUID.randomUUID().toString();
    Files.writeString(directory.resolve(DemoPeer.TOKEN_FILE), token);
    List<String> adminArguments = output.isJson() ? List.of() : List.of("--admin", "0");
    var first = startBorder(DATA_CENTRES.getFirst(), directory, adminArguments);
    var seed = List.of("--seed", await(first.process.address));
    if (!output.isJson()) {
      printText(
          output,
          "watch it and inject faults in the web console: "
              + await(first.process.consoleUrl)
              + "#token="
              + token
              + " (use --seconds N to run longer)");
    }
    for (var dataCentre : DATA_CENTRES.subList(1, DATA_CENTRES.size())) {
      startBorder(dataCentre, directory, seed);
    }
    for (var member : members) {
      await(member.process.meshed);
      member.activate(0);
    }
    for (var border : List.copyOf(members)) {
      var service = border.startService(directory);
      members.add(service);
      faults.awaitMesh(service);
    }
  }

  private DemoPeer startBorder(String dataCentre, Path directory, List<String> extraArguments)
      throws IOException {
    var all = new ArrayList<>(List.of("--others", "" + (DATA_CENTRES.size() - 1)));
    all.addAll(extraArguments);
    var member = DemoPeer.startBorder(dataCentre, directory, faults::request, all);
    members.add(member);
    return member;
  }

  private static <T> T await(CompletableFuture<T> future) {
    return CommandFutures.await(future, "forming the mesh", START_TIMEOUT_S);
  }

  /**
   * Publishes events from the peers in round-robin order until the input ends or the time is up. It
   * then waits until all are delivered or deliveries stall.
   *
   * @param refresh called repeatedly to update the display
   */
  private void publish(DemoInput source, Runnable refresh) throws IOException {
    long start = System.nanoTime();
    warmUp.prolong(start);
    while (!source.isExhausted() && goesOn(System.nanoTime() - start)) {
      throwIfPeerExited();
      faults.runDueTasks();
      refresh.run();
      long wait = (long) (published * 1e9 / rate) - (System.nanoTime() - start);
      if (wait > 0) {
        LockSupport.parkNanos(Math.min(wait, POLL_NANOS));
        continue;
      }
      var event = source.poll(POLL_NANOS);
      if (event != null) {
        awaitDelivered(MAX_IN_FLIGHT, refresh);
        publish(event, refresh);
      }
    }
    awaitDelivered(0, refresh);
  }

  /** Prolongs a default run on a slow machine, until it has latencies from after the warm-up. */
  private boolean goesOn(long elapsedNanos) {
    long elapsed = TimeUnit.NANOSECONDS.toSeconds(elapsedNanos);
    boolean lacksLatencies = seconds == null && input == null && warmEvents < WARM_SECONDS * rate;
    return plannedSeconds() == 0
        || elapsed < plannedSeconds()
        || (lacksLatencies && elapsed < START_TIMEOUT_S);
  }

  private void publish(String event, Runnable refresh) {
    var active = members.stream().filter(DemoPeer::canPublish).toList();
    while (active.isEmpty()) { // the user has killed all border nodes
      tick(refresh);
      active = members.stream().filter(DemoPeer::canPublish).toList();
    }
    var publisher = active.get((int) (published % active.size()));
    boolean isWarmUp = isWarmUp();
    warmEvents += isWarmUp ? 0 : 1;
    publisher.publish(published, event, isWarmUp);
    members.stream().filter(member -> member != publisher).forEach(DemoPeer::expectDelivery);
    published++;
  }

  private boolean isWarmUp() {
    long nowNanos = System.nanoTime();
    if (members.stream().anyMatch(DemoPeer::isStarting)
        || catchUp.filter(CatchUpDemo::isStarting).isPresent()) {
      warmUp.prolong(nowNanos);
    }
    return warmUp.includes(nowNanos);
  }

  /** Checks the peers, runs due faults, updates the display and then pauses briefly. */
  private void tick(Runnable refresh) {
    throwIfPeerExited();
    faults.runDueTasks();
    refresh.run();
    LockSupport.parkNanos(POLL_NANOS);
  }

  /**
   * Waits until at most {@code limit} deliveries are outstanding, or none has arrived for {@link
   * #STALL_TIMEOUT_NANOS} without a fault. This throttles publishing on a slow host, so that events
   * wait here rather than in queues that drop them.
   */
  private void awaitDelivered(long limit, Runnable refresh) {
    long since = System.nanoTime();
    long before = -1;
    while (members.stream().mapToLong(DemoPeer::outstandingDeliveries).sum() > limit
        || (limit == 0 && members.stream().anyMatch(DemoPeer::hasFault))) {
      long delivered = total().delivered();
      long now = System.nanoTime();
      if (delivered != before || members.stream().anyMatch(DemoPeer::hasFault)) {
        before = delivered;
        since = now;
      } else if (now - since >= STALL_TIMEOUT_NANOS) {
        return;
      }
      tick(refresh);
    }
  }

  private void throwIfPeerExited() {
    for (var member : members) {
      if (member.hasCrashed() && !(member.process.wasSignalled() && isShuttingDown())) {
        throw new CommandException(ExitCode.FAILED, member.process.exitMessage());
      }
    }
  }

  /**
   * Returns whether this process is shutting down or starts shutting down within {@link
   * #SIGNAL_DELAY_MS}.
   */
  private boolean isShuttingDown() {
    try {
      return shuttingDown.await(SIGNAL_DELAY_MS, TimeUnit.MILLISECONDS);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      return true;
    }
  }

  private DemoStats total() {
    var total = DemoStats.ZERO;
    for (var member : members) {
      total = total.plus(member.stats());
    }
    return total;
  }

  /** Stops the peers, unless the shutdown hook is already doing so. */
  private void stopPeers(Thread hook, Path directory) {
    try {
      Runtime.getRuntime().removeShutdownHook(hook);
    } catch (IllegalStateException e) {
      return;
    }
    stopPeers(directory);
  }

  private synchronized void stopPeers(Path directory) {
    shuttingDown.countDown();
    members.forEach(member -> member.process.closeStdin());
    catchUp.ifPresent(CatchUpDemo::close);
    members.forEach(member -> member.process.awaitExit());
    try (var files = Files.walk(directory)) {
      for (var file : files.toList().reversed()) {
        Files.delete(file);
      }
    } catch (IOException e) {
      // The directory contains only keys and events that are no longer in use.
    }
  }

  private int summary(Output output) {
    var total = total();
    long expected = members.stream().mapToLong(DemoPeer::expectedDeliveries).sum();
    long lost = members.stream().mapToLong(DemoPeer::undelivered).sum();
    double p50 = total.latencyMillis(50);
    double p99 = total.latencyMillis(99);
    if (total.failed() > 0) {
      System.err.println("kaiku: " + total.failed() + " events were not sent to any peer");
    }
    var document =
        JsonFields.document()
            .put("dataCentres", DATA_CENTRES.size())
            .put("peers", PEERS)
            .put("published", published)
            .put("expected", expected)
            .put("delivered", total.delivered())
            .put("missed", lost)
            .put("p50Millis", p50)
            .put("p99Millis", p99)
            .put("lost", lost)
            .put("duplicated", total.duplicated())
            .put("reordered", total.reordered())
            .put("warmedUp", total.hasWarmedUp())
            .put("leftOut", total.leftOut());
    catchUp.ifPresent(demo -> document.put("durable", demo.json()));
    output.event(
        document,
        () ->
            String.format(
                Locale.ROOT,
                "%d events published, %d of %d delivered; %d lost, %d duplicated, %d reordered; p50"
                    + " %.2f ms, p99 %.2f ms",
                published,
                total.delivered(),
                expected,
                lost,
                total.duplicated(),
                total.reordered(),
                p50,
                p99));
    printText(output, total.describeLatencies());
    catchUp.ifPresent(demo -> printText(output, demo.summary()));
    if (!faults.injected.isEmpty()) {
      printText(
          output,
          "injected faults: "
              + String.join(", ", faults.injected)
              + "; a peer is not expected to receive events while it is down");
    }
    long missed = catchUp.map(CatchUpDemo::missed).orElse(0);
    return lost + missed + total.duplicated() + total.reordered() == 0
        ? ExitCode.OK
        : ExitCode.FAILED;
  }

  private static void printText(Output output, String text) {
    if (!output.isJson()) {
      output.event(JsonFields.document(), () -> text);
    }
  }
}
