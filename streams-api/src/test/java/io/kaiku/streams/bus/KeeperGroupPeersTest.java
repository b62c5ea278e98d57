package io.kaiku.streams.bus;

import static io.kaiku.streams.bus.Catalogues.catalogueOf;
import static io.kaiku.streams.bus.Catalogues.declare;
import static io.kaiku.streams.bus.Catalogues.keeperIn;
import static org.assertj.core.api.Assertions.assertThat;

import com.typesafe.config.ConfigUtil;
import io.kaiku.durable.actor.CatalogueClient;
import io.kaiku.durable.core.rpc.GroupPlan;
import io.kaiku.durable.core.rpc.GroupStatus;
import io.kaiku.durable.postgres.PostgresServer;
import io.kaiku.harness.Wait;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.testing.TestBuses;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Changes groups of real peers with real logs, while two replicas publish in turn. */
class KeeperGroupPeersTest {

  @RegisterExtension @AutoClose private static final TestBuses BUSES = new TestBuses();

  private final Map<PeerId, Path> volumes = new HashMap<>();
  private final Map<PeerId, EventBus> keepers = new HashMap<>();

  @TempDir private Path directory;

  @Test
  @Tag("system")
  void aLoneKeeperGrowsToThreeAndThenLeaves() {
    EventBus shop = BUSES.start("eu", TestBuses.ADMIN);
    CatalogueClient catalogue = catalogueOf(shop);
    List<PeerId> ids = identities(3);
    start(ids.getFirst(), "", shop);
    Wait.value(declare(shop, "orders"));
    var traffic = new Traffic(shop);
    List<PeerId> others = ids.subList(1, 3);
    others.forEach(id -> start(id, listing(ids), shop));

    Wait.value(catalogue.found(ids.getFirst(), planOf(ids), text -> {}));
    traffic.awaitMore();
    Wait.value(keepers.remove(ids.getFirst()).stop());
    GroupStatus changed =
        Wait.value(catalogue.changePlan(others.getFirst(), plan -> planOf(others), text -> {}));

    assertThat(changed.roster().members()).containsOnlyKeys(others);
    traffic.stopAndCheckFrom(1);
  }

  @Test
  @Tag("long")
  void aLoneKeeperGrowsToThreeLosesItsLeaderAndReplacesAMember() {
    EventBus shop = BUSES.start("eu", TestBuses.ADMIN);
    CatalogueClient catalogue = catalogueOf(shop);
    List<PeerId> ids = identities(4);
    start(ids.getFirst(), "", shop);
    Wait.value(declare(shop, "orders"));
    var traffic = new Traffic(shop);

    List<PeerId> three = ids.subList(0, 3);
    three.subList(1, 3).forEach(id -> start(id, listing(three), shop));
    GroupStatus founded = Wait.value(catalogue.found(ids.getFirst(), planOf(three), text -> {}));
    assertThat(founded.roster().members()).containsOnlyKeys(three);
    traffic.awaitMore();

    PeerId leader = founded.leader().peer();
    Wait.value(keepers.remove(leader).stop());
    List<PeerId> next = ids.stream().filter(id -> !id.equals(leader)).toList();
    assertThat(Wait.value(catalogue.groups()))
        .singleElement()
        .satisfies(group -> assertThat(group.leader().peer()).isIn(next));
    traffic.awaitMore();

    start(ids.getLast(), listing(next), shop);
    GroupStatus replaced =
        Wait.value(catalogue.changePlan(next.getFirst(), plan -> planOf(next), text -> {}));
    assertThat(replaced.roster().members()).containsOnlyKeys(next);
    traffic.awaitMore();

    for (PeerId member : next) {
      Wait.value(keepers.remove(member).stop());
      start(member, listing(next), shop);
      Wait.value(catalogue.changePlan(member, plan -> plan, text -> {}));
      traffic.awaitMore();
    }
    Wait.value(declare(shop, "news"));
    Wait.value(shop.topic("news", Codec.utf8()).durable().createSubscription("all", Start.now()));
    traffic.stopAndCheckFrom(1);
  }

  @ParameterizedTest
  @Tag("long")
  @ValueSource(booleans = {false, true})
  void aLeaderWhoseDatabaseHangsIsReplacedAndReturns(boolean isIdle, @TempDir Path data)
      throws Exception {
    var database = new PostgresServer(data);
    try {
      EventBus shop = BUSES.start("eu", TestBuses.ADMIN);
      List<PeerId> ids = identities(3);
      PeerId hung = ids.getFirst();
      start(
          hung,
          listing(ids)
              + "durable.jdbc { user = kaiku, url = "
              + ConfigUtil.quoteString(database.dataSource("public").getUrl())
              + " }",
          shop);
      ids.subList(1, 3).forEach(id -> start(id, listing(ids), shop));
      var places = new TreeMap<>(planOf(ids).keepers());
      places.put(hung, "preferred");
      Wait.value(catalogueOf(shop).found(hung, new GroupPlan(places, "preferred"), text -> {}));
      Wait.value(declare(shop, "orders"));
      Traffic before = isIdle ? null : new Traffic(shop);
      var module = keepers.get(hung).peer().runtime().durableModule();

      database.signal("STOP");

      Wait.until("its probes fail", () -> module.storeFailure().isPresent());
      Traffic traffic = isIdle ? new Traffic(shop) : before;
      traffic.awaitMore();
      database.signal("CONT");
      Wait.until("its probes succeed", () -> module.storeFailure().isEmpty());
      assertThat(
              Wait.value(catalogueOf(shop).changePlan(hung, plan -> plan, text -> {}))
                  .leader()
                  .peer())
          .isEqualTo(hung);
      traffic.stopAndCheckFrom(1);
    } finally {
      database.signal("CONT");
      BUSES.stopAll();
      database.stop();
    }
  }

  private List<PeerId> identities(int count) {
    for (int i = 0; i < count; i++) {
      Path volume = directory.resolve("keeper-" + i);
      try (EventBus bus =
          BUSES.start("eu", "node.data-folder = " + ConfigUtil.quoteString(volume.toString()))) {
        volumes.put(bus.peer().id(), volume);
      }
    }
    return List.copyOf(volumes.keySet());
  }

  private void start(PeerId id, String settings, EventBus neighbour) {
    keepers.put(
        id,
        BUSES.start(
            "eu",
            keeperIn(volumes.get(id)) + "durable.topic.delay-leases = off\n" + settings,
            neighbour));
  }

  private static String listing(List<PeerId> ids) {
    return "durable.topic.keepers.eu = " + ids.stream().map(id -> "\"" + id + "\"").toList() + "\n";
  }

  private static GroupPlan planOf(List<PeerId> ids) {
    var places = new TreeMap<PeerId, String>();
    ids.forEach(id -> places.put(id, "eu"));
    return new GroupPlan(places, "");
  }

  /** Publishes each number once the one before it is stored, and consumes them. */
  private static final class Traffic {
    final AtomicInteger stored = new AtomicInteger();
    private final List<EventBus> replicas;
    private final List<Integer> handled = Collections.synchronizedList(new ArrayList<>());
    private final CompletableFuture<Void> publishing;
    private volatile boolean stopped;

    Traffic(EventBus shop) {
      replicas = List.of(shop, BUSES.start("eu", "", shop));
      Wait.value(Orders.of(shop).createSubscription("billing", Start.beginning()));
      Orders.of(shop).consumer("billing").start(event -> handled.add(event.value()));
      publishing = CompletableFuture.runAsync(this::publish, Thread::startVirtualThread);
      awaitMore();
    }

    private void publish() {
      for (int number = 1; !stopped; number++) {
        Wait.value(Orders.of(replicas.get(number % 2)).publish(number, Meta.key("k")));
        stored.set(number);
      }
    }

    void awaitMore() {
      int target = stored.get() + 20;
      Wait.until("more events are stored", () -> stored.get() >= target || publishing.isDone());
      assertThat(publishing).isNotDone();
    }

    /** Checks that no event is lost or repeated, and that those from a number on are in order. */
    void stopAndCheckFrom(int first) {
      awaitMore();
      stopped = true;
      Wait.value(publishing);
      int last = stored.get();
      Wait.until("all events are handled", () -> handled.contains(last));
      for (List<Integer> events :
          List.of(
              Orders.replay(replicas.getFirst()),
              List.copyOf(handled).stream().distinct().toList())) {
        assertThat(events.stream().sorted()).isEqualTo(Orders.numbers(1, last));
        assertThat(events.subList(first - 1, last)).isSorted().startsWith(first);
      }
    }
  }
}
