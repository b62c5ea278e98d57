package io.kaiku.streams.bus;

import static io.kaiku.streams.bus.Catalogues.catalogueOf;
import static io.kaiku.streams.bus.Catalogues.declare;
import static io.kaiku.streams.bus.Catalogues.keeperIn;
import static io.kaiku.streams.testing.TestServices.apply;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.typesafe.config.ConfigUtil;
import io.kaiku.durable.core.rpc.GroupPlan;
import io.kaiku.harness.Wait;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.internal.spi.GroupReport;
import io.kaiku.streams.internal.spi.KeeperGroups;
import io.kaiku.streams.testing.TestBuses;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.Comparator;
import java.util.List;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Keepers with certificates found a group, and one of them loses the right to a topic. */
class KeeperRightsTest extends PolicyFixture {
  private static final String POLICY =
      """
      admin    may manage, publish, subscribe *
      keeper-* may keep logs
      keeper-0 may keep orders
      keeper-1 may keep orders, news
      keeper-2 may keep orders, news
      """;
  private static final String AWAIT = "durable.catalogue.await-group = on";
  private static final String REDUCED = POLICY.replace("keeper-0 may keep orders", "");
  private static final String MISSING = "the policy lacks 'keeper-0 may keep orders'";

  KeeperRightsTest() {
    super(POLICY);
  }

  @Test
  @Tag("system")
  void aFollowerIsExcludedUntilItMayKeepAllTopics() throws Exception {
    excludeAndReadmit(startGroup(1));
  }

  @Test
  @Tag("long")
  void aLeaderIsExcludedAndCanBeRemoved() throws Exception {
    EventBus[] keepers = startGroup(0);
    excludeAndReadmit(keepers);

    apply(admin, REDUCED, keepers);
    PeerId via = keepers[1].peer().id();
    Wait.value(
        catalogueOf(admin).changePlan(via, plan -> planOf(keepers[1], keepers[2]), text -> {}));

    assertThat(
            Orders.failureOf(
                catalogueOf(admin).changePlan(via, plan -> planOf(keepers), text -> {})))
        .hasMessageContaining(MISSING);
  }

  @Test
  @Tag("system")
  void keepersOfOneServiceFoundAGroupWithoutAList() throws Exception {
    var keepers = new EventBus[3];
    for (int i = 0; i < keepers.length; i++) {
      keepers[i] = startWaiting("keeper-1", i);
    }
    EventBus stranger = startWaiting("keeper-2", 3);
    apply(admin, POLICY, keepers[0], keepers[1], keepers[2], stranger);
    // The lowest PeerId founds the group, so it must accept the request of another keeper.
    EventBus last =
        Stream.of(keepers).max(Comparator.comparing(keeper -> keeper.peer().id())).orElseThrow();
    List<String> addresses =
        Stream.of(keepers)
            .map(keeper -> keeper.peer().addresses().getFirst().withoutPeerId().toString())
            .toList();
    var groups = new KeeperGroups(last.peer());
    assertThatThrownBy(() -> new KeeperGroups(stranger.peer()).found(addresses, ""))
        .hasMessageContaining("may not manage");

    String id = groups.found(addresses, "").id();

    Wait.until("the group is healthy", () -> statusAt(last).isHealthy());
    assertThat(groups.found(addresses, "").id()).isEqualTo(id);
    assertThatThrownBy(() -> groups.add("", List.of("mars")))
        .hasMessageContaining("names no keeper");
    Wait.value(declare(admin, "orders"));

    Wait.until("the waiting keeper is known", () -> groups.status("").size() == 2);
    assertThat(groups.add("", List.of("eu")).members())
        .anyMatch(member -> member.id().equals(stranger.peer().id()));
    EventBus successor = startWaiting("keeper-1", 4);
    apply(admin, POLICY, successor);
    publish("orders", "the first order");
    Wait.until(
        "the status names the stranger and the remedy",
        () ->
            Stream.of(stranger.id(), "their service certificate")
                .allMatch(statusAt(last).progress()::contains));
    groups.replace("", stranger.id(), successor.peer().addresses().getFirst().toString());
    Wait.until("the new member has the event", () -> holds(4, "the first order"));
    assertThat(statusAt(stranger).role()).isEqualTo(GroupReport.Role.WAITING);
  }

  @Test
  void aKeeperCannotAwaitAGroupWithoutCertificates() {
    assertThatThrownBy(
            () -> buses.start("eu", TestBuses.OPEN + "kaiku {" + keeperIn(volume(0)) + AWAIT + "}"))
        .hasMessageContaining("needs service certificates");
  }

  private EventBus startWaiting(String service, int volume) throws IOException {
    return network.start(service, keeperIn(volume(volume)) + AWAIT, admin);
  }

  private EventBus[] startGroup(int founder) throws IOException {
    EventBus[] keepers = startKeepers("");
    Wait.value(catalogueOf(admin).found(keepers[founder].peer().id(), planOf(keepers), text -> {}));
    return keepers;
  }

  private static GroupPlan planOf(EventBus... keepers) {
    var places = new TreeMap<PeerId, String>();
    Stream.of(keepers).forEach(keeper -> places.put(keeper.peer().id(), "eu"));
    return new GroupPlan(places, "");
  }

  private void excludeAndReadmit(EventBus[] keepers) throws Exception {
    Wait.value(declare(admin, "orders"));
    Wait.value(declare(admin, "logs"));
    publish("orders", "the first order");
    Wait.until("the member has the event", () -> holds(0, "the first order"));

    apply(admin, REDUCED, keepers);
    publish("orders", "the second order");

    Wait.until(
        "the others have it", () -> holds(1, "the second order") && holds(2, "the second order"));
    assertThat(holds(0, "the second order")).isFalse();
    for (EventBus keeper : keepers) {
      GroupReport report = statusAt(keeper);
      assertThat(report.isHealthy()).isFalse();
      assertThat(report.toString()).contains(MISSING);
    }
    assertThat(Orders.failureOf(catalogueOf(keepers[0]).delete("orders")))
        .hasMessageContaining("may not manage");
    assertThat(Orders.failureOf(declare(admin, "news")))
        .hasMessageContaining("the policy lacks 'keeper-0 may keep news'");

    apply(admin, POLICY, keepers);
    Wait.until("the member has caught up", () -> holds(0, "the second order"));
    Wait.until("the group is healthy", () -> statusAt(keepers[1]).isHealthy());

    apply(admin, "admin may publish *\nkeeper-* may keep logs", keepers);
    publish("logs", "a topic that no member may keep does not stop the others");
  }

  private EventBus[] startKeepers(String settings) throws IOException {
    var keepers = new EventBus[3];
    for (int i = 0; i < keepers.length; i++) {
      keepers[i] =
          buses.start("eu", "node.data-folder = " + ConfigUtil.quoteString(volume(i).toString()));
      keepers[i].close();
    }
    String listing = "durable.topic.keepers.eu = " + Catalogues.idsOf(keepers);
    for (int i = 0; i < keepers.length; i++) {
      keepers[i] = network.start("keeper-" + i, keeperIn(volume(i)) + listing + settings, admin);
    }
    return keepers;
  }

  private Path volume(int keeper) {
    return directory.resolve("volume-" + keeper);
  }

  private GroupReport statusAt(EventBus keeper) {
    return new KeeperGroups(admin.peer()).status(keeper.id()).getFirst();
  }

  private void publish(String topic, String text) {
    Wait.value(admin.topic(topic, Codec.utf8()).durable().publish(text));
  }

  /** Returns whether a text is in the store of a keeper, or in its copy of the group's log. */
  private boolean holds(int keeper, String text) {
    return contains(volume(keeper), text);
  }

  private static boolean contains(Path path, String text) {
    try {
      if (Files.isDirectory(path)) {
        try (Stream<Path> children = Files.list(path)) {
          return children.anyMatch(child -> contains(child, text));
        }
      }
      try (var start = Files.newInputStream(path)) {
        return new String(start.readNBytes(1 << 18), StandardCharsets.ISO_8859_1).contains(text);
      }
    } catch (NoSuchFileException renamed) {
      return false;
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }
}
