package io.kaiku.testkit;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.harness.Wait;
import io.kaiku.streams.CallException;
import io.kaiku.streams.bus.Row;
import io.kaiku.streams.bus.Table;
import io.kaiku.streams.cluster.Owner;
import io.kaiku.streams.cluster.Scope;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.rpc.CallOptions;
import io.kaiku.streams.rpc.RpcSystem;
import io.kaiku.streams.rpc.ServiceRules;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Flow;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Function;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.apache.pekko.actor.typed.ActorRef;
import org.apache.pekko.actor.typed.ActorSystem;
import org.apache.pekko.actor.typed.Behavior;
import org.apache.pekko.actor.typed.javadsl.AskPattern;
import org.apache.pekko.actor.typed.javadsl.Behaviors;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Calls by key, on real buses. */
class EntitiesTest {
  @AutoClose private final TestNetwork network = new TestNetwork();
  private final Set<String> open = ConcurrentHashMap.newKeySet();
  private final List<String> faults = new CopyOnWriteArrayList<>();
  private final AtomicInteger created = new AtomicInteger();
  private final CompletableFuture<Integer> gate = new CompletableFuture<>();
  private final CompletableFuture<String> blockedAt = new CompletableFuture<>();

  interface Counter {
    /** Takes the number that follows the last one. */
    CompletionStage<Integer> take(int number);

    String host();

    CompletionStage<Integer> block();

    void fail(boolean isExpected);
  }

  private final class StoredCounter implements Counter, AutoCloseable {
    private final String bus;
    private final String key;
    private final Table<Integer> table;
    private int last;

    StoredCounter(String bus, String key, Table<Integer> table) {
      this.bus = bus;
      this.key = key;
      this.table = table;
      this.last = Wait.value(table.get(key)).map(Row::value).orElse(0);
      created.incrementAndGet();
      if (!open.add(key)) {
        faults.add(key + " has two objects");
      }
    }

    @Override
    public CompletionStage<Integer> take(int number) {
      if (number != ++last) {
        faults.add(key + " got " + number + " instead of " + last);
      }
      return table.put(key, last).thenApply(version -> number);
    }

    @Override
    public String host() {
      return bus;
    }

    @Override
    public CompletionStage<Integer> block() {
      blockedAt.complete(bus);
      return gate;
    }

    @Override
    public void fail(boolean isExpected) {
      throw isExpected
          ? new CallException(CallException.Code.NOT_FOUND, "planted")
          : new IllegalStateException("planted");
    }

    @Override
    public void close() {
      open.remove(key);
    }
  }

  private Owner serve(String bus, ServiceRules rules) {
    Table<Integer> table = network.table(bus, "counters", Codec.json(Integer.class));
    return network
        .bus(bus)
        .rpc()
        .service(Counter.class, rules)
        .serveByKey((key, term) -> new StoredCounter(bus, key, table.guardedBy(term)));
  }

  private Owner serve(String bus) {
    return serve(bus, ServiceRules.open());
  }

  private Function<String, Counter> counters() {
    return network.bus("shop").rpc().clientByKey(Counter.class);
  }

  @Test
  void aRollingRestartFailsNoCallAndKeepsTheirOrder() {
    List.of("a", "b").forEach(this::serve);
    Function<String, Counter> counters = counters();
    var restarts =
        CompletableFuture.runAsync(
            () -> {
              for (String bus : List.of("a", "b", "a")) {
                Wait.until("entities are in use", () -> !open.isEmpty());
                network.restart(bus);
                Owner restarted = serve(bus);
                Wait.until("the replica has its share", () -> !restarted.terms().isEmpty());
              }
            },
            Thread::startVirtualThread);

    for (int first = 1; !restarts.isDone(); first += 5) {
      IntStream.range(first, first + 5)
          .boxed()
          .flatMap(
              number ->
                  IntStream.range(0, 20).mapToObj(key -> counters.apply("key" + key).take(number)))
          .toList()
          .forEach(Wait::value);
    }

    Wait.value(restarts);
    assertThat(faults).isEmpty();
    assertThat(created).hasValueGreaterThan(40);
  }

  @Test
  void afterACrashTheRunningCallFailsAndTheNextOneWaitsForTheNewOwner() {
    List.of("a", "b").forEach(this::serve);
    network.moveOwnership("Counter", "a");
    Counter counter = counters().apply("tea");
    Wait.value(counter.take(1));
    CompletionStage<Integer> running = counter.block();
    CompletionStage<Integer> next = counter.take(2);
    assertThat(Wait.value(blockedAt)).isEqualTo("a");

    network.kill("a");
    network.moveOwnership("Counter", "b");

    assertThat(Wait.failure(running))
        .isInstanceOfSatisfying(CallException.class, e -> assertThat(e.mayHaveRun()).isTrue());
    assertThat(Wait.value(next)).isEqualTo(2);
    assertThat(counter.host()).isEqualTo("b");
    assertThat(faults).isEmpty();
  }

  @Test
  void aCancelledCallStillHoldsItsEntity() {
    serve("a");
    Counter counter = counters().apply("tea");
    CompletionStage<Integer> running = counter.block();
    Wait.value(blockedAt);

    running.toCompletableFuture().cancel(false);

    Counter hurried =
        network
            .bus("shop")
            .rpc()
            .service(Counter.class)
            .clientByKey(CallOptions.defaults().withTimeout(Duration.ofMillis(300)))
            .apply("tea");
    assertThatThrownBy(hurried::host).hasMessageContaining("DEADLINE_EXCEEDED");
    gate.complete(0);
    assertThat(counter.host()).isEqualTo("a");
  }

  @Test
  void anEntityIsClosedWhenItIsIdleOrBroken() {
    Owner brief = serve("a", ServiceRules.open().withIdleTimeout(Duration.ofMillis(50)));
    Counter counter = counters().apply("tea");
    Wait.value(counter.take(1));
    Wait.until("the idle entity is closed", open::isEmpty);
    brief.close();
    serve("a");

    assertThatThrownBy(() -> counter.fail(true)).hasMessageContaining("NOT_FOUND");
    assertThat(open).containsExactly("tea");
    assertThatThrownBy(() -> counter.fail(false)).hasMessageContaining("INTERNAL");
    Wait.value(counter.take(2));
    assertThat(created).hasValue(3);
    assertThat(faults).isEmpty();
  }

  /** Reported as akka/akka-core 29964, and with a call in {@code close} as dotnet/orleans 5736. */
  @Test
  @Tag("long")
  void entitiesThatBlockWhileTheyCloseDoNotKeepTheirKeys() {
    network.keepOrdered();
    Function<String, Tally> own = network.bus("a").rpc().clientByKey(Tally.class);
    class Calling implements Tally, AutoCloseable {
      @Override
      public CompletionStage<Integer> add(int amount) {
        return CompletableFuture.completedFuture(0);
      }

      @Override
      public void close() {
        try {
          own.apply("key0").add(1).toCompletableFuture().get();
        } catch (InterruptedException | ExecutionException e) {
          faults.add(e.toString());
        }
      }
    }
    network.bus("a").rpc().serveByKey(Tally.class, (key, term) -> new Calling());
    IntStream.range(0, 640)
        .mapToObj(key -> own.apply("key" + key).add(1))
        .toList()
        .forEach(Wait::value);
    network
        .bus("b")
        .rpc()
        .serveByKey(Tally.class, (key, term) -> CompletableFuture::completedFuture);

    network.moveOwnership("Tally", "b");

    assertThat(Wait.value(own.apply("key0").add(7))).isEqualTo(7);
    assertThat(faults).isNotEmpty();
  }

  interface Tally {
    CompletionStage<Integer> add(int amount);
  }

  private record Add(int amount, ActorRef<Integer> replyTo) {}

  private static Behavior<Add> tally(int sum) {
    return Behaviors.receiveMessage(
        add -> {
          add.replyTo.tell(sum + add.amount);
          return add.amount < 0 ? Behaviors.stopped() : tally(sum + add.amount);
        });
  }

  @Test
  void anActorServesEachKeyAndIsStartedAgainAfterItHasStopped() {
    network.keepOrdered();
    ActorSystem<?> system = network.bus("a").peer().system();
    Owner owner =
        network
            .bus("a")
            .rpc()
            .service(Tally.class)
            .serveActors(
                system,
                (key, term) -> tally(0),
                actor ->
                    amount ->
                        AskPattern.<Add, Integer>ask(
                            actor,
                            replyTo -> new Add(amount, replyTo),
                            Duration.ofSeconds(1),
                            system.scheduler()));
    Function<String, Tally> tallies = network.bus("shop").rpc().clientByKey(Tally.class);

    assertThat(Stream.of("x", "y", "x").map(key -> Wait.value(tallies.apply(key).add(2))))
        .containsExactly(2, 2, 4);
    assertThat(Wait.value(tallies.apply("x").add(-1))).isEqualTo(3);

    Wait.untilAsserted(
        () -> assertThat(tallies.apply("x").add(0)).succeedsWithin(Wait.TIMEOUT).isEqualTo(0));
    Wait.value(owner.stop());
    Wait.value(owner.ended());
  }

  @Test
  @Tag("long")
  void anActorWithALongMailboxStopsBeforeItsKeyMoves() {
    Table<Integer> table = network.table("a", "counters", Codec.json(Integer.class));
    ActorSystem<?> system = network.bus("a").peer().system();
    network
        .bus("a")
        .rpc()
        .service(Tally.class)
        .serveActors(
            system,
            (key, term) ->
                Behaviors.<Integer>receive(
                    (context, amount) -> {
                      open.add(key);
                      Wait.value(table.put(key, amount));
                      return Behaviors.same();
                    },
                    (context, signal) -> {
                      open.remove(key);
                      return Behaviors.same();
                    }),
            actor ->
                amount -> {
                  IntStream.range(0, amount).forEach(actor::tell);
                  return CompletableFuture.completedFuture(0);
                });
    Tally tally = network.bus("shop").rpc().clientByKey(Tally.class).apply("x");
    Wait.value(tally.add(1_000_000));
    network
        .bus("b")
        .rpc()
        .serveByKey(
            Tally.class, (key, term) -> amount -> CompletableFuture.completedFuture(open.size()));

    network.moveOwnership("Tally", "b");

    assertThat(Wait.value(tally.add(0))).as("the actors that still run").isZero();
  }

  @Test
  void eachSiteHasItsOwnEntities() {
    for (String site : List.of("eu", "us")) {
      network.start("keeper-" + site, builder -> builder.dataCentre(site).keepOrdered());
      network.start("shop-" + site, builder -> builder.dataCentre(site));
      network
          .start(site, builder -> builder.dataCentre(site))
          .rpc()
          .service(Tally.class, ServiceRules.open().withScope(Scope.eachSite()))
          .serveByKey(
              (key, term) -> amount -> CompletableFuture.completedFuture((int) site.charAt(0)));
    }

    assertThat(
            Stream.of("eu", "us")
                .map(
                    site ->
                        (char)
                            (int)
                                Wait.value(
                                    network
                                        .bus("shop-" + site)
                                        .rpc()
                                        .clientByKey(Tally.class)
                                        .apply("x")
                                        .add(0))))
        .containsExactly('e', 'u');
  }

  interface Echo {
    String ask(String otherKey);
  }

  @Test
  void anEntityMayWaitForAnotherKeyButNotForItsOwn() {
    network.keepOrdered();
    RpcSystem rpc = network.bus("a").rpc();
    Function<String, Echo> echoes = rpc.clientByKey(Echo.class);
    rpc.serveByKey(
        Echo.class, (key, term) -> other -> other.isEmpty() ? key : echoes.apply(other).ask(""));

    assertThat(echoes.apply("x").ask("y")).isEqualTo("y");
    assertThatThrownBy(() -> echoes.apply("x").ask("x")).hasMessageContaining("its own key");
  }

  interface Streaming {
    Flow.Publisher<Integer> watch();
  }

  @Test
  void mistakesAreRefusedWithTheirCause() {
    RpcSystem rpc = network.bus("shop").rpc();

    assertThatThrownBy(() -> rpc.clientByKey(Streaming.class))
        .hasMessageContaining("Streaming.watch has a stream");
    for (String key : List.of("", "k".repeat(1_025), "\ud800")) {
      assertThatThrownBy(() -> counters().apply(key)).hasMessageContaining("1,024 bytes");
    }
    assertThatThrownBy(() -> counters().apply("tea").host())
        .isInstanceOf(CallException.NoResponders.class);
    network.bus("a").rpc().serve(Tally.class, CompletableFuture::completedFuture);
    assertThat(Wait.failure(rpc.clientByKey(Tally.class).apply("tea").add(1)))
        .hasMessageContaining("served without keys");
    serve("a");
    assertThatThrownBy(() -> rpc.client(Counter.class).host()).hasMessageContaining("clientByKey");
  }
}
