package io.kaiku.lab.bench.libp2p;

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
import io.kaiku.lab.bench.worker.WordReader;
import io.kaiku.lab.bench.worker.WorkerLoop;
import io.kaiku.payments.Goods;
import io.kaiku.payments.Payments;
import io.kaiku.payments.Tariff;
import io.kaiku.streams.Peer;
import io.kaiku.streams.PeerBuilder;
import io.kaiku.streams.PeerSubstream;
import io.kaiku.streams.topic.Buffer;
import java.nio.file.Path;
import java.util.Objects;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletionStage;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/**
 * Kaiku's worker process for benchmarks: a peer with default settings that executes one command per
 * line of stdin. It exits when stdin closes, so it never outlives the benchmark.
 *
 * <p>The commands and the results in their responses are shared with the foreign peers and with
 * earlier releases, which {@code --baseline} runs. Change them only by adding to them.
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
          PerfPeers.address(peer),
          (command, words, response) -> execute(peer, command, words, response));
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

  private void execute(Peer peer, String command, WordReader words, JsonFields response) {
    switch (command) {
      case "perf" ->
          perf(peer, words.text(), words.number(), words.hasMore() ? words.integer() : 1, response);
      // It moves as many bytes as perf does in both directions.
      case "download" ->
          response.put(
              "nanos",
              transfer(
                  peer.open(connect(peer, words.text()), PerfProtocol.PROTOCOL),
                  0,
                  2 * words.number()));
      case "serve-resumable" -> PerfProtocol.serveResumable(peer);
      case "perf-resumable" -> {
        var opening = peer.openResumable(connect(peer, words.text()), PerfProtocol.PROTOCOL);
        long bytes = words.number();
        response.put("nanos", transfer(opening, bytes, bytes));
      }
      case "dialers" -> dialers().prepareDialers(words.integer());
      case "redialers" -> dialers().prepareReconnections(words.integer());
      case "handshakes" -> {
        var durations =
            dialers().runHandshakes(words.text(), EchoRequests.PROTOCOL, EchoRequests::send);
        response
            .put("nanos", durations.connectingNanos())
            .put("answeredNanos", durations.respondedNanos());
      }
      case "requests" -> {
        var remote = connect(peer, words.text());
        long startNanos = System.nanoTime();
        long[] latencies =
            EchoRequests.run(
                () -> peer.open(remote, EchoRequests.PROTOCOL), words.integer(), words.integer());
        response.put("nanos", System.nanoTime() - startNanos).put("eachNanos", latencies);
      }
      case "join" -> {
        var unused = peer.topic(TOPIC).subscribe(Buffer.spilling(), new EventCounter());
      }
      case "mesh" -> mesh = new GossipMesh(peer, words.text().equals("sign"), words.rest());
      case "spread" ->
          Objects.requireNonNull(mesh, "spread needs a preceding mesh command")
              .publish(words.integer(), words.integer(), words.integer(), response);
      case "connect" -> dialers().connect(words.text(), words.integer());
      case "dht" -> {
        servers = DhtCluster.start(words.integer(), words.hasMore() ? words.text() : "");
        response.put("address", servers.address());
      }
      case "lookups" -> {
        long requestsBefore = servers().requests();
        long startNanos = System.nanoTime();
        servers().runLookups(words.integer());
        response
            .put("nanos", System.nanoTime() - startNanos)
            .put("questions", servers().requests() - requestsBefore);
      }
      case "settle" -> response.put("heapBytes", WorkerLoop.liveHeapBytes(GC_RUNS));
      default -> throw WorkerLoop.unknown(command);
    }
  }

  private static long transfer(
      CompletionStage<? extends PeerSubstream> opening, long up, long down) {
    return PerfProtocol.run(
        CommandFutures.await(opening, "opening a substream", TIMEOUT_S), up, down);
  }

  /** Transfers this many bytes in each direction, split evenly over concurrent substreams. */
  private static void perf(
      Peer peer, String address, long bytes, int substreams, JsonFields response) {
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
    response.put("nanos", nanos.getMax()).put("firstNanos", nanos.getMin());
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
}
