package io.kaiku.durable.core;

import static io.kaiku.durable.core.DurableWorld.DAY_MS;
import static io.kaiku.durable.core.DurableWorld.TOPIC;
import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.durable.core.client.SubscriptionChange;
import io.kaiku.durable.core.group.CatalogueConfig;
import io.kaiku.durable.core.group.KeeperPeer;
import io.kaiku.durable.core.keeper.KeeperConfig;
import io.kaiku.durable.core.keeper.KeeperEvent;
import io.kaiku.durable.core.keeper.KeeperTimer;
import io.kaiku.durable.core.keeper.TaggedEvent;
import io.kaiku.durable.core.log.LogStore;
import io.kaiku.durable.core.rpc.BucketOffsets;
import io.kaiku.durable.core.rpc.CatalogueRequest;
import io.kaiku.durable.core.rpc.DeadLetterRecord;
import io.kaiku.durable.core.rpc.Definition;
import io.kaiku.durable.core.rpc.DurableMessage;
import io.kaiku.durable.core.rpc.DurableMessage.Ack;
import io.kaiku.durable.core.rpc.DurableMessage.Append;
import io.kaiku.durable.core.rpc.DurableMessage.Claim;
import io.kaiku.durable.core.rpc.DurableMessage.Define;
import io.kaiku.durable.core.rpc.DurableMessage.Grant;
import io.kaiku.durable.core.rpc.DurableMessage.Heartbeat;
import io.kaiku.durable.core.rpc.DurableMessage.Locate;
import io.kaiku.durable.core.rpc.DurableMessage.Located;
import io.kaiku.durable.core.rpc.DurableMessage.Manage;
import io.kaiku.durable.core.rpc.Envelope;
import io.kaiku.durable.core.rpc.FailureState;
import io.kaiku.durable.core.rpc.Generation;
import io.kaiku.durable.core.rpc.KeeperStatus;
import io.kaiku.durable.core.rpc.Manifest;
import io.kaiku.durable.core.rpc.Receipt;
import io.kaiku.durable.core.rpc.StartPoint;
import io.kaiku.durable.core.rpc.SubscriptionDetails;
import io.kaiku.durable.core.rpc.TopicSpec;
import io.kaiku.durable.core.store.EventStore;
import io.kaiku.durable.core.store.TopicStore;
import io.kaiku.durable.proto.Wire;
import io.kaiku.gossipsub.core.ordering.StreamWriter;
import io.kaiku.gossipsub.core.rpc.Batch;
import io.kaiku.gossipsub.core.rpc.EventAttributes;
import io.kaiku.gossipsub.core.rpc.MessageAuthor;
import io.kaiku.gossipsub.core.rpc.SignaturePolicy;
import io.kaiku.gossipsub.core.rpc.StreamId;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.In;
import io.kaiku.kernel.machine.Out;
import io.kaiku.kernel.machine.Outbox;
import io.kaiku.simkit.SimDisk;
import io.kaiku.simkit.SimPeer;
import java.lang.management.ManagementFactory;
import java.lang.management.MemoryMXBean;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.TreeMap;
import java.util.function.ToLongFunction;
import java.util.random.RandomGenerator;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestReporter;
import org.junit.jupiter.api.parallel.Isolated;

/**
 * A year of a lone keeper, in steps of a minute. A publisher starts in each, and the consumers of
 * 200 subscriptions are deployed daily. So is the keeper in the first half, with a power cut each
 * week. It then runs without a restart, which would hide a leak.
 */
@Isolated("measures the heap")
@Tag("long")
class OrderedYearSimTest {
  private static final PeerId SELF = SimPeer.numbered(0);
  private static final int SUBSCRIPTIONS = 200;
  private static final int MINUTES_PER_DAY = 1_440;
  private static final int WEEKS = 53;
  private static final Generation GENERATION = new Generation(1, DurableWorld.EPOCH_MS, 1);

  /** The quota makes the keeper count the events of each peer. */
  private static final TopicSpec WITH_QUOTA =
      DurableWorld.specOf(
          new Manifest.Retention(7 * DAY_MS, Long.MAX_VALUE, false, 100_000), Manifest.Access.OPEN);

  private final RandomGenerator random = new SplittableRandom(1);
  private final SimDisk disk = new SimDisk(random);
  private EventStore store;
  private KeeperPeer keeper;
  private long nowMs;
  private long events;

  private record Sizes(
      long stateBytes,
      long tablesBytes,
      long positions,
      long eventBytes,
      long diskBytes,
      long heapBytes) {}

  @Test
  void stateTablesPositionsAndHeapStayFlat(TestReporter reporter) {
    start();
    request(SELF, new Manage(1, 1, CatalogueRequest.declare(TOPIC, WITH_QUOTA)));
    for (int i = 0; i < SUBSCRIPTIONS; i++) {
      request(
          SELF,
          new Define(
              1,
              1,
              new Definition(
                  "s" + i,
                  GENERATION,
                  false,
                  List.of(),
                  Map.of(),
                  Bytes.EMPTY,
                  Definition.Options.NONE)));
    }
    List<Sizes> weeks = new ArrayList<>();
    for (int day = 1; day <= 7 * WEEKS; day++) {
      runDay(day);
      if (day % 7 == 0) {
        weeks.add(measure());
      }
      if (day <= 7 * WEEKS / 2) {
        restart(day % 7 == 0);
      }
    }

    reporter.publishEntry("sizes by week", weeks.toString());
    for (int end : List.of(WEEKS / 2, WEEKS)) {
      // Closed streams are remembered for three retentions, and positions in them a little longer.
      List<Sizes> steady = weeks.subList(end - 20, end);
      assertFlat(steady, Sizes::stateBytes, 4 << 10);
      assertFlat(steady, Sizes::tablesBytes, 4 << 10);
      assertFlat(steady, Sizes::positions, 0);
      assertFlat(steady, Sizes::eventBytes, 128 << 10);
      assertFlat(steady, Sizes::diskBytes, 512 << 10);
      // The heap includes the simulated disk, whose files are compacted in cycles.
      assertFlat(steady, Sizes::heapBytes, 2 << 20);
    }
    assertThat(weeks.getLast().positions).isEqualTo(SUBSCRIPTIONS);
  }

  static <S> void assertFlat(List<S> weeks, ToLongFunction<S> size, long tolerance) {
    long early = weeks.stream().limit(weeks.size() / 2).mapToLong(size).max().orElseThrow();
    assertThat(weeks)
        .allMatch(
            week -> size.applyAsLong(week) <= early + tolerance, "at most " + (early + tolerance));
  }

  /** Each deployment has a new PeerId. */
  private void runDay(int day) {
    PeerId application = SimPeer.numbered(day);
    for (int minute = 0; minute < MINUTES_PER_DAY; minute++) {
      nowMs += 60_000;
      if (minute % 30 == 0) {
        step(new In.Fired<>(new KeeperTimer(Envelope.GROUP, KeeperTimer.Kind.TICK)));
        // An idle topic leaves its retention clock to the kernel's write-back, which SimDisk lacks.
        store.topic(DeadLetterRecord.topicFor(TOPIC)).syncState();
      }
      publish(application);
    }
    Map<StreamId, BucketOffsets> ends = new TreeMap<>();
    ((Located)
            request(application, new Locate(1, 1, "", StartPoint.atTime(SubscriptionChange.NOW))))
        .position()
        .forEach((stream, last) -> ends.put(stream, BucketOffsets.of(last)));
    for (int i = 0; i < SUBSCRIPTIONS; i++) {
      var commit =
          new Heartbeat(
              day,
              1,
              "s" + i,
              GENERATION,
              true,
              true,
              List.of(new Claim(-1, day, false)),
              ends,
              "",
              FailureState.EMPTY,
              SubscriptionDetails.Load.UNKNOWN,
              0);
      assertThat(((Grant) request(application, commit)).leases().granted()).isEqualTo(-1);
    }
  }

  private void publish(PeerId peer) {
    var writer =
        new StreamWriter(
            TOPIC,
            new MessageAuthor(peer.bytes(), Bytes.EMPTY, signed -> Bytes.utf8("signature"), 1),
            random);
    writer.add(
        new Batch.Entry(
            new EventAttributes("", "", Map.of(TopicSpec.ID_HEADER, "id" + ++events)).encode(),
            Bytes.EMPTY));
    Batch batch = writer.seal(SignaturePolicy.STRICT_SIGN, false, clockMs(nowMs)).validBatch();
    var ack =
        (Ack)
            request(
                peer, new Append(batch.stream().epoch(), 0, List.of(batch.message().encoded())));
    assertThat(ack.receipts())
        .map(Receipt::onlyPlace)
        .containsExactly(new Receipt(1, events, clockMs(nowMs), Bytes.EMPTY));
  }

  private Sizes measure() {
    KeeperStatus status = keeper.status(TOPIC);
    assertThat(status.report().getSubscriptionsList())
        .hasSize(SUBSCRIPTIONS)
        .allMatch(one -> one.getLag() == 0);
    TopicStore checkpoints = store.topic(Envelope.GROUP);
    long tablesBytes = checkpoints.read(checkpoints.streams().getLast(), 2).body().size();

    return new Sizes(
        store.topic(TOPIC).stateBytes(),
        tablesBytes,
        status.report().getSubscriptionsList().stream()
            .mapToLong(Wire.SubscriptionReport::getStreams)
            .sum(),
        status.report().getBytes(),
        disk.used(),
        retainedHeapBytes());
  }

  /** The serial collector removes all garbage only in every fourth full collection. */
  static long retainedHeapBytes() {
    MemoryMXBean memory = ManagementFactory.getMemoryMXBean();
    long bytes = Long.MAX_VALUE;
    for (int i = 0; i < 4; i++) {
      memory.gc();
      bytes = Math.min(bytes, memory.getHeapMemoryUsage().getUsed());
    }
    return bytes;
  }

  private void restart(boolean cutsPower) {
    if (cutsPower) {
      disk.crash();
    } else {
      keeper.close();
      store.close();
    }
    start();
  }

  private void start() {
    var config =
        new CatalogueConfig(
            SELF,
            "",
            List.of(),
            Collections.emptySortedMap(),
            List.of(),
            (peer, request) -> peer.equals(SELF),
            (topic, manifest) ->
                new KeeperConfig(
                    topic, SELF, manifest, 0, message -> true, OrderedYearSimTest::clockMs),
            () -> {
              throw new AssertionError("it has no table");
            },
            OrderedYearSimTest::clockMs,
            null,
            "",
            CatalogueConfig.Limits.DEFAULT);
    store = LogStore.open(disk, random, new LogStore.Options(64 << 10, 0, 64 << 10));
    keeper = new KeeperPeer(config, store, random, nowMs);
    step(new In.Do<>(KeeperPeer.Command.START));
  }

  private static long clockMs(long nowMs) {
    return DurableWorld.EPOCH_MS + nowMs;
  }

  private DurableMessage request(PeerId from, DurableMessage request) {
    return step(new In.Received<>(
            from, new Envelope(request instanceof Manage ? Envelope.GROUP : TOPIC, request)))
        .getFirst();
  }

  /** Handles an input and the timers without a delay that follow, and returns what is sent. */
  private List<DurableMessage> step(In<KeeperPeer.Command, Envelope, KeeperTimer> in) {
    var out = new Outbox<Envelope, KeeperTimer, TaggedEvent>();
    keeper.handle(in, nowMs, out);
    List<DurableMessage> sent = new ArrayList<>();
    for (var effect : out.effects()) {
      if (effect instanceof Out.Send(PeerId to, Envelope envelope)) {
        sent.add(envelope.message());
      } else if (effect instanceof Out.After(long delayMs, KeeperTimer timer) && delayMs == 0) {
        sent.addAll(step(new In.Fired<>(timer)));
      } else if (effect instanceof Out.Emit(TaggedEvent event)) {
        assertThat(event.event())
            .isInstanceOfAny(KeeperEvent.Changed.class, KeeperEvent.Notice.class);
      }
    }
    return sent;
  }
}
