package io.kaiku.durable.core.group;

import io.kaiku.durable.core.order.Sequencer;
import io.kaiku.durable.core.order.TopicTables;
import io.kaiku.durable.core.rpc.CatalogueReply;
import io.kaiku.durable.core.rpc.CatalogueRequest;
import io.kaiku.durable.core.rpc.LogStream;
import io.kaiku.durable.core.rpc.Mailbox;
import io.kaiku.durable.core.rpc.Roster;
import io.kaiku.durable.core.rpc.TopicEntry;
import io.kaiku.durable.core.rpc.TopicSite;
import io.kaiku.durable.core.rpc.TopicSpec;
import io.kaiku.durable.core.sites.Rivals;
import java.util.List;
import java.util.Objects;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/** Decides the catalogue requests that concern the sites of a topic; see {@link CatalogueRules}. */
final class SiteRules {
  private final GroupContext context;
  private final CatalogueRules rules;
  private final Predicate<String> hasOpenBatches;

  SiteRules(GroupContext context, CatalogueRules rules, Predicate<String> hasOpenBatches) {
    this.context = context;
    this.rules = rules;
    this.hasOpenBatches = hasOpenBatches;
  }

  /** The text of the reply says what a new or restored site waits for. */
  CatalogueRules.Decision find(TopicEntry entry) {
    String wait =
        entry.site().state() == TopicSite.State.ACTIVE
            ? ""
            : context.sites.explainWait(entry.name());
    return new CatalogueRules.Decision(
        new CatalogueReply(CatalogueReply.Outcome.DONE, wait, List.of(entry), null), null);
  }

  CatalogueRules.Decision replicate(
      @Nullable TopicEntry entry, CatalogueRequest request, Sequencer sequencer) {
    String name = request.name();
    List<String> sites = request.sites();
    String invalid = TopicSite.objectionTo(sites);
    if (invalid != null) {
      return CatalogueRules.Decision.refused(invalid);
    }
    TopicSpec given = request.spec();
    if (entry != null && entry.spec().table() != null && given != null && given.table() == null) {
      return CatalogueRules.Decision.refused(
          "the topic "
              + name
              + " is a table here, and the request is for an ordinary topic; a peer of release 1.2"
              + " cannot set its sites");
    }
    if (entry != null && entry.spec().table() == null && given != null && given.table() != null) {
      return CatalogueRules.Decision.refused(
          "the topic "
              + name
              + " is an ordinary topic here, and the request is for a table; delete the topic in"
              + " this site");
    }
    // A member of release 1.2 would drop the ID from its tables.
    long sharedId = sequencer.hasLatestRules() ? request.sharedId() : 0;
    boolean joins = request.kind() == CatalogueRequest.Kind.JOIN;
    boolean merges = joins && entry != null && entry.site().contradicts(sharedId);
    if (entry != null && entry.site().all().equals(sites) && !merges) {
      return awaitHandOver(entry, request.isForced());
    }
    if (request.version() != (entry == null ? 0 : entry.version())) {
      return CatalogueRules.Decision.of(
          CatalogueReply.Outcome.CONFLICT, "the topic " + name + " has been changed meanwhile");
    }
    if (entry != null && entry.site().isReplicated()) {
      TopicSite own = entry.site();
      if (merges && !request.isForced()) {
        return refuseJoin(name, "it has another replicated topic of this name");
      }
      var next =
          new TopicSite(
              own.name(), sites, own.joinedMs(), own.state(), merges ? sharedId : own.sharedId());
      return rules.put(entry.version(), defined(entry, request).with(next), sequencer);
    }
    String home = TopicSite.of(sequencer.roster().plan().keepers());
    String objection = objectionTo(name, entry, request, home, sequencer);
    if (objection != null) {
      return CatalogueRules.Decision.refused(
          "the topic " + name + " cannot have sites, because " + objection);
    }
    var site = new TopicSite(home, sites, context.medianClockMs(), TopicSite.State.NEW, sharedId);
    if (entry == null) {
      return rules.declare(name, CatalogueRules.specOf(request), site, sequencer);
    }
    if (!joins && !context.sites.rivals.isPulled(name)) {
      return rules.put(entry.version(), entry.with(site.with(TopicSite.State.ACTIVE)), sequencer);
    }
    CatalogueRules.Decision obstacle =
        request.isForced() ? null : obstacleToJoin(entry, site, request, sequencer);
    return obstacle != null
        ? obstacle
        : rules.put(
            entry.version(),
            defined(entry, request).with(site.with(TopicSite.State.RESTORED)),
            sequencer);
  }

  /** A topic that joins takes the definition of the others, unless the settings have its own. */
  private TopicEntry defined(TopicEntry entry, CatalogueRequest request) {
    return request.kind() == CatalogueRequest.Kind.JOIN
            && request.spec() != null
            && !context.config.configured().containsKey(entry.name())
        ? entry.with(CatalogueRules.specOf(request).replacing(entry.spec()))
        : entry;
  }

  /** Returns why an ordinary topic cannot become a site of an existing topic now, or null. */
  private CatalogueRules.@Nullable Decision obstacleToJoin(
      TopicEntry entry, TopicSite site, CatalogueRequest request, Sequencer sequencer) {
    String name = entry.name();
    TopicTables tables = Objects.requireNonNull(sequencer.tablesOf(name));
    boolean isGrowing = hasOpenBatches.test(name);
    if (tables.lastOffset(0) == 0 && !isGrowing) {
      return null;
    }
    Rivals rivals = context.sites.rivals;
    // Only a request to join comes after all other sites have the topic.
    boolean mayBeBackup =
        request.kind() == CatalogueRequest.Kind.JOIN
            && (request.sharedId() == 0 || request.sharedId() == entry.id());
    List<String> unheard = rivals.unheard(name, site.others());
    if (mayBeBackup && !unheard.isEmpty()) {
      return CatalogueRules.Decision.of(
          CatalogueReply.Outcome.IN_PROGRESS,
          "the site " + site.name() + " waits to hear from " + String.join(", ", unheard));
    }
    String objection = rivals.objectionToJoin(tables, site.name(), isGrowing);
    return objection == null ? null : refuseJoin(name, objection);
  }

  private static CatalogueRules.Decision refuseJoin(String name, String cause) {
    return CatalogueRules.Decision.refused(
        "the topic "
            + name
            + " cannot join the other sites, because "
            + cause
            + "; delete the topic in that site, or force the change");
  }

  private CatalogueRules.Decision awaitHandOver(TopicEntry entry, boolean isForced) {
    TopicTables tables = context.sites.tablesOf(entry.name());
    List<String> behind =
        tables == null || isForced || !entry.site().isRemoved()
            ? List.of()
            : context.sites.undrained(tables);
    return behind.isEmpty()
        ? CatalogueRules.Decision.done(List.of(entry))
        : CatalogueRules.Decision.of(
            CatalogueReply.Outcome.IN_PROGRESS,
            "the site "
                + entry.site().name()
                + " takes no new events, and still hands its events over to "
                + String.join(", ", behind));
  }

  private @Nullable String objectionTo(
      String name,
      @Nullable TopicEntry entry,
      CatalogueRequest request,
      String home,
      Sequencer sequencer) {
    if (Mailbox.isPostbox(name)) {
      return "it is a postbox, whose recipients each read from one place";
    }
    if (entry == null ? rules.hasPublisherOrder(name) : !entry.isOrdered()) {
      return "it has publisher order; convert it first";
    }
    Roster roster = sequencer.roster();
    if (home.isEmpty() || !home.equals(TopicSite.of(roster.members()))) {
      return "its keepers are not all in one named data centre; move the group there first";
    }
    if (!request.sites().contains(home)) {
      return "they do not include " + home + ", where its keepers are";
    }
    return entry == null ? null : objectionToExisting(entry, sequencer);
  }

  private @Nullable String objectionToExisting(TopicEntry entry, Sequencer sequencer) {
    long horizonMs = context.medianClockMs() - entry.spec().retention().maxAgeMs();
    boolean holdsEarlier =
        entry.spec().retention().keepsNeeded()
            && context.store.topic(entry.name()).streams().stream()
                .anyMatch(stream -> LogStream.termOf(stream) == 0);
    if (holdsEarlier
        || Objects.requireNonNull(sequencer.tablesOf(entry.name())).ends().stream()
            .anyMatch(end -> LogStream.termOf(end.stream()) == 0 && end.timeMs() >= horizonMs)) {
      return "it still has events from before its conversion, which no other site could import;"
          + " wait until they have expired";
    }
    return null;
  }

  CatalogueRules.Decision resume(TopicEntry entry, Sequencer sequencer) {
    return entry.site().state() == TopicSite.State.ACTIVE
        ? CatalogueRules.Decision.done(List.of(entry))
        : rules.put(
            entry.version(), entry.with(entry.site().with(TopicSite.State.ACTIVE)), sequencer);
  }
}
