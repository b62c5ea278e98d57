package io.kaiku.lab.bench.bus;

import io.kaiku.lab.bench.compare.BenchOptions;
import io.kaiku.lab.bench.worker.EventContent;
import java.util.List;
import java.util.function.Supplier;

/** The options of {@code kaiku bench bus} that apply to each of its runs. */
public final class BusOptions extends BenchOptions {
  /** A subscriber keeps and reports the latency of each. */
  private static final int MAX_TIMED_EVENTS = 1_200_000;

  /** The queues of the NATS server and of Pekko are sized for a window up to this. */
  private static final int MAX_WINDOW_MIB = 64;

  /** The least that an event takes of the window, because each also costs objects in queues. */
  private static final int MIN_CHARGED_BYTES = 256;

  public final Supplier<Integer> seconds =
      seconds("--seconds", 60, 1, 600).help("Duration of each measurement");
  public final Supplier<Integer> warmUpS =
      seconds("--warm-up", 30, 0, 600).help("Warm-up before each measurement");
  public final Supplier<Integer> linkMegabits =
      number("--link-mbit", 0, 0, 100_000)
          .help("Limit the link of --round-trip-ms to this many Mbit/s");
  public final Supplier<Boolean> compressed =
      flag("--compressed", "Turn on Kaiku's compression between data centres");
  public final Supplier<Boolean> optionalLibraries =
      flag(
          "--optional-libraries",
          "Keep the optional libraries of the command line, such as the Corretto provider and"
              + " Kamon, on the class path of the workers");
  public final Supplier<List<String>> jvmOptions =
      jvmOptions(
          "An option for the JVMs of all workers; repeatable. {name} in it is replaced with a name"
              + " such as kaiku-throughput-128x4-subscriber2");
  private final Supplier<Boolean> border =
      flag(
          "--border",
          "Connect the two data centres of --round-trip-ms only through a border node or a NATS"
              + " gateway in each, and delay only the link between these. Kaiku then has tickets"
              + " and an observer, and latencies are those above the delay");
  private final Supplier<Integer> windowMiB =
      number(
              "--window-mib",
              () -> border.get() ? MAX_WINDOW_MIB : 16,
              "16, or 64 with --border",
              1,
              MAX_WINDOW_MIB)
          .help(
              "How far the publisher may be ahead of the slowest subscriber. An event counts as at"
                  + " least 256 bytes");
  public final Supplier<Integer> subscriberHeapMiB =
      number(
              "--subscriber-heap-mib",
              () -> border.get() ? 1_024 : 256,
              "256, or 1024 with --border",
              32,
              65_536)
          .help("Maximum heap of each subscriber");
  private final Supplier<Integer> topics =
      number("--topics", 1, 1, 5_000).help("Topics, among which each event takes one at random");
  private final Supplier<Integer> roundTripMs =
      number("--round-trip-ms", 0, 0, 1_000)
          .help(
              "Put the subscribers into another data centre, behind a proxy with this round trip");
  private final Supplier<Integer> awaiting =
      number("--awaiting", 0, 0, 1_024)
          .help("Measure throughput with this many threads that each await their publish");
  private final Supplier<Integer> rate =
      number("--rate", BusWorkload.LATENCY_RATE, 1, 20_000).help("Events a second for latency");
  private final Supplier<Boolean> incompressible =
      flag("--incompressible", "Fill events with random bytes instead of JSON");
  private final Supplier<Integer> dataCentres =
      number("--data-centres", 1, 1, 8)
          .help(
              "Divide the publisher and the subscribers among data centres, each with a NATS server"
                  + " of its own");

  public BusWorkload.Traffic traffic() {
    return new BusWorkload.Traffic(
        topics.get(),
        roundTripMs.get(),
        awaiting.get(),
        rate.get(),
        dataCentres.get(),
        border.get());
  }

  /** Returns the credit window for events of a size, in events. */
  public int window(int bytes) {
    return (windowMiB.get() << 20) / Math.max(bytes, MIN_CHARGED_BYTES);
  }

  public EventContent content() {
    return incompressible.get() ? EventContent.RANDOM : EventContent.JSON;
  }

  @Override
  protected void checkCombinations() {
    boolean isDelayed = roundTripMs.get() > 0;
    require(
        dataCentres.get() == 1 || !isDelayed,
        "--data-centres cannot be combined with --round-trip-ms, because the subscribers would"
            + " bypass the proxy");
    require(!border.get() || isDelayed, "--border needs --round-trip-ms");
    require(linkMegabits.get() == 0 || isDelayed, "--link-mbit needs --round-trip-ms");
    require(
        rate.get() * seconds.get() <= MAX_TIMED_EVENTS,
        "--rate times --seconds must not exceed " + MAX_TIMED_EVENTS);
  }
}
