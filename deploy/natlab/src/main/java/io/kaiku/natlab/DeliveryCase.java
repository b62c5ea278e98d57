package io.kaiku.natlab;

import io.kaiku.natlab.DeliveryHistory.Result;
import io.kaiku.natlab.HostLayout.Addresses;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.Optional;
import java.util.OptionalDouble;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Spec;

/**
 * Checks the delivery guarantees of the event bus under faults. For each kind of addresses and each
 * rate, the faults run one after another on the same processes, which are replaced after a failure.
 */
@Command(
    name = "delivery",
    description =
        "Events reach three data centres once and in order while links and processes fail.")
final class DeliveryCase implements Callable<Integer> {
  private static final int MAX_RATE = 100_000;

  @Spec private CommandSpec spec = CommandSpec.create();

  @Option(
      names = "--faults",
      split = ",",
      paramLabel = "FAULT",
      description = "Any of ${COMPLETION-CANDIDATES}. Default: all.")
  private List<DeliveryFault> faults = List.of(DeliveryFault.values());

  @Option(
      names = "--rates",
      split = ",",
      paramLabel = "N",
      description = "Events per second. Default: 200,10000.")
  private List<Integer> rates = List.of(200, 10_000);

  @Option(
      names = "--addresses",
      split = ",",
      paramLabel = "KIND",
      description =
          "Any of ${COMPLETION-CANDIDATES}. relay-killed runs with nat, and the other faults with"
              + " private and public. Default: all.")
  private List<Addresses> addresses = List.of(Addresses.values());

  @Option(
      names = "--unordered",
      description =
          "Test the lab itself: turn ordered streams off, and require that each fault loses"
              + " events.")
  private boolean unordered;

  @Option(
      names = "--directory",
      paramLabel = "DIR",
      description = "Keep all histories and logs here. Default: keep only those of failures.")
  private @Nullable Path directory;

  private final List<String> failed = new ArrayList<>();
  private int passed;

  @Override
  public Integer call() throws IOException {
    if (rates.stream().anyMatch(rate -> rate < 100 || rate > MAX_RATE)) {
      throw new ParameterException(spec.commandLine(), "--rates must be 100 to " + MAX_RATE);
    }
    List<Addresses> kinds =
        addresses.stream().distinct().filter(kind -> !faultsWith(kind).isEmpty()).toList();
    if (kinds.isEmpty()) {
      throw new ParameterException(
          spec.commandLine(),
          "no fault runs with these addresses: relay-killed needs nat, and the other faults need"
              + " private or public");
    }
    for (Addresses kind : kinds) {
      HostLayout layout = HostLayout.create(kind);
      for (int rate : rates) {
        Deque<DeliveryFault> remaining = new ArrayDeque<>(faultsWith(kind));
        while (!remaining.isEmpty()) {
          runUntilFailure(layout, kind, rate, remaining);
        }
      }
    }
    System.out.printf(Locale.ROOT, "%n%d passed, %d failed%n", passed, failed.size());
    failed.forEach(name -> System.out.println("FAILED: " + name));
    return failed.isEmpty() ? 0 : 1;
  }

  private List<DeliveryFault> faultsWith(Addresses kind) {
    return faults.stream().filter(fault -> fault.appliesTo(kind)).toList();
  }

  /** Starts a cluster, and takes faults from the queue while its histories are correct. */
  private void runUntilFailure(
      HostLayout layout, Addresses kind, int rate, Deque<DeliveryFault> remaining)
      throws IOException {
    String prefix = "kaiku-delivery-" + kind + "-" + rate + "-";
    Path files =
        directory == null
            ? Files.createTempDirectory(prefix)
            : Files.createTempDirectory(Files.createDirectories(directory), prefix);
    String settings = unordered ? "kaiku.gossipsub.topic.ordered = off" : "";
    var histories = new DeliveryHistory();
    try (var cluster = new DeliveryCluster(layout, files, settings)) {
      do {
        DeliveryFault fault = remaining.removeFirst();
        String name = fault + ", " + kind + " addresses, " + rate + " events/s";
        System.out.println("\n" + name);
        List<String> problems = run(fault, cluster, rate, histories);
        if (!problems.isEmpty()) {
          problems.forEach(problem -> System.out.println("  FAILED: " + problem));
          System.out.println("  The histories and logs are in " + files);
          failed.add(name);
          return;
        }
        passed++;
      } while (!remaining.isEmpty() && !unordered);
    }
    if (directory == null) {
      Lab.delete(files);
    }
  }

  /** Runs one fault, prints its table, and returns the violations. */
  private List<String> run(
      DeliveryFault fault, DeliveryCluster cluster, int rate, DeliveryHistory histories) {
    long startNanos = System.nanoTime();
    DeliveryTrial trial;
    try {
      cluster.complete();
      trial = new DeliveryTrial(cluster, rate);
      trial.run(fault);
    } catch (RuntimeException e) {
      return List.of(Objects.requireNonNullElse(e.getMessage(), e.toString()));
    }
    List<Result> results = histories.judge(cluster.started());
    print(trial, results);
    System.out.printf(
        Locale.ROOT,
        "  %.0f events/s during the fault; %.0f s in total%n",
        trial.achievedRate(),
        (System.nanoTime() - startNanos) / 1e9);
    List<String> problems = new ArrayList<>(trial.problems());
    if (!unordered) {
      results.forEach(result -> violation(trial, result).ifPresent(problems::add));
    } else if (results.stream().allMatch(result -> result.lost() == 0)) {
      problems.add("the checker found no lost event, although ordered streams were off");
    }
    return problems;
  }

  private static Optional<String> violation(DeliveryTrial trial, Result result) {
    String name = result.subscriber().name;
    boolean mustMiss = trial.isExpectedToMiss(result.subscriber());
    if (!result.isCorrect()) {
      return Optional.of("the history of " + name + " is incorrect: " + result.verdict());
    } else if (mustMiss && result.missed() == 0) {
      return Optional.of(name + " missed no event, so the outage did not exceed the retention");
    } else if (!mustMiss && result.missed() > 0) {
      return Optional.of(name + " missed " + result.missed() + " events");
    }
    return Optional.empty();
  }

  private static void print(DeliveryTrial trial, List<Result> results) {
    printRow(
        "subscriber",
        "published",
        "delivered",
        "missed",
        "lost",
        "duplicated",
        "reordered",
        "repaired",
        "catch-up");
    for (Result result : results) {
      OptionalDouble seconds = trial.catchUpSeconds(result.subscriber());
      String absent = result.subscriber().isKilled() ? "killed" : "never";
      printRow(
          result.subscriber().name,
          result.published(),
          result.delivered(),
          result.missed(),
          result.lost(),
          result.verdict().duplicated(),
          result.verdict().reordered(),
          result.repaired(),
          seconds.isEmpty() ? absent : String.format(Locale.ROOT, "%.1f s", seconds.getAsDouble()));
    }
  }

  private static void printRow(Object... cells) {
    System.out.printf(Locale.ROOT, "  %-10s %10s %10s %8s %8s %10s %10s %9s %9s%n", cells);
  }
}
