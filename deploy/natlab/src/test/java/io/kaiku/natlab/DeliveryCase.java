package io.kaiku.natlab;

import io.kaiku.natlab.DeliveryHistory.Result;
import io.kaiku.natlab.HostLayout.Addresses;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.OptionalDouble;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/**
 * Checks the delivery guarantees of the event bus under faults. For each kind of addresses and each
 * rate, the faults run one after another on the same processes, which are replaced after a failure.
 */
@Command(
    name = "delivery",
    description =
        "Events reach three data centres once and in order while links and processes fail.")
final class DeliveryCase extends FaultCase {
  private static final int MAX_RATE = 100_000;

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
      names = "--unnumbered",
      description =
          "Test the lab itself: turn event streams off, and require that each fault loses"
              + " events.")
  private boolean unnumbered;

  @Override
  public Integer call() throws IOException {
    requireOption(
        rates.stream().allMatch(rate -> rate >= 100 && rate <= MAX_RATE),
        "--rates must be 100 to " + MAX_RATE);
    List<Addresses> kinds =
        addresses.stream().distinct().filter(kind -> !faultsWith(kind).isEmpty()).toList();
    requireOption(
        !kinds.isEmpty(),
        "no fault runs with these addresses: relay-killed needs nat, and the other faults need"
            + " private or public");
    String settings = unnumbered ? "kaiku.gossipsub.topic.ordered = off" : "";
    for (Addresses kind : kinds) {
      HostLayout hosts = HostLayout.create(kind);
      Layout<DeliveryCluster> layout = files -> new DeliveryCluster(hosts, files, settings);
      for (int rate : rates) {
        List<Step<DeliveryCluster>> steps = new ArrayList<>();
        for (DeliveryFault fault : faultsWith(kind)) {
          String name = fault + ", " + kind + " addresses, " + rate + " events/s";
          steps.add(Step.withHeading(name, cluster -> run(fault, cluster, rate)));
        }
        if (unnumbered) {
          // In a shared history, the losses of one fault would count for the next.
          for (Step<DeliveryCluster> step : steps) {
            runAll(layout, List.of(step));
          }
        } else {
          runAll(layout, steps);
        }
      }
    }
    return summarise();
  }

  private List<DeliveryFault> faultsWith(Addresses kind) {
    return faults.stream().filter(fault -> fault.appliesTo(kind)).toList();
  }

  /** Runs one fault, prints its table, and throws on a violation. */
  private void run(DeliveryFault fault, DeliveryCluster cluster, int rate) {
    long startNanos = System.nanoTime();
    cluster.complete();
    var trial = new DeliveryTrial(cluster, rate);
    trial.run(fault);
    List<Result> results = cluster.history.judge(cluster.processes());
    print(trial, results);
    System.out.printf(
        Locale.ROOT,
        "  %.0f events/s during the fault; %.0f s in total%n",
        trial.achievedRate(),
        (System.nanoTime() - startNanos) / 1e9);
    List<String> problems = new ArrayList<>(trial.problems());
    if (!unnumbered) {
      results.forEach(result -> violation(trial, result).ifPresent(problems::add));
    } else if (results.stream().allMatch(result -> result.lost() == 0)) {
      problems.add("the checker found no lost event, although event streams were off");
    }
    Lab.require(problems.isEmpty(), String.join("; ", problems));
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
      String absent = result.subscriber().hasEnded() ? "killed" : "never";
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
