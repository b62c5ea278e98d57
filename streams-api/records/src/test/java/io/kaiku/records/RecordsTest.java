package io.kaiku.records;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.id.KeyType;
import io.kaiku.records.actor.RecordModule;
import io.kaiku.records.core.RecordCommand;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.Peer;
import io.kaiku.streams.PeerBuilder;
import io.kaiku.streams.RecordException;
import io.kaiku.streams.internal.flow.CallerContext;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.SplittableRandom;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.apache.pekko.stream.javadsl.Flow;
import org.apache.pekko.util.ByteString;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Real peers on loopback: two servers, a DHT server without the module, and two clients. */
@Tag("system")
@Timeout(value = 5, unit = TimeUnit.MINUTES)
class RecordsTest {
  private static final Duration DAY = Duration.ofDays(1);
  private static final String PROTOCOL = "/kaiku/records/1.0.0";
  private static final List<Peer> PEERS = new ArrayList<>();

  private static Peer plain;
  private static Peer server;
  private static Peer alice;
  private static Peer bob;

  @BeforeAll
  static void start() {
    plain = start(server());
    server = start(server(plain).protocol(Records.protocol()));
    Peer second = start(server(plain, server).protocol(Records.protocol()));
    alice = start(client(plain, server, second));
    bob = start(client(plain, server, second));
    awaitServers(alice, 3);
    awaitServers(bob, 3);
    awaitServers(server, 2);
  }

  @AfterAll
  static void stop() {
    PEERS.reversed().forEach(Peer::close);
  }

  private static PeerBuilder builder(Peer... seeds) {
    var builder = Peer.builder().config("kaiku.records.timeout = 60s, kaiku.dht.timeout = 60s");
    for (Peer seed : seeds) {
      builder.seeds(seed.addresses().getFirst().toString());
    }
    return PEERS.isEmpty() ? builder : builder.system(PEERS.getFirst().system());
  }

  private static PeerBuilder server(Peer... seeds) {
    return builder(seeds).listen("127.0.0.1:0").dhtServer();
  }

  private static PeerBuilder client(Peer... seeds) {
    return builder(seeds).listen().dhtClient().protocol(Records.protocol());
  }

  private static Peer start(PeerBuilder builder) {
    PEERS.add(builder.startBlocking());
    return PEERS.getLast();
  }

  /** Repeats a lookup, which takes a round trip, until it finds all servers. */
  private static void awaitServers(Peer peer, int count) {
    int found;
    do {
      found = done(peer.dht().nearest(peer.id().bytes())).size();
    } while (found < count);
  }

  private static <T> T done(CompletionStage<T> stage) {
    try {
      return stage.toCompletableFuture().get();
    } catch (ExecutionException e) {
      throw (RuntimeException) e.getCause();
    } catch (InterruptedException e) {
      throw new AssertionError(e);
    }
  }

  private static RecordWriter writer(Peer peer, String name, int slot) {
    return Records.of(peer).writer(Records.of(alice).grant(name, slot, peer.id(), DAY));
  }

  private static SharedRecord read(Peer peer, String name) {
    return done(Records.of(peer).read(RecordId.of(alice.id(), name)));
  }

  @Test
  void writesReadsAndDeletes() {
    assertThat(read(bob, "status").entries()).isEmpty();
    RecordWriter first = writer(alice, "status", 0);
    WriteResult written = done(first.write("open"));
    done(writer(server, "status", 255).write("closed"));

    SharedRecord record = read(bob, "status");
    assertThat(record.entries()).extracting(RecordEntry::text).containsExactly("open", "closed");
    assertThat(record.get(0)).contains(written.entry());
    assertThat(record.get(255).orElseThrow().writer()).isEqualTo(server.id());
    assertThat(written.servers()).as("without the server that lacks the module").isEqualTo(2);

    done(first.delete());
    assertThat(read(bob, "status").entries()).extracting(RecordEntry::slot).containsExactly(255);
  }

  @Test
  void callbacksRunInTheContextOfTheCaller() {
    RecordWriter writer = writer(alice, "traced", 0);
    var current = new ThreadLocal<String>();
    var tracer =
        CallerContext.add(
            () ->
                current.get() == null
                    ? null
                    : () -> {
                      String previous = current.get();
                      current.set("restored");
                      return () -> current.set(previous);
                    });
    current.set("caller");
    try (tracer) {
      assertThat(
              Stream.<Supplier<CompletionStage<?>>>of(
                  () -> writer.write("1"),
                  () -> writer.add(1),
                  writer::delete,
                  () -> Records.of(bob).read(RecordId.of(alice.id(), "traced"))))
          .map(operation -> done(operation.get().handle((value, failure) -> "" + current.get())))
          .isSubsetOf("caller", "restored");
    } finally {
      current.remove();
    }
  }

  @Test
  void concurrentAdditionsAreAllCounted() {
    List<CompletionStage<WriteResult>> additions = new ArrayList<>();
    for (int i = 0; i < 4; i++) {
      additions.add(writer(alice, "counter", 0).add(10));
      additions.add(writer(bob, "counter", 1).add(-1));
    }
    additions.forEach(RecordsTest::done);

    assertThat(read(bob, "counter").sum()).isEqualTo(36);
  }

  @Test
  void aSumIgnoresOtherValuesAndDoesNotOverflow() {
    done(writer(alice, "large", 0).write(Long.MAX_VALUE + "\n"));
    done(writer(alice, "large", 1).write("1"));
    done(writer(alice, "large", 2).write("many"));

    assertThat(read(bob, "large").sum()).isEqualTo(Long.MAX_VALUE);
    assertThatThrownBy(() -> done(writer(alice, "large", 0).add(1)))
        .hasMessageContaining("64 bits");
    assertThatThrownBy(() -> done(writer(alice, "large", 2).add(1)))
        .hasMessageContaining("not a number");
  }

  @Test
  void anElementStaysInASetWhileOneSlotIncludesIt() {
    RecordWriter first = writer(alice, "set", 0);
    done(writer(bob, "set", 1).include("tea"));
    done(first.write("tea\r\nmilk\r\nsalt"));
    done(first.exclude("tea"));
    done(first.exclude("salt"));

    assertThat(read(bob, "set").union()).containsExactly("milk", "tea");
    assertThatThrownBy(() -> done(first.include("two\nlines"))).hasMessageContaining("one line");
  }

  @Test
  void aWriterResumesTheValueOfItsSlotAndReportsAnOverlap() {
    RecordWriter first = writer(alice, "shared", 0);
    done(first.write("7"));
    first.release();

    WriteResult resumed = done(writer(bob, "shared", 0).resume());
    assertThat(resumed.entry().text()).isEqualTo("7");
    assertThat(resumed.overlap()).contains(first.grant());
  }

  @Test
  void mistakesOfAWriterAreExplained() {
    RecordWriter writer = writer(alice, "mistakes", 0);
    var owner = Identity.generate(KeyType.ED25519, new SplittableRandom(1));
    var expired =
        RecordGrant.sign(owner, "a", 0, bob.id(), Instant.EPOCH, Instant.ofEpochSecond(1));

    assertThatThrownBy(() -> Records.of(bob).writer(writer.grant()))
        .hasMessageContaining("the grant is for " + alice.id());
    assertThatThrownBy(() -> done(writer.write(Bytes.wrap(new byte[1_025]))))
        .isInstanceOf(KaikuException.Misconfigured.class)
        .hasMessageContaining("1025 bytes");
    assertThatThrownBy(() -> done(Records.of(bob).writer(expired).write("a")))
        .isInstanceOf(RecordException.class)
        .hasMessageContaining("expired at 1970-01-01T00:00:01Z; request a new grant");
    assertThatThrownBy(() -> done(writer.update(value -> value.slice(1))))
        .isInstanceOf(IndexOutOfBoundsException.class);
    assertThatThrownBy(
            () -> Records.of(alice).grant("a", 0, bob.id(), Duration.ofSeconds(Long.MAX_VALUE)))
        .hasMessageContaining("1970 to 9999");
    assertThat(done(writer.add(1)).entry().text()).isEqualTo("1");
  }

  @Test
  void mistakesInTheSetupAreExplained() {
    var module = Records.protocol();
    start(builder().listen().dhtClient().protocol(module));

    assertThatThrownBy(() -> Records.of(plain)).hasMessageContaining("Records.protocol()");
    assertThatThrownBy(() -> builder().dhtClient().protocol(module).startBlocking())
        .hasMessageContaining("belongs to another peer");
    assertThatThrownBy(() -> builder().protocol(Records.protocol()).startBlocking())
        .hasMessageContaining("need the DHT");
    assertThatThrownBy(() -> client().config("kaiku.records.dht = lan").startBlocking())
        .hasMessageContaining("no DHT named lan");
    assertThatThrownBy(() -> client().config("kaiku.records.max-entries = 0").startBlocking())
        .hasMessageContaining("max-entries must be positive");
  }

  @Test
  void onlyServersAdvertiseTheProtocol() {
    assertThat(done(alice.identify(server.id())).protocols()).contains(PROTOCOL);
    assertThat(done(server.identify(alice.id())).protocols()).doesNotContain(PROTOCOL);
  }

  @Test
  void unfinishedOperationsAreLimitedAndFailWhenThePeerStops() {
    Peer isolated = start(client());
    RecordWriter writer = writer(isolated, "isolated", 0);
    var writes = IntStream.range(0, 1_024).mapToObj(i -> writer.write("a")).toList();
    var excess = IntStream.range(0, 64).mapToObj(i -> writer.write("a")).toList();
    isolated.close();

    assertThatThrownBy(() -> done(excess.getLast())).hasMessageContaining("1024 operations");
    assertThatThrownBy(() -> done(writes.getLast())).isInstanceOf(KaikuException.Stopped.class);
  }

  @Test
  void aServerWithoutTheModuleOrWithGarbageFailsARead() {
    Peer hostile = start(server());
    Peer reader = start(client(hostile));
    assertThatThrownBy(() -> read(reader, "a"))
        .isInstanceOf(RecordException.class)
        .hasMessageContainingAll("1 did not support " + PROTOCOL, "--records");

    var unused = hostile.handle(PROTOCOL, remote -> Flow.of(ByteString.class)); // echoes
    assertThatThrownBy(() -> read(reader, "a")).hasMessageContaining("1 violated the protocol");
  }

  @Test
  void aServerKeepsItsEntriesAcrossARestart(@TempDir Path directory) {
    try (Peer durable =
            server().dataFolder(directory).protocol(Records.protocol()).startBlocking();
        Peer client = client(durable).startBlocking()) {
      done(writer(client, "durable", 0).write("a"));
      done(writer(client, "durable", 0).write("b"));
      done(writer(client, "durable", 200).write("c"));
    }
    try (Peer durable =
            server().dataFolder(directory).protocol(Records.protocol()).startBlocking();
        Peer client = client(durable).startBlocking()) {
      assertThat(read(client, "durable").union()).containsExactly("b", "c");
    }
  }

  @Test
  void aCrashOfTheActorFailsItsOperationsAndLaterOnesSucceed() {
    var module = new RecordModule();
    Peer peer = start(builder(server).listen().dhtClient().protocol(module));
    RecordWriter writer = writer(peer, "crash", 0);
    done(writer.write("1"));

    var crashing = module.request(id -> new RecordCommand.Read(id, null));
    assertThatThrownBy(() -> done(crashing)).hasMessageContaining("has restarted");
    assertThat(done(writer.add(1)).entry().text()).isEqualTo("2");
  }

  @Test
  void aRecordOf256FullSlotsCrossesTheWire() {
    String filler = "x".repeat(1_021);
    done(
        CompletableFuture.allOf(
            IntStream.range(0, 256)
                .mapToObj(slot -> writer(alice, "full", slot).write((100 + slot) + filler))
                .map(CompletionStage::toCompletableFuture)
                .toArray(CompletableFuture[]::new)));

    assertThat(read(bob, "full").entries())
        .hasSize(256)
        .allMatch(entry -> entry.text().equals((100 + entry.slot()) + filler));
  }
}
