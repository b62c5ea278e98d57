package io.kaiku.durable.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.durable.core.publish.DurablePublisher;
import io.kaiku.durable.core.publish.OpenStream;
import io.kaiku.durable.core.rpc.Envelope;
import io.kaiku.durable.core.rpc.Mailbox;
import io.kaiku.durable.core.rpc.Receipt;
import io.kaiku.durable.core.rpc.TopicSpec;
import io.kaiku.gossipsub.core.rpc.Batch;
import io.kaiku.gossipsub.core.rpc.EventAttributes;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.machine.Machine;
import io.kaiku.simkit.DurableHistoryChecker.Event;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.random.RandomGenerator;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Publishes numbered events, and passes their results to the checker. */
final class SimPublisher
    extends SimProcess<DurablePublisher.Command, DurablePublisher.Timer, DurablePublisher.Event> {
  final List<String> notStored = new ArrayList<>();
  final List<String> unknown = new ArrayList<>();

  /** The events of this start that have no result. */
  final Set<Long> open = new HashSet<>();

  final List<Event> acknowledged = new ArrayList<>();
  final List<Receipt> receipts = new ArrayList<>();
  long stored;
  @Nullable Mailbox mailbox;

  /** The stream that it has last reported as idle, and the one that its next start continues. */
  @Nullable OpenStream idle;

  @Nullable OpenStream resumed;
  int keys = 40;
  int paddingBytes;
  long published;

  SimPublisher(DurableWorld world, String dataCentre) {
    super(world, dataCentre);
  }

  @Override
  Machine<DurablePublisher.Command, Envelope, DurablePublisher.Timer, DurablePublisher.Event>
      create(RandomGenerator random) {
    open.clear();
    return onTopic(new DurablePublisher(config(), author(), mailbox, resumed, random));
  }

  @Override
  DurablePublisher.Command startCommand() {
    return new DurablePublisher.Start();
  }

  void publish(int events) {
    for (int i = 0; i < events && isAlive(); i++) {
      publish(world.random.nextInt(8) == 0 ? "" : "k" + world.random.nextInt(keys), "");
    }
  }

  /** Publishes events that must be stored, and returns how long that took. */
  long store(int events) {
    long before = stored;
    publish(events);
    long tookMs = awaitResults();
    assertThat(stored - before)
        .as("stored, with the failures %s and %s", notStored, unknown)
        .isGreaterThanOrEqualTo(events);
    return tookMs;
  }

  /** Publishes an event in each interval until it is killed. */
  void publishEvery(long intervalMs) {
    publish(1);
    later(intervalMs, () -> publishEvery(intervalMs));
  }

  long awaitResults() {
    return world.runUntil("the events have a result", open::isEmpty);
  }

  /** Publishes an event that must not be acknowledged, and returns the cause. */
  String refusal() {
    notStored.clear();
    unknown.clear();
    publish(1);
    awaitResults();
    assertThat(failures()).isNotEmpty();
    return failures().getLast();
  }

  List<String> failures() {
    return Stream.concat(notStored.stream(), unknown.stream()).toList();
  }

  void publish(String key, String subject) {
    checker().published(new Event(name(), ++published));
    send(new EventAttributes(key, subject, Map.of()));
  }

  /** Publishes an event with the ID of an earlier one, or given null, with a new ID. */
  Event publishWithIdOf(@Nullable Event first) {
    var event = new Event(name(), ++published);
    if (first == null) {
      checker().published(event);
    } else {
      checker().published(event, first);
    }
    Event owner = first == null ? event : first;
    send(
        new EventAttributes(
            "k" + owner.number() % keys, "", Map.of(TopicSpec.ID_HEADER, owner.toString())));
    return event;
  }

  private void send(EventAttributes attributes) {
    open.add(published);
    if (world.hasSites) {
      world.siteChecker.published(new Event(name(), published), dataCentre);
    }
    Bytes payload = Bytes.utf8(name() + " " + published + " " + "x".repeat(paddingBytes));
    command(
        new DurablePublisher.Publish(
            published,
            List.of(new Batch.Entry(attributes.encode(), payload)),
            new BitSet(),
            new BitSet(),
            Batch.MAX_BYTES));
  }

  /** Publishes events with one command, of which three fit into a batch, and awaits the results. */
  void publishLarge(int events, BitSet followers) {
    List<Batch.Entry> entries = new ArrayList<>();
    for (int i = 0; i < events; i++) {
      checker().published(new Event(name(), ++published));
      open.add(published);
      entries.add(
          new Batch.Entry(
              new EventAttributes("k", "a", Map.of()).encode(),
              Bytes.utf8(name() + " " + published + " " + "x".repeat(3_000))));
    }
    command(
        new DurablePublisher.Publish(
            published - events + 1, entries, followers, new BitSet(), 10_000));
    awaitResults();
  }

  static Event eventAt(Batch batch, int index) {
    return eventOf(batch.entry(index));
  }

  static Event eventOf(Batch.Entry entry) {
    String[] fields = entry.payload().utf8().split(" ", 3);
    return new Event(fields[0], Long.parseLong(fields[1]));
  }

  @Override
  void onEvent(DurablePublisher.Event result) {
    switch (result) {
      case DurablePublisher.InTransit(List<Long> tokens) ->
          assertThat(tokens).allMatch(open::contains);
      case DurablePublisher.Idle report -> idle = report.stream();
      case DurablePublisher.Unfit unfit ->
          onEvent(
              new DurablePublisher.NotStored(
                  List.of(unfit.token()), unfit.refusal().text(), false));
      case DurablePublisher.Stored(
              Batch batch,
              List<Long> tokens,
              Receipt receipt,
              boolean isReplicated) -> {
        receipts.add(receipt);
        stored += batch.count();
        close(tokens);
        for (int at = 0; at < batch.count(); at++) {
          acknowledged.add(eventAt(batch, at));
          checker()
              .acknowledged(acknowledged.getLast(), receipt.offsetOf(at), receipt.isDuplicate(at));
          if (world.hasSites && !receipt.isDuplicate(at)) {
            world.siteChecker.known(acknowledged.getLast(), dataCentre);
          }
          if (world.hasSites && receipt.version() != null) {
            world.siteChecker.versioned(
                acknowledged.getLast(), receipt.version().plus(at).toString());
          }
        }
      }
      case DurablePublisher.NotStored(List<Long> tokens, String cause, boolean isDenied) -> {
        close(tokens);
        notStored.add(cause);
        tokens.forEach(token -> checker().refused(new Event(name(), token)));
        tokens.forEach(token -> world.siteChecker.refused(new Event(name(), token)));
      }
      case DurablePublisher.OutcomeUnknown(List<Long> tokens, String cause) -> {
        close(tokens);
        unknown.add(cause);
      }
    }
  }

  private void close(List<Long> tokens) {
    assertThat(tokens).as("events without an earlier result").allMatch(open::remove);
  }
}
