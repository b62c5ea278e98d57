package io.kaiku.durable.core;

import static io.kaiku.durable.core.DurableWorld.TOPIC;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assertions.assertDoesNotThrow;

import io.kaiku.durable.core.group.CatalogueConfig;
import io.kaiku.durable.core.group.CataloguePolicy;
import io.kaiku.durable.core.group.KeeperPeer;
import io.kaiku.durable.core.group.StoppedKeeper;
import io.kaiku.durable.core.keeper.KeeperConfig;
import io.kaiku.durable.core.keeper.KeeperEvent;
import io.kaiku.durable.core.keeper.KeeperTimer;
import io.kaiku.durable.core.keeper.TaggedEvent;
import io.kaiku.durable.core.log.LogStore;
import io.kaiku.durable.core.rpc.CatalogueRequest;
import io.kaiku.durable.core.rpc.DurableMessage.Ack;
import io.kaiku.durable.core.rpc.DurableMessage.Append;
import io.kaiku.durable.core.rpc.DurableMessage.Manage;
import io.kaiku.durable.core.rpc.Envelope;
import io.kaiku.durable.core.rpc.KeptBatch;
import io.kaiku.durable.core.store.EventStore;
import io.kaiku.gossipsub.core.ordering.StreamWriter;
import io.kaiku.gossipsub.core.rpc.Batch;
import io.kaiku.gossipsub.core.rpc.MessageAuthor;
import io.kaiku.gossipsub.core.rpc.SignaturePolicy;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.In;
import io.kaiku.kernel.machine.Out;
import io.kaiku.kernel.machine.Outbox;
import io.kaiku.simkit.SimDisk;
import io.kaiku.simkit.SimPeer;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Deque;
import java.util.List;
import java.util.Objects;
import java.util.SplittableRandom;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestReporter;
import org.junit.jupiter.api.parallel.Isolated;

/**
 * A year of three sites, in steps of an hour. Each publishes in each step. Every day one of them is
 * cut off for six hours and loses power, which begins a new origin.
 */
@Isolated("measures the heap")
@Tag("long")
class ReplicatedYearSimTest {
  private static final List<String> NAMES = List.of("ap", "eu", "us");
  private static final long HOUR_MS = 3_600_000;
  private static final int WEEKS = 53;

  private final RandomGenerator random = new SplittableRandom(1);
  private final List<Site> sites = NAMES.stream().map(Site::new).toList();
  private final Deque<Runnable> pending = new ArrayDeque<>();
  private @Nullable Site cutOff;
  private long nowMs;
  private long events;
  private int largestHeader;

  private record Sizes(long tablesBytes, long headerBytes, long diskBytes, long heapBytes) {}

  @Test
  void tablesHeadersAndHeapStayFlat(TestReporter reporter) {
    for (Site site : sites) {
      site.start();
      site.receive(
          site.id,
          new Envelope(
              Envelope.GROUP,
              new Manage(
                  1, 1, CatalogueRequest.replicate(TOPIC, 0, DurableWorld.SPEC, NAMES, 1, false))));
    }
    pass(5);
    List<Sizes> weeks = new ArrayList<>();
    for (int day = 1; day <= 7 * WEEKS; day++) {
      runDay(day);
      if (day % 7 == 0) {
        weeks.add(measure());
      }
    }
    reporter.publishEntry("sizes by week", weeks.toString());

    List<Sizes> steady = weeks.subList(8, WEEKS);
    OrderedYearSimTest.assertFlat(steady, Sizes::tablesBytes, 512);
    OrderedYearSimTest.assertFlat(steady, Sizes::headerBytes, 64);
    OrderedYearSimTest.assertFlat(steady, Sizes::diskBytes, 256 << 10);
    OrderedYearSimTest.assertFlat(steady, Sizes::heapBytes, 2 << 20);
  }

  private void runDay(int day) {
    Site unlucky = sites.get(day % sites.size());
    for (int hour = 0; hour < 24; hour++) {
      cutOff = hour >= 3 && hour < 9 ? unlucky : null;
      if (hour == 6) {
        unlucky.disk.crash();
        unlucky.start();
      }
      nowMs += HOUR_MS - 3_000;
      sites.forEach(site -> site.publish(SimPeer.numbered(100 + day)));
      pass(3);
    }
  }

  private void pass(int seconds) {
    for (int i = 0; i < seconds; i++) {
      nowMs += 1_000;
      sites.forEach(
          site ->
              site.step(new In.Fired<>(new KeeperTimer(Envelope.GROUP, KeeperTimer.Kind.TICK))));
      while (!pending.isEmpty()) {
        pending.remove().run();
      }
    }
  }

  private Sizes measure() {
    for (Site site : sites) {
      assertThat(site.keeper.status(TOPIC).report().getLastOffset())
          .as("the events in " + site.name)
          .isEqualTo(events);
    }
    Site site = sites.getFirst();
    var sizes =
        new Sizes(
            Objects.requireNonNull(StoppedKeeper.checkpointOf(site.store)).encode().size(),
            largestHeader,
            site.disk.used(),
            OrderedYearSimTest.retainedHeapBytes());
    largestHeader = 0;
    return sizes;
  }

  private static long clockMs(long nowMs) {
    return DurableWorld.EPOCH_MS + nowMs;
  }

  private final class Site implements CataloguePolicy {
    final String name;
    final PeerId id;
    final SimDisk disk = new SimDisk(random);
    EventStore store;
    KeeperPeer keeper;

    Site(String name) {
      this.name = name;
      this.id = SimPeer.numbered(NAMES.indexOf(name));
    }

    @Override
    public boolean mayManage(PeerId peer, CatalogueRequest request) {
      return true;
    }

    @Override
    public List<PeerId> keepersIn(String dataCentre, String topic) {
      return List.of(sites.get(NAMES.indexOf(dataCentre)).id);
    }

    void start() {
      var config =
          new CatalogueConfig(
              id,
              name,
              List.of(),
              Collections.emptySortedMap(),
              List.of(),
              this,
              (topic, manifest) ->
                  new KeeperConfig(
                      topic, id, manifest, 0, message -> true, ReplicatedYearSimTest::clockMs),
              () -> {
                throw new AssertionError("it has no table");
              },
              ReplicatedYearSimTest::clockMs,
              null,
              "",
              CatalogueConfig.Limits.DEFAULT);
      store = LogStore.open(disk, random, new LogStore.Options(64 << 10, 0, 64 << 10));
      keeper = new KeeperPeer(config, store, random, nowMs);
      step(new In.Do<>(KeeperPeer.Command.START));
    }

    void publish(PeerId peer) {
      var writer =
          new StreamWriter(
              TOPIC,
              new MessageAuthor(peer.bytes(), Bytes.EMPTY, signed -> Bytes.utf8("signature"), 1),
              random);
      for (int i = 0; i < 10; i++) {
        writer.add(new Batch.Entry(Bytes.EMPTY, Bytes.utf8("event " + ++events)));
      }
      Batch batch = writer.seal(SignaturePolicy.STRICT_SIGN, false, clockMs(nowMs)).validBatch();
      receive(
          peer,
          new Envelope(
              TOPIC, new Append(batch.stream().epoch(), 0, List.of(batch.message().encoded()))));
    }

    void receive(PeerId from, Envelope envelope) {
      step(new In.Received<>(from, envelope));
    }

    void step(In<KeeperPeer.Command, Envelope, KeeperTimer> in) {
      var out = new Outbox<Envelope, KeeperTimer, TaggedEvent>();
      keeper.handle(in, nowMs, out);
      for (var effect : out.effects()) {
        if (effect instanceof Out.Send(PeerId to, Envelope envelope)) {
          send(to, envelope);
        } else if (effect instanceof Out.After(long delayMs, KeeperTimer timer) && delayMs == 0) {
          step(new In.Fired<>(timer));
        } else if (effect instanceof Out.Emit(TaggedEvent event)) {
          assertThat(event.event())
              .isNotInstanceOfAny(
                  KeeperEvent.Loss.class, KeeperEvent.Rejected.class, KeeperEvent.Failed.class);
        }
      }
    }

    private void send(PeerId to, Envelope envelope) {
      if (envelope.message() instanceof Ack ack) {
        assertThat(ack.refusal()).isNull();
      }
      for (Bytes record : envelope.batches()) {
        largestHeader =
            Math.max(
                largestHeader,
                record.size() - assertDoesNotThrow(() -> KeptBatch.signedPartOf(record)).size());
      }
      for (Site other : sites) {
        if (other.id.equals(to) && !other.equals(cutOff) && !equals(cutOff)) {
          pending.add(() -> other.receive(id, envelope));
        }
      }
    }
  }
}
