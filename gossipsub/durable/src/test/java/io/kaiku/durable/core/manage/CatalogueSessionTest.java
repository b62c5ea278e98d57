package io.kaiku.durable.core.manage;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.durable.core.client.ClientConfig;
import io.kaiku.durable.core.client.MemoryShare;
import io.kaiku.durable.core.client.RequestEvent;
import io.kaiku.durable.core.group.CatalogueConfig;
import io.kaiku.durable.core.group.KeeperPeer;
import io.kaiku.durable.core.keeper.KeeperConfig;
import io.kaiku.durable.core.keeper.KeeperTimer;
import io.kaiku.durable.core.log.LogStore;
import io.kaiku.durable.core.rpc.CatalogueReply;
import io.kaiku.durable.core.rpc.CatalogueReply.Outcome;
import io.kaiku.durable.core.rpc.DurableMessage;
import io.kaiku.durable.core.rpc.DurableMessage.Manage;
import io.kaiku.durable.core.rpc.Envelope;
import io.kaiku.durable.core.rpc.Manifest;
import io.kaiku.durable.core.rpc.TopicEntry;
import io.kaiku.durable.core.rpc.TopicSpec;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.In;
import io.kaiku.kernel.machine.Machine;
import io.kaiku.kernel.machine.Out;
import io.kaiku.kernel.machine.Outbox;
import io.kaiku.simkit.SimDisk;
import io.kaiku.simkit.SimPeer;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.SplittableRandom;
import java.util.TreeMap;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.random.RandomGenerator;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Runs sessions against lone keepers, on a network that delays, repeats and loses messages. */
class CatalogueSessionTest {
  private static final PeerId CLIENT = SimPeer.numbered(0);
  private static final TopicSpec SPEC =
      new TopicSpec(
          new Manifest.Retention(TopicSpec.MIN_AGE_MS, Long.MAX_VALUE, false),
          Manifest.Access.OPEN,
          0,
          0,
          0,
          0);

  private final NavigableMap<Long, List<Runnable>> agenda = new TreeMap<>();
  private final Map<PeerId, KeeperPeer> keepers = new LinkedHashMap<>();
  private final List<PeerId> seeds = new ArrayList<>();
  private final List<BiConsumer<PeerId, DurableMessage>> sessions = new ArrayList<>();
  private RandomGenerator random = new SplittableRandom(0);
  private long nowMs = 1;

  @ParameterizedTest
  @ValueSource(longs = {1, 2, 3, 4, 5})
  void topicsGoToTheirPrefixAndConcurrentChangesAllApply(long seed) {
    random = new SplittableRandom(seed);
    KeeperPeer rest = addKeeper("n");
    KeeperPeer shop = addKeeper("shop.");
    done("shop.orders", CatalogueOperations.declare(defaults -> SPEC));
    done("news", CatalogueOperations.declare(defaults -> SPEC));
    assertThat(shop.topics()).containsExactly("shop.orders", "shop.orders.dead");
    assertThat(rest.topics()).containsExactly("news", "news.dead");

    Stream.of(1, 2, 4, 8)
        .map(
            bit ->
                begin(
                    "news",
                    CatalogueOperations.change(
                        entry ->
                            entry.with(
                                new TopicSpec(
                                    entry.spec().retention(),
                                    entry.spec().access(),
                                    0,
                                    0,
                                    entry.spec().deduplicationMs() | bit,
                                    0)),
                        false)))
        .toList()
        .forEach(this::await);

    assertThat(done("news", CatalogueOperations.find()).orElseThrow().spec().deduplicationMs())
        .isEqualTo(15);
    assertThat(done("", CatalogueOperations.list()))
        .extracting(TopicEntry::name)
        .containsExactly("news", "shop.orders");
    assertThat(done("news", CatalogueOperations.delete())).isTrue();
    assertThat(done("news", CatalogueOperations.delete())).isFalse();
    assertFails("news", CatalogueOperations.find(), Outcome.NOT_FOUND, "does not exist");
  }

  @Test
  @Tag("long")
  void aListHasAllPages() {
    addKeeper();
    List<String> names =
        IntStream.rangeClosed(0, CatalogueReply.MAX_TOPICS)
            .mapToObj(i -> "t" + i)
            .sorted()
            .toList();
    names.stream()
        .map(name -> begin(name, CatalogueOperations.declare(defaults -> SPEC)))
        .toList()
        .forEach(this::await);

    assertThat(done("", CatalogueOperations.list())).extracting(TopicEntry::name).isEqualTo(names);
  }

  @Test
  void aNameNeedsExactlyOneCatalogue() {
    assertFails(
        "a",
        CatalogueOperations.declare(defaults -> SPEC),
        Outcome.UNAVAILABLE,
        "catalogue.enabled");
    assertThat(done("", GroupOperations.groups())).isEmpty();
    addKeeper("a");
    addKeeper("ab");

    assertFails(
        "abc", CatalogueOperations.declare(defaults -> SPEC), Outcome.REFUSED, "could both create");
    assertFails("b", CatalogueOperations.declare(defaults -> SPEC), Outcome.REFUSED, "begin with");
  }

  @Test
  void aSilentKeeperPreventsOnlyWhatCouldConcernIt() {
    addKeeper("old");
    addKeeper("shop.");
    done("old", CatalogueOperations.declare(defaults -> SPEC));
    seeds.add(SimPeer.numbered(9));

    assertThat(done("old", CatalogueOperations.declare(defaults -> SPEC))).isPresent();
    assertThat(done("shop.orders", CatalogueOperations.declare(defaults -> SPEC))).isPresent();
    assertThat(done("", GroupOperations.groups())).hasSize(2);
    assertFails(
        "new",
        CatalogueOperations.declare(defaults -> SPEC),
        Outcome.UNAVAILABLE,
        seeds.getLast() + " does not respond");
    assertFails("", CatalogueOperations.list(), Outcome.UNAVAILABLE, "does not respond");
  }

  @Test
  void aKeeperThatHasGoneDoesNotBlockACatalogueForAllNames() {
    addKeeper();
    seeds.add(SimPeer.numbered(9));

    assertThat(done("orders", CatalogueOperations.declare(defaults -> SPEC))).isPresent();
    assertThat(done("", CatalogueOperations.list())).hasSize(1);
  }

  private KeeperPeer addKeeper(String... prefixes) {
    PeerId self = SimPeer.numbered(seeds.size() + 1);
    var config =
        new CatalogueConfig(
            self,
            "",
            List.of(),
            new TreeMap<>(),
            List.of(prefixes),
            (peer, request) -> true,
            (topic, manifest) ->
                new KeeperConfig(topic, self, manifest, 0, message -> true, ms -> ms),
            () -> {
              throw new AssertionError("it has no table");
            },
            ms -> ms,
            null,
            "it has no log",
            CatalogueConfig.Limits.DEFAULT);
    var store =
        LogStore.open(new SimDisk(random), random, new LogStore.Options(1 << 20, 0, 1 << 20));
    keepers.put(self, new KeeperPeer(config, store, random, nowMs));
    seeds.add(self);
    stepKeeper(self, new In.Do<>(KeeperPeer.Command.START));
    return keepers.get(self);
  }

  private void stepKeeper(PeerId keeper, In<KeeperPeer.Command, Envelope, KeeperTimer> in) {
    if (keepers.containsKey(keeper)) {
      step(
          keepers.get(keeper),
          in,
          (to, envelope) ->
              sessions
                  .get((int) ((DurableMessage.Response) envelope.message()).client() - 1)
                  .accept(keeper, envelope.message()),
          event -> {});
    }
  }

  private <R> List<RequestEvent<R>> begin(String topic, CatalogueSession.Operation<R> operation) {
    var session =
        new CatalogueSession<R>(
            new ClientConfig(
                topic,
                sessions.size() + 1L,
                "",
                () -> seeds,
                message -> true,
                ms -> ms,
                () -> Bytes.EMPTY,
                ClientConfig.KeeperTrust.ALL,
                MemoryShare.NONE));
    List<RequestEvent<R>> events = new ArrayList<>();
    BiConsumer<PeerId, DurableMessage> network =
        (to, message) ->
            stepKeeper(
                to,
                new In.Received<>(
                    CLIENT,
                    new Envelope(message instanceof Manage ? Envelope.GROUP : topic, message)));
    sessions.add(
        (from, message) -> step(session, new In.Received<>(from, message), network, events::add));
    step(session, new In.Do<>(operation), network, events::add);
    return events;
  }

  private <C, M, T, E> void step(
      Machine<C, M, T, E> machine,
      In<C, M, T> in,
      BiConsumer<PeerId, M> network,
      Consumer<E> events) {
    var out = new Outbox<M, T, E>();
    machine.handle(in, nowMs, out);
    for (var effect : out.effects()) {
      switch (effect) {
        case Out.Send(PeerId to, M message) -> transmit(() -> network.accept(to, message));
        case Out.After(long delayMs, T timer) ->
            after(delayMs, () -> step(machine, new In.Fired<>(timer), network, events));
        case Out.Emit(E event) -> events.accept(event);
        default -> {}
      }
    }
  }

  private void transmit(Runnable delivery) {
    for (double chance : new double[] {0.9, 0.1}) {
      if (random.nextDouble() < chance) {
        after(25L * random.nextInt(1, 4), delivery);
      }
    }
  }

  private void after(long delayMs, Runnable task) {
    agenda.computeIfAbsent(nowMs + delayMs, same -> new ArrayList<>()).add(task);
  }

  private <R> RequestEvent<R> await(List<RequestEvent<R>> events) {
    while (events.isEmpty()) {
      nowMs = agenda.firstKey();
      agenda.remove(nowMs).forEach(Runnable::run);
    }
    return events.getFirst();
  }

  private <R> R done(String topic, CatalogueSession.Operation<R> operation) {
    RequestEvent<R> event = await(begin(topic, operation));
    assertThat(event).isInstanceOf(RequestEvent.Done.class);
    return ((RequestEvent.Done<R>) event).result();
  }

  private void assertFails(
      String topic, CatalogueSession.Operation<?> operation, Outcome outcome, String text) {
    assertThat(await(begin(topic, operation)))
        .isInstanceOfSatisfying(
            RequestEvent.Failed.class,
            failed -> {
              assertThat(failed.outcome()).isEqualTo(outcome);
              assertThat(failed.cause()).contains(text);
            });
  }
}
