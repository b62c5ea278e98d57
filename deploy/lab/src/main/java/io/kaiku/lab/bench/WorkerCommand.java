package io.kaiku.lab.bench;

import io.kaiku.app.cli.ExitCode;
import io.kaiku.app.cli.JsonFields;
import io.kaiku.app.cli.Logging;
import io.kaiku.app.cli.OutputOptions;
import io.kaiku.app.peer.CommandFutures;
import io.kaiku.app.peer.CommandPeer;
import io.kaiku.app.perf.EchoRequests;
import io.kaiku.app.perf.EventCounter;
import io.kaiku.app.perf.LoopbackPeers;
import io.kaiku.app.perf.PerfProtocol;
import io.kaiku.app.perf.dialer.DialerPool;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.streams.Peer;
import io.kaiku.streams.topic.Buffer;
import io.kaiku.streams.topic.Overflow;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.lang.management.ManagementFactory;
import java.nio.charset.StandardCharsets;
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
 * We as a {@link Contender}: a peer as a user starts it, which does what the lines of its standard
 * input say and ends with it, so it never outlives the measurement.
 */
@Command(name = "bench-worker", hidden = true, description = "A process of a measurement.")
public final class WorkerCommand implements Callable<Integer> {
  /** Where {@code join} subscribes. */
  static final String TOPIC = "bench";

  private static final int COLLECTIONS = 3;
  private static final long WAIT_S = 60;
  private static final long RUN_S = 600;

  @Option(
      names = "--listen",
      defaultValue = CommandPeer.LOOPBACK,
      description = "Where it listens.")
  private String listen = "";

  @Mixin private final OutputOptions console = new OutputOptions();

  /** Many small peers; made when they are needed. */
  private @Nullable DialerPool crowd;

  private @Nullable DhtCluster servers;
  private @Nullable GossipMesh mesh;

  @Override
  public Integer call() throws IOException {
    Logging.begin();
    var output = console.output();
    try (var peer = LoopbackPeers.listening(listen);
        var lines = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8))) {
      PerfProtocol.serve(peer, received -> {});
      EchoRequests.serve(peer);
      output.event(
          JsonFields.event("ready").put("address", LoopbackPeers.address(peer)), () -> "ready");
      for (var line = lines.readLine(); line != null; line = lines.readLine()) {
        var words = List.of(line.split(" "));
        output.event(perform(peer, words), words::getFirst);
      }
    }
    return ExitCode.OK;
  }

  /** Does one thing and says what came of it. */
  private JsonFields perform(Peer peer, List<String> words) {
    return switch (words.getFirst()) {
      case "perf" -> {
        int substreams = words.size() > 3 ? Integer.parseInt(words.get(3)) : 1;
        yield perf(peer, words.get(1), Long.parseLong(words.get(2)), substreams);
      }
      case "dialers" -> {
        crowd().prepare(Integer.parseInt(words.getLast()));
        yield JsonFields.event("prepared");
      }
      case "handshakes" -> {
        var took = crowd().handshakes(words.getLast(), EchoRequests.PROTOCOL, EchoRequests::ask);
        yield took(took.connectingNanos()).put("answeredNanos", took.answeredNanos());
      }
      case "requests" -> {
        var remote = connect(peer, words.get(1));
        int count = Integer.parseInt(words.get(2));
        long beganNanos = System.nanoTime();
        long[] each =
            EchoRequests.run(
                () -> peer.open(remote, EchoRequests.PROTOCOL),
                count,
                Integer.parseInt(words.getLast()));
        yield took(System.nanoTime() - beganNanos)
            .put("eachNanos", Arrays.stream(each).boxed().toList());
      }
      case "join" -> {
        var unused =
            peer.topic(TOPIC).subscribe(Buffer.of(Overflow.BACKPRESSURE), new EventCounter());
        yield JsonFields.event("joined");
      }
      case "mesh" -> {
        mesh = new GossipMesh(peer, words.get(1).equals("sign"), words.subList(2, words.size()));
        yield JsonFields.event("met");
      }
      case "spread" ->
          Objects.requireNonNull(mesh, "there is no mesh yet")
              .spread(
                  Integer.parseInt(words.get(1)),
                  Integer.parseInt(words.get(2)),
                  Integer.parseInt(words.get(3)));
      case "connect" -> {
        crowd().connect(words.get(1), Integer.parseInt(words.getLast()));
        yield JsonFields.event("connected");
      }
      case "dht" -> {
        String seed = words.size() > 2 ? words.getLast() : "";
        servers = DhtCluster.start(Integer.parseInt(words.get(1)), seed);
        yield JsonFields.event("joined").put("address", servers.address());
      }
      case "lookups" -> {
        long questions = servers().questions();
        long beganNanos = System.nanoTime();
        servers().search(Integer.parseInt(words.getLast()));
        yield took(System.nanoTime() - beganNanos)
            .put("questions", servers().questions() - questions);
      }
      case "settle" -> JsonFields.event("settled").put("heapBytes", collected());
      default -> throw new IllegalArgumentException("a " + words.getFirst() + " is not known");
    };
  }

  private static JsonFields took(long nanos) {
    return JsonFields.event("took").put("nanos", nanos);
  }

  /** So many bytes each way, in equal parts on so many substreams at the same time. */
  private static JsonFields perf(Peer peer, String address, long bytes, int substreams) {
    var remote = connect(peer, address);
    long part = bytes / substreams;
    var transfers =
        Stream.generate(() -> peer.open(remote, PerfProtocol.PROTOCOL))
            .limit(substreams)
            .map(opening -> CommandFutures.await(opening, "opening a substream", WAIT_S))
            .toList()
            .stream()
            .map(substream -> PerfProtocol.begin(substream, part, part))
            .toList();
    var nanos =
        transfers.stream()
            .mapToLong(transfer -> CommandFutures.await(transfer, "a round", RUN_S))
            .summaryStatistics();
    return took(nanos.getMax()).put("firstNanos", nanos.getMin());
  }

  private DialerPool crowd() {
    if (crowd == null) {
      crowd = new DialerPool();
    }
    return crowd;
  }

  private DhtCluster servers() {
    return Objects.requireNonNull(servers, "there is no DHT yet");
  }

  private static PeerId connect(Peer peer, String address) {
    return CommandFutures.await(peer.connect(address), "connecting", WAIT_S);
  }

  private static long collected() {
    for (int i = 0; i < COLLECTIONS; i++) {
      System.gc();
    }
    return ManagementFactory.getMemoryMXBean().getHeapMemoryUsage().getUsed();
  }
}
