package io.kaiku.lab.bench;

import com.typesafe.config.ConfigFactory;
import io.kaiku.app.cli.ExitCode;
import io.kaiku.app.cli.JsonFields;
import io.kaiku.app.cli.Logging;
import io.kaiku.app.cli.OutputOptions;
import io.kaiku.app.peer.CommandFutures;
import io.kaiku.app.peer.CommandPeer;
import io.kaiku.app.perf.EchoRequests;
import io.kaiku.app.perf.EventCounter;
import io.kaiku.app.perf.PerfPeers;
import io.kaiku.app.perf.PerfProtocol;
import io.kaiku.app.perf.dialer.DialerPool;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.lab.bench.process.BenchDirectory;
import io.kaiku.lab.bench.worker.WorkerLoop;
import io.kaiku.payments.Goods;
import io.kaiku.payments.Payments;
import io.kaiku.payments.Tariff;
import io.kaiku.streams.Peer;
import io.kaiku.streams.PeerBuilder;
import io.kaiku.streams.topic.Buffer;
import java.lang.management.ManagementFactory;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.Callable;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/**
 * Kaiku's worker process for benchmarks: a peer with default settings that executes one command per
 * line of stdin. It exits when stdin closes, so it never outlives the benchmark.
 *
 * <p>The commands and their JSON responses are shared with the foreign peers and with earlier
 * releases, which {@code --baseline} runs. Change them only by adding to them.
 */
@Command(name = "bench-worker", hidden = true, description = "Run a worker process of a benchmark.")
public final class WorkerCommand implements Callable<Integer> {
  /** The topic to which the {@code join} command subscribes. */
  static final String TOPIC = "bench";

  private static final int GC_RUNS = 3;
  private static final long TIMEOUT_S = 60;
  private static final long TRANSFER_TIMEOUT_S = 600;

  @Option(
      names = "--listen",
      defaultValue = CommandPeer.LOOPBACK,
      description = "The listen address.")
  private String listen = "";

  @Option(names = "--paid", description = "Sell and buy the downloads of the perf protocol.")
  private boolean isPaid;

  @SuppressWarnings("UnusedVariable") // With --json, an error is reported in JSON too.
  @Mixin
  private final OutputOptions outputOptions = new OutputOptions();

  /** The pool of dialing peers, which is created on first use. */
  private @Nullable DialerPool dialers;

  private @Nullable DhtCluster servers;
  private @Nullable GossipMesh mesh;

  @Override
  public Integer call() throws Exception {
    Logging.initialize();
    try (var peer =
        isPaid
            ? paying(BenchDirectory.createIn(Path.of(System.getProperty("java.io.tmpdir"))))
            : PerfPeers.listening(listen)) {
      PerfProtocol.serve(peer, received -> {});
      EchoRequests.serve(peer);
      WorkerLoop.serve(
          JsonFields.event("ready").put("address", PerfPeers.address(peer)),
          words -> execute(peer, words));
    }
    return ExitCode.OK;
  }

  private Peer paying(Path directory) {
    PeerBuilder builder = Peer.builder().open().listen(listen);
    Goods goods = Goods.protocol(PerfProtocol.PROTOCOL);
    Tariff tariff = Tariff.of(1, "credits", 1_000_000);
    var unused =
        Payments.builder(directory)
            .sell(goods, tariff)
            .buy(goods, tariff)
            .budget(Long.MAX_VALUE, "credits")
            .addTo(builder);
    return builder.startBlocking();
  }

  /** Executes one command and returns its response. */
  private JsonFields execute(Peer peer, List<String> words) {
    return switch (words.getFirst()) {
      case "perf" -> {
        int substreams = words.size() > 3 ? Integer.parseInt(words.get(3)) : 1;
        yield perf(peer, words.get(1), Long.parseLong(words.get(2)), substreams);
      }
      case "download" -> {
        var opening = peer.open(connect(peer, words.get(1)), PerfProtocol.PROTOCOL);
        // It moves as many bytes as perf does in both directions.
        var transfer =
            PerfProtocol.start(
                CommandFutures.await(opening, "opening a substream", TIMEOUT_S),
                0,
                2 * Long.parseLong(words.get(2)));
        yield took(CommandFutures.await(transfer, "the transfer", TRANSFER_TIMEOUT_S));
      }
      case "serve-resumable" -> {
        PerfProtocol.serveResumable(peer);
        yield JsonFields.event("serving");
      }
      case "perf-resumable" -> {
        var opening = peer.openResumable(connect(peer, words.get(1)), PerfProtocol.PROTOCOL);
        long bytes = Long.parseLong(words.get(2));
        var transfer =
            PerfProtocol.start(
                CommandFutures.await(opening, "opening a substream", TIMEOUT_S), bytes, bytes);
        yield took(CommandFutures.await(transfer, "the transfer", TRANSFER_TIMEOUT_S));
      }
      case "dialers" -> {
        dialers().prepareDialers(Integer.parseInt(words.getLast()));
        yield JsonFields.event("prepared");
      }
      case "redialers" -> {
        dialers().prepareReconnections(Integer.parseInt(words.getLast()));
        yield JsonFields.event("prepared");
      }
      case "handshakes" -> {
        var durations =
            dialers().runHandshakes(words.getLast(), EchoRequests.PROTOCOL, EchoRequests::send);
        yield took(durations.connectingNanos()).put("answeredNanos", durations.respondedNanos());
      }
      case "requests" -> {
        var remote = connect(peer, words.get(1));
        int count = Integer.parseInt(words.get(2));
        long startNanos = System.nanoTime();
        long[] latencies =
            EchoRequests.run(
                () -> peer.open(remote, EchoRequests.PROTOCOL),
                count,
                Integer.parseInt(words.getLast()));
        yield took(System.nanoTime() - startNanos)
            .put("eachNanos", Arrays.stream(latencies).boxed().toList());
      }
      case "join" -> {
        var unused = peer.topic(TOPIC).subscribe(Buffer.spilling(), new EventCounter());
        yield JsonFields.event("joined");
      }
      case "mesh" -> {
        mesh = new GossipMesh(peer, words.get(1).equals("sign"), words.subList(2, words.size()));
        yield JsonFields.event("met");
      }
      case "spread" ->
          Objects.requireNonNull(mesh, "spread needs a preceding mesh command")
              .publish(
                  Integer.parseInt(words.get(1)),
                  Integer.parseInt(words.get(2)),
                  Integer.parseInt(words.get(3)));
      case "connect" -> {
        dialers().connect(words.get(1), Integer.parseInt(words.getLast()));
        yield JsonFields.event("connected");
      }
      case "dht" -> {
        String seed = words.size() > 2 ? words.getLast() : "";
        servers = DhtCluster.start(Integer.parseInt(words.get(1)), seed);
        yield JsonFields.event("joined").put("address", servers.address());
      }
      case "lookups" -> {
        long requestsBefore = servers().requests();
        long startNanos = System.nanoTime();
        servers().runLookups(Integer.parseInt(words.getLast()));
        yield took(System.nanoTime() - startNanos)
            .put("questions", servers().requests() - requestsBefore);
      }
      case "settle" -> JsonFields.event("settled").put("heapBytes", heapAfterGc());
      default ->
          throw new IllegalArgumentException("unknown worker command '" + words.getFirst() + "'");
    };
  }

  private static JsonFields took(long nanos) {
    return JsonFields.event("took").put("nanos", nanos);
  }

  /** Transfers this many bytes in each direction, split evenly over concurrent substreams. */
  private static JsonFields perf(Peer peer, String address, long bytes, int substreams) {
    var remote = connect(peer, address);
    long part = bytes / substreams;
    var transfers =
        Stream.generate(() -> peer.open(remote, PerfProtocol.PROTOCOL))
            .limit(substreams)
            .map(opening -> CommandFutures.await(opening, "opening a substream", TIMEOUT_S))
            .toList()
            .stream()
            .map(substream -> PerfProtocol.start(substream, part, part))
            .toList();
    var nanos =
        transfers.stream()
            .mapToLong(
                transfer -> CommandFutures.await(transfer, "the transfer", TRANSFER_TIMEOUT_S))
            .summaryStatistics();
    return took(nanos.getMax()).put("firstNanos", nanos.getMin());
  }

  private DialerPool dialers() {
    if (dialers == null) {
      dialers = new DialerPool(ConfigFactory.load());
    }
    return dialers;
  }

  private DhtCluster servers() {
    return Objects.requireNonNull(servers, "lookups needs a preceding dht command");
  }

  private static PeerId connect(Peer peer, String address) {
    return CommandFutures.await(peer.connect(address), "connecting", TIMEOUT_S);
  }

  private static long heapAfterGc() {
    for (int i = 0; i < GC_RUNS; i++) {
      System.gc();
    }
    return ManagementFactory.getMemoryMXBean().getHeapMemoryUsage().getUsed();
  }
}
