package io.kaiku.durable.core;

import static io.kaiku.durable.core.DurableWorld.TOPIC;
import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.durable.core.client.RequestEvent;
import io.kaiku.durable.core.consume.Replay;
import io.kaiku.durable.core.consume.SubscriptionMember;
import io.kaiku.durable.core.manage.CatalogueOperations;
import io.kaiku.durable.core.manage.CatalogueSession;
import io.kaiku.durable.core.manage.SiteOperations;
import io.kaiku.durable.core.rpc.CatalogueReply;
import io.kaiku.durable.core.rpc.CatalogueRequest;
import io.kaiku.durable.core.rpc.DurableMessage;
import io.kaiku.durable.core.rpc.DurableMessage.Supply;
import io.kaiku.durable.core.rpc.GroupPlan;
import io.kaiku.durable.core.rpc.KeptBatch;
import io.kaiku.durable.core.rpc.Manifest;
import io.kaiku.durable.core.rpc.OriginFilter;
import io.kaiku.durable.core.rpc.Pulse;
import io.kaiku.durable.core.rpc.Shipment;
import io.kaiku.durable.core.rpc.TopicEntry;
import io.kaiku.durable.core.rpc.TopicSite;
import io.kaiku.durable.core.rpc.TopicSpec;
import io.kaiku.durable.proto.Wire;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.simkit.DurableHistoryChecker.Event;
import io.kaiku.simkit.SiteHistoryChecker;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SequencedMap;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.UnaryOperator;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** A simulated replicated topic, with a lone keeper or a group in each site. */
final class SiteWorld {
  static final List<String> NAMES = List.of("eu", "us", "ap", "sa", "af");

  final DurableWorld world;
  final SequencedMap<String, List<SimKeeper>> sites = new LinkedHashMap<>();

  /** The events in the records that each site has received from the others. */
  final Map<String, Long> received = new TreeMap<>();

  /** The links between two sites that lose all messages. */
  private final Set<List<String>> cuts = new HashSet<>();

  SiteWorld(long seed) {
    world = new DurableWorld(seed);
    world.leaseDelayMs = 0;
    world.hasSites = true;
  }

  /** Starts sites with these numbers of keepers, and creates the topic in all of them. */
  static SiteWorld of(long seed, int... keepers) {
    return new SiteWorld(seed).start(keepers).create(DurableWorld.SPEC);
  }

  SiteWorld start(int... keepers) {
    for (int count : keepers) {
      addSite(NAMES.get(sites.size()), count);
    }
    return this;
  }

  /** Starts the keepers of a site, without a topic. */
  void addSite(String site, int count) {
    List<SimKeeper> keepers =
        Stream.generate(() -> new SimKeeper(world, site)).limit(count).toList();
    var manifest =
        new Manifest(
            1,
            DurableWorld.placesOf(keepers),
            List.of(),
            1,
            1,
            DurableWorld.WEEK,
            Manifest.Access.OPEN);
    world.keepers.addAll(keepers);
    sites.put(site, keepers);
    for (SimKeeper keeper : keepers) {
      keeper.manifest = manifest;
      keeper.order = SimKeeper.Order.UNLISTED;
      keeper.ignores = message -> count(site, message);
      keeper.start();
    }
    if (count > 1) {
      GroupPlan plan = SimOperator.planOf(keepers, "");
      assertThat(world.operator().ask(keepers.getFirst(), CatalogueRequest.found(plan)).outcome())
          .isEqualTo(CatalogueReply.Outcome.DONE);
      world.runUntil(
          "the group of " + site + " is complete",
          () ->
              leader(site)
                  .map(SimKeeper::groupStatus)
                  .filter(status -> status.progress().isEmpty() && status.roster().isSettled())
                  .isPresent());
    }
  }

  private boolean count(String site, DurableMessage message) {
    if (message instanceof Supply supply) {
      for (Bytes record : supply.shipment().batches()) {
        try {
          received.merge(site, (long) KeptBatch.decode(record).count(), Long::sum);
        } catch (MalformedException e) {
          return false; // A test has damaged it, and the keeper must notice that.
        }
      }
    }
    return false;
  }

  /** Creates the topic in all sites, and waits until they take events. */
  SiteWorld create(TopicSpec spec) {
    perform(SiteOperations.declare(defaults -> spec, List.copyOf(sites.keySet())));
    awaitActive();
    return this;
  }

  void awaitActive() {
    world.runUntil("all sites take events", () -> sites.keySet().stream().allMatch(this::isActive));
  }

  boolean isActive(String site) {
    return leader(site)
        .filter(
            keeper ->
                keeper.machine().keeps(TOPIC)
                    && keeper.machine().manifest(TOPIC).site().state() == TopicSite.State.ACTIVE)
        .isPresent();
  }

  /** Runs an operation from a site, and returns its last event. */
  <R> RequestEvent<R> attempt(String site, CatalogueSession.Operation<R> operation) {
    var client =
        new SimClient<>(
            world, site, TOPIC, (config, own) -> new CatalogueSession<R>(config), operation);
    try {
      world.runUntil(
          "an operation has a result",
          () ->
              client.events.stream().anyMatch(event -> !(event instanceof RequestEvent.Progress)));
      return client.events.getLast();
    } finally {
      client.kill();
    }
  }

  /** Runs an operation that must succeed. */
  <R> R perform(CatalogueSession.Operation<R> operation) {
    RequestEvent<R> result = attempt("eu", operation);
    assertThat(result).isInstanceOf(RequestEvent.Done.class);
    return ((RequestEvent.Done<R>) result).result();
  }

  /** Runs an operation that must fail, and returns the cause. */
  <R> String refusalOf(CatalogueSession.Operation<R> operation) {
    RequestEvent<R> result = attempt("eu", operation);
    assertThat(result).isInstanceOf(RequestEvent.Failed.class);
    return ((RequestEvent.Failed<R>) result).cause();
  }

  static CatalogueSession.Operation<TopicEntry> setSites(boolean isForced, String... names) {
    return CatalogueOperations.change(
        entry -> entry.with(entry.site().with(List.of(names))), isForced);
  }

  /** Returns the running keeper that leads a site in the highest term. */
  Optional<SimKeeper> leader(String site) {
    return sites.get(site).stream()
        .filter(
            keeper ->
                keeper.isAlive()
                    && keeper.groupStatus().leader() != null
                    && keeper.groupStatus().leader().peer().equals(keeper.id))
        .max(Comparator.comparingLong(keeper -> keeper.groupStatus().leader().term()));
  }

  SimKeeper keeper(String site) {
    world.runUntil(site + " has a leader", () -> leader(site).isPresent());
    return leader(site).orElseThrow();
  }

  /** Returns what the leader of a site reports about another. */
  Wire.SiteReport report(String site, String about) {
    return keeper(site).status().report().getSitesList().stream()
        .filter(report -> report.getSite().equals(about))
        .findFirst()
        .orElseThrow();
  }

  SimPublisher addPublisher(String site) {
    world.publishers.add(new SimPublisher(world, site));
    world.publishers.getLast().start();
    return world.publishers.getLast();
  }

  SimMember addMember(String site, String subscription, OriginFilter origins) {
    var member = new SimMember(world, site);
    member.options =
        new SubscriptionMember.Options(
            subscription,
            List.of(),
            subject -> true,
            null,
            DurableWorld.BEGINNING,
            member.options.policy(),
            "",
            origins,
            false);
    world.members.add(member);
    member.start();
    return member;
  }

  /** Makes the link between two sites lose all messages, which only timeouts reveal. */
  void cut(String one, String other) {
    cuts.add(TopicSite.sorted(List.of(one, other)));
    for (SimProcess<?, ?, ?> process : world.processes) {
      // A mutated message can name a peer that does not exist.
      process.mutedTo =
          peer ->
              world.processes.stream()
                  .anyMatch(to -> to.id.equals(peer) && isCut(process.dataCentre, to.dataCentre));
    }
  }

  private boolean isCut(String one, String other) {
    return !one.equals(other) && cuts.contains(TopicSite.sorted(List.of(one, other)));
  }

  /** Cuts a site off from all others, and closes its connections. */
  void isolate(String site) {
    world.net.partition(peer -> world.processOf(peer.id()).dataCentre.equals(site));
  }

  void heal() {
    cuts.clear();
    world.net.heal();
  }

  /** Kills all processes of a site, and wipes its keepers. */
  void destroy(String site) {
    world.processes.stream()
        .filter(process -> process.dataCentre.equals(site) && !(process instanceof SimOperator))
        .forEach(SimProcess::kill);
    sites.get(site).forEach(SimKeeper::wipe);
    world.siteChecker.destroyed(site);
  }

  /** Runs until all events have a result, and some sites have all that any of them has. */
  void converge(Collection<String> among) {
    world.runUntil(
        "all events have a result",
        () ->
            world.publishers.stream()
                .allMatch(publisher -> !publisher.isAlive() || publisher.open.isEmpty()));
    for (int quietMs = 0, totalMs = 0; quietMs < 4_000; quietMs += 500, totalMs += 500) {
      assertThat(totalMs)
          .as(() -> "the time until the sites agree: " + describe())
          .isLessThan(180_000);
      quietMs = among.stream().allMatch(site -> hasAll(site, among)) ? quietMs : 0;
      world.run(500);
    }
  }

  private boolean hasAll(String site, Collection<String> among) {
    List<Wire.SiteReport> reports =
        leader(site).map(keeper -> keeper.status().report().getSitesList()).orElse(List.of());
    return reports.size() >= among.size() - 1
        && reports.stream()
            .allMatch(
                report ->
                    report.getAwaited() == 0
                        && (!among.contains(report.getSite())
                            || (report.getReachable() && report.getUnconfirmed() == 0)));
  }

  private String describe() {
    return sites.keySet().stream()
        .map(
            site ->
                "\n"
                    + site
                    + ": "
                    + leader(site)
                        .map(
                            keeper ->
                                keeper.status().refusal()
                                    + " "
                                    + keeper.status().report().getSitesList().stream()
                                        .map(
                                            report ->
                                                List.of(
                                                        report.getSite(),
                                                        report.getUnconfirmed(),
                                                        report.getAwaited(),
                                                        report.getProblem())
                                                    .toString())
                                        .toList())
                        .orElse("no leader"))
        .collect(Collectors.joining());
  }

  /** Returns all that a replay in a site emits. */
  List<Replay.Event> replay(String site) {
    List<Replay.Event> events =
        world.finish(
            new SimClient<>(
                world,
                site,
                TOPIC,
                (config, own) -> new Replay(config, DurableWorld.BEGINNING, false),
                new Replay.Demand(Long.MAX_VALUE)));
    assertThat(events.getLast()).isEqualTo(new Replay.Completed());
    return events;
  }

  List<Event> log(String site) {
    return eventsOf(replay(site));
  }

  /** Returns the events of a replay, and passes their versions to the checker. */
  List<Event> eventsOf(List<Replay.Event> replay) {
    for (Replay.Event event : replay) {
      if (event instanceof Replay.Events(KeptBatch batch, int from)) {
        for (int index = from; index < batch.count(); index++) {
          world.siteChecker.versioned(
              SimPublisher.eventAt(batch.signed(), index), batch.version().plus(index).toString());
        }
      }
    }
    return DurableWorld.eventsOf(replay);
  }

  /** Makes the keepers of a site take each other for a release with this version of the log. */
  void reportLogVersion(String site, int version) {
    for (SimKeeper keeper : sites.get(site)) {
      keeper.onPulse =
          pulse ->
              new Pulse(
                  pulse.group(),
                  pulse.replica(),
                  version,
                  pulse.clockMs(),
                  pulse.status(),
                  pulse.synced(),
                  pulse.barrier(),
                  pulse.verdict(),
                  pulse.topics());
    }
    world.run(1_000);
  }

  /** Lets some sites converge, and judges their logs. */
  SiteHistoryChecker.Verdict verdict(Collection<String> among) {
    converge(among);
    return world.siteChecker.verdictOf(among.stream().map(this::log).toList());
  }

  void assertFlawless(String... among) {
    assertThat(verdict(among.length == 0 ? sites.keySet() : List.of(among)))
        .isEqualTo(new SiteHistoryChecker.Verdict(0, 0, 0, 0, 0, 0));
  }

  /** Returns a fault that alters what a keeper sends to other sites. */
  static UnaryOperator<DurableMessage> onShipments(UnaryOperator<Shipment> change) {
    return message ->
        message instanceof Supply supply
            ? new Supply(
                supply.request(),
                supply.number(),
                change.apply(supply.shipment()),
                supply.inventory(),
                supply.refusal())
            : message;
  }
}
