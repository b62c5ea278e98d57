package io.kaiku.lab.bench;

import com.fasterxml.jackson.databind.JsonNode;
import io.kaiku.app.cli.CommandException;
import io.kaiku.app.cli.ExitCode;
import io.kaiku.lab.bench.compare.OptionChecks;
import io.kaiku.lab.bench.process.CpuAffinity;
import io.kaiku.lab.bench.process.DelayProxy;
import io.kaiku.lab.bench.process.WorkerProcess;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import kamon.metric.Metric;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;

/** The transport and DHT workloads of {@code kaiku bench}. */
final class BenchmarkWorkloads {
  private BenchmarkWorkloads() {}

  /** Measures the throughput of one substream over Noise. */
  @Command(
      name = "noise",
      description =
          "Throughput of one /perf/1.0.0 substream over TCP, Noise and Yamux on loopback, upload"
              + " then download, both after warm-up and in a fresh process.")
  static final class Noise extends Transfer {}

  /** Measures the throughput of one substream over TLS. */
  @Command(name = "tls", description = "Like noise, but over TLS 1.3.")
  static final class Tls extends Transfer {
    @Override
    String transport() {
      return "tls";
    }
  }

  /** Measures the throughput of one QUIC stream. */
  @Command(name = "quic", description = "Like noise, but over QUIC.")
  static final class Quic extends Transfer {
    @Override
    String transport() {
      return "quic";
    }
  }

  /** Compares a resumable substream with a plain one. */
  @Command(
      name = "resume",
      description = "Like noise, but on a resumable substream, compared with a plain one.")
  static final class Resume extends Transfer {
    private static final String PLAIN = "plain";

    @Override
    List<String> supportedContenders() {
      return List.of();
    }

    @Override
    List<Contender> otherContenders() {
      return List.of(new Contender(PLAIN, Contender.kaiku().command()));
    }

    @Override
    Map<Metric, Double> warmUp(Participant participant) {
      if (isResumable(participant)) {
        participant.server.execute("serve-resumable");
      }
      return super.warmUp(participant);
    }

    @Override
    String command(Participant participant) {
      return isResumable(participant) ? "perf-resumable" : "perf";
    }

    private static boolean isResumable(Participant participant) {
      return !participant.contender.name().equals(PLAIN);
    }
  }

  /** Compares a substream that is paid for with a plain one. */
  @Command(
      name = "paid",
      description =
          "Like noise, but only a download, on a substream that is paid with receipts, compared"
              + " with a plain one.")
  static final class Paid extends Transfer {
    @Override
    String command(Participant participant) {
      return "download";
    }

    @Override
    List<String> supportedContenders() {
      return List.of();
    }

    @Override
    List<Contender> otherContenders() {
      return List.of(new Contender(Resume.PLAIN, Contender.kaiku().command()));
    }

    @Override
    Participant start(Contender contender, CpuAffinity cores) throws IOException {
      var command = new ArrayList<>(contender.command());
      if (!contender.name().equals(Resume.PLAIN)) {
        command.add("--paid");
      }
      return super.start(new Contender(contender.name(), command), cores);
    }
  }

  /** The {@code --mib} option. */
  static final class TransferSize {
    private static final int MAX_MIB = 64 << 10;

    @Option(
        names = "--mib",
        paramLabel = "N",
        defaultValue = "1024",
        description = "MiB per round and direction, 1 to 65536 (default: ${DEFAULT-VALUE}).")
    private int mib;

    void check(CommandSpec command) {
      OptionChecks.check(command, "--mib", mib, 1, MAX_MIB);
    }
  }

  /** Measures the throughput of one substream; subclasses select the transport. */
  abstract static class Transfer extends Benchmark {
    private static final Metric GBPS = new Metric("gbps", "Gbit/s", true);
    private static final Metric COLD = new Metric("gbpsCold", "Gbit/s cold", true);
    private static final Metric CPU =
        new Metric("cpuSecondsPerGibibyte", "CPU seconds per GiB, both processes", false);

    @Mixin private final TransferSize size = new TransferSize();

    @Override
    void validate(CommandSpec command) {
      size.check(command);
    }

    @Override
    List<String> supportedContenders() {
      return Stream.concat(super.supportedContenders().stream(), Stream.of(Contender.FLOOR))
          .toList();
    }

    @Override
    List<Metric> metrics() {
      return List.of(GBPS, CPU, COLD);
    }

    @Override
    String warmUp() {
      return "up to 3 transfers of " + size.mib + " MiB, the first of which is reported as cold";
    }

    @Override
    Map<Metric, Double> warmUp(Participant participant) {
      long startNanos = System.nanoTime();
      double first = gbps(participant);
      long firstNanos = System.nanoTime() - startNanos;
      for (int i = 0; i < 2 && fitsIntoWarmUp(startNanos, firstNanos); i++) {
        gbps(participant);
      }
      return Map.of(COLD, first);
    }

    @Override
    Map<Metric, Double> round(Participant participant) {
      double before = participant.totalCpuSeconds();
      double gbps = gbps(participant);
      return Map.of(
          GBPS, gbps, CPU, (participant.totalCpuSeconds() - before) / (2 * size.mib / 1024.0));
    }

    private double gbps(Participant participant) {
      long bytes = (long) size.mib << 20;
      return 2 * Byte.SIZE * bytes / participant.seconds(command(participant), bytes) / 1e9;
    }

    /** Returns the worker's command for one transfer. */
    String command(Participant participant) {
      return "perf";
    }
  }

  /** Measures the throughput of one substream over a link with high latency. */
  @Command(
      name = "wan",
      description =
          "Like noise, but through a proxy that adds a round-trip time of 63 ms. Use --against"
              + " floor to see the limit of the proxy itself.")
  static final class Wan extends Transfer {
    private static final long DELAY_NANOS = 31_500_000;

    @Override
    Participant start(Contender contender, CpuAffinity cores) throws IOException {
      Participant participant = super.start(contender, cores);
      participant.address = DelayProxy.start(participant.address, DELAY_NANOS);
      return participant;
    }
  }

  /** Measures the throughput and fairness of concurrent substreams. */
  @Command(
      name = "many",
      description =
          "Throughput of 256 concurrent /perf/1.0.0 substreams on one connection, compared with a"
              + " single substream, and fairness: the duration of the fastest divided by that of"
              + " the slowest, ideally 1.")
  static final class Many extends AnyTransport {
    private static final Metric GBPS = new Metric("gbps", "Gbit/s", true);
    private static final Metric FAIRNESS =
        new Metric("firstToLast", "fairness (fastest / slowest)", true);
    private static final String SINGLE = "single";
    private static final int SUBSTREAMS = 256;

    @Mixin private final TransferSize size = new TransferSize();

    @Override
    void validate(CommandSpec command) {
      super.validate(command);
      size.check(command);
    }

    @Override
    List<String> supportedContenders() {
      return List.of();
    }

    @Override
    List<Contender> otherContenders() {
      return List.of(new Contender(SINGLE, Contender.of(Contender.KAIKU, transport()).command()));
    }

    @Override
    List<Metric> metrics() {
      return List.of(GBPS, FAIRNESS);
    }

    @Override
    String warmUp() {
      return "3 rounds";
    }

    @Override
    Map<Metric, Double> warmUp(Participant participant) {
      for (int i = 0; i < 3; i++) {
        round(participant);
      }
      return Map.of();
    }

    @Override
    Map<Metric, Double> round(Participant participant) {
      boolean single = participant.contender.name().equals(SINGLE);
      long bytes = (long) size.mib << 20;
      JsonNode result =
          participant.client.execute(
              "perf " + participant.address + ' ' + bytes + (single ? "" : " " + SUBSTREAMS));
      double nanos = result.path("nanos").asLong();
      double gbps = 2 * Byte.SIZE * bytes / nanos;
      return single
          ? Map.of(GBPS, gbps)
          : Map.of(GBPS, gbps, FAIRNESS, result.path("firstNanos").asLong() / nanos);
    }
  }

  /** A benchmark whose transport is selected with {@code --transport}. */
  abstract static class AnyTransport extends Benchmark {
    @Option(
        names = "--transport",
        paramLabel = "noise|tls|quic",
        defaultValue = "noise",
        description = "The transport and security protocol (default: ${DEFAULT-VALUE}).")
    private String transport = "";

    @Override
    final String transport() {
      return transport;
    }

    @Override
    void validate(CommandSpec command) {
      OptionChecks.require(
          command,
          List.of("noise", "tls", "quic").contains(transport),
          "--transport must be noise, tls or quic, not " + transport);
    }
  }

  /** Measures the cost of establishing connections. */
  @Command(
      name = "handshake",
      description =
          "Sequential connections from peers with new keys, each followed by one request:"
              + " handshakes per second, handshakes per CPU second of both sides, and time to the"
              + " first response.")
  static final class Handshake extends AnyTransport {
    private static final Metric PER_SECOND =
        new Metric("perSecond", "sequential handshakes per second", true);
    private static final Metric PER_CPU_SECOND =
        new Metric("perCpuSecond", "handshakes per CPU second", true);
    private static final Metric FIRST_BYTE =
        new Metric("firstByteMillis", "ms to the first response", false);
    private static final int COUNT = 100;

    @Option(
        names = "--reconnect",
        description =
            "Let the same Kaiku peers connect in each round. Other contenders still have new keys.")
    private boolean reconnects;

    @Override
    List<Metric> metrics() {
      return List.of(PER_SECOND, PER_CPU_SECOND, FIRST_BYTE);
    }

    @Override
    Map<Metric, Double> round(Participant participant) {
      boolean reuses = reconnects && participant.contender.name().equals(Contender.KAIKU);
      participant.client.execute((reuses ? "redialers " : "dialers ") + COUNT);
      double before = participant.totalCpuSeconds();
      JsonNode result = participant.client.execute("handshakes " + participant.address);
      return Map.of(
          PER_SECOND,
          COUNT * 1e9 / result.path("nanos").asLong(),
          PER_CPU_SECOND,
          COUNT / (participant.totalCpuSeconds() - before),
          FIRST_BYTE,
          result.path("answeredNanos").asLong() / 1e6 / COUNT);
    }
  }

  /** Measures request-response latency and throughput. */
  @Command(
      name = "request",
      description =
          "Requests of 128 bytes on one connection, each on its own substream: the latency of"
              + " sequential requests, and the rate with 64 in flight.")
  static final class Request extends AnyTransport {
    private static final Metric MEDIAN = new Metric("p50Micros", "µs sequential, p50", false);
    private static final Metric P99 = new Metric("p99Micros", "µs sequential, p99", false);
    private static final Metric PER_SECOND =
        new Metric("perSecond", "requests per second with 64 in flight", true);
    private static final int SEQUENTIAL = 1_000;
    private static final int CONCURRENT = 5_000;

    @Override
    List<Metric> metrics() {
      return List.of(MEDIAN, P99, PER_SECOND);
    }

    @Override
    Map<Metric, Double> round(Participant participant) {
      List<Double> micros = new ArrayList<>();
      sendRequests(participant, SEQUENTIAL, 1)
          .path("eachNanos")
          .forEach(nanos -> micros.add(nanos.asLong() / 1e3));
      SampleSeries sequential = new SampleSeries(micros);
      return Map.of(
          MEDIAN,
          sequential.median(),
          P99,
          sequential.percentile(99),
          PER_SECOND,
          CONCURRENT * 1e9 / sendRequests(participant, CONCURRENT, 64).path("nanos").asLong());
    }

    private static JsonNode sendRequests(Participant participant, int count, int concurrency) {
      return participant.client.execute(
          "requests " + participant.address + ' ' + count + ' ' + concurrency);
    }
  }

  /** Measures lookups in a DHT. */
  @Command(
      name = "dht",
      description =
          "Sequential lookups of the 20 servers closest to a random key, in a DHT of 100 servers"
              + " that are split evenly between two processes.")
  static final class Dht extends Benchmark {
    private static final Metric PER_SECOND = new Metric("perSecond", "lookups per second", true);
    private static final Metric REQUESTS = new Metric("questions", "requests per lookup", false);
    private static final int SERVERS = 50;
    private static final int COUNT = 50;

    @Override
    List<Metric> metrics() {
      return List.of(PER_SECOND, REQUESTS);
    }

    @Override
    String warmUp() {
      return "lookups, " + describeRepeatUntilSteady();
    }

    @Override
    Map<Metric, Double> warmUp(Participant participant) {
      String first = participant.server.execute("dht " + SERVERS).path("address").asText();
      participant.client.execute("dht " + SERVERS + ' ' + first);
      repeatUntilSteady(() -> participant.client.execute("lookups " + COUNT));
      return Map.of();
    }

    @Override
    Map<Metric, Double> round(Participant participant) {
      JsonNode result = participant.client.execute("lookups " + COUNT);
      return Map.of(
          PER_SECOND,
          COUNT * 1e9 / result.path("nanos").asLong(),
          REQUESTS,
          result.path("questions").asDouble() / COUNT);
    }
  }

  /** Measures the memory of idle connections. */
  @Command(
      name = "idle",
      description =
          "Resident memory per inbound connection, from peers that complete identify and then stay"
              + " idle.")
  static final class Idle extends AnyTransport {
    private static final Metric BYTES =
        new Metric("rssBytesPerConnection", "bytes resident", false);
    private static final Metric HEAP = new Metric("heapBytesPerConnection", "bytes of heap", false);
    private static final Metric ALL =
        new Metric("rssMebibytes", "MiB resident with all connections so far", false);
    private static final int MAX_CONNECTIONS = 20_000;
    private static final int WARM_UP = 500;

    @Option(
        names = "--connections",
        paramLabel = "N",
        defaultValue = "500",
        description = "Connections per round, 10 to 20000 (default: ${DEFAULT-VALUE}).")
    private int connections;

    @Override
    void validate(CommandSpec command) {
      super.validate(command);
      OptionChecks.check(command, "--connections", connections, 10, MAX_CONNECTIONS);
    }

    @Override
    List<Metric> metrics() {
      return List.of(BYTES, HEAP, ALL);
    }

    @Override
    String warmUp() {
      return WARM_UP + " connections";
    }

    /**
     * Starts the libp2p implementation under test as the server. The client is always a pool of
     * lightweight Kaiku peers.
     */
    @Override
    Participant start(Contender contender, CpuAffinity cores) throws IOException {
      WorkerProcess server = contender.start(cores, 0);
      return new Participant(contender, server, Contender.kaikuWithoutMetrics().start(cores, 1));
    }

    @Override
    Map<Metric, Double> warmUp(Participant participant) {
      connect(participant, WARM_UP);
      return Map.of();
    }

    @Override
    Map<Metric, Double> round(Participant participant) {
      long heapBefore = heap(participant);
      long before = resident(participant);
      connect(participant, connections);
      long heap = heap(participant) - heapBefore;
      long all = resident(participant);
      Map<Metric, Double> measured = new HashMap<>();
      measured.put(BYTES, (double) (all - before) / connections);
      measured.put(ALL, (double) (all >> 20));
      if (heapBefore > 0) {
        measured.put(HEAP, (double) heap / connections);
      }
      return measured;
    }

    private static void connect(Participant participant, int count) {
      participant.client.execute("connect " + participant.address + ' ' + count);
    }

    /**
     * Returns the server's heap use after garbage collection, or 0 if its runtime has no collector.
     */
    private static long heap(Participant participant) {
      return participant.server.execute("settle").path("heapBytes").asLong();
    }

    private static long resident(Participant participant) {
      Path status = Path.of("/proc/" + participant.server.pid() + "/status");
      try {
        return Files.readAllLines(status).stream()
            .filter(line -> line.startsWith("VmRSS:"))
            .mapToLong(line -> Long.parseLong(line.replaceAll("\\D", "")) << 10)
            .findFirst()
            .orElseThrow();
      } catch (IOException e) {
        throw new CommandException(
            ExitCode.FAILED, "cannot read the resident memory of the process from " + status, e);
      }
    }
  }
}
