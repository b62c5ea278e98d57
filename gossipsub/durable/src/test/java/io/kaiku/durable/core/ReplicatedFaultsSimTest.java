package io.kaiku.durable.core;

import static io.kaiku.durable.core.DurableWorld.TOPIC;
import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.durable.core.client.RequestEvent;
import io.kaiku.durable.core.consume.Replay;
import io.kaiku.durable.core.group.CatalogueConfig;
import io.kaiku.durable.core.manage.CatalogueOperations;
import io.kaiku.durable.core.manage.CatalogueSession;
import io.kaiku.durable.core.manage.SiteOperations;
import io.kaiku.durable.core.rpc.CatalogueRequest;
import io.kaiku.durable.core.rpc.DurableMessage.Manage;
import io.kaiku.durable.core.rpc.Envelope;
import io.kaiku.durable.core.rpc.Manifest;
import io.kaiku.durable.core.rpc.OriginFilter;
import io.kaiku.durable.core.rpc.TopicEntry;
import io.kaiku.simkit.DurableHistoryChecker.Event;
import io.kaiku.simkit.SeedRunner;
import io.kaiku.simkit.SimDisk;
import io.kaiku.simkit.SiteHistoryChecker;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.UnaryOperator;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** A replicated topic with two to five sites under random faults. */
class ReplicatedFaultsSimTest {
  /** What happens besides cuts, crashes and changes of the leaders. */
  enum Story {
    FAULTS,
    /** One site is restored from a backup, or is wiped and created again. */
    RESTORES,
    /** The topic is so small that events are deleted before all sites have them. */
    EXPIRY,
    /** An ordered topic gets sites, and one of them is removed again. */
    CHANGES,
    /** Its first site then returns with a backup from before that, or with a new ordinary topic. */
    RIVALS
  }

  @ParameterizedTest
  @EnumSource
  void allSitesHaveEachEventOnceAndAfterItsCauses(Story story) {
    SeedRunner.each(1, seed -> new Run(story, seed).check(6));
  }

  @ParameterizedTest
  @EnumSource
  @Tag("long")
  void manyRunsConverge(Story story) {
    SeedRunner.each(
        Integer.getInteger("kaiku.sim.seeds", 500), seed -> new Run(story, seed).check(10));
  }

  private static final class Run {
    private final Story story;
    private final SiteWorld sites;
    private final DurableWorld world;
    private final RandomGenerator random;
    private final List<String> names;
    private final Map<String, SimMember> billing = new TreeMap<>();
    private final Map<String, SimClient<?, ?, Replay.Event>> readers = new TreeMap<>();
    private final String victim;
    private List<String> members;
    private @Nullable SimDisk backup;

    Run(Story story, long seed) {
      this.story = story;
      sites = new SiteWorld(seed);
      world = sites.world;
      random = world.random;
      world.encodesMessages = seed % 8 == 1;
      world.limits =
          new CatalogueConfig.Limits(
              8_192 << random.nextInt(5), random.nextLong(1_000, 20_000), 16, 10_000, 10_000);
      names = SiteWorld.NAMES.subList(0, 2 + Math.floorMod(seed, 4));
      victim = story == Story.RIVALS ? "eu" : world.any(names);
      String grouped =
          random.nextInt(3) == 0
              ? world.any(names.subList(story == Story.RIVALS ? 1 : 0, names.size()))
              : "";
      names.forEach(site -> sites.addSite(site, site.equals(grouped) ? 3 : 1));
      members = story == Story.CHANGES ? List.of("eu") : names;
      if (story == Story.CHANGES) {
        sites.perform(CatalogueOperations.declare(defaults -> DurableWorld.SPEC));
      } else if (story == Story.RIVALS) {
        sites.perform(CatalogueOperations.declare(defaults -> DurableWorld.SPEC));
        sites.addPublisher(victim).store(random.nextInt(3));
        backup = sites.keeper(victim).disk.copy();
        sites.perform(SiteWorld.setSites(false, names.toArray(String[]::new)));
      } else {
        sites.create(
            story == Story.EXPIRY
                ? DurableWorld.specOf(
                    new Manifest.Retention(DurableWorld.DAY_MS, 24 << 10, true),
                    Manifest.Access.OPEN)
                : DurableWorld.SPEC);
      }
      members.forEach(this::addClients);
    }

    private void addClients(String site) {
      sites.addPublisher(site).paddingBytes = story == Story.EXPIRY ? 200 : 0;
      sites.addMember(site, "index", OriginFilter.ALL);
      if (story == Story.FAULTS) {
        billing.put(site, sites.addMember(site, "billing", OriginFilter.OWN));
      } else if (story == Story.EXPIRY) {
        readers.put(
            site,
            new SimClient<>(
                world,
                site,
                TOPIC,
                (config, own) -> new Replay(config, DurableWorld.BEGINNING, true),
                new Replay.Demand(Long.MAX_VALUE)));
      }
    }

    void check(int rounds) {
      var faults = new RandomFaults(world);
      faults.movesKeeperClock = story != Story.EXPIRY;
      faults.spared = process -> process instanceof SimClient || process instanceof SimOperator;
      publishFor(random.nextInt(3_000));
      for (int i = 0; i < rounds; i++) {
        switch (random.nextInt(5)) {
          case 0 -> sites.isolate(world.any(names));
          case 1 -> cutLink();
          default -> faults.disturb();
        }
        publishFor(random.nextInt(random.nextInt(4) == 0 ? 10_000 : 1_500));
        if (story == Story.RESTORES && random.nextInt(4) == 0) {
          loseStore(faults);
        } else if (story == Story.RIVALS && random.nextInt(4) == 0) {
          loseSites();
        }
        if (random.nextBoolean()) {
          heal(faults);
          if (story == Story.CHANGES && random.nextBoolean()) {
            changeSites();
          } else if (story == Story.RIVALS && random.nextBoolean()) {
            rejoin();
          }
          publishFor(random.nextInt(2_000));
        }
      }
      heal(faults);
      world.processes.forEach(process -> process.clockErrorMs = 0);
      if (story == Story.RIVALS) {
        rejoin();
      }
      verify();
    }

    private void loseSites() {
      SimKeeper keeper = sites.sites.get(victim).getFirst();
      world.siteChecker.destroyed(victim);
      if (random.nextBoolean()) {
        keeper.restore(backup);
        keeper.start();
      } else {
        keeper.wipe();
        keeper.start();
        keeper.receive(
            world.operator().id,
            Envelope.GROUP,
            new Manage(1, 1, CatalogueRequest.declare(TOPIC, DurableWorld.SPEC)));
      }
    }

    /** Never forces the change. A topic that may not join is deleted with its events. */
    private void rejoin() {
      var operation = SiteWorld.setSites(false, names.toArray(String[]::new));
      for (int attempts = 0; attempts < 24; attempts++) {
        if (!(sites.attempt("us", operation) instanceof RequestEvent.Failed<TopicEntry> failed)) {
          return;
        }
        if (failed.cause().contains("cannot join")) {
          sites.attempt("us", SiteOperations.deleteIn(victim));
          world.siteChecker.destroyed(victim);
        }
      }
      sites.perform(operation);
    }

    private void cutLink() {
      String one = world.any(names);
      sites.cut(one, world.any(names.stream().filter(other -> !other.equals(one)).toList()));
    }

    private void heal(RandomFaults faults) {
      sites.heal();
      faults.heal();
    }

    private void publishFor(long durationMs) {
      for (long endMs = world.net.nowMs() + durationMs;
          world.net.nowMs() < endMs;
          world.run(random.nextInt(1 << random.nextInt(6, 10)))) {
        world.any(world.publishers).publish(random.nextInt(random.nextInt(10) == 0 ? 40 : 4));
      }
    }

    private void loseStore(RandomFaults faults) {
      List<SimKeeper> keepers = sites.sites.get(victim);
      SimKeeper keeper = keepers.getFirst();
      if (keepers.size() > 1) {
        return;
      }
      if (backup == null) {
        backup = keeper.disk.copy();
        return;
      }
      world.siteChecker.destroyed(victim);
      if (random.nextInt(3) > 0) {
        keeper.restore(backup);
        keeper.start();
      } else {
        keeper.wipe();
        backup = null;
        heal(faults);
        repeat(CatalogueOperations.change(UnaryOperator.identity(), false));
      }
    }

    private void changeSites() {
      List<String> next = new ArrayList<>(members);
      String site = world.any(names.subList(1, names.size()));
      if (!next.remove(site)) {
        next.add(site);
      }
      repeat(SiteWorld.setSites(false, next.toArray(String[]::new)));
      members = next;
      if (world.publishers.stream().noneMatch(publisher -> publisher.dataCentre.equals(site))) {
        addClients(site);
      }
    }

    private void repeat(CatalogueSession.Operation<TopicEntry> operation) {
      world.publishers.forEach(publisher -> publisher.publish(3));
      RequestEvent<TopicEntry> result = sites.attempt("eu", operation);
      // A keeper whose clock has fallen back imports nothing for ten minutes, and each attempt
      // waits 30 s.
      for (int attempts = 1; attempts < 24 && result instanceof RequestEvent.Failed; attempts++) {
        result = sites.attempt("eu", operation);
      }
      assertThat(result).isInstanceOf(RequestEvent.Done.class);
    }

    private void verify() {
      world.runUntil("all sites take events", () -> members.stream().allMatch(sites::isActive));
      if (story == Story.EXPIRY) {
        sites.converge(members);
        List<List<Event>> seen =
            readers.values().stream().map(reader -> sites.eventsOf(reader.events)).toList();
        assertThat(world.siteChecker.verdictOf(seen))
            .matches(SiteHistoryChecker.Verdict::isOrdered);
        return;
      }
      sites.assertFlawless(members.toArray(String[]::new));
      List<Event> all = billing.isEmpty() ? List.of() : sites.log("eu");
      billing.forEach(
          (site, member) -> {
            List<Event> own =
                all.stream().filter(event -> site.equals(world.siteChecker.siteOf(event))).toList();
            world.runUntil(
                "the site " + site + " has billed its events",
                () -> new HashSet<>(member.handled).containsAll(own));
            assertThat(own).containsAll(member.handled);
          });
    }
  }
}
