package io.kaiku.durable.core.manage;

import io.kaiku.durable.core.client.ClientConfig;
import io.kaiku.durable.core.rpc.CatalogueRequest;
import io.kaiku.durable.core.rpc.DurableMessage;
import io.kaiku.durable.core.rpc.DurableMessage.Describe;
import io.kaiku.durable.core.rpc.DurableMessage.Description;
import io.kaiku.durable.core.rpc.DurableMessage.Manage;
import io.kaiku.durable.core.rpc.DurableMessage.Managed;
import io.kaiku.durable.core.rpc.GroupStatus;
import io.kaiku.durable.core.rpc.Manifest;
import io.kaiku.durable.core.rpc.Roster;
import io.kaiku.durable.core.rpc.TopicSite;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.In;
import io.kaiku.kernel.machine.Outbox;
import java.util.Collection;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Learns which groups and lone keepers are behind a client's seeds, and which keeper has the
 * client's topic.
 */
final class GroupSurvey {
  /** The request ID of all status probes. */
  static final long REQUEST = 0;

  private static final long PROBE_MS = 1_000;
  private static final long SILENCE_MS = 3_500;
  private static final int MAX_CONTACTS = 256;

  /** A keeper that has answered this many probes without a status is not waited for. */
  private static final int PROBES_WITHOUT_STATUS = 4;

  private final ClientConfig config;
  private final Map<PeerId, Contact> contacts = new LinkedHashMap<>();

  /** The sites whose keepers the operation needs. */
  private final Set<String> sites = new TreeSet<>();

  private List<PeerId> seeds = List.of();

  private static final class Contact {
    @Nullable GroupStatus status;
    @Nullable Manifest manifest;
    int descriptions;
    long heardMs = Long.MIN_VALUE;

    @Nullable Roster roster() {
      return status == null ? null : status.roster();
    }

    boolean hasAnswered() {
      return descriptions >= (status == null ? PROBES_WITHOUT_STATUS : 1);
    }
  }

  GroupSurvey(ClientConfig config) {
    this.config = config;
  }

  void tick(long nowMs, Outbox<DurableMessage, ?, ?> out) {
    findSeeds();
    contacts.forEach(
        (keeper, contact) -> {
          if (!contact.hasAnswered() || contact.heardMs <= nowMs - PROBE_MS) {
            probe(keeper, nowMs, out);
          }
        });
  }

  private void findSeeds() {
    seeds =
        Stream.concat(
                config.seeds().get().stream(),
                sites.stream().flatMap(site -> config.trust().unlistedKeepersIn(site).stream()))
            .toList();
    seeds.forEach(this::add);
  }

  /** Includes the keepers of some sites, even if the client's settings list other keepers. */
  void include(Collection<String> needed) {
    if (sites.addAll(needed)) {
      findSeeds();
    }
  }

  /** Includes a keeper, and returns whether it is new. */
  boolean add(PeerId keeper) {
    return contacts.size() < MAX_CONTACTS && contacts.putIfAbsent(keeper, new Contact()) == null;
  }

  private void probe(PeerId keeper, long nowMs, Outbox<DurableMessage, ?, ?> out) {
    if (!isReachable(keeper, nowMs)) {
      out.dial(keeper);
    }
    out.send(keeper, new Manage(config.id(), REQUEST, CatalogueRequest.status()));
    out.send(keeper, new Describe(config.id(), nowMs, 0));
  }

  void observe(In<?, DurableMessage, ?> in, long nowMs, Outbox<DurableMessage, ?, ?> out) {
    if (in instanceof In.PeerUp<?, ?, ?> up && contacts.containsKey(up.peer())) {
      probe(up.peer(), nowMs, out);
    } else if (in instanceof In.PeerDown<?, ?, ?> down && contacts.containsKey(down.peer())) {
      contactOf(down.peer()).heardMs = Long.MIN_VALUE;
    } else if (in instanceof In.Received<?, ?, ?> received
        && received.message() instanceof DurableMessage.Response response
        && response.client() == config.id()
        && contacts.containsKey(received.from())) {
      onResponse(received.from(), response, nowMs, out);
    }
  }

  private void onResponse(
      PeerId from, DurableMessage response, long nowMs, Outbox<DurableMessage, ?, ?> out) {
    Contact contact = contactOf(from);
    GroupStatus status = response instanceof Managed reply ? reply.body().group() : null;
    if (response instanceof Description description) {
      contact.heardMs = nowMs;
      contact.descriptions++;
      contact.manifest = description.manifest();
    } else if (status != null && !status.members().isEmpty() && authorOf(status).equals(from)) {
      contact.status = status;
      Roster roster = status.roster();
      for (PeerId member : roster == null ? List.<PeerId>of() : roster.members().keySet()) {
        if (add(member)) {
          probe(member, nowMs, out);
        }
      }
    }
  }

  static PeerId authorOf(GroupStatus status) {
    return status.members().getFirst().peer();
  }

  /**
   * Returns a keeper that has the client's topic, or null. An ordinary topic of another site may
   * only have the same name, so it counts only if no keeper has a replicated one.
   *
   * @param isFinal whether no further keeper is waited for
   */
  @Nullable PeerId holder(boolean isFinal) {
    PeerId foreign = null;
    for (Map.Entry<PeerId, Contact> contact : contacts.entrySet()) {
      Manifest manifest = contact.getValue().manifest;
      if (manifest == null || !isOwn(manifest.site())) {
        continue;
      }
      if (manifest.site().isReplicated()
          || List.of("", config.dataCentre()).contains(manifest.siteName())) {
        return contact.getKey();
      }
      foreign = foreign == null ? contact.getKey() : foreign;
    }
    return isFinal && contacts.keySet().stream().noneMatch(this::hasReplicatedTopic)
        ? foreign
        : null;
  }

  boolean hasReplicatedTopic(PeerId keeper) {
    Manifest manifest = contactOf(keeper).manifest;
    return manifest != null && manifest.site().isReplicated();
  }

  boolean hasTopic(PeerId keeper) {
    return contactOf(keeper).manifest != null;
  }

  /** Returns whether a topic is not replicated, or is that of the client's site. */
  boolean isOwn(TopicSite site) {
    return !site.isReplicated() || site.name().equals(config.siteAmong(site.all()));
  }

  /** Returns the site of the client, if a topic has none yet. */
  String site() {
    return config.siteAmong(List.of());
  }

  /** Returns the data centre of a group, or an empty string if it spans several. */
  static String siteOf(GroupStatus status) {
    Roster roster = status.roster();
    return roster == null
        ? status.members().getFirst().dataCentre()
        : TopicSite.of(roster.plan().keepers());
  }

  /** Returns whether a keeper orders the topic by publisher, and has no catalogue to ask. */
  boolean keepsWithoutCatalogue(PeerId keeper) {
    Contact contact = contactOf(keeper);
    return contact.manifest != null
        && !contact.manifest.isOrdered()
        && (contact.status == null || !hasCatalogue(contact.status));
  }

  /**
   * Returns the keeper to ask for the conversion of another keeper's topic. If they have no group,
   * that one founds it, so all clients must choose the same.
   */
  PeerId converterOf(PeerId keeper) {
    Manifest manifest = contactOf(keeper).manifest;
    if (manifest == null || manifest.isOrdered()) {
      return keeper;
    }
    return statuses()
        .filter(GroupSurvey::hasCatalogue)
        .map(GroupSurvey::authorOf)
        .filter(manifest::isKeeper)
        .findFirst()
        .or(
            () ->
                statuses()
                    .map(GroupSurvey::authorOf)
                    .filter(manifest::isKeeper)
                    .min(Comparator.naturalOrder()))
        .orElse(keeper);
  }

  static boolean hasCatalogue(GroupStatus status) {
    return status.roster() != null || !status.id().isEmpty();
  }

  boolean knowsNoKeeper() {
    return contacts.isEmpty()
        && config.trust().explainIgnored() == null
        && config.trust().explainDenied() == null;
  }

  /** Returns whether the policy lets any member of a keeper's group keep a topic. */
  boolean mayKeep(PeerId keeper, String topic) {
    Roster roster = contactOf(keeper).roster();
    return (roster == null ? List.of(keeper) : roster.members().keySet())
        .stream().anyMatch(member -> config.trust().mayKeep(member, topic));
  }

  /** Returns whether each possible keeper has answered, or another member of its group has. */
  boolean isComplete() {
    return !seeds.isEmpty()
        && unknown(seeds).isEmpty()
        && unknown(config.trust().undecided()).isEmpty();
  }

  /** Returns whether the survey is complete, and the leader of each group has answered. */
  boolean hasHeardLeaders() {
    return isComplete()
        && groups().stream().allMatch(group -> group.id().isEmpty() || isFromLeader(group));
  }

  private List<PeerId> unknown(List<PeerId> keepers) {
    List<Roster> rosters =
        contacts.values().stream()
            .filter(Contact::hasAnswered)
            .map(Contact::roster)
            .filter(Objects::nonNull)
            .toList();
    return keepers.stream()
        .filter(seed -> !contacts.containsKey(seed) || !contactOf(seed).hasAnswered())
        .filter(seed -> rosters.stream().noneMatch(roster -> roster.names(seed)))
        .toList();
  }

  /** Returns the best status of each group, and of each keeper that is in none. */
  List<GroupStatus> groups() {
    Map<Bytes, GroupStatus> best = new LinkedHashMap<>();
    statuses().forEach(status -> best.putIfAbsent(keyOf(status), status));
    return best.values().stream()
        .sorted(Comparator.comparing(status -> keyOf(status).hex()))
        .toList();
  }

  /**
   * Returns the reachable members of a keeper's group with the leader first, or else that keeper.
   */
  List<PeerId> membersWith(PeerId keeper, long nowMs) {
    GroupStatus own = contacts.containsKey(keeper) ? contactOf(keeper).status : null;
    Bytes key =
        own != null
            ? keyOf(statuses().filter(own::isSupersededBy).findFirst().orElse(own))
            : statuses()
                .filter(status -> status.roster() != null && status.roster().names(keeper))
                .map(GroupSurvey::keyOf)
                .findFirst()
                .orElse(Bytes.EMPTY);
    List<PeerId> members =
        statuses()
            .filter(status -> keyOf(status).equals(key))
            .map(GroupSurvey::authorOf)
            .filter(member -> isReachable(member, nowMs))
            .toList();
    return members.isEmpty() ? List.of(keeper) : members;
  }

  /** Returns the statuses, beginning with the most authoritative. */
  private Stream<GroupStatus> statuses() {
    return contacts.values().stream()
        .map(contact -> contact.status)
        .filter(Objects::nonNull)
        .sorted(
            Comparator.<GroupStatus>comparingLong(
                    status -> status.leader() == null ? -1 : status.leader().term())
                .thenComparing(GroupSurvey::isFromLeader)
                .thenComparingLong(
                    status -> status.roster() == null ? -1 : status.roster().version())
                .reversed());
  }

  private static boolean isFromLeader(GroupStatus status) {
    return status.leader() != null && status.leader().peer().equals(authorOf(status));
  }

  private static Bytes keyOf(GroupStatus status) {
    return status.id().isEmpty() ? authorOf(status).bytes() : status.id();
  }

  private boolean isReachable(PeerId keeper, long nowMs) {
    return contactOf(keeper).heardMs >= nowMs - SILENCE_MS;
  }

  /** Returns why no catalogue has been found, for an error message. */
  String explain() {
    if (!unknown(seeds).isEmpty()) {
      return explainSilence(unknown(seeds));
    }
    return Optional.ofNullable(config.trust().explainIgnored())
        .or(
            () ->
                statuses().map(GroupSurvey::troubleOf).filter(text -> !text.isEmpty()).findFirst())
        .or(() -> Optional.ofNullable(config.trust().explainDenied()))
        .orElse(
            "no keeper with a catalogue is known; start one with kaiku.durable.catalogue.enabled ="
                + " on");
  }

  private static String troubleOf(GroupStatus status) {
    String problem = status.members().getFirst().problem();
    return problem.isEmpty()
        ? status.progress()
        : "the keeper " + authorOf(status) + " cannot work: " + problem;
  }

  String explainSilence(Collection<PeerId> keepers) {
    return keepers.stream()
        .map(
            keeper ->
                "the keeper "
                    + keeper
                    + (contacts.containsKey(keeper)
                            && contactOf(keeper).hasAnswered()
                            && contactOf(keeper).status == null
                        ? " runs a release without a catalogue, and must be upgraded"
                        : " does not respond"))
        .collect(Collectors.joining("; "));
  }

  private Contact contactOf(PeerId keeper) {
    return Objects.requireNonNull(contacts.get(keeper));
  }
}
