package io.kaiku.app.bench;

import io.kaiku.app.bench.crowd.Crowd;
import io.kaiku.app.cli.Console;
import io.kaiku.app.cli.ExitCode;
import io.kaiku.app.cli.Fields;
import io.kaiku.app.cli.Logging;
import io.kaiku.app.peer.Failures;
import io.kaiku.app.peer.LivePeer;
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

  @Option(names = "--listen", defaultValue = LivePeer.LOOPBACK, description = "Where it listens.")
  private String listen = "";

  @Mixin private final Console console = new Console();

  /** Many small peers; made when they are needed. */
  private @Nullable Crowd crowd;

  private @Nullable DhtServers servers;
  private @Nullable GossipMesh mesh;

  @Override
  public Integer call() throws IOException {
    Logging.begin();
    var output = console.output();
    try (var peer = Peers.listening(listen);
        var lines = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8))) {
      Perf.serve(peer, received -> {});
      Requests.serve(peer);
      output.event(Fields.event("ready").put("address", Peers.address(peer)), () -> "ready");
      for (var line = lines.readLine(); line != null; line = lines.readLine()) {
        var words = List.of(line.split(" "));
        output.event(perform(peer, words), words::getFirst);
      }
    }
    return ExitCode.OK;
  }

  /** Does one thing and says what came of it. */
  private Fields perform(Peer peer, List<String> words) {
    return switch (words.getFirst()) {
      case "perf" -> {
        int substreams = words.size() > 3 ? Integer.parseInt(words.get(3)) : 1;
        yield perf(peer, words.get(1), Long.parseLong(words.get(2)), substreams);
      }
      case "dialers" -> {
        crowd().prepare(Integer.parseInt(words.getLast()));
        yield Fields.event("prepared");
      }
      case "handshakes" -> {
        var took = crowd().handshakes(words.getLast(), Requests.PROTOCOL, Requests::ask);
        yield took(took.connectingNanos()).put("answeredNanos", took.answeredNanos());
      }
      case "requests" -> {
        var remote = connect(peer, words.get(1));
        int count = Integer.parseInt(words.get(2));
        long beganNanos = System.nanoTime();
        long[] each =
            Requests.run(
                () -> peer.open(remote, Requests.PROTOCOL),
                count,
                Integer.parseInt(words.getLast()));
        yield took(System.nanoTime() - beganNanos)
            .put("eachNanos", Arrays.stream(each).boxed().toList());
      }
      case "join" -> {
        var unused = peer.topic(TOPIC).subscribe(Buffer.of(Overflow.BACKPRESSURE), new Ear());
        yield Fields.event("joined");
      }
      case "mesh" -> {
        mesh = new GossipMesh(peer, words.get(1).equals("sign"), words.subList(2, words.size()));
        yield Fields.event("met");
      }
      case "spread" ->
          Objects.requireNonNull(mesh, "there is no mesh yet")
              .spread(
                  Integer.parseInt(words.get(1)),
                  Integer.parseInt(words.get(2)),
                  Integer.parseInt(words.get(3)));
      case "connect" -> {
        crowd().connect(words.get(1), Integer.parseInt(words.getLast()));
        yield Fields.event("connected");
      }
      case "dht" -> {
        String seed = words.size() > 2 ? words.getLast() : "";
        servers = DhtServers.start(Integer.parseInt(words.get(1)), seed);
        yield Fields.event("joined").put("address", servers.address());
      }
      case "lookups" -> {
        long questions = servers().questions();
        long beganNanos = System.nanoTime();
        servers().search(Integer.parseInt(words.getLast()));
        yield took(System.nanoTime() - beganNanos)
            .put("questions", servers().questions() - questions);
      }
      case "settle" -> Fields.event("settled").put("heapBytes", collected());
      default -> throw new IllegalArgumentException("a " + words.getFirst() + " is not known");
    };
  }

  private static Fields took(long nanos) {
    return Fields.event("took").put("nanos", nanos);
  }

  /** So many bytes each way, in equal parts on so many substreams at the same time. */
  private static Fields perf(Peer peer, String address, long bytes, int substreams) {
    var remote = connect(peer, address);
    long part = bytes / substreams;
    var transfers =
        Stream.generate(() -> peer.open(remote, Perf.PROTOCOL))
            .limit(substreams)
            .map(opening -> Failures.await(opening, "opening a substream", WAIT_S))
            .toList()
            .stream()
            .map(substream -> Perf.begin(substream, part, part))
            .toList();
    var nanos =
        transfers.stream()
            .mapToLong(transfer -> Failures.await(transfer, "a round", RUN_S))
            .summaryStatistics();
    return took(nanos.getMax()).put("firstNanos", nanos.getMin());
  }

  private Crowd crowd() {
    if (crowd == null) {
      crowd = new Crowd();
    }
    return crowd;
  }

  private DhtServers servers() {
    return Objects.requireNonNull(servers, "there is no DHT yet");
  }

  private static PeerId connect(Peer peer, String address) {
    return Failures.await(peer.connect(address), "connecting", WAIT_S);
  }

  private static long collected() {
    for (int i = 0; i < COLLECTIONS; i++) {
      System.gc();
    }
    return ManagementFactory.getMemoryMXBean().getHeapMemoryUsage().getUsed();
  }
}
