package io.kaiku.durable.core.sites;

import io.kaiku.durable.core.order.TopicTables;
import io.kaiku.durable.core.rpc.DurableMessage.Pull;
import io.kaiku.durable.core.rpc.OriginEnd;
import io.kaiku.durable.core.rpc.OriginVector;
import io.kaiku.durable.core.rpc.TopicSite;
import io.kaiku.durable.proto.Wire;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * The ordinary topics of this keeper from which other sites pull, because they have a replicated
 * topic of the same name that lists this site. Such a topic is an old backup of theirs, or was
 * created anew while they were unreachable.
 */
public final class Rivals {
  static final String REMEDY = "set the topic's sites again to join them, or delete it there";

  /** How long a pull counts. It is repeated each second, at one member after the other. */
  private static final long MEMORY_MS = 15_000;

  private final SiteHost context;

  /** The latest pull of each site, by the topic. */
  private final Map<String, Map<String, Heard>> pulls = new TreeMap<>();

  private record Heard(Pull pull, long timeMs) {}

  Rivals(SiteHost context) {
    this.context = context;
  }

  /** Describes an ordinary topic by its {@linkplain TopicTables#asOrigins origins}. */
  static String describe(OriginVector origins) {
    return "an ordinary topic of this name, with " + eventsOf(origins);
  }

  private static String eventsOf(OriginVector origins) {
    long count = origins.ends().stream().mapToLong(OriginEnd::last).sum();
    return count == 1 ? "1 event" : count + " events";
  }

  void onPull(String topic, Pull pull) {
    Map<String, Heard> sites = pulls.computeIfAbsent(topic, same -> new TreeMap<>());
    if (sites.size() < TopicSite.MAX_SITES || sites.containsKey(pull.site())) {
      sites.put(pull.site(), new Heard(pull, context.nowMs()));
    }
  }

  /** Forgets old pulls, and warns of the topics that still have some. */
  void review() {
    pulls.keySet().removeIf(topic -> pullsOf(topic).isEmpty());
    if (context.leads()) {
      for (String topic : pulls.keySet()) {
        context.warn(topic, "the site " + pullsOf(topic).keySet().iterator().next() + problem());
      }
    }
  }

  private Map<String, Heard> pullsOf(String topic) {
    TopicTables tables = context.tablesOf(topic);
    Map<String, Heard> sites = pulls.get(topic);
    if (sites == null || tables == null || tables.isReplicated()) {
      return Collections.emptyMap();
    }
    sites.values().removeIf(heard -> context.nowMs() - heard.timeMs > MEMORY_MS);
    return sites;
  }

  public boolean isPulled(String topic) {
    return !pullsOf(topic).isEmpty();
  }

  private static String problem() {
    return " has a replicated topic of this name that lists this site, but the topic here is an"
        + " ordinary one and exchanges no events; set the topic's sites again to join them";
  }

  List<Wire.SiteReport> reportsOf(String topic) {
    return pullsOf(topic).keySet().stream()
        .map(
            site ->
                Wire.SiteReport.newBuilder()
                    .setSite(site)
                    .setReachable(true)
                    .setProblem("it" + problem())
                    .build())
        .toList();
  }

  /** Returns those of some sites that have not pulled, so that it is not known what they have. */
  public List<String> unheard(String topic, List<String> sites) {
    return sites.stream().filter(site -> !pullsOf(topic).containsKey(site)).toList();
  }

  /** Returns whether a pull comes from the topic that an ordinary one became after its backup. */
  static boolean isSuccessor(Pull pull, TopicTables tables) {
    return pull.sharedId() == tables.entry().id()
        || tables.asOrigins("").ends().stream()
            .anyMatch(end -> pull.held().endOf(end.origin()) != null);
  }

  /**
   * Returns why an ordinary topic with events must not become the site {@code home} of the topic
   * that pulls from it, or null.
   *
   * @param isGrowing whether it has further events that are not stored yet
   */
  public @Nullable String objectionToJoin(TopicTables tables, String home, boolean isGrowing) {
    List<Pull> heard = pullsOf(tables.entry().name()).values().stream().map(Heard::pull).toList();
    OriginVector own = tables.asOrigins(home);
    if (!isGrowing
        && own.ends().stream()
            .allMatch(end -> heard.stream().anyMatch(pull -> pull.held().has(end)))) {
      return null;
    }
    boolean lacksOwn =
        heard.stream()
            .flatMap(pull -> pull.held().ends().stream())
            .filter(end -> end.site().equals(home))
            .anyMatch(end -> !own.has(end));
    if (lacksOwn) {
      return "it has "
          + describe(own)
          + ", and lacks earlier events of its own that the other sites have. Those would follow"
          + " its newer ones there, which reorders them";
    }
    return heard.stream().anyMatch(pull -> isSuccessor(pull, tables))
        ? null
        : "it has " + describe(own) + ", which would be merged with those of the other sites";
  }
}
