package io.kaiku.natlab;

import static io.kaiku.natlab.Service.await;

import io.kaiku.durable.actor.CatalogueClient;
import io.kaiku.durable.core.rpc.GroupPlan;
import io.kaiku.durable.core.rpc.Leadership;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.lab.faults.LabEvent;
import io.kaiku.lab.faults.Owners;
import io.kaiku.lab.faults.Participant;
import io.kaiku.lab.faults.Worker;
import io.kaiku.lab.faults.Workload;
import io.kaiku.streams.bus.DurableTopic;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.LogStatus;
import io.kaiku.streams.bus.TopicDefinition;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.internal.spi.GroupReport;
import io.kaiku.streams.internal.spi.KeeperGroups;
import java.time.Instant;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CompletionStage;
import java.util.function.UnaryOperator;
import java.util.stream.Collectors;

/** The commands of a {@link Service} for keepers, their group and their topics, on its last bus. */
final class KeeperPart implements Workload {
  private static final int FILL_EVENT_BYTES = 256 << 10;
  private static final int FILL_WINDOW = 8;

  private final Worker worker;
  private final Participant participant;
  private final EventBus bus;
  private final PeerId self;

  KeeperPart(Service service) {
    worker = service.worker;
    participant = service.participants.getLast();
    bus = participant.bus;
    self = bus.peer().id();
  }

  @Override
  public void execute(String command, List<String> arguments) throws MalformedException {
    var groups = new KeeperGroups(bus.peer());
    switch (command) {
      case "count" ->
          worker.put(
              "keepers",
              groups.status("").stream().mapToInt(group -> group.members().size()).sum());
      case "health" -> worker.put("healthy", groups.status(bus.id()).getFirst().isHealthy());
      case "term" -> {
        Leadership leader = catalogue().status(self).join().leader();
        worker.put("term", leader == null ? 0 : leader.term());
      }
      case "found" -> groups.found(arguments, "");
      case "found-listed" ->
          catalogue()
              .found(
                  self,
                  new GroupPlan(catalogue().listedKeepers(), arguments.getFirst()),
                  this::onProgress)
              .join();
      case "found-in-sites" -> {
        // The group is led from the first site.
        PeerId founder =
            groups.found(arguments, arguments.getFirst()).members().stream()
                .map(GroupReport.Member::id)
                .sorted()
                .findFirst()
                .orElseThrow();
        changePlan(founder, plan -> plan);
      }
      case "members" -> setMembers(arguments);
      case "prefer" ->
          changePlan(self, plan -> new GroupPlan(plan.keepers(), String.join("", arguments)));
      case "declare" -> declare(TopicDefinition.of(arguments.getFirst()));
      case "replicate" ->
          declare(
              TopicDefinition.of(Participant.DURABLE_TOPIC)
                  .withSites(arguments.toArray(String[]::new)));
      case "tables" -> Owners.TABLES.forEach(name -> declare(TopicDefinition.table(name)));
      case "force-sites" -> groups.forceSites(Participant.DURABLE_TOPIC, arguments);
      case "fill" -> fill(arguments.getFirst());
      case "delete" -> await(bus.catalogue().delete(arguments.getFirst()));
      case "give-up" -> await(participant.durable().giveUpUnavailable());
      case "status" -> await(readStatus());
      case "watch-status" ->
          worker.every(250, () -> await(readStatus().exceptionally(failure -> null)));
      default -> throw new IllegalArgumentException("unknown command " + command);
    }
  }

  private void declare(TopicDefinition topic) {
    await(bus.catalogue().declare(topic));
  }

  /** Creates a topic, and publishes large events to it until one fails. */
  private void fill(String name) {
    declare(TopicDefinition.of(name));
    DurableTopic<Bytes> filled = bus.topic(name, Codec.bytes()).durable();
    try {
      for (int number = 0; ; ) {
        var window = new CompletableFuture<?>[FILL_WINDOW];
        for (int i = 0; i < window.length; i++) {
          window[i] =
              filled
                  .publish(new LabEvent(name, 1, ++number).content(FILL_EVENT_BYTES))
                  .toCompletableFuture();
        }
        CompletableFuture.allOf(window).join();
      }
    } catch (CompletionException e) {
      worker.put("refusal", e.toString());
    }
  }

  /**
   * Has the group reach the members {@code [DATA_CENTRE PEER]…}, and founds it if there is none.
   */
  private void setMembers(List<String> arguments) throws MalformedException {
    var members = new TreeMap<PeerId, String>();
    for (int i = 0; i < arguments.size(); i += 2) {
      members.put(PeerId.parse(arguments.get(i + 1)), arguments.get(i));
    }
    var wanted = new GroupPlan(members, "");
    if (catalogue().status(self).join().id().isEmpty()) {
      catalogue().found(self, wanted, this::onProgress).join();
    } else {
      changePlan(self, plan -> wanted);
    }
  }

  private void changePlan(PeerId member, UnaryOperator<GroupPlan> change) {
    catalogue().changePlan(member, change, this::onProgress).join();
  }

  private CatalogueClient catalogue() {
    return bus.peer().runtime().durableModule().catalogue();
  }

  private void onProgress(String text) {
    worker.put("progress", text);
  }

  private CompletionStage<Void> readStatus() {
    long startNanos = System.nanoTime();
    Instant start = Instant.now();
    return participant
        .durable()
        .status()
        .thenAccept(status -> worker.put("status", fieldsOf(status, startNanos, start)));
  }

  /** The field {@code askedNanos} is present only once the topic has a subscription. */
  private static Map<String, Object> fieldsOf(LogStatus status, long startNanos, Instant start) {
    Map<String, Object> fields = new HashMap<>();
    fields.put("nanos", System.nanoTime());
    fields.put("leader", status.leader().orElse(""));
    fields.put("stored", status.lastOffset());
    fields.put("otherSites", status.otherSites().size());
    fields.put("siteLag", status.otherSites().stream().mapToLong(LogStatus.Site::lag).sum());
    fields.put(
        "siteProblems",
        status.otherSites().stream()
            .flatMap(other -> other.problem().stream())
            .collect(Collectors.joining("; ")));
    if (!status.subscriptions().isEmpty()) {
      LogStatus.Subscription subscription = status.subscriptions().getFirst();
      fields.put("askedNanos", startNanos);
      fields.put("consumers", subscription.consumers());
      fields.put("lag", subscription.lag());
      fields.put("handledUntilMs", subscription.oldest().orElse(start).toEpochMilli());
    }
    for (LogStatus.Keeper keeper : status.keepers()) {
      fields.put(
          keeper.dataCentre(),
          Map.of(
              "problem",
              keeper.problem().orElse(""),
              "events",
              keeper.events(),
              "unavailable",
              keeper.unavailable(),
              "settled",
              keeper.upToDate() && keeper.behind() + keeper.underReplicated() == 0));
    }
    return fields;
  }
}
