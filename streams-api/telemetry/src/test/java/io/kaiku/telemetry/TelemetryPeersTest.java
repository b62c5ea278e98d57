package io.kaiku.telemetry;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.harness.Wait;
import io.kaiku.kernel.addr.Protocol;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.id.KeyType;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.Keys;
import io.kaiku.streams.Peer;
import io.kaiku.streams.PeerBuilder;
import io.kaiku.telemetry.core.TelemetryCodec;
import java.io.DataInputStream;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SplittableRandom;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Runs reporters and aggregators on real peers, over loopback. */
class TelemetryPeersTest {
  private static final String LOOPBACK = "127.0.0.1:0";
  private static final Identity LEADER =
      Identity.generate(KeyType.ED25519, new SplittableRandom(1));
  private static final Identity HELPER =
      Identity.generate(KeyType.ED25519, new SplittableRandom(2));

  private final List<Peer> peers = new ArrayList<>();
  @TempDir Path directory;

  @AfterEach
  void stop() {
    peers.reversed().forEach(Peer::close);
  }

  @Test
  void eachUploadHasANewPeerIdThatServesNothing() throws Exception {
    Peer leader = start(Peer.builder().open().identity(LEADER).listen(LOOPBACK));
    record Upload(PeerId from, Throwable identifyFailure) {}
    var uploads = new LinkedBlockingQueue<Upload>();
    var unused =
        leader.accept(
            substream ->
                Wait.value(
                    leader
                        .open(substream.peer(), "/ipfs/id/1.0.0")
                        .handle(
                            (opened, failure) ->
                                uploads.add(new Upload(substream.peer(), failure)))),
            TelemetryCodec.UPLOAD_PROTOCOL);
    Peer reporter = start(Peer.builder().listen());
    TelemetryTask task = task("nat-type", addressOf(leader), "127.0.0.1:1").build();

    var unusedReporter = TelemetryReporter.builder(reporter).builtIn(task).start();

    List<Upload> two = List.of(uploads.take(), uploads.take());
    assertThat(two).map(Upload::from).doesNotHaveDuplicates().doesNotContain(reporter.id());
    assertThat(two).map(Upload::identifyFailure).doesNotContainNull();
    assertThat(reporter.peers().toCompletableFuture().get()).isEmpty();
  }

  @Test
  void eachUploadGoesThroughThePeersProxyWithNewCredentials() throws Exception {
    try (var proxy = new ServerSocket(0, 50, InetAddress.getLoopbackAddress())) {
      Peer reporter = start(Peer.builder().proxy("socks5://127.0.0.1:" + proxy.getLocalPort()));
      TelemetryTask task = task("nat-type", "localhost:1", "127.0.0.1:1").build();
      var unused = TelemetryReporter.builder(reporter).builtIn(task).start();

      assertThat(acceptSocksUser(proxy))
          .as("Tor gives each user name circuits of its own")
          .isNotEqualTo(acceptSocksUser(proxy));
    }
  }

  /** Accepts a SOCKS5 request for the leader's name, and returns its user name. */
  private static String acceptSocksUser(ServerSocket proxy) throws IOException {
    try (Socket client = proxy.accept()) {
      var in = new DataInputStream(client.getInputStream());
      assertThat(in.read()).as("the version of SOCKS").isEqualTo(5);
      in.skipNBytes(in.read());
      client.getOutputStream().write(new byte[] {5, 2});
      assertThat(in.read()).as("the version of the authentication").isEqualTo(1);
      String user = readText(in);
      in.skipNBytes(in.read());
      client.getOutputStream().write(new byte[] {1, 0});
      assertThat(in.readInt()).as("CONNECT to a name").isEqualTo(0x05010003);
      assertThat(readText(in)).isEqualTo("localhost");
      return user;
    }
  }

  private static String readText(DataInputStream in) throws IOException {
    return new String(in.readNBytes(in.read()), StandardCharsets.UTF_8);
  }

  @Test
  void mistakesAreReportedAtTheStart() throws Exception {
    TelemetryTask task = task("colour", "127.0.0.1:1", "127.0.0.1:1").buckets("red").build();
    Peer stranger = start(Peer.builder().listen().dataFolder(directory.resolve("stranger")));
    Peer withoutDirectory = start(Peer.builder().listen().identity(LEADER));

    assertThatThrownBy(() -> TelemetryAggregator.start(stranger, List.of(task)))
        .hasMessageContainingAll(stranger.id().toString(), "leader is " + LEADER.peerId());
    assertThatThrownBy(() -> TelemetryAggregator.start(withoutDirectory, List.of(task)))
        .hasMessageContaining("no data directory");
    assertThatThrownBy(() -> TelemetryAggregator.start(stranger, List.of(task, task)))
        .hasMessageContaining("given twice");
    assertThatThrownBy(() -> TelemetryReporter.builder(stranger).builtIn(task))
        .hasMessageContaining("not for a built-in metric");
    assertThatThrownBy(() -> TelemetryReporter.builder(stranger).number(task, () -> 1))
        .hasMessageContaining("no numeric bounds");

    for (Peer peer : List.of(stranger, withoutDirectory)) {
      var builder = TelemetryReporter.builder(peer).label(task, () -> "red");
      TelemetryReporter first = builder.start();
      assertThatThrownBy(builder::start).hasMessageContaining("already runs a telemetry reporter");
      first.close();
      builder.start().close();
    }

    Path state = Files.createDirectories(directory.resolve("stranger/telemetry/reporter"));
    TelemetryTask other = task("nat-type", "127.0.0.1:1", "127.0.0.1:1").build();
    Files.createFile(state.resolve(other.id()));
    assertThatThrownBy(TelemetryReporter.builder(stranger).builtIn(other)::start)
        .isInstanceOf(KaikuException.Misconfigured.class)
        .hasMessageContaining(state + " cannot be used");

    withoutDirectory.close();
    assertThatThrownBy(TelemetryReporter.builder(withoutDirectory).builtIn(other)::start)
        .isInstanceOf(KaikuException.Stopped.class);
  }

  @Test
  @Tag("long")
  void aPrivateNetworkMeasuresItselfAcrossARestartOfBothAggregators() throws Exception {
    Path networkKey = directory.resolve("swarm.key");
    Keys.createNetworkKey(networkKey);
    Peer leader = start(aggregator(LEADER).networkKeyFile(networkKey).listen(LOOPBACK));
    Peer helper = start(aggregator(HELPER).networkKeyFile(networkKey).listen(LOOPBACK));
    String byName = "localhost:" + leader.addresses().getFirst().port(Protocol.TCP).orElseThrow();
    TelemetryTask roundTrip =
        task("round-trip-ms", byName, addressOf(helper)).bounds(60_000).minBatch(6).build();
    TelemetryTask faulty =
        task("faulty", byName, addressOf(helper)).buckets("a").minBatch(6).build();
    List<TelemetryTask> tasks = List.of(roundTrip, faulty);
    TelemetryAggregator aggregator = TelemetryAggregator.start(leader, tasks);
    for (int i = 0; i < 6; i++) {
      Peer reporter =
          start(Peer.builder().networkKeyFile(networkKey).listen().seeds(addressOf(helper)));
      boolean throwing = i % 2 == 0;
      var unused =
          TelemetryReporter.builder(reporter)
              .builtIn(roundTrip)
              .label(faulty, () -> throwing ? Optional.<String>empty().orElseThrow() : "no label")
              .start();
    }

    assertThat(Wait.present("a later period brings it", () -> aggregator.problem(roundTrip)))
        .contains("the helper");
    TelemetryAggregator helping = TelemetryAggregator.start(helper, tasks);
    TelemetryResult measured = awaitResult(aggregator, roundTrip, isAllIn("<= 60000"));
    var unused = awaitResult(aggregator, faulty, isAllIn(TelemetryTask.UNKNOWN));
    assertThat(helping.leads(roundTrip)).isFalse();

    aggregator.close();
    helping.close();
    TelemetryAggregator restarted = TelemetryAggregator.start(leader, tasks);
    var unusedHelper = TelemetryAggregator.start(helper, tasks);
    assertThat(restarted.results(roundTrip)).map(Object::toString).contains(measured.toString());
    var stopped = restarted.results(roundTrip).getFirst().end();
    assertThat(
            awaitResult(
                    restarted,
                    roundTrip,
                    isAllIn("<= 60000").and(result -> result.start().isAfter(stopped)))
                .reports())
        .isEqualTo(6);
  }

  @Test
  @Tag("long")
  void reportsTravelOverQuicAndWebSockets() throws Exception {
    Peer leader =
        start(aggregator(LEADER).listen("/ip4/127.0.0.1/udp/0/quic-v1", "/ip4/127.0.0.1/tcp/0/ws"));
    List<TelemetryTask> tasks =
        leader.addresses().stream()
            .map(address -> task("hole-punch", address.toString(), "127.0.0.1:1").build())
            .toList();
    TelemetryAggregator aggregator = TelemetryAggregator.start(leader, tasks);
    var reporter = TelemetryReporter.builder(start(Peer.builder().listen()));
    tasks.forEach(reporter::builtIn);
    var unused = reporter.start();

    assertThat(tasks).hasSize(2);
    for (TelemetryTask task : tasks) {
      TelemetryResult result = awaitResult(aggregator, task, any -> true);
      assertThat(result.reports()).isEqualTo(1);
      assertThat(result.withheld()).contains("fewer than 100 valid reports");
    }
  }

  @Test
  @Tag("long")
  void aMeasurementThatHangsIsReportedAsUnknownAndInterrupted() throws Exception {
    Peer leader = start(aggregator(LEADER).listen(LOOPBACK));
    Peer helper = start(aggregator(HELPER).listen(LOOPBACK));
    TelemetryTask task =
        task("slow", addressOf(leader), addressOf(helper)).buckets("a").minBatch(2).build();
    TelemetryAggregator aggregator = TelemetryAggregator.start(leader, List.of(task));
    var unusedHelper = TelemetryAggregator.start(helper, List.of(task));
    var interrupted = new CompletableFuture<Void>();
    Supplier<String> hanging =
        () -> {
          try {
            return new CompletableFuture<String>().get();
          } catch (InterruptedException | ExecutionException e) {
            interrupted.complete(null);
            return "a";
          }
        };
    for (Peer peer : List.of(leader, helper)) {
      var unused = TelemetryReporter.builder(peer).label(task, hanging).start();
    }

    interrupted.get();
    Map<String, Long> truth = Map.of("a", 0L, TelemetryTask.UNKNOWN, 2L);
    assertThat(awaitResult(aggregator, task, result -> result.counts().equals(truth)).reports())
        .isEqualTo(2);
  }

  /** The noise of these tasks exceeds 2 about twice in a million counts. */
  private static Predicate<TelemetryResult> isAllIn(String bucket) {
    return result -> result.counts().getOrDefault(bucket, 0L) >= 4;
  }

  private static TelemetryResult awaitResult(
      TelemetryAggregator aggregator, TelemetryTask task, Predicate<TelemetryResult> condition)
      throws Exception {
    return Wait.present(
        "a later period brings it",
        () -> aggregator.results(task).stream().filter(condition).findFirst());
  }

  private PeerBuilder aggregator(Identity key) {
    return Peer.builder()
        .open()
        .identity(key)
        .dataFolder(directory.resolve(key.peerId().toString()));
  }

  private Peer start(PeerBuilder builder) {
    if (!peers.isEmpty()) {
      builder.system(peers.getFirst().system());
    }
    peers.add(builder.startBlocking());
    return peers.getLast();
  }

  private static String addressOf(Peer peer) {
    return peer.addresses().getFirst().toString();
  }

  private static TelemetryTask.Builder task(String metric, String leader, String helper) {
    return TelemetryTask.builder(
            metric,
            AggregatorDescriptor.of(LEADER, leader),
            AggregatorDescriptor.of(HELPER, helper))
        .period(Duration.ofSeconds(1))
        .epsilon(10);
  }
}
