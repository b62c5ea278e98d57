package io.kaiku.app.admin;

import io.kaiku.app.cli.JsonFields;
import io.kaiku.app.peer.EventFormat;
import io.kaiku.app.peer.LogFormat;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.streams.DurableException;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.LogStatus;
import io.kaiku.streams.bus.TopicCatalogue;
import io.kaiku.streams.bus.TopicDefinition;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.internal.spi.ApiStages;
import io.kaiku.streams.internal.spi.GroupReport;
import io.kaiku.streams.internal.spi.KeeperGroups;
import java.util.Collections;
import java.util.List;
import java.util.Locale;
import java.util.Optional;

/** Carries out {@link ManagementRequest}s as one peer. Its methods block. Thread-safe. */
final class Management {
  private final EventBus bus;
  private final TopicCatalogue catalogue;
  private final KeeperGroups groups;

  Management(EventBus bus) {
    this.bus = bus;
    this.catalogue = bus.catalogue();
    this.groups = new KeeperGroups(bus.peer());
  }

  JsonFields apply(ManagementRequest request, String topic, HttpParameters given) {
    String via = given.single("via");
    return switch (request) {
      case LIST_TOPICS ->
          JsonFields.document()
              .put(
                  "topics",
                  ApiStages.join(catalogue.list()).stream().map(TopicFormat::summary).toList());
      case SHOW_TOPIC -> TopicFormat.complete(find(topic));
      case CREATE_TOPIC -> create(topic, given);
      case CHANGE_TOPIC -> change(topic, given);
      case DELETE_TOPIC -> delete(topic, given);
      case RESUME_TOPIC -> resume(topic, required(given, "site"));
      case CONVERT_TOPIC ->
          JsonFields.document()
              .put("name", topic)
              .put("progress", EventFormat.emptyToNull(groups.convert(topic, given.flag("force"))));
      case LIST_GROUPS ->
          JsonFields.document()
              .put("groups", groups.status(via).stream().map(Management::toJson).toList());
      case FOUND_GROUP -> toJson(groups.found(given.all("keeper"), given.single("prefer")));
      case ADD_KEEPERS -> toJson(groups.add(via, given.all("keeper")));
      case REPLACE_KEEPER ->
          toJson(groups.replace(via, required(given, "old"), required(given, "new")));
      case REMOVE_KEEPERS -> toJson(groups.remove(via, given.all("keeper")));
      case PREFER_DATA_CENTRE -> toJson(groups.prefer(via, required(given, "dataCentre")));
    };
  }

  private static String required(HttpParameters given, String name) {
    if (!given.names().contains(name)) {
      throw new IllegalArgumentException("the parameter " + name + " is missing");
    }
    return given.single(name);
  }

  private TopicDefinition find(String name) {
    return ApiStages.join(catalogue.find(name)).orElseThrow(() -> missing(name));
  }

  private static HttpCall.Rejected missing(String name) {
    return new HttpCall.Rejected(
        404, "the topic " + name + " does not exist; kaiku topics list shows the topics");
  }

  /**
   * Creates a topic. Fails if the topic exists with other settings, because the caller would
   * otherwise assume that the requested settings apply.
   */
  private JsonFields create(String name, HttpParameters given) {
    TopicDefinition wanted = TopicFormat.stated(name, given);
    Optional<TopicDefinition> before = ApiStages.join(catalogue.find(name));
    if (before.isPresent() && before.get().isTable() != wanted.isTable()) {
      throw new HttpCall.Rejected(
          409, name + " already exists as a " + (wanted.isTable() ? "topic" : "table"));
    }
    // On Kafka, declaring an existing topic completes an interrupted creation.
    var unused =
        ApiStages.join(
            catalogue.declare(
                before.isEmpty()
                    ? wanted
                    : wanted.isTable() ? TopicDefinition.table(name) : TopicDefinition.of(name)));
    TopicDefinition topic = before.orElseGet(() -> find(name));
    boolean isOnKafka = groups.isOnKafka(name);
    // Another creation may have come first. Kafka adjusts the values, so they do not show that.
    boolean matches =
        before.isPresent()
            ? TopicFormat.matches(given, topic)
                || (isOnKafka
                    && hasNoAge(topic)
                    && TopicFormat.matches(given, topic.withAutoMaxAge()))
            : isOnKafka || TopicFormat.resultsFrom(given, topic, bus.peer().id());
    if (!matches) {
      throw new HttpCall.Rejected(
          409,
          "the topic "
              + name
              + " already exists with other settings; change them with kaiku topics change");
    }
    if (!topic.sites().isEmpty()) {
      groups.completeSites(name);
    }
    JsonFields result =
        TopicFormat.complete(topic).put("result", before.isEmpty() ? "created" : "unchanged");
    return isOnKafka ? result.put("retention", retentionOnKafka(topic)) : result;
  }

  private static String retentionOnKafka(TopicDefinition topic) {
    return hasNoAge(topic)
        ? "Kafka deletes no event by age, even after it is handled; to free its disks, state a"
            + " max-age"
        : "Kafka deletes each event at the max-age, even if a subscription has not handled it";
  }

  private static boolean hasNoAge(TopicDefinition topic) {
    return LogFormat.isUnlimited(topic.maxAge());
  }

  private JsonFields change(String name, HttpParameters given) {
    // Malformed settings fail before the keepers are asked.
    List<String> sites = TopicFormat.stated(name, given).sites();
    boolean isForced = given.flag("force");
    if (Collections.disjoint(given.names(), TopicFormat.PARAMETERS)) {
      throw new IllegalArgumentException("give at least one setting to change");
    }
    if (isForced) {
      if (sites.isEmpty() || groups.isOnKafka(name)) {
        throw new IllegalArgumentException("force applies only to the sites of a topic at keepers");
      }
      groups.forceSites(name, sites);
    }
    return TopicFormat.complete(
            ApiStages.join(catalogue.change(name, topic -> TopicFormat.apply(given, topic))))
        .put("result", "changed");
  }

  private JsonFields delete(String name, HttpParameters given) {
    // An empty value, as from an unset variable, must not delete the topic everywhere.
    boolean isInSite = given.names().contains("site") || given.blanks().contains("site");
    String site = given.single("site");
    if (isInSite && (site.isBlank() || given.flag("dryRun"))) {
      throw new IllegalArgumentException("site needs the name of a site, and excludes dryRun");
    }
    if (given.flag("dryRun")) {
      return contentOf(name);
    }
    boolean existed =
        isInSite ? groups.deleteInSite(name, site) : ApiStages.join(catalogue.delete(name));
    return JsonFields.document().put("name", name).put("result", existed ? "deleted" : "absent");
  }

  private JsonFields resume(String name, String site) {
    if (find(name).sites().isEmpty()) {
      throw new IllegalArgumentException(
          "the topic " + name + " is not replicated, so it waits for no site");
    }
    groups.resume(name, site);
    return JsonFields.document().put("name", name).put("site", site);
  }

  /** Returns what deleting a topic would destroy. A manager need not be allowed to count it. */
  private JsonFields contentOf(String name) {
    TopicDefinition topic = find(name);
    var result = JsonFields.document().put("name", name).put("result", "unchanged");
    if (!topic.sites().isEmpty()) {
      return result.put("sites", topic.sites()); // Each has other subscriptions.
    }
    try {
      LogStatus status = ApiStages.join(bus.topic(name, Codec.bytes()).durable().status());
      return result
          .put(
              "events",
              status.keepers().stream().mapToLong(LogStatus.Keeper::events).max().orElse(0))
          .put("subscriptions", status.subscriptions().size());
    } catch (DurableException e) {
      if (!e.isDenied()) {
        throw e;
      }
      return result;
    }
  }

  private static JsonFields toJson(GroupReport group) {
    return JsonFields.document()
        .put("id", EventFormat.emptyToNull(group.id()))
        .put("role", group.role().name().toLowerCase(Locale.ROOT))
        .put("version", group.version())
        .put("healthy", group.isHealthy())
        .put("summary", group.summary())
        .put("progress", EventFormat.emptyToNull(group.progress()))
        .put("leader", group.leader().map(PeerId::toString).orElse(null))
        .put("term", group.term())
        .put("preferredDataCentre", EventFormat.emptyToNull(group.preferredDataCentre()))
        .put("warnings", group.warnings())
        .put("members", group.members().stream().map(Management::toJson).toList());
  }

  private static JsonFields toJson(GroupReport.Member member) {
    return JsonFields.document()
        .put("id", member.id().toString())
        .put("dataCentre", member.dataCentre())
        .put("state", member.state().name().toLowerCase(Locale.ROOT))
        .put("applied", member.applied())
        .put("laggingTopics", member.laggingTopics())
        .put("problem", EventFormat.emptyToNull(member.problem()));
  }
}
