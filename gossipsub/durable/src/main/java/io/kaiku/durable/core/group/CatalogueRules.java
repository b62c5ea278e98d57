package io.kaiku.durable.core.group;

import io.kaiku.durable.core.keeper.StoredTopic;
import io.kaiku.durable.core.order.LogCommand;
import io.kaiku.durable.core.order.Sequencer;
import io.kaiku.durable.core.rpc.CatalogueReply;
import io.kaiku.durable.core.rpc.CatalogueRequest;
import io.kaiku.durable.core.rpc.GroupPlan;
import io.kaiku.durable.core.rpc.Mailbox;
import io.kaiku.durable.core.rpc.Manifest;
import io.kaiku.durable.core.rpc.Roster;
import io.kaiku.durable.core.rpc.TableRules;
import io.kaiku.durable.core.rpc.TopicEntry;
import io.kaiku.durable.core.rpc.TopicSite;
import io.kaiku.durable.core.rpc.TopicSpec;
import io.kaiku.durable.core.rpc.Trimming;
import io.kaiku.kernel.access.OwnedName;
import io.kaiku.kernel.id.PeerId;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Decides, from the current state alone, the reply to a catalogue request and the log command that
 * it requires.
 */
final class CatalogueRules {
  /** The most {@linkplain TopicSpec#weight weight} of all topics, and of those in one reply. */
  private static final int MAX_LISTED_PEERS = 131_072;

  private static final int MAX_LISTED_PEERS_IN_REPLY = 16_384;

  private final GroupContext context;
  private final Conversion conversion;
  private final SiteRules sites;

  /** The reply in the present state, and the command that would fulfil the request, or null. */
  record Decision(CatalogueReply reply, @Nullable LogCommand command) {
    static Decision of(CatalogueReply.Outcome outcome, String text) {
      return new Decision(CatalogueReply.of(outcome, text), null);
    }

    static Decision refused(String text) {
      return of(CatalogueReply.Outcome.REFUSED, text);
    }

    static Decision done(List<TopicEntry> topics) {
      return new Decision(CatalogueReply.done(topics), null);
    }

    static Decision needs(LogCommand command) {
      return new Decision(
          CatalogueReply.of(
              CatalogueReply.Outcome.UNAVAILABLE, "the change has not been committed yet"),
          command);
    }
  }

  CatalogueRules(GroupContext context, Conversion conversion, Predicate<String> hasOpenBatches) {
    this.context = context;
    this.conversion = conversion;
    this.sites = new SiteRules(context, this, hasOpenBatches);
  }

  Decision decide(CatalogueRequest request, Sequencer sequencer) {
    String name = request.name();
    TopicEntry entry = sequencer.entries().get(name);
    return switch (request.kind()) {
      case LIST -> list(sequencer.entries().tailMap(name, false).values());
      case FIND -> entry == null ? absentWithDefaults(name) : sites.find(entry);
      case DECLARE ->
          entry == null
              ? declare(name, specOf(request), TopicSite.NONE, sequencer)
              : Decision.done(List.of(entry));
      case CHANGE -> entry == null ? absent(name) : change(entry, request, sequencer);
      case DELETE -> delete(entry, request, sequencer.roster());
      case CONVERT -> convert(entry, request, sequencer);
      case PLAN -> plan(Objects.requireNonNull(request.plan()), request.version(), sequencer);
      case REPLICATE -> sites.replicate(entry, request, sequencer);
      case JOIN -> entry == null ? absent(name) : sites.replicate(entry, request, sequencer);
      case RESUME -> entry == null ? absent(name) : sites.resume(entry, sequencer);
      case STATUS, FOUND, UNKNOWN ->
          Decision.refused("the keeper does not know this request; upgrade it");
    };
  }

  static TopicSpec specOf(CatalogueRequest request) {
    return Objects.requireNonNull(request.spec()).withSettingsVersion(0);
  }

  private static Decision list(Collection<TopicEntry> entries) {
    List<TopicEntry> page = new ArrayList<>();
    int peers = 0;
    for (TopicEntry entry : entries) {
      if (page.size() == CatalogueReply.MAX_TOPICS || peers >= MAX_LISTED_PEERS_IN_REPLY) {
        break;
      }
      page.add(entry);
      peers += entry.spec().weight();
    }
    return Decision.done(page);
  }

  /** Returns whether a member has a topic of this name that has publisher order. */
  boolean hasPublisherOrder(String name) {
    return context.host.takenNames().contains(name)
        || context.contacts.entrySet().stream()
            .anyMatch(
                other ->
                    context.isFellow(other.getKey())
                        && other.getValue().byPublisher().contains(name));
  }

  Decision absent(String name) {
    return hasPublisherOrder(name)
        ? Decision.of(
            CatalogueReply.Outcome.UNORDERED,
            "the topic "
                + name
                + " still has publisher order; keep it in the settings of its keepers, and run"
                + " kaiku topics convert")
        : Decision.of(CatalogueReply.Outcome.NOT_FOUND, "the topic " + name + " does not exist");
  }

  private Decision absentWithDefaults(String name) {
    CatalogueReply reply = absent(name).reply();
    TopicSpec defaults = context.config.policy().defaultsOf(name);
    List<TopicEntry> template =
        defaults == null || reply.outcome() != CatalogueReply.Outcome.NOT_FOUND
            ? List.of()
            : List.of(new TopicEntry(name, 0, 0, defaults, TopicEntry.Origin.CREATED));
    return new Decision(new CatalogueReply(reply.outcome(), reply.text(), template, null), null);
  }

  Decision declare(String name, TopicSpec spec, TopicSite site, Sequencer sequencer) {
    CatalogueConfig.Configured configured = context.config.configured().get(name);
    List<String> prefixes = context.config.prefixes();
    if (spec.table() != null && (configured != null || hasPublisherOrder(name))) {
      return Decision.refused(
          name + " cannot be a table, because these keepers have it as a topic");
    }
    if (configured != null || hasPublisherOrder(name)) {
      return create(name, configured == null ? spec : configured.spec(), site, sequencer);
    }
    if (OwnedName.siteOf(name) != null) {
      return createForOwners(name, site, sequencer);
    }
    if (!prefixes.isEmpty() && prefixes.stream().noneMatch(name::startsWith)) {
      return Decision.refused(
          "these keepers create only topics whose names begin with one of " + prefixes);
    }
    PeerId other = context.config.policy().keeperOf(name);
    if (other != null
        && !other.equals(context.self)
        && !context.isFellow(other)
        && !site.isReplicated()) {
      return Decision.of(
          CatalogueReply.Outcome.UNAVAILABLE,
          "the topic "
              + name
              + " belongs to the keeper "
              + other
              + "; start that keeper, or if it is gone for good, restart these keepers");
    }
    // The reply thus shows the age that will apply, and a declaration of `auto` fails.
    TopicSpec effective = overridesAuto(name, spec) ? spec.withStatedAge() : spec;
    return isTooShort(spec) ? tooShort() : create(name, effective, site, sequencer);
  }

  /** Every peer may request this topic, so the request decides none of its properties. */
  private Decision createForOwners(String name, TopicSite site, Sequencer sequencer) {
    String own = OwnedName.topicOf(TopicSite.of(sequencer.roster().plan().keepers()));
    return name.equals(own) && !site.isReplicated()
        ? create(name, TopicSpec.forOwners(), site, sequencer)
        : Decision.refused(
            "the name "
                + name
                + " is reserved for the leases of owners, which these keepers have in "
                + own);
  }

  /** Returns whether a topic has the age {@code auto}, while the settings state seven days. */
  boolean overridesAuto(String name, TopicSpec spec) {
    TopicSpec settings =
        spec.retention().keepsNeeded() ? context.config.policy().defaultsOf(name) : null;
    return settings != null
        && settings.retention().maxAgeMs()
            == Manifest.Retention.stated(Manifest.Retention.AUTO_AGE_MS);
  }

  private static boolean isTooShort(TopicSpec spec) {
    return spec.retention().maxAgeMs() < TopicSpec.MIN_AGE_MS;
  }

  private static Decision tooShort() {
    return Decision.refused("a topic must keep its events for at least an hour");
  }

  Decision create(String name, TopicSpec spec, TopicSite site, Sequencer sequencer) {
    String objection = TopicEntry.objectionTo(name);
    if (objection != null) {
      return Decision.refused(objection);
    }
    if (hasPublisherOrder(name)) {
      return absent(name);
    }
    if (!sequencer.roster().isFormed()) {
      return Decision.of(
          CatalogueReply.Outcome.UNAVAILABLE, "the new group still waits for some of its keepers");
    }
    if (sequencer.entries().size() >= context.config.limits().topics()) {
      return Decision.refused(
          "these keepers already have "
              + sequencer.entries().size()
              + " topics; delete unused ones, or use another keeper group");
    }
    if (context.topics.unwrittenBytes() > 0) {
      return Decision.refused("the disk of the keeper " + context.self + " is full");
    }
    return put(0, new TopicEntry(name, 0, 0, spec, TopicEntry.Origin.CREATED, site), sequencer);
  }

  /** Returns why a present or planned member may not keep a topic, or null. */
  private @Nullable String denialOf(String name, Roster roster) {
    Set<PeerId> keepers = new TreeSet<>(roster.members().keySet());
    keepers.addAll(roster.plan().keepers().keySet());
    return context.objectionTo(keepers, List.of(name));
  }

  Decision put(long expectedVersion, TopicEntry entry, Sequencer sequencer) {
    String denial = expectedVersion == 0 ? denialOf(entry.name(), sequencer.roster()) : null;
    if (denial != null) {
      return Decision.refused(denial);
    }
    TopicSpec spec = entry.spec();
    String objection = objectionToTrimming(entry, sequencer);
    objection = objection != null ? objection : objectionToTable(entry, sequencer);
    if (objection != null) {
      return Decision.refused("the topic " + entry.name() + " " + objection);
    }
    String shortfall =
        GroupPlan.shortfallOf(
            sequencer.roster().plan().keepers(), spec.copies(), spec.dataCentres());
    if (shortfall != null) {
      return Decision.refused(
          "the topic "
              + entry.name()
              + " cannot be ordered by these keepers, because "
              + shortfall);
    }
    if (spec.weight() > 0
        && spec.weight()
                + sequencer.entries().values().stream()
                    .filter(other -> !other.name().equals(entry.name()))
                    .mapToInt(other -> other.spec().weight())
                    .sum()
            > MAX_LISTED_PEERS) {
      return Decision.refused(
          "the access lists of all topics can have at most "
              + MAX_LISTED_PEERS
              + " entries together, and their options for gateways count as one for each 40 bytes");
    }
    return Decision.needs(new LogCommand.Put(expectedVersion, entry));
  }

  private static @Nullable String objectionToTrimming(TopicEntry entry, Sequencer sequencer) {
    Trimming trimming = entry.spec().options().trimming();
    TopicEntry old = sequencer.entries().get(entry.name());
    if (old != null && old.spec().options().trimming().isWorkQueue() != trimming.isWorkQueue()) {
      return "cannot become a work queue, or cease to be one";
    } else if (trimming.equals(Trimming.NONE)) {
      return null;
    }
    String feature = "cannot have a maximum number of events or remove those that are handled";
    if (entry.site().isReplicated()) {
      return feature
          + ", and also be replicated, because each site has its own subscriptions and offsets";
    }
    return sequencer.hasLatestRules()
        ? null
        : feature + ", until all its keepers are upgraded to release 2.0";
  }

  private static @Nullable String objectionToTable(TopicEntry entry, Sequencer sequencer) {
    TopicSpec spec = entry.spec();
    TableRules rules = spec.table();
    TopicEntry old = sequencer.entries().get(entry.name());
    TableRules before = old == null ? rules : old.spec().table();
    if (rules == null || before == null) {
      return Objects.equals(rules, before) ? null : "cannot become a table, or cease to be one";
    }
    if (!spec.equals(spec.asTable(rules))
        || !spec.options().trimming().equals(Trimming.NONE)
        || spec.options().purged() > 0
        || Mailbox.isPostbox(entry.name())) {
      return "is a table, which keeps the latest event of each key. It cannot be purged, and cannot"
          + " have a maximum age, a quota, a deduplication window or a limit that discards events";
    }
    List<String> sites = entry.site().all();
    if (!sites.isEmpty() && rules.writers().isEmpty()) {
      return "is a table with sites, so it must state a home site that takes all writes, or that"
          + " every site writes and the latest write wins";
    }
    boolean hadSites = old != null && old.site().isReplicated();
    boolean isChanged = !rules.writers().equals(before.writers());
    if (old != null && old.site().isRemoved() && !entry.site().isRemoved()) {
      return "is the table of a removed site, with which deleted keys would return; delete it in"
          + " this site first";
    }
    // Two sites would decide conditions while the change goes from one to the other.
    if (hadSites && isChanged && (before.home().isEmpty() || sites.contains(before.home()))) {
      return "cannot change the sites that write it, unless its home site has been removed first";
    }
    String place = TopicSite.of(sequencer.roster().plan().keepers());
    if ((old == null ? sites.isEmpty() : isChanged)
        && !rules.home().isEmpty()
        && !(sites.isEmpty() ? List.of(place) : sites).contains(rules.home())) {
      return "cannot have the home site " + rules.home() + ", where it has no keepers";
    }
    return sequencer.hasLatestRules()
        ? null
        : "cannot be a table until all its keepers are upgraded to release 2.0";
  }

  private Decision change(TopicEntry entry, CatalogueRequest request, Sequencer sequencer) {
    TopicSpec spec = specOf(request).replacing(entry.spec());
    if (entry.spec().withSettingsVersion(0).equals(spec)) {
      return Decision.done(List.of(entry));
    }
    Decision objection = objectionToChange(entry, request);
    if (objection != null) {
      return objection;
    }
    if (overridesAuto(entry.name(), spec)) {
      return Decision.refused(
          "the max-age of the topic "
              + entry.name()
              + " cannot be auto while the settings of its keepers state seven days for it; remove"
              + " max-age from those settings");
    }
    return isTooShort(spec)
        ? tooShort()
        : put(
            entry.version(),
            new TopicEntry(entry.name(), 0, 0, spec, entry.origin(), entry.site()),
            sequencer);
  }

  private Decision delete(@Nullable TopicEntry entry, CatalogueRequest request, Roster roster) {
    if (entry == null) {
      return hasPublisherOrder(request.name()) ? absent(request.name()) : Decision.done(List.of());
    }
    if (entry.site().isReplicated() && !request.isForced()) {
      return Decision.refused(
          "the topic "
              + entry.name()
              + " is replicated, and this peer would delete it in only one site; upgrade this"
              + " peer");
    }
    String denial = denialOf(entry.name(), roster);
    if (denial != null && context.config.policy().denialOf(context.self, entry.name()) == null) {
      return Decision.refused(
          denial
              + "; grant the right or remove that keeper from the group first, because after the"
              + " deletion it would receive the topic's events from the group's log");
    }
    return Objects.requireNonNullElse(
        objectionToChange(entry, request),
        Decision.needs(new LogCommand.Delete(entry.version(), entry.name())));
  }

  private @Nullable Decision objectionToChange(TopicEntry entry, CatalogueRequest request) {
    if (context.config.configured().containsKey(entry.name())) {
      return Decision.refused(
          "the topic "
              + entry.name()
              + " is in the settings of its keepers; change it there, or remove it from them to"
              + " manage it at run time");
    }
    return entry.version() == request.version()
        ? null
        : Decision.of(
            CatalogueReply.Outcome.CONFLICT,
            "the topic " + entry.name() + " has been changed meanwhile");
  }

  private Decision convert(
      @Nullable TopicEntry entry, CatalogueRequest request, Sequencer sequencer) {
    String name = request.name();
    if (entry != null) {
      return entry.isOrdered()
          ? Decision.done(List.of(entry))
          : Decision.of(
              CatalogueReply.Outcome.IN_PROGRESS, conversion.progressOf(entry, sequencer.roster()));
    }
    CatalogueConfig.Configured configured = context.config.configured().get(name);
    if (configured == null || !context.host.sealedTopics().contains(name)) {
      return hasPublisherOrder(name)
          ? Decision.refused(
              "all members of the group must keep the topic "
                  + name
                  + ", but "
                  + context.self
                  + " does not")
          : absent(name);
    }
    Decision obstacle = conversion.obstacleTo(name, sequencer.roster(), request.isForced());
    if (obstacle != null) {
      return obstacle;
    }
    // The manifest in effect can be later than the settings.
    Manifest manifest = context.host.manifest(name);
    TopicSpec settings = configured.spec();
    var spec =
        new TopicSpec(
            manifest.retention(),
            manifest.access(),
            settings.copies(),
            settings.dataCentres(),
            Math.min(settings.deduplicationMs(), manifest.retention().maxAgeMs()),
            Math.max(
                settings.settingsVersion(),
                StoredTopic.read(context.store, name).settingsVersion()));
    return put(
        0,
        new TopicEntry(name, 0, manifest.version(), spec, TopicEntry.Origin.CONVERTING),
        sequencer);
  }

  private Decision plan(GroupPlan plan, long version, Sequencer sequencer) {
    Roster roster = sequencer.roster();
    if (plan.equals(roster.plan())) {
      return Decision.done(List.of());
    }
    if (context.isLone()) {
      return Decision.refused("the keeper is alone; found a group first");
    }
    if (roster.version() != version) {
      return Decision.of(CatalogueReply.Outcome.CONFLICT, "the group has changed meanwhile");
    }
    String objection = objectionTo(plan, roster.members().keySet(), sequencer.entries().values());
    if (objection == null) {
      List<PeerId> added =
          plan.keepers().keySet().stream().filter(keeper -> !roster.names(keeper)).toList();
      objection = context.objectionTo(added, sequencer.entries().keySet());
    }
    return objection != null
        ? Decision.refused(objection)
        : Decision.needs(
            new LogCommand.SetRoster(
                version, new Roster(version, roster.members(), plan, roster.isFormed())));
  }

  /** Returns why a group with some topics cannot have a plan, or null. */
  static @Nullable String objectionTo(
      GroupPlan plan, Set<PeerId> members, Collection<TopicEntry> entries) {
    for (TopicEntry entry : entries) {
      String shortfall =
          GroupPlan.shortfallOf(plan.keepers(), entry.spec().copies(), entry.spec().dataCentres());
      if (shortfall != null) {
        return "these keepers cannot keep the topic " + entry.name() + ", because " + shortfall;
      }
      if (entry.site().isReplicated()
          && !entry.site().name().equals(TopicSite.of(plan.keepers()))) {
        return "all keepers must be in the data centre "
            + entry.site().name()
            + ", because they are that site of the topic "
            + entry.name();
      }
      if (!entry.isOrdered() && !members.containsAll(plan.keepers().keySet())) {
        return "no keeper can be added while the topic " + entry.name() + " is being converted";
      }
    }
    return null;
  }
}
