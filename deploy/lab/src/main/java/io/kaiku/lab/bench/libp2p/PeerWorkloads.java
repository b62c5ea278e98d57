package io.kaiku.lab.bench.libp2p;

import com.fasterxml.jackson.databind.JsonNode;
import io.kaiku.app.cli.CommandException;
import io.kaiku.app.cli.ExitCode;
import io.kaiku.lab.bench.compare.BenchOptions;
import io.kaiku.lab.bench.compare.Figures;
import io.kaiku.lab.bench.compare.Metric;
import io.kaiku.lab.bench.compare.SampleSeries;
import io.kaiku.lab.bench.process.DelayProxy;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Supplier;
import java.util.stream.Stream;
import picocli.CommandLine.Command;

/** The transport and DHT workloads of {@code kaiku bench}. */
public final class PeerWorkloads {
  public static final Metric GBPS = Metric.rate("gbps", "Gbit/s");
  public static final Metric COLD = Metric.rate("gbpsCold", "Gbit/s cold");
  public static final Metric HANDSHAKES =
      Metric.rate("perSecond", "sequential handshakes per second");
  public static final Metric RESIDENT =
      Metric.cost("rssMebibytes", "MiB resident with all connections so far");

  private static final String PLAIN = "plain";

  private PeerWorkloads() {}

  private static Supplier<Integer> mibOption(BenchOptions options) {
    return options.number("--mib", 1_024, 1, 64 << 10).help("MiB per round and direction");
  }

  /** Returns the rate of a transfer that has moved this many MiB in each direction. */
  private static double gbps(int mib, JsonNode response) {
    return 2.0 * Byte.SIZE * ((long) mib << 20) / response.path("nanos").asDouble();
  }

  /** Measures the throughput of one substream. */
  abstract static class Transfer extends PeerBenchmark {
    private static final Metric CPU =
        Metric.cost("cpuSecondsPerGibibyte", "CPU seconds per GiB, both processes");
    private final Supplier<Integer> mib = mibOption(options);

    Transfer(String transport) {
      super(transport, GBPS, CPU, COLD);
    }

    @Override
    public List<String> supportedContenders() {
      List<String> peers = super.supportedContenders();
      return peers.isEmpty()
          ? peers
          : Stream.concat(peers.stream(), Stream.of(Contender.FLOOR)).toList();
    }

    @Override
    String describeWarmUp() {
      return "up to 3 transfers of " + mib.get() + " MiB, the first of which is reported as cold";
    }

    @Override
    void prepare(Participant participant, Figures figures) {
      long startNanos = System.nanoTime();
      figures.put(COLD, transfer(participant));
      long firstNanos = System.nanoTime() - startNanos;
      for (int i = 0; i < 2 && fitsIntoWarmUp(startNanos, firstNanos); i++) {
        transfer(participant);
      }
    }

    @Override
    void work(Participant participant, Figures figures) {
      double before = participant.cpuSeconds();
      figures.put(GBPS, transfer(participant));
      figures.put(CPU, (participant.cpuSeconds() - before) / (2 * mib.get() / 1024.0));
    }

    private double transfer(Participant participant) {
      long bytes = (long) mib.get() << 20;
      return gbps(
          mib.get(), participant.client.execute(command(participant), participant.address, bytes));
    }

    /** Returns the worker's command for one transfer. */
    String command(Participant participant) {
      return "perf";
    }
  }

  /** Measures the throughput of one substream over Noise. */
  @Command(
      name = "noise",
      description =
          "Throughput of one /perf/1.0.0 substream over TCP, Noise and Yamux on loopback, upload"
              + " then download, both after warm-up and in a fresh process.")
  public static final class Noise extends Transfer {
    Noise() {
      super("noise");
    }
  }

  /** Measures the throughput of one substream over TLS. */
  @Command(name = "tls", description = "Like noise, but over TLS 1.3.")
  public static final class Tls extends Transfer {
    Tls() {
      super("tls");
    }
  }

  /** Measures the throughput of one QUIC stream. */
  @Command(name = "quic", description = "Like noise, but over QUIC.")
  public static final class Quic extends Transfer {
    Quic() {
      super("quic");
    }
  }

  /** Compares a resumable substream with a plain one. */
  @Command(
      name = "resume",
      description = "Like noise, but on a resumable substream, compared with a plain one.")
  public static final class Resume extends Transfer {
    Resume() {
      super("noise");
    }

    @Override
    String reference() {
      return PLAIN;
    }

    @Override
    void prepare(Participant participant, Figures figures) {
      if (!participant.name.equals(PLAIN)) {
        participant.server.execute("serve-resumable");
      }
      super.prepare(participant, figures);
    }

    @Override
    String command(Participant participant) {
      return participant.name.equals(PLAIN) ? "perf" : "perf-resumable";
    }
  }

  /** Compares a substream that is paid for with a plain one. */
  @Command(
      name = "paid",
      description =
          "Like noise, but only a download, on a substream that is paid with receipts, compared"
              + " with a plain one.")
  public static final class Paid extends Transfer {
    Paid() {
      super("noise");
    }

    @Override
    String reference() {
      return PLAIN;
    }

    @Override
    Participant start(Contender contender) throws IOException {
      var command = new ArrayList<>(contender.command());
      if (!contender.name().equals(PLAIN)) {
        command.add("--paid");
      }
      return super.start(new Contender(contender.name(), command));
    }

    @Override
    String command(Participant participant) {
      return "download";
    }
  }

  /** Measures the throughput of one substream over a link with high latency. */
  @Command(
      name = "wan",
      description =
          "Like noise, but through a proxy that adds a round-trip time of 63 ms. Use --against"
              + " floor to see the limit of the proxy itself.")
  public static final class Wan extends Transfer {
    private static final int ROUND_TRIP_MS = 63;

    Wan() {
      super("noise");
    }

    @Override
    Participant start(Contender contender) throws IOException {
      Participant participant = super.start(contender);
      participant.address = DelayProxy.start(participant.address, ROUND_TRIP_MS);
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
  public static final class Many extends PeerBenchmark {
    private static final Metric FAIRNESS =
        Metric.rate("firstToLast", "fairness (fastest / slowest)");
    private static final int SUBSTREAMS = 256;
    private final Supplier<Integer> mib = mibOption(options);

    Many() {
      super(ANY_TRANSPORT, GBPS, FAIRNESS);
    }

    @Override
    String reference() {
      return "single";
    }

    @Override
    String describeWarmUp() {
      return "3 rounds";
    }

    @Override
    void prepare(Participant participant, Figures figures) {
      for (int i = 0; i < 3; i++) {
        work(participant, new Figures());
      }
    }

    @Override
    void work(Participant participant, Figures figures) {
      int substreams = participant.name.equals(reference()) ? 1 : SUBSTREAMS;
      JsonNode result =
          participant.client.execute(
              "perf", participant.address, (long) mib.get() << 20, substreams);
      figures.put(GBPS, gbps(mib.get(), result));
      if (substreams > 1) {
        figures.put(
            FAIRNESS, result.path("firstNanos").asDouble() / result.path("nanos").asDouble());
      }
    }
  }

  /** Measures the cost of establishing connections. */
  @Command(
      name = "handshake",
      description =
          "Sequential connections from peers with new keys, each followed by one request:"
              + " handshakes per second, handshakes per CPU second of both sides, and time to the"
              + " first response.")
  public static final class Handshake extends PeerBenchmark {
    private static final Metric PER_CPU_SECOND =
        Metric.rate("perCpuSecond", "handshakes per CPU second");
    private static final Metric FIRST_BYTE =
        Metric.cost("firstByteMillis", "ms to the first response");
    private static final int COUNT = 100;
    private final Supplier<Boolean> reconnects =
        options.flag(
            "--reconnect",
            "Let the same Kaiku peers connect in each round. Other contenders still have new keys");

    Handshake() {
      super(ANY_TRANSPORT, HANDSHAKES, PER_CPU_SECOND, FIRST_BYTE);
    }

    @Override
    void work(Participant participant, Figures figures) {
      boolean reuses = reconnects.get() && participant.name.equals(Contender.KAIKU);
      participant.client.execute(reuses ? "redialers" : "dialers", COUNT);
      double before = participant.cpuSeconds();
      JsonNode result = participant.client.execute("handshakes", participant.address);
      figures.put(HANDSHAKES, COUNT * 1e9 / result.path("nanos").asDouble());
      figures.put(PER_CPU_SECOND, COUNT / (participant.cpuSeconds() - before));
      figures.put(FIRST_BYTE, result.path("answeredNanos").asDouble() / 1e6 / COUNT);
    }
  }

  /** Measures request-response latency and throughput. */
  @Command(
      name = "request",
      description =
          "Requests of 128 bytes on one connection, each on its own substream: the latency of"
              + " sequential requests, and the rate with 64 in flight.")
  public static final class Request extends PeerBenchmark {
    private static final Metric PER_SECOND =
        Metric.rate("perSecond", "requests per second with 64 in flight");
    private static final int SEQUENTIAL = 1_000;
    private static final int CONCURRENT = 5_000;

    Request() {
      super(ANY_TRANSPORT, Metric.P50, Metric.P99, PER_SECOND);
    }

    @Override
    void work(Participant participant, Figures figures) {
      var micros =
          SampleSeries.microsOf(
              participant.client.execute("requests", participant.address, SEQUENTIAL, 1));
      figures.put(Metric.P50, micros.median()).put(Metric.P99, micros.percentile(99));
      JsonNode result = participant.client.execute("requests", participant.address, CONCURRENT, 64);
      figures.put(PER_SECOND, CONCURRENT * 1e9 / result.path("nanos").asDouble());
    }
  }

  /** Measures lookups in a DHT. */
  @Command(
      name = "dht",
      description =
          "Sequential lookups of the 20 servers closest to a random key, in a DHT of 100 servers"
              + " that are split evenly between two processes.")
  public static final class Dht extends PeerBenchmark {
    private static final Metric PER_SECOND = Metric.rate("perSecond", "lookups per second");
    private static final Metric REQUESTS = Metric.cost("questions", "requests per lookup");
    private static final int SERVERS = 50;
    private static final int COUNT = 50;

    Dht() {
      super("noise", PER_SECOND, REQUESTS);
    }

    @Override
    void prepare(Participant participant, Figures figures) {
      String first = participant.server.execute("dht", SERVERS).path("address").asText();
      participant.client.execute("dht", SERVERS, first);
      super.prepare(participant, figures);
    }

    @Override
    void work(Participant participant, Figures figures) {
      JsonNode result = participant.client.execute("lookups", COUNT);
      figures.put(PER_SECOND, COUNT * 1e9 / result.path("nanos").asDouble());
      figures.put(REQUESTS, result.path("questions").asDouble() / COUNT);
    }
  }

  /** Measures the memory of idle connections. */
  @Command(
      name = "idle",
      description =
          "Resident memory per inbound connection, from peers that complete identify and then stay"
              + " idle.")
  public static final class Idle extends PeerBenchmark {
    private static final Metric BYTES = Metric.cost("rssBytesPerConnection", "bytes resident");
    private static final Metric HEAP = Metric.cost("heapBytesPerConnection", "bytes of heap");
    private static final int WARM_UP = 500;
    private final Supplier<Integer> connections =
        options.number("--connections", 500, 10, 20_000).help("Connections per round");

    Idle() {
      super(ANY_TRANSPORT, BYTES, HEAP, RESIDENT);
    }

    @Override
    String describeWarmUp() {
      return WARM_UP + " connections";
    }

    /**
     * Starts the libp2p implementation under test as the server. The client is always a pool of
     * lightweight Kaiku peers.
     */
    @Override
    Participant start(Contender contender) throws IOException {
      return new Participant(contender, Contender.kaikuWithoutMetrics());
    }

    @Override
    void prepare(Participant participant, Figures figures) {
      participant.client.execute("connect", participant.address, WARM_UP);
    }

    @Override
    void work(Participant participant, Figures figures) {
      long heapBefore = heap(participant);
      long before = resident(participant);
      participant.client.execute("connect", participant.address, connections.get());
      long heap = heap(participant) - heapBefore;
      long all = resident(participant);
      figures.put(BYTES, (double) (all - before) / connections.get());
      if (heapBefore > 0) {
        figures.put(HEAP, (double) heap / connections.get());
      }
      figures.put(RESIDENT, (double) (all >> 20));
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
