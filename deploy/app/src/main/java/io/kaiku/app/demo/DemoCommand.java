package io.kaiku.app.demo;

import io.kaiku.app.cli.CommandException;
import io.kaiku.app.cli.ExitCode;
import io.kaiku.app.cli.JsonFields;
import io.kaiku.app.cli.Output;
import io.kaiku.app.cli.OutputOptions;
import io.kaiku.app.peer.CommandFutures;
import java.io.IOException;
import java.nio.file.AccessDeniedException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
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
 * Three data centres of two peers each, which are processes that know only the first one's address
 * and become one mesh. Every event is expected at all others that are in it by then, unless people
 * break something by the page. However this process ends, theirs end with it.
 */
@Command(
    name = "demo",
    description = "Start three data centres that become one mesh and exchange events.",
    footer = {"", "Example: kaiku demo --seconds 30 --rate 200"})
public final class DemoCommand implements Callable<Integer> {
  private static final List<String> DATA_CENTRES = List.of("eu", "us", "ap");
  static final int PEERS = 2 * DATA_CENTRES.size();

  private static final long START_S = 120;

  /** How long deliveries may stand still before what is missing counts as missed. */
  private static final long STILL_NANOS = TimeUnit.SECONDS.toNanos(15);

  /** Deliveries that may be outstanding before the next event is published. */
  private static final long MAX_UNDER_WAY = 200;

  /** How much later than its children this process may hear of the same signal. */
  private static final long SIGNAL_MS = 2_000;

  private static final long LOOK_NANOS = TimeUnit.MILLISECONDS.toNanos(20);

  private static final long DEFAULT_SECONDS = 20;

  @Option(
      names = "--input",
      paramLabel = "FILE",
      description = "Events, one a line; - is stdin (default: a stream of orders).")
  private @Nullable String input;

  @Option(
      names = "--seconds",
      paramLabel = "N",
      description = "How long to publish (default: 20; with --input: until its end).")
  private @Nullable Long seconds;

  @Option(
      names = "--rate",
      paramLabel = "N",
      defaultValue = "100",
      description = "Events a second at most (default: ${DEFAULT-VALUE}).")
  private double rate;

  @Mixin private final OutputOptions console = new OutputOptions();

  private final List<DemoPeer> members = new CopyOnWriteArrayList<>();
  private long published;
  private final FaultInjector breakdowns = new FaultInjector(members, () -> published);
  private final CountDownLatch ending = new CountDownLatch(1);

  @Override
  public Integer call() throws IOException {
    if ((seconds != null && seconds < 1) || !(rate > 0)) {
      throw new CommandException(ExitCode.USAGE, "--seconds is at least 1, and --rate more than 0");
    }
    var output = console.output();
    var source = open();
    say(output, "starting " + String.join(", ", DATA_CENTRES) + " …");
    var folder = Files.createTempDirectory("kaiku-demo"); // for its owner only
    var hook = new Thread(() -> end(folder), "demo-shutdown");
    Runtime.getRuntime().addShutdownHook(hook);
    try {
      startMembers(output, folder);
      say(output, "the data centres are one mesh, and a second peer joins in each");
      var table = new DemoTable(output.stream(), OutputOptions.isTerminal(), members);
      publish(source, output.isJson() ? () -> {} : table::refresh);
      if (!output.isJson()) {
        table.draw();
      }
      return summary(output);
    } finally {
      end(hook, folder);
    }
  }

  private DemoInput open() throws IOException {
    try {
      return DemoInput.open(input);
    } catch (NoSuchFileException e) {
      throw new CommandException(
          ExitCode.USAGE, "there is no file " + input + "; name one, or - for stdin", e);
    } catch (AccessDeniedException e) {
      throw new CommandException(
          ExitCode.USAGE, "the file " + input + " may not be read; name another", e);
    }
  }

  /** Starts a peer in each data centre, and when these are one mesh, a second one. */
  private void startMembers(Output output, Path folder) throws IOException {
    var token = UUID.randomUUID().toString();
    Files.writeString(folder.resolve(DemoPeer.TOKEN), token);
    var others = List.of("--others", "" + (DATA_CENTRES.size() - 1));
    List<String> page = output.isJson() ? List.of() : List.of("--admin", "0");
    var first = start(DATA_CENTRES.getFirst() + "-1", folder, others, page);
    var seed = List.of("--seed", await(first.process.address));
    if (!output.isJson()) {
      say(
          output,
          "see it live, and break it, at "
              + await(first.process.page)
              + "#token="
              + token
              + " (--seconds N: for longer)");
    }
    for (var dataCentre : DATA_CENTRES.subList(1, DATA_CENTRES.size())) {
      start(dataCentre + "-1", folder, others, seed);
    }
    for (var member : members) {
      await(member.process.meshed);
      member.take(0);
    }
    for (var dataCentre : DATA_CENTRES) {
      breakdowns.awaitMesh(start(dataCentre + "-2", folder, List.of(), seed));
    }
  }

  private DemoPeer start(String name, Path folder, List<String> others, List<String> more)
      throws IOException {
    var all = new ArrayList<>(others);
    all.addAll(more);
    var member = DemoPeer.start(name, folder, breakdowns::asked, all);
    members.add(member);
    return member;
  }

  private static <T> T await(CompletableFuture<T> future) {
    return CommandFutures.await(future, "making one mesh of the data centres", START_S);
  }

  /**
   * Publishes events from the source, round and round over the peers, until it ends or the time is
   * up, and then waits until all are delivered, or nothing more comes.
   *
   * @param look called again and again meanwhile
   */
  private void publish(DemoInput source, Runnable look) throws IOException {
    long forSeconds = seconds != null ? seconds : input == null ? DEFAULT_SECONDS : 0;
    long nanos = TimeUnit.SECONDS.toNanos(forSeconds); // 0: until the source is over
    long start = System.nanoTime();
    while (!source.isOver() && (nanos == 0 || System.nanoTime() - start < nanos)) {
      throwIfGone();
      breakdowns.look();
      look.run();
      long wait = (long) (published * 1e9 / rate) - (System.nanoTime() - start);
      if (wait > 0) {
        LockSupport.parkNanos(Math.min(wait, LOOK_NANOS));
        continue;
      }
      var event = source.poll(LOOK_NANOS);
      if (event != null) {
        awaitDelivered(MAX_UNDER_WAY, look);
        publish(event, look);
      }
    }
    awaitDelivered(0, look);
  }

  private void publish(String event, Runnable look) {
    var able = members.stream().filter(DemoPeer::isTaking).toList();
    while (able.isEmpty()) { // people have killed all of them
      attend(look);
      able = members.stream().filter(DemoPeer::isTaking).toList();
    }
    var publisher = able.get((int) (published % able.size()));
    publisher.process.tell("publish " + published + " " + event);
    members.stream().filter(member -> member != publisher).forEach(DemoPeer::owe);
    published++;
  }

  /** What is to be done all the time, and a little rest. */
  private void attend(Runnable look) {
    throwIfGone();
    breakdowns.look();
    look.run();
    LockSupport.parkNanos(LOOK_NANOS);
  }

  /**
   * Waits until no more deliveries than these are under way, or nothing has come for {@link
   * #STILL_NANOS}. So a machine that is too slow for the pace sets its own: events wait here, and
   * not in queues that drop them.
   */
  private void awaitDelivered(long most, Runnable look) {
    long since = System.nanoTime();
    long before = -1;
    while (members.stream().mapToLong(DemoPeer::underWay).sum() > most
        || (most == 0 && members.stream().anyMatch(DemoPeer::isInTrouble))) {
      long delivered = total().delivered();
      long now = System.nanoTime();
      if (delivered != before) {
        before = delivered;
        since = now;
      } else if (now - since >= STILL_NANOS) {
        return;
      }
      attend(look);
    }
  }

  private void throwIfGone() {
    for (var member : members) {
      if (member.isGone() && !(member.process.isInterrupted() && isEnding())) {
        throw new CommandException(ExitCode.FAILED, member.process.gone());
      }
    }
  }

  /** Whether this process is told to end, now or within a moment. */
  private boolean isEnding() {
    try {
      return ending.await(SIGNAL_MS, TimeUnit.MILLISECONDS);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      return true;
    }
  }

  private DemoStats total() {
    var total = DemoStats.NOTHING;
    for (var member : members) {
      total = total.plus(member.report());
    }
    return total;
  }

  /** Ends the members, unless the hook is at work already. */
  private void end(Thread hook, Path folder) {
    try {
      Runtime.getRuntime().removeShutdownHook(hook);
    } catch (IllegalStateException e) {
      return;
    }
    end(folder);
  }

  private void end(Path folder) {
    ending.countDown();
    members.forEach(member -> member.process.endInput());
    members.forEach(member -> member.process.awaitEnd());
    try (var files = Files.list(folder)) {
      for (var file : files.toList()) {
        Files.delete(file);
      }
      Files.delete(folder);
    } catch (IOException e) {
      // it holds keys that nobody uses any more
    }
  }

  private int summary(Output output) {
    var total = total();
    long expected = members.stream().mapToLong(DemoPeer::owed).sum();
    long missed = Math.max(0, expected - total.delivered());
    double p50 = total.latencies().percentileMillis(50);
    double p99 = total.latencies().percentileMillis(99);
    if (total.failed() > 0) {
      System.err.println("kaiku: " + total.failed() + " events were taken by no peer");
    }
    output.event(
        JsonFields.document()
            .put("dataCentres", DATA_CENTRES.size())
            .put("peers", PEERS)
            .put("published", published)
            .put("expected", expected)
            .put("delivered", total.delivered())
            .put("missed", missed)
            .put("p50Millis", p50)
            .put("p99Millis", p99),
        () ->
            String.format(
                Locale.ROOT,
                "%d events published, %d of %d delivered, %d missed; p50 %.2f ms, p99 %.2f ms",
                published,
                total.delivered(),
                expected,
                missed,
                p50,
                p99));
    if (breakdowns.done.isEmpty()) {
      return missed == 0 ? ExitCode.OK : ExitCode.FAILED;
    }
    say(
        output,
        "by hand: "
            + String.join(", ", breakdowns.done)
            + "; nothing is expected at a peer that is down, and who is slow misses events");
    return ExitCode.OK;
  }

  private static void say(Output output, String text) {
    if (!output.isJson()) {
      output.event(JsonFields.document(), () -> text);
    }
  }
}
