package io.kaiku.gossipsub.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.gossipsub.core.ordering.OrderingConfig;
import io.kaiku.gossipsub.core.ordering.OrderingEvent;
import io.kaiku.gossipsub.core.ordering.OrderingEvent.Counter;
import io.kaiku.gossipsub.core.ordering.StreamDelivery;
import io.kaiku.gossipsub.core.ordering.StreamWriter;
import io.kaiku.gossipsub.core.rpc.Batch;
import io.kaiku.gossipsub.core.rpc.GossipMessage;
import io.kaiku.gossipsub.core.rpc.MessageAuthor;
import io.kaiku.gossipsub.core.rpc.MessageIdFunction;
import io.kaiku.gossipsub.core.rpc.Rpc;
import io.kaiku.gossipsub.core.rpc.SignaturePolicy;
import io.kaiku.gossipsub.core.rpc.StreamControl;
import io.kaiku.gossipsub.core.rpc.StreamControl.Fetch;
import io.kaiku.gossipsub.core.rpc.StreamControl.Head;
import io.kaiku.gossipsub.core.rpc.StreamControl.Heads;
import io.kaiku.gossipsub.core.rpc.StreamControl.Repair;
import io.kaiku.gossipsub.core.rpc.StreamId;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.simkit.SimPeer;
import io.kaiku.simkit.Topology;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Objects;
import java.util.SplittableRandom;
import java.util.function.Function;
import java.util.random.RandomGenerator;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** A hostile neighbour cannot harm honest streams, and costs bounded memory and work. */
class HostileStreamsSimTest {

  private static final int PUBLISHER = 0;
  private static final int HOSTILE = 1;
  private static final int VICTIM = 2;
  private static final long CACHE_BYTES = 1 << 20;

  /** The hostile peer shares the victim's data centre, so it is the preferred source of repairs. */
  private final StreamNetwork world =
      new StreamNetwork(1, new OrderingConfig(60_000, CACHE_BYTES, 1_000))
          .add(1, "eu")
          .add(2, "us")
          .start(Topology.full());

  private @Nullable StreamId stream;

  @BeforeEach
  void learnTheStream() {
    world.peer(HOSTILE).history = null;
    world.peer(HOSTILE).bug =
        event -> {
          if (event instanceof OrderingEvent.Deliver events && stream == null) {
            stream = events.batch().stream();
          }
          return List.of(event);
        };
    world.publishFor(1_000, PUBLISHER);
  }

  private StreamId stream() {
    return Objects.requireNonNull(stream);
  }

  private void sendToVictim(Rpc rpc) {
    world.peer(HOSTILE).inject(world.peer(VICTIM).id, rpc);
    world.poke(HOSTILE);
  }

  private void sendToVictim(StreamControl message) {
    sendToVictim(Rpc.ofExtensions(Rpc.Priority.URGENT, List.of(message)));
  }

  private void tamperWithRepairs(Function<Repair, @Nullable Repair> change) {
    world.peer(HOSTILE).tamper =
        rpc -> {
          if (rpc.extensions().isEmpty()
              || !(rpc.extensions().getFirst() instanceof Repair repair)) {
            return rpc;
          }
          Repair changed = change.apply(repair);
          return changed == null ? null : Rpc.ofRepair(changed);
        };
  }

  /** Cuts the victim off, and asserts that it has caught up a few seconds after the heal. */
  private void assertRecoversFromAnOutage() {
    world.cutOff(VICTIM);
    world.publishFor(20_000, PUBLISHER);
    world.net.heal();
    world.publishFor(5_000, PUBLISHER).run(500).assertComplete();
  }

  private static Repair with(Repair repair, long head, List<Bytes> batches) {
    return new Repair(repair.stream(), repair.from(), head, false, batches);
  }

  @Test
  void withheldRepairs() {
    tamperWithRepairs(repair -> null);

    assertRecoversFromAnOutage();
    assertThat(world.peer(VICTIM).count(Counter.REPAIR_FAILURES)).isPositive();
  }

  @Test
  void repairsThatClaimAnEviction() {
    tamperWithRepairs(
        repair ->
            with(
                repair,
                Batch.MAX_NUMBER,
                repair.batches().isEmpty() ? List.of() : List.of(repair.batches().getLast())));

    assertRecoversFromAnOutage();
  }

  @Test
  void repairsOfOneBatchAtATime() {
    tamperWithRepairs(
        repair -> with(repair, repair.head(), repair.batches().stream().limit(1).toList()));

    assertRecoversFromAnOutage();
    assertThat(world.peer(VICTIM).count(Counter.REPAIR_REQUESTS)).isLessThan(30);
  }

  @Test
  void repairsThatAreAlwaysBusy() {
    tamperWithRepairs(
        repair -> new Repair(repair.stream(), repair.from(), repair.head(), true, List.of()));

    assertRecoversFromAnOutage();
  }

  /** Alters an event, or a signature that only the link in the next batch protects. */
  @ParameterizedTest
  @ValueSource(ints = {1, 60})
  void forgedRepairs(int offsetFromEnd) {
    tamperWithRepairs(
        repair -> {
          List<Bytes> batches = new ArrayList<>(repair.batches());
          if (!batches.isEmpty()) {
            byte[] forged = batches.getFirst().toArray();
            forged[forged.length - offsetFromEnd] ^= 1;
            batches.set(0, Bytes.wrap(forged));
          }
          return with(repair, repair.head(), batches);
        });

    assertRecoversFromAnOutage();
    assertThat(world.peer(VICTIM).count(Counter.REPAIR_FAILURES)).isPositive();
  }

  @Test
  void falseHeadsProveNoGapAndCauseFewRequests() {
    var random = new SplittableRandom(1);
    tamperWithRepairs(repair -> null);
    for (int round = 0; round < 20; round++) {
      sendToVictim(
          new Heads(StreamNetwork.TOPIC, List.of(new Head(stream(), Batch.MAX_NUMBER, 0)), false));
      for (int message = 0; message < 160; message++) {
        List<Head> heads =
            Stream.generate(
                    () ->
                        new Head(
                            new StreamId(StreamNetwork.TOPIC, stream().author(), epoch(random)),
                            1_000,
                            random.nextInt(2) * 1_000_000L))
                .limit(Heads.MAX_HEADS)
                .toList();
        sendToVictim(new Heads(StreamNetwork.TOPIC, heads, false));
      }
      world.publishFor(300, PUBLISHER);
      assertThat(world.peer(VICTIM).router.orderingUsage().behind()).isLessThanOrEqualTo(4_097);
    }

    assertThat(world.peer(VICTIM).router.orderingUsage().streams()).isOne();
    assertThat(world.peer(VICTIM).count(Counter.REPAIR_REQUESTS)).isLessThan(200);
    world.peer(VICTIM).deaf = true;
    world.publishFor(500, PUBLISHER);
    world.peer(VICTIM).deaf = false;
    world.run(5_000).assertComplete();
  }

  @Test
  void aFloodOfRequestsIsRateLimited() {
    for (int i = 0; i < 5_000; i++) {
      sendToVictim(new Fetch(stream(), 1, Batch.MAX_NUMBER, 1, 1 << 20, Fetch.MAX_RESPONSES));
    }

    world.publishFor(1_000, PUBLISHER).run(500).assertComplete();
    assertThat(world.peer(VICTIM).count(Counter.THROTTLED)).isGreaterThan(4_400);
  }

  @Test
  void oneRpcFullOfRequestsCannotFillTheSendQueue() {
    var unknown = new StreamId("x".repeat(4_000), stream().author(), stream().epoch());
    long[] bytes = {0};
    world.peer(VICTIM).tamper =
        rpc -> {
          bytes[0] += rpc.priority() == Rpc.Priority.REPAIR ? rpc.size() : 0;
          return rpc;
        };

    sendToVictim(
        Rpc.ofExtensions(
            Rpc.Priority.URGENT,
            Collections.nCopies(400, new Fetch(unknown, 1, 2, 0, 1 << 20, 1))));

    world.run(100);
    assertThat(bytes[0]).isBetween(1L, (1L << 20) - 1);
  }

  @Test
  void gapsThatNoPeerCanFillDoNotStarveAnHonestRepair() {
    var random = new SplittableRandom(1);
    world.peer(VICTIM).tamper = rpc -> rpc.messages().isEmpty() ? rpc : null;
    world.net.latency(
        (from, to, unused) -> 150); // so that these gaps exceed the capacity for requests
    for (int i = 0; i < 900; i++) {
      Bytes from = SimPeer.numbered(1_000 + i).bytes();
      var writer =
          new StreamWriter(
              StreamNetwork.TOPIC,
              new MessageAuthor(
                  from, Bytes.EMPTY, signed -> StreamPeer.sign(from, signed), 1L << 60),
              random);
      seal(writer);
      GossipMessage second = seal(writer);
      sendToVictim(
          Rpc.ofMessage(second, second.id(MessageIdFunction.ORIGIN), Rpc.Priority.FORWARD));
    }
    world.run(8_000);
    assertThat(world.peer(VICTIM).router.orderingUsage().behind()).isEqualTo(900);

    world.peer(PUBLISHER).tamper = rpc -> rpc.messages().isEmpty() ? rpc : null;
    world.publishFor(300, PUBLISHER);
    world.peer(PUBLISHER).tamper = rpc -> rpc;
    world.publishFor(300, PUBLISHER).run(5_000).assertComplete();
  }

  @Test
  void aRestartedPeerDoesNotDeliverWhatItsStoredMarksCover() {
    List<SeenMessages.Mark> marks = world.run(500).peer(VICTIM).router.retained().seen().marks();
    world.kill(VICTIM);
    world.net.kill(world.net.peer(PUBLISHER));
    world.run(5_000).restart(VICTIM, StreamPeer.Kind.CURRENT);
    marks.forEach(world.peer(VICTIM).router.retained().seen()::restore);

    world.run(5_000);
    sendToVictim(new Heads(StreamNetwork.TOPIC, List.of(new Head(stream(), 20, 0)), false));

    assertThat(world.run(5_000).peer(VICTIM).count(Counter.REPAIRED)).isEqualTo(20);
    assertThat(world.peer(VICTIM).received).isZero();
  }

  @Test
  void unsolicitedRepairsAreIgnored() {
    var writer =
        new StreamWriter(StreamNetwork.TOPIC, world.peer(HOSTILE).author, new SplittableRandom(1));
    GossipMessage batch = seal(writer);

    sendToVictim(new Repair(batch.validBatch().stream(), 1, 1, false, List.of(batch.encoded())));

    assertThat(world.run(1_000).peer(VICTIM).router.orderingUsage().streams()).isOne();
  }

  @Test
  void tenThousandEpochs() {
    assertSurvivesStreams(10_000, false);
  }

  @Test
  @Tag("long")
  void aHundredThousandEpochs() {
    assertSurvivesStreams(100_000, false);
  }

  @Test
  void moreAuthorsThanStreamsAreKept() {
    assertSurvivesStreams(5_000, true);
  }

  private void assertSurvivesStreams(int count, boolean distinctAuthors) {
    var random = new SplittableRandom(1);
    world.net.disconnect(world.net.peer(HOSTILE), world.net.peer(PUBLISHER));
    world.peer(VICTIM).tamper =
        rpc -> rpc.messages().isEmpty() ? rpc : null; // spares the publisher
    for (int i = 0; i < count; i++) {
      Bytes from = SimPeer.numbered(1_000 + i).bytes();
      MessageAuthor author =
          distinctAuthors
              ? new MessageAuthor(
                  from, Bytes.EMPTY, signed -> StreamPeer.sign(from, signed), 1L << 60)
              : world.peer(HOSTILE).author;
      var writer = new StreamWriter(StreamNetwork.TOPIC, author, random);
      GossipMessage batch = seal(writer);
      sendToVictim(Rpc.ofMessage(batch, batch.id(MessageIdFunction.ORIGIN), Rpc.Priority.FORWARD));
      if (i % 500 == 0) {
        world.publishFor(100, PUBLISHER);
        StreamDelivery.Usage usage = world.peer(VICTIM).router.orderingUsage();
        assertThat(usage.streams()).isLessThanOrEqualTo(distinctAuthors ? 1_000 : 65);
        assertThat(usage.cacheBytes()).isLessThanOrEqualTo(CACHE_BYTES);
      }
    }
    assertThat(world.peer(VICTIM).count(Counter.FORGOTTEN)).isGreaterThan(count / 2);
    world.run(10).net.kill(world.net.peer(HOSTILE));

    assertRecoversFromAnOutage();
  }

  @Test
  void aPublisherThatFillsTheCacheDoesNotDisplaceAQuieterOne() {
    world.peer(VICTIM).deaf = true;
    world.publishFor(3_000, PUBLISHER);
    var writer =
        new StreamWriter(StreamNetwork.TOPIC, world.peer(HOSTILE).author, new SplittableRandom(1));
    for (int i = 0; i < 100; i++) {
      writer.add(new Batch.Entry(Bytes.EMPTY, Bytes.wrap(new byte[50_000])));
      GossipMessage batch = seal(writer);
      world
          .peer(HOSTILE)
          .inject(
              world.peer(PUBLISHER).id,
              Rpc.ofMessage(batch, batch.id(MessageIdFunction.ORIGIN), Rpc.Priority.FORWARD));
    }
    world.poke(HOSTILE);
    world.run(1_000);
    assertThat(world.peer(PUBLISHER).router.orderingUsage().cacheBytes())
        .isBetween(CACHE_BYTES * 9 / 10, CACHE_BYTES);
    world.net.kill(world.net.peer(HOSTILE));
    world.peer(VICTIM).bug =
        event ->
            event instanceof OrderingEvent.Missed(var id, long n) && !id.equals(stream())
                ? List.of()
                : List.of(event);
    world.peer(VICTIM).deaf = false;

    world.run(10_000).assertComplete();
  }

  private GossipMessage seal(StreamWriter writer) {
    writer.add(new Batch.Entry(Bytes.EMPTY, Bytes.utf8("noise")));
    return writer.seal(SignaturePolicy.STRICT_SIGN, false, world.peer(HOSTILE).nowMs());
  }

  private static Bytes epoch(RandomGenerator random) {
    byte[] epoch = new byte[StreamId.EPOCH_BYTES];
    random.nextBytes(epoch);
    return Bytes.wrap(epoch);
  }
}
