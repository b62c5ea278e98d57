package io.kaiku.lab.bench;

import com.fasterxml.jackson.databind.JsonNode;
import io.kaiku.app.cli.CommandException;
import io.kaiku.app.cli.ExitCode;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;

/** What contenders do in a {@link Benchmark}. */
final class Workloads {
  private Workloads() {}

  /** Measures the throughput of one substream over Noise. */
  @Command(
      name = "noise",
      description =
          "One substream of /perf/1.0.0 over TCP, Noise and Yamux on loopback, there and then back:"
              + " how fast its bytes are, and how fast the first of a process are.")
  static final class Noise extends Transfer {}

  /** Measures the same over TLS. */
  @Command(name = "tls", description = "The same over TLS 1.3 in place of Noise.")
  static final class Tls extends Transfer {
    @Override
    String transport() {
      return "tls";
    }
  }

  /** Measures the same over QUIC. */
  @Command(name = "quic", description = "The same over QUIC.")
  static final class Quic extends Transfer {
    @Override
    String transport() {
      return "quic";
    }
  }

  /** How much a round transfers. */
  static final class Size {
    private static final int MAX_MIB = 64 << 10;

    @Option(
        names = "--mib",
        paramLabel = "N",
        defaultValue = "1024",
        description = "Mebibytes a round and direction, 1 to 65536 (default: ${DEFAULT-VALUE}).")
    private int mib;

    void check(CommandSpec command) {
      OptionChecks.check(command, "--mib", mib, 1, MAX_MIB);
    }
  }

  /** One substream, whatever carries it. */
  abstract static class Transfer extends Benchmark {
    private static final Figure GBPS = new Figure("gbps", "Gbit/s", true);
    private static final Figure FIRST = new Figure("gbpsCold", "Gbit/s at first", true);
    private static final Figure CPU =
        new Figure("cpuSecondsPerGibibyte", "s of CPU time a GiB, both processes", false);

    @Mixin private final Size size = new Size();

    @Override
    void check(CommandSpec command) {
      size.check(command);
    }

    @Override
    List<String> others() {
      return Stream.concat(super.others().stream(), Stream.of(Contender.FLOOR)).toList();
    }

    @Override
    List<Figure> figures() {
      return List.of(GBPS, CPU, FIRST);
    }

    @Override
    String warmUp() {
      return "3 transfers of "
          + size.mib
          + " MiB, of which the first is what a process does at first";
    }

    @Override
    Map<Figure, Double> warmUp(Side side) {
      double first = gbps(side);
      gbps(side);
      gbps(side);
      return Map.of(FIRST, first);
    }

    @Override
    Map<Figure, Double> round(Side side) {
      double before = side.cpu();
      double gbps = gbps(side);
      return Map.of(GBPS, gbps, CPU, (side.cpu() - before) / (2 * size.mib / 1024.0));
    }

    private double gbps(Side side) {
      long bytes = (long) size.mib << 20;
      return 2 * Byte.SIZE * bytes / side.seconds("perf", bytes) / 1e9;
    }
  }

  /** Measures the same far away. */
  @Command(
      name = "wan",
      description =
          "The same as noise, over a link in this process that delays all bytes so that a round"
              + " trip takes 63 ms. What the link itself can do shows --against floor.")
  static final class Wan extends Transfer {
    private static final long DELAY_NANOS = 31_500_000;

    @Override
    Side start(Contender who, CpuAffinity cores) throws IOException {
      Side side = super.start(who, cores);
      side.address = DelayProxy.to(side.address, DELAY_NANOS);
      return side;
    }
  }

  /** Measures many substreams at the same time. */
  @Command(
      name = "many",
      description =
          "256 substreams of /perf/1.0.0 on one connection that share the bytes of a round, against"
              + " a single one; and when the first of them ends, for the last: 1 is fair.")
  static final class Many extends Any {
    private static final Figure GBPS = new Figure("gbps", "Gbit/s", true);
    private static final Figure EVEN = new Figure("firstToLast", "of the last's time", true);
    private static final String SINGLE = "single";
    private static final int SUBSTREAMS = 256;

    @Mixin private final Size size = new Size();

    @Override
    void check(CommandSpec command) {
      super.check(command);
      size.check(command);
    }

    @Override
    List<String> others() {
      return List.of();
    }

    @Override
    List<Contender> against() {
      return List.of(new Contender(SINGLE, Contender.of(Contender.OURS, transport()).command()));
    }

    @Override
    List<Figure> figures() {
      return List.of(GBPS, EVEN);
    }

    @Override
    String warmUp() {
      return "3 rounds";
    }

    @Override
    Map<Figure, Double> warmUp(Side side) {
      for (int i = 0; i < 3; i++) {
        round(side);
      }
      return Map.of();
    }

    @Override
    Map<Figure, Double> round(Side side) {
      boolean single = side.who.name().equals(SINGLE);
      long bytes = (long) size.mib << 20;
      JsonNode took =
          side.client.ask("perf " + side.address + ' ' + bytes + (single ? "" : " " + SUBSTREAMS));
      double nanos = took.path("nanos").asLong();
      double gbps = 2 * Byte.SIZE * bytes / nanos;
      return single
          ? Map.of(GBPS, gbps)
          : Map.of(GBPS, gbps, EVEN, took.path("firstNanos").asLong() / nanos);
    }
  }

  /** What can be measured over any transport. */
  abstract static class Any extends Benchmark {
    @Option(
        names = "--over",
        paramLabel = "noise|tls|quic",
        defaultValue = "noise",
        description = "What carries substreams (default: ${DEFAULT-VALUE}).")
    private String transport = "";

    @Override
    final String transport() {
      return transport;
    }

    @Override
    void check(CommandSpec command) {
      OptionChecks.require(
          command,
          List.of("noise", "tls", "quic").contains(transport),
          "--over is noise, tls or quic, not " + transport);
    }
  }

  /** Measures what it takes to connect. */
  @Command(
      name = "handshake",
      description =
          "Connections of peers with new keys to one that listens, one after the other, each with a"
              + " question that is answered: handshakes a second, and a second of CPU time of both"
              + " sides, and how long it takes to the answer.")
  static final class Handshake extends Any {
    private static final Figure PER_SECOND =
        new Figure("perSecond", "handshakes a second, one after the other", true);
    private static final Figure PER_CPU_SECOND =
        new Figure("perCpuSecond", "handshakes a second of CPU time", true);
    private static final Figure FIRST_BYTE =
        new Figure("firstByteMillis", "ms to the first answer", false);
    private static final int COUNT = 100;

    @Override
    List<Figure> figures() {
      return List.of(PER_SECOND, PER_CPU_SECOND, FIRST_BYTE);
    }

    @Override
    Map<Figure, Double> round(Side side) {
      side.client.ask("dialers " + COUNT);
      double before = side.cpu();
      JsonNode took = side.client.ask("handshakes " + side.address);
      return Map.of(
          PER_SECOND,
          COUNT * 1e9 / took.path("nanos").asLong(),
          PER_CPU_SECOND,
          COUNT / (side.cpu() - before),
          FIRST_BYTE,
          took.path("answeredNanos").asLong() / 1e6 / COUNT);
    }
  }

  /** Measures questions and answers. */
  @Command(
      name = "request",
      description =
          "Questions of 128 bytes on one connection, each on a substream of its own that ends with"
              + " the answer: how long one takes alone, and how many a second with 64 under way.")
  static final class Request extends Any {
    private static final Figure MEDIAN = new Figure("p50Micros", "µs alone, p50", false);
    private static final Figure WORST = new Figure("p99Micros", "µs alone, p99", false);
    private static final Figure PER_SECOND =
        new Figure("perSecond", "requests a second with 64 under way", true);
    private static final int ALONE = 1_000;
    private static final int TOGETHER = 5_000;

    @Override
    List<Figure> figures() {
      return List.of(MEDIAN, WORST, PER_SECOND);
    }

    @Override
    Map<Figure, Double> round(Side side) {
      List<Double> micros = new ArrayList<>();
      ask(side, ALONE, 1).path("eachNanos").forEach(nanos -> micros.add(nanos.asLong() / 1e3));
      Samples alone = new Samples(micros);
      return Map.of(
          MEDIAN,
          alone.median(),
          WORST,
          alone.percentile(99),
          PER_SECOND,
          TOGETHER * 1e9 / ask(side, TOGETHER, 64).path("nanos").asLong());
    }

    private static JsonNode ask(Side side, int count, int atOnce) {
      return side.client.ask("requests " + side.address + ' ' + count + ' ' + atOnce);
    }
  }

  /** Measures lookups in a DHT. */
  @Command(
      name = "dht",
      description =
          "Searches for the 20 servers nearest to a random key, one after the other, in a DHT of"
              + " 100 servers: half of them are in the process that searches, half in the other.")
  static final class Dht extends Benchmark {
    private static final Figure PER_SECOND = new Figure("perSecond", "lookups a second", true);
    private static final Figure QUESTIONS = new Figure("questions", "questions a lookup", false);
    private static final int SERVERS = 50;
    private static final int COUNT = 50;

    @Override
    List<Figure> figures() {
      return List.of(PER_SECOND, QUESTIONS);
    }

    @Override
    String warmUp() {
      return "lookups, " + untilSteady();
    }

    @Override
    Map<Figure, Double> warmUp(Side side) {
      String first = side.server.ask("dht " + SERVERS).path("address").asText();
      side.client.ask("dht " + SERVERS + ' ' + first);
      warm(() -> side.client.ask("lookups " + COUNT));
      return Map.of();
    }

    @Override
    Map<Figure, Double> round(Side side) {
      JsonNode took = side.client.ask("lookups " + COUNT);
      return Map.of(
          PER_SECOND,
          COUNT * 1e9 / took.path("nanos").asLong(),
          QUESTIONS,
          took.path("questions").asDouble() / COUNT);
    }
  }

  /** Measures what idle connections hold. */
  @Command(
      name = "idle",
      description =
          "Resident memory that a peer takes for each connection that it has accepted, from peers"
              + " that have told who they are and do nothing else.")
  static final class Idle extends Any {
    private static final Figure BYTES =
        new Figure("rssBytesPerConnection", "bytes resident", false);
    private static final Figure HEAP = new Figure("heapBytesPerConnection", "bytes of heap", false);
    private static final Figure ALL =
        new Figure("rssMebibytes", "MiB resident with all connections so far", false);
    private static final int MAX_CONNECTIONS = 20_000;
    private static final int WARM_UP = 500;

    @Option(
        names = "--connections",
        paramLabel = "N",
        defaultValue = "500",
        description = "Connections a round, 10 to 20000 (default: ${DEFAULT-VALUE}).")
    private int connections;

    @Override
    void check(CommandSpec command) {
      super.check(command);
      OptionChecks.check(command, "--connections", connections, 10, MAX_CONNECTIONS);
    }

    @Override
    List<Figure> figures() {
      return List.of(BYTES, HEAP, ALL);
    }

    @Override
    String warmUp() {
      return WARM_UP + " connections";
    }

    /** The others are many small peers of ours, whoever is measured. */
    @Override
    Side start(Contender who, CpuAffinity cores) throws IOException {
      WorkerProcess server = who.start(cores, 0);
      return new Side(who, server, Contender.crowd().start(cores, 1));
    }

    @Override
    Map<Figure, Double> warmUp(Side side) {
      connect(side, WARM_UP);
      return Map.of();
    }

    @Override
    Map<Figure, Double> round(Side side) {
      long heapBefore = heap(side);
      long before = resident(side);
      connect(side, connections);
      long heap = heap(side) - heapBefore;
      long all = resident(side);
      Map<Figure, Double> measured = new HashMap<>();
      measured.put(BYTES, (double) (all - before) / connections);
      measured.put(ALL, (double) (all >> 20));
      if (heapBefore > 0) {
        measured.put(HEAP, (double) heap / connections);
      }
      return measured;
    }

    private static void connect(Side side, int count) {
      side.client.ask("connect " + side.address + ' ' + count);
    }

    /** After the garbage is collected; 0 where the library's language has none. */
    private static long heap(Side side) {
      return side.server.ask("settle").path("heapBytes").asLong();
    }

    private static long resident(Side side) {
      Path status = Path.of("/proc/" + side.server.pid() + "/status");
      try {
        return Files.readAllLines(status).stream()
            .filter(line -> line.startsWith("VmRSS:"))
            .mapToLong(line -> Long.parseLong(line.replaceAll("\\D", "")) << 10)
            .findFirst()
            .orElseThrow();
      } catch (IOException e) {
        throw new CommandException(
            ExitCode.FAILED, "this system does not tell what a process takes in " + status, e);
      }
    }
  }
}
