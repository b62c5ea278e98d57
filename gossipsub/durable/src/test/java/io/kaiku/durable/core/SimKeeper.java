package io.kaiku.durable.core;

import io.kaiku.durable.core.keeper.Keeper;
import io.kaiku.durable.core.keeper.KeeperEvent;
import io.kaiku.durable.core.log.LogStore;
import io.kaiku.durable.core.rpc.DurableMessage;
import io.kaiku.durable.core.rpc.DurableMessage.Ack;
import io.kaiku.durable.core.rpc.DurableMessage.Append;
import io.kaiku.durable.core.rpc.DurableMessage.Inspect;
import io.kaiku.durable.core.rpc.KeeperStatus;
import io.kaiku.durable.core.rpc.Manifest;
import io.kaiku.durable.core.store.Ranges;
import io.kaiku.durable.core.store.TopicStore;
import io.kaiku.gossipsub.core.rpc.Batch;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.In;
import io.kaiku.kernel.machine.Machine;
import io.kaiku.simkit.SimDisk;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import java.util.random.RandomGenerator;

/** A keeper with the real log store on a simulated disk. */
final class SimKeeper extends SimProcess<Keeper.Start, Keeper.Timer, KeeperEvent> {
  private static final LogStore.Options SMALL = new LogStore.Options(8 << 10, 64 << 10, 1 << 20);

  final List<KeeperEvent> events = new ArrayList<>();
  SimDisk disk;

  /** The manifest of its next start. */
  Manifest manifest;

  Keeper.Succession succession = Keeper.Succession.CHECKED;
  long syncMs = 2;

  /** A planted bug: batches are acknowledged before the sync. */
  boolean acknowledgesAtOnce;

  private Keeper keeper;

  SimKeeper(DurableWorld world, String dataCentre) {
    super(world, dataCentre);
    this.disk = new SimDisk(world.random);
  }

  @Override
  Machine<Keeper.Start, DurableMessage, Keeper.Timer, KeeperEvent> create(RandomGenerator random) {
    var config =
        new Keeper.Config(
            DurableWorld.TOPIC,
            id,
            manifest,
            succession,
            DurableMessage.Leases.DURATION_MS,
            DurableWorld::isSigned,
            this::clockMs);
    keeper = new Keeper(config, LogStore.open(disk, random, SMALL), random, world.net.nowMs());
    return (in, nowMs, out) -> {
      keeper.handle(in, nowMs, out);
      if (acknowledgesAtOnce && in instanceof In.Received(PeerId from, Append append)) {
        out.send(
            from,
            new Ack(
                append.epoch(), 1, id.bytes().slice(0, 16), Ranges.of(1, Batch.MAX_NUMBER), null));
      }
    };
  }

  @Override
  Keeper.Start startCommand() {
    return new Keeper.Start();
  }

  @Override
  void onEvent(KeeperEvent event) {
    events.add(event);
  }

  @Override
  long zeroDelayMs() {
    return syncMs;
  }

  KeeperStatus status() {
    return keeper.status();
  }

  List<String> warnings() {
    return events.stream()
        .filter(KeeperEvent.Warning.class::isInstance)
        .map(event -> ((KeeperEvent.Warning) event).text())
        .toList();
  }

  /** Stops the keeper, changes its store, and starts it. */
  void restartAfter(Consumer<TopicStore> change) {
    kill();
    try (var store = LogStore.open(disk, world.random, SMALL)) {
      change.accept(store.topic(DurableWorld.TOPIC));
    }
    start();
  }

  void giveUp() {
    receive(world.publishers.getFirst().id, new Inspect(1, true, true));
  }

  void cutPower() {
    kill();
    disk.crash();
  }

  void wipe() {
    kill();
    disk = new SimDisk(world.random);
  }

  void restart(Manifest next) {
    kill();
    manifest = next;
    start();
  }
}
