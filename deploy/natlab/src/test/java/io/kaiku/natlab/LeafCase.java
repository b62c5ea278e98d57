package io.kaiku.natlab;

import com.fasterxml.jackson.databind.JsonNode;
import io.kaiku.harness.Jvm;
import io.kaiku.interop.PeerProcess;
import io.kaiku.lab.bench.process.FileTrees;
import io.kaiku.leaf.Leaf;
import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.concurrent.Callable;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/**
 * A leaf with 16 MiB of heap sleeps, changes its address, and is cut off in the middle of syncs.
 */
@Command(
    name = "leaf",
    description =
        "A leaf is stopped and gets a new address again and again, loses no event in either"
            + " direction, and sends no packet while it sleeps.")
final class LeafCase implements Callable<Integer> {
  private static final String HOST = "host1";
  private static final String SERVER = "/ip4/45.0.0.1/tcp/4001";
  private static final String NODE =
      "node --json --uplink-service --listen "
          + SERVER
          + " --keep "
          + LeafDevice.COMMANDS
          + ","
          + LeafDevice.NOTES
          + ".postbox";
  private static final long PATIENT_MS = 50_000;

  /** The timeout while syncs are cut off, each of which lasts until it. */
  private static final long IMPATIENT_MS = 300;

  private static final int CUTS_PER_KILL = 10;

  @Option(names = "--cycles", description = "Sleeps between syncs (default: ${DEFAULT-VALUE}).")
  private int cycles = 1_000;

  @Option(
      names = "--cuts",
      description = "Further stops, in the middle of a sync (default: ${DEFAULT-VALUE}).")
  private int cuts = 30;

  @Option(
      names = "--idle",
      paramLabel = "SECONDS",
      description = "How long the idle leaf is watched for packets (default: ${DEFAULT-VALUE}).")
  private int idleSeconds = 3;

  private final SplittableRandom random = new SplittableRandom(1);
  private final List<Device> devices = new ArrayList<>();
  private int stored;
  private int moves;

  /** A process, and how far its output has been read. */
  private static class Output {
    final PeerProcess process;
    private int seen;

    Output(PeerProcess process) {
      this.process = process;
    }

    /** Returns the text of the next event of a kind, and skips all before it. */
    String next(String kind) {
      while (true) {
        List<JsonNode> events = process.eventsFrom(seen, Duration.ofMinutes(3));
        if (events.isEmpty()) {
          throw process.failed("did not report: " + kind);
        }
        for (JsonNode event : events) {
          seen++;
          if (PeerProcess.is(kind).test(event)) {
            return event.path("text").asText();
          }
        }
      }
    }

    Stream<String> all(String kind) {
      return process.events(PeerProcess.is(kind)).stream().map(one -> one.path("text").asText());
    }
  }

  /** One start of the leaf. */
  private static final class Device extends Output {
    final long pid;

    Device(PeerProcess process) {
      super(process);
      next("ready");
      pid = process.await("ready", PeerProcess.is("ready")).required("pid").asLong();
    }

    void sync() {
      process.command("sync");
      String failure = next("synced");
      Lab.require(failure.isEmpty(), failure);
    }
  }

  @Override
  public Integer call() throws IOException {
    Path directory = Files.createTempDirectory("kaiku-leaf");
    Lab.site(1, "private");
    try (PeerProcess server =
        inCore(
            io.kaiku.app.Main.class,
            (NODE + " --data-dir " + directory.resolve("server")).split(" "))) {
      new Output(server).next("ready");
      List<String> command =
          new ArrayList<>(List.of("ip", "netns", "exec", HOST, Jvm.executable()));
      command.addAll(List.of("-Xmx16m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1"));
      command.addAll(List.of("-XX:+ExitOnOutOfMemoryError", "-XX:-UsePerfData"));
      command.addAll(List.of("-cp", leafClassPath(), LeafDevice.class.getName()));
      command.add(directory.resolve("leaf").toString());
      command.add(SERVER + "/p2p/" + server.peerId());
      try (PeerProcess service = inCore(LeafBackend.class, SERVER)) {
        run(command, new Output(service));
      }
    } finally {
      devices.forEach(device -> device.process.kill());
      FileTrees.delete(directory);
    }
    return 0;
  }

  private void run(List<String> command, Output service) {
    Device sender = start(command, PATIENT_MS, false);
    service.next("ready");
    measureOneEvent(sender);

    Device device = start(command, PATIENT_MS, true);
    device.sync();
    Lab.step(
        cycles + " cycles of SIGSTOP and a new address",
        () -> {
          for (int cycle = 0; cycle < cycles; cycle++) {
            publish(device);
            store(service, device);
            sleep(device);
            device.sync();
            if (moves % 100 == 0) {
              System.out.println("    " + moves + " cycles");
            }
          }
        });
    var unused = measureSync(device, "no news in a subscription and a postbox");
    Lab.step("no packet in " + idleSeconds + " s after a sync", () -> requireSilence(device));
    device.process.command("heap");
    System.out.printf(
        Locale.ROOT, "    live heap: %,d bytes%n", Long.parseLong(device.next("heap")));
    if (cuts > 0) {
      Lab.step(cuts + " stops in the middle of a sync", () -> cutSyncs(command, service));
    }
    requireNoLoss(service);
  }

  private void measureOneEvent(Device device) {
    do { // until the server knows the subscriber
      publish(device);
      device.process.command("sync");
    } while (!device.next("synced").isEmpty());
    publish(device);
    long bytes = measureSync(device, "one event of 100 bytes");
    Lab.require(bytes > 0 && bytes <= 4_096, "that is not within 4 KiB");
  }

  /** Prints the cost of a sync, and returns its bytes. */
  private static long measureSync(Device device, String description) {
    startCounting();
    device.sync();
    JsonNode counter = stopCounting();
    long bytes = counter.required("bytes").asLong();
    System.out.printf(
        Locale.ROOT,
        "    %s: %d packets with %,d bytes, including IP headers%n",
        description,
        counter.required("packets").asLong(),
        bytes);
    return bytes;
  }

  /** The process runs, so its own threads or timers could send too. */
  private void requireSilence(Device device) {
    startCounting();
    var unused = device.process.eventsFrom(Integer.MAX_VALUE, Duration.ofSeconds(idleSeconds));
    long packets = stopCounting().required("packets").asLong();
    Lab.require(packets == 0, packets + " packets were sent or received");
    // Without a socket, neither side has a reason to send later.
    Lab.sh("test -z \"$(ip netns exec " + HOST + " ss -Htu state all exclude time-wait)\"");
  }

  private void cutSyncs(List<String> command, Output service) {
    // The first kill hits a handler, whose event must be repeated.
    Device device = devices.getLast();
    store(service, device);
    device.process.command("hold");
    device.process.command("sync");
    device.next("holding");
    int failed = 0;
    for (int cut = 0; cut < cuts; cut++) {
      if (cut % CUTS_PER_KILL == 0) {
        device = start(command, IMPATIENT_MS, true);
      }
      store(service, device);
      publish(device);
      device.process.command("sync");
      var unused =
          device.process.eventsFrom(Integer.MAX_VALUE, Duration.ofMillis(random.nextInt(30)));
      sleep(device);
      failed += device.next("synced").isEmpty() ? 0 : 1;
    }
    Lab.require(failed > 0, "no sync was cut off");
    publish(device);
    start(command, PATIENT_MS, true).sync();
  }

  private void requireNoLoss(Output service) {
    List<String> handled = devices.stream().flatMap(device -> device.all("handled")).toList();
    Set<String> missing = new HashSet<>();
    IntStream.rangeClosed(1, stored)
        .forEach(number -> missing.addAll(List.of("command " + number, "note " + number)));
    int expected = missing.size();
    missing.removeAll(new HashSet<>(handled));
    Lab.require(missing.isEmpty(), "the leaf has lost " + missing);

    List<String> published = devices.stream().flatMap(device -> device.all("published")).toList();
    missing.addAll(published);
    while (!missing.isEmpty()) {
      missing.removeAll(new HashSet<>(service.all("handled").toList()));
      if (!missing.isEmpty()) {
        service.next("handled");
      }
    }
    System.out.printf(
        Locale.ROOT,
        "ok  %d addresses and %d starts: all %d readings arrived (%d repeats), and all %d commands"
            + " and notes (%d repeats)%n",
        moves,
        devices.size(),
        published.size(),
        service.all("handled").count() - published.size(),
        expected,
        handled.size() - new HashSet<>(handled).size());
  }

  /** Kills the running leaf, if there is one, and starts it again. */
  private Device start(List<String> command, long timeoutMs, boolean reads) {
    devices.forEach(device -> device.process.kill());
    devices.add(new Device(PeerProcess.start("leaf", command, "" + timeoutMs, "" + reads)));
    return devices.getLast();
  }

  private void publish(Device device) {
    device.process.command(String.format(Locale.ROOT, "publish %0100d", random.nextLong(1L << 62)));
    device.next("published");
  }

  private void store(Output service, Device device) {
    service.process.command("store " + device.process.peerId() + " " + ++stored);
    service.next("stored");
  }

  /**
   * Stops the process, and gives its host another address before it continues. The pause keeps the
   * leaf within the 256 syncs in 10 s that a subscription admits.
   */
  private void sleep(Device device) {
    moves++;
    Lab.sh(
        String.format(
            Locale.ROOT,
            """
            kill -STOP %1$d
            printf '%%s\\n' 'address flush dev eth0 scope global' 'address add 10.1.0.%2$d/24 dev eth0' \
              'route replace default via 10.1.0.1' | ip -n %3$s -4 -batch -
            sleep 0.05
            kill -CONT %1$d
            """,
            device.pid,
            3 + (moves % 250),
            HOST));
  }

  /** Counts IPv4 in both directions. The kernel's own neighbour discovery is ARP and IPv6. */
  private static void startCounting() {
    Lab.nft(
        HOST,
        "add table ip watch; add counter ip watch seen; add chain ip watch in { type filter hook"
            + " input priority 0; counter name seen; }; add chain ip watch out { type filter hook"
            + " output priority 0; counter name seen; }");
  }

  private static JsonNode stopCounting() {
    JsonNode counter = Lab.nftList(HOST, "counter ip watch seen").findPath("counter");
    Lab.sh("ip netns exec " + HOST + " nft delete table ip watch");
    return counter;
  }

  /** Starts a process in the lab's core, to which packets take no time. */
  private static PeerProcess inCore(Class<?> main, String... arguments) {
    List<String> inHost = Lab.javaCommand(HOST, Lab.SMALL_JVM, main);
    return PeerProcess.start(
        main.getSimpleName(),
        inHost.subList(inHost.indexOf(Jvm.executable()), inHost.size()),
        arguments);
  }

  /** Returns the jars that Maven resolves for a user of the leaf, and that of the device. */
  private static String leafClassPath() throws IOException {
    Path resolved =
        Path.of(System.getProperty("kaiku.deploy"), "../streams-api/leaf/target/leaf-classpath");
    return String.join(
        File.pathSeparator,
        Jvm.locationOf(Leaf.class).toString(),
        Files.readString(resolved).strip(),
        Jvm.locationOf(LeafDevice.class).toString());
  }
}
