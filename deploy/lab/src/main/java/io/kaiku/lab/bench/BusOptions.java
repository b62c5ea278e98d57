package io.kaiku.lab.bench;

import io.kaiku.app.cli.TimeConverter;
import io.kaiku.lab.bench.compare.OptionChecks;
import io.kaiku.lab.bench.worker.EventContent;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;

/** The options of {@code kaiku bench bus} that apply to each of its runs. */
final class BusOptions {
  private static final int MAX_SECONDS = 600;

  /** A subscriber keeps and reports the latency of each. */
  private static final int MAX_TIMED_EVENTS = 1_200_000;

  /** The queues of the NATS server and of Pekko are sized for a window up to this. */
  private static final int MAX_WINDOW_MIB = 64;

  private static final int MIN_HEAP_MIB = 32;
  private static final int MAX_HEAP_MIB = 65_536;

  /** The least that an event takes of the window, because each also costs objects in queues. */
  private static final int MIN_CHARGED_BYTES = 256;

  @Option(
      names = "--seconds",
      converter = TimeConverter.WholeSeconds.class,
      paramLabel = "N",
      defaultValue = "60",
      description = "Duration of each measurement, 1 to 600 (default: ${DEFAULT-VALUE}).")
  int seconds;

  @Option(
      names = "--warm-up",
      converter = TimeConverter.WholeSeconds.class,
      paramLabel = "SECONDS",
      defaultValue = "30",
      description = "Warm-up before each measurement, 0 to 600 (default: ${DEFAULT-VALUE}).")
  int warmUpS;

  @Option(
      names = "--window-mib",
      paramLabel = "N",
      description =
          "How far the publisher may be ahead of the slowest subscriber, 1 to 64. An event counts"
              + " as at least 256 bytes (default: 16, or 64 with --border).")
  private @Nullable Integer windowMiB;

  @Option(
      names = "--subscriber-heap-mib",
      paramLabel = "N",
      description =
          "Maximum heap of each subscriber, 32 to 65536 (default: 256, or 1024 with --border).")
  private @Nullable Integer subscriberHeapMiB;

  @Option(
      names = "--link-mbit",
      paramLabel = "N",
      description = "Limit the link of --round-trip-ms to this many Mbit/s, up to 100000.")
  int linkMegabits;

  @Option(names = "--compressed", description = "Turn on Kaiku's compression between data centres.")
  boolean compressed;

  @Option(
      names = "--optional-libraries",
      description =
          "Keep the optional libraries of the command line, such as the Corretto provider and"
              + " Kamon, on the class path of the workers.")
  boolean optionalLibraries;

  @Option(
      names = "--jvm-option",
      paramLabel = "OPTION",
      description =
          "An option for the JVMs of all workers; repeatable. {name} in it is replaced with a name"
              + " such as kaiku-throughput-128x4-subscriber2.")
  List<String> jvmOptions = new ArrayList<>();

  @Option(
      names = "--topics",
      paramLabel = "N",
      defaultValue = "1",
      description = "Topics, among which each event takes one at random, 1 to 5000 (default: 1).")
  private int topics;

  @Option(
      names = "--round-trip-ms",
      paramLabel = "N",
      description =
          "Put the subscribers into another data centre, behind a proxy with this round trip, up to"
              + " 1000.")
  private int roundTripMs;

  @Option(
      names = "--awaiting",
      paramLabel = "THREADS",
      description = "Measure throughput with up to 1024 threads that each await their publish.")
  private int awaiting;

  @Option(
      names = "--rate",
      paramLabel = "N",
      defaultValue = "1000",
      description = "Events a second for latency, 1 to 20000 (default: ${DEFAULT-VALUE}).")
  private int rate;

  @Option(
      names = "--incompressible",
      description = "Fill events with random bytes instead of JSON.")
  private boolean incompressible;

  @Option(
      names = "--data-centres",
      paramLabel = "N",
      defaultValue = "1",
      description =
          "Divide the publisher and the subscribers among up to 8 data centres, each with a NATS"
              + " server of its own (default: 1).")
  private int dataCentres;

  @Option(
      names = "--border",
      description =
          "Connect the two data centres of --round-trip-ms only through a border node or a NATS"
              + " gateway in each, and delay only the link between these. Kaiku then has tickets"
              + " and an observer, and latencies are those above the delay.")
  private boolean border;

  @Mixin final ObserverOption observer = new ObserverOption();

  BusWorkload.Traffic traffic() {
    return new BusWorkload.Traffic(topics, roundTripMs, awaiting, rate, dataCentres, border);
  }

  int windowMiB() {
    return Objects.requireNonNullElse(windowMiB, border ? MAX_WINDOW_MIB : 16);
  }

  int subscriberHeapMiB() {
    return Objects.requireNonNullElse(subscriberHeapMiB, border ? 1_024 : 256);
  }

  EventContent content() {
    return incompressible ? EventContent.RANDOM : EventContent.JSON;
  }

  void validate(CommandSpec spec) {
    OptionChecks.check(spec, "--topics", topics, 1, 5_000);
    OptionChecks.check(spec, "--round-trip-ms", roundTripMs, 0, 1_000);
    OptionChecks.check(spec, "--data-centres", dataCentres, 1, 8);
    OptionChecks.require(
        spec,
        dataCentres == 1 || roundTripMs == 0,
        "--data-centres cannot be combined with --round-trip-ms, because the subscribers would"
            + " bypass the proxy");
    OptionChecks.require(spec, !border || roundTripMs > 0, "--border needs --round-trip-ms");
    OptionChecks.check(spec, "--link-mbit", linkMegabits, 0, 100_000);
    OptionChecks.require(
        spec, linkMegabits == 0 || roundTripMs > 0, "--link-mbit needs --round-trip-ms");
    OptionChecks.check(spec, "--awaiting", awaiting, 0, 1_024);
    OptionChecks.check(spec, "--rate", rate, 1, 20_000);
    OptionChecks.check(spec, "--seconds", seconds, 1, MAX_SECONDS);
    OptionChecks.check(spec, "--warm-up", warmUpS, 0, MAX_SECONDS);
    OptionChecks.check(spec, "--window-mib", windowMiB(), 1, MAX_WINDOW_MIB);
    OptionChecks.check(
        spec, "--subscriber-heap-mib", subscriberHeapMiB(), MIN_HEAP_MIB, MAX_HEAP_MIB);
    OptionChecks.require(
        spec,
        rate * seconds <= MAX_TIMED_EVENTS,
        "--rate times --seconds must not exceed " + MAX_TIMED_EVENTS);
    OptionChecks.checkJvmOptions(spec, jvmOptions);
  }

  /** Returns the credit window for events of a size, in events. */
  int window(int bytes) {
    return (windowMiB() << 20) / Math.max(bytes, MIN_CHARGED_BYTES);
  }
}
