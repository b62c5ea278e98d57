package io.kaiku.streams.internal.spi;

import io.kaiku.durable.actor.CatalogueClient;
import io.kaiku.durable.actor.DurableFailure;
import io.kaiku.durable.core.rpc.GroupPlan;
import io.kaiku.durable.core.rpc.GroupStatus;
import io.kaiku.durable.core.rpc.Leadership;
import io.kaiku.durable.core.rpc.Roster;
import io.kaiku.kernel.error.Causes;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.node.protocol.SwarmException;
import io.kaiku.streams.DurableException;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.Peer;
import io.kaiku.streams.internal.flow.Blocking;
import io.kaiku.streams.internal.spi.GroupReport.Role;
import io.kaiku.swarm.dial.DialFailure;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.SequencedMap;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.function.UnaryOperator;

/**
 * Inspects and changes keeper groups, converts their topics, and repairs their sites. All methods
 * block. A change returns once the keepers have accepted it, and they complete it by themselves.
 *
 * <p>Keepers are written as {@link NamedKeeper} describes. The parameter {@code via} names any
 * member of the group, and may be empty if this peer is one or the network has only one group.
 * Failures are {@link DurableException}s, and malformed input causes an {@link
 * IllegalArgumentException}.
 */
public final class KeeperGroups {
  private final Peer peer;
  private final CatalogueClient catalogue;
  private final boolean hasKafkaTopics;

  public KeeperGroups(Peer peer) {
    this.peer = peer;
    this.catalogue = peer.runtime().durableModule().catalogue();
    this.hasKafkaTopics = !peer.runtime().durableModule().externalTopics().isEmpty();
  }

  /** Returns whether the catalogue has topics that need no keeper. */
  public boolean hasKafkaTopics() {
    return hasKafkaTopics;
  }

  /** Returns whether this peer's settings put a topic on Kafka. */
  public boolean isOnKafka(String topic) {
    return peer.runtime().durableModule().isExternal(topic);
  }

  /** Returns whether a keeper of a catalogue is known, without waiting for one. */
  public boolean isAnyKnown() {
    return catalogue.knowsCatalogue();
  }

  /** Returns whether a known keeper can have topics that were created at run time. */
  public boolean mayHaveUnannouncedTopics() {
    return catalogue.knowsUnannouncedTopics();
  }

  /** Returns whether this peer's settings name a topic. */
  public boolean isConfigured(String topic) {
    return peer.runtime().durableModule().configuredTopics().anyMatch(topic::equals);
  }

  /** Returns the ordered topics that this peer keeps or has heard of, without asking a keeper. */
  public List<String> knownTopics() {
    return peer.runtime().durableModule().knownTopics().names().toList();
  }

  /** Returns the view of one keeper, or for an empty string all groups of the network. */
  public List<GroupReport> status(String via) {
    return via.isEmpty()
        ? join(catalogue.groups()).stream().map(GroupReport::of).toList()
        : List.of(GroupReport.of(statusOf(NamedKeeper.parse(via))));
  }

  /**
   * Founds a group unless it exists. All its keepers must respond, because an unreachable keeper
   * may belong to an existing group, which the others have forgotten if their data was erased.
   *
   * @param names the keepers; if it is empty, those in this peer's settings
   */
  public GroupReport found(List<String> names, String preferredDataCentre) {
    SequencedMap<PeerId, String> keepers = new TreeMap<>();
    List<GroupStatus> views = new ArrayList<>();
    for (NamedKeeper keeper :
        NamedKeeper.parseAll(names.isEmpty() ? listedKeepers() : names, this::lookUp)) {
      GroupStatus view = statusOf(keeper);
      views.add(view);
      keepers.put(keeper.id(), keeper.dataCentreOr(view.members().getFirst().dataCentre()));
    }
    var plan = new GroupPlan(keepers, preferredDataCentre);
    for (GroupStatus member : inRole(Role.MEMBER, views)) {
      if (member.roster() != null) {
        return existing(member, plan);
      }
    }
    List<GroupStatus> lone = inRole(Role.LONE, views);
    if (lone.size() > 1) {
      throw cannotJoin(lone.getLast());
    }
    // Concurrent calls choose the same founder, and so cannot found two groups.
    return foundAt(
        lone.isEmpty() ? keepers.firstEntry().getKey() : reporterOf(lone.getFirst()), plan);
  }

  private List<String> listedKeepers() {
    return catalogue.listedKeepers().entrySet().stream()
        .map(keeper -> keeper.getValue() + "=" + keeper.getKey())
        .toList();
  }

  private static GroupReport existing(GroupStatus member, GroupPlan wanted) {
    GroupPlan plan = planOf(member);
    String place = wanted.preferredDataCentre();
    if (!plan.keepers().equals(wanted.keepers())
        || !(place.isEmpty() || place.equals(plan.preferredDataCentre()))) {
      throw refused(
          "the keeper "
              + reporterOf(member)
              + " is already a member of a group that differs from this one",
          "change that with kaiku group add, replace, remove or prefer");
    }
    return GroupReport.of(member);
  }

  private GroupReport foundAt(PeerId founder, GroupPlan plan) {
    var unused = begin(progress -> catalogue.found(founder, plan, progress));
    return GroupReport.of(join(catalogue.status(founder)));
  }

  /** Adds running keepers. A lone keeper founds a group with them. */
  public GroupReport add(String via, List<String> names) {
    List<NamedKeeper> added = NamedKeeper.parseAll(names, this::lookUp);
    GroupStatus group = select(via, added);
    Map<PeerId, String> places = admit(added, group);
    return change(group, plan -> withKeepers(plan, List.of(), places));
  }

  /** Adds a running keeper, and then removes another one, which may be dead. */
  public GroupReport replace(String via, String oldName, String newName) {
    PeerId old = NamedKeeper.parse(oldName).id();
    NamedKeeper successor = NamedKeeper.parse(newName, this::lookUp);
    if (old.equals(successor.id())) {
      throw new IllegalArgumentException(
          "a keeper that still has its key needs no replacement; start it with an empty data"
              + " directory, and it rejoins by itself");
    }
    GroupStatus group = select(via, List.of(successor));
    Map<PeerId, String> planned = planOf(group).keepers();
    if (!planned.containsKey(successor.id())) {
      requireMember(old, group);
    } else if (planned.containsKey(old)) {
      throw refused("both keepers are already members", "remove one with kaiku group remove");
    }
    Map<PeerId, String> places = admit(List.of(successor), group);
    return change(group, plan -> withKeepers(plan, List.of(old), places));
  }

  /** Removes keepers, which may be dead or still joining. */
  public GroupReport remove(String via, List<String> names) {
    List<PeerId> removed = NamedKeeper.parseAll(names).stream().map(NamedKeeper::id).toList();
    GroupStatus group = select(via, List.of());
    removed.forEach(keeper -> requireMember(keeper, group));
    return change(group, plan -> withKeepers(plan, removed, Map.of()));
  }

  /** Sets the data centre of the leader. An empty string allows any. */
  public GroupReport prefer(String via, String dataCentre) {
    GroupStatus group = select(via, List.of());
    if (GroupReport.roleOf(group) == Role.LONE) {
      throw refused("a lone keeper is always the leader", "add keepers with kaiku group add first");
    }
    return change(group, plan -> new GroupPlan(plan.keepers(), dataCentre));
  }

  /**
   * Begins to convert a topic to an ordered one, and returns what the conversion waits for, or an
   * empty string once it is done.
   */
  public String convert(String topic, boolean isForced) {
    return begin(progress -> catalogue.convert(topic, isForced, progress));
  }

  /**
   * Sets the sites of a topic, even if a site that leaves is silent or has events that the others
   * lack.
   */
  public void forceSites(String topic, List<String> sites) {
    var unused =
        join(
            catalogue.change(
                topic, entry -> entry.with(entry.site().with(sites)), true, text -> {}));
  }

  /** Creates a replicated topic in those of its sites that lack it, and waits until they work. */
  public void completeSites(String topic) {
    var unused = join(catalogue.completeSites(topic));
  }

  /** Lets a new or restored site take events without waiting for the other sites. */
  public void resume(String topic, String site) {
    var unused = join(catalogue.resume(topic, site));
  }

  /** Deletes one site's copy of a replicated topic, and returns whether it had one. */
  public boolean deleteInSite(String topic, String site) {
    return join(catalogue.deleteInSite(topic, site));
  }

  private GroupReport change(GroupStatus group, UnaryOperator<GroupPlan> edit) {
    GroupPlan wanted = edit.apply(planOf(group));
    if (GroupReport.roleOf(group) == Role.LONE) {
      if (wanted.keepers().size() == 1) {
        throw refused(
            "that would leave the keeper " + reporterOf(group) + " without a group to join",
            "add other keepers with kaiku group add");
      }
      return foundAt(reporterOf(group), wanted);
    }
    var unused = begin(progress -> catalogue.changePlan(reporterOf(group), edit, progress));
    // A follower may not have applied the change yet.
    GroupStatus view = join(catalogue.status(reporterOf(group)));
    Leadership leader = view.leader();
    return GroupReport.of(leader == null ? view : join(catalogue.status(leader.peer())));
  }

  private static GroupPlan withKeepers(
      GroupPlan plan, List<PeerId> removed, Map<PeerId, String> added) {
    SequencedMap<PeerId, String> keepers = new TreeMap<>(plan.keepers());
    removed.forEach(keepers::remove);
    keepers.putAll(added);
    String place = plan.preferredDataCentre();
    if (!keepers.isEmpty() && !place.isEmpty() && !keepers.containsValue(place)) {
      throw refused(
          "no keeper would be left in the preferred data centre " + place,
          "choose another with kaiku group prefer first");
    }
    return new GroupPlan(keepers, place);
  }

  /** Checks that keepers can join a group, and returns their data centres. */
  private Map<PeerId, String> admit(List<NamedKeeper> keepers, GroupStatus group) {
    Map<PeerId, String> places = new TreeMap<>();
    for (NamedKeeper keeper : keepers) {
      String place = planOf(group).keepers().get(keeper.id());
      if (place == null) {
        GroupStatus view = statusOf(keeper);
        Role role = GroupReport.roleOf(view);
        if (role == Role.LONE || (role == Role.MEMBER && !view.id().equals(group.id()))) {
          throw cannotJoin(view);
        }
        place = view.members().getFirst().dataCentre();
      }
      places.put(keeper.id(), keeper.dataCentreOr(place));
    }
    return places;
  }

  /** Returns the group or the lone keeper that a change is meant for. */
  private GroupStatus select(String via, List<NamedKeeper> newcomers) {
    List<GroupStatus> known =
        via.isEmpty() ? join(catalogue.groups()) : List.of(statusOf(NamedKeeper.parse(via)));
    List<GroupStatus> groups = known.stream().filter(group -> group.roster() != null).toList();
    groups = narrow(groups, group -> known.stream().noneMatch(group::isSupersededBy));
    groups =
        narrow(
            groups,
            group ->
                !group.id().isEmpty()
                    || newcomers.stream()
                        .noneMatch(keeper -> keeper.id().equals(reporterOf(group))));
    groups = narrow(groups, group -> rosterOf(group).names(peer.id()));
    if (groups.isEmpty()) {
      throw refused(
          "no keeper group or lone keeper responds",
          "start the keepers with kaiku node --keeper, and if they are all new, run kaiku group"
              + " found");
    }
    if (groups.size() > 1) {
      throw refused(
          "the network has several groups or lone keepers",
          "choose one with --via and one of "
              + groups.stream().map(KeeperGroups::reporterOf).toList());
    }
    return groups.getFirst();
  }

  /** Returns the candidates that meet a condition, or all if none does. */
  private static <T> List<T> narrow(List<T> all, Predicate<T> condition) {
    return all.stream().anyMatch(condition) ? all.stream().filter(condition).toList() : all;
  }

  /**
   * Returns the peer at an address, or the only keeper in a data centre. One that waits for a group
   * comes first.
   */
  private PeerId lookUp(String name) {
    if (name.contains(":") || name.startsWith("/")) {
      return peerAt(name);
    }
    // Without a policy, any peer can claim to be the keeper of a data centre.
    boolean hasPolicy = peer.runtime().trust().isPresent();
    List<GroupReport.Member> there =
        narrow(
            status("").stream()
                .flatMap(group -> group.members().stream())
                .filter(member -> member.dataCentre().equals(name))
                .filter(member -> hasPolicy || catalogue.listedKeepers().containsKey(member.id()))
                .toList(),
            member -> member.state() == GroupReport.State.WAITING);
    List<PeerId> keepers = there.stream().map(GroupReport.Member::id).distinct().toList();
    if (keepers.size() != 1 || name.isEmpty()) {
      throw new IllegalArgumentException(
          "'"
              + name
              + (keepers.size() > 1 ? "' has the keepers " + keepers : "' names no keeper")
              + "; give HOST:PORT or the PeerId that it prints at its start; with certificates or a"
              + " manifest, the data centre of one running keeper works too");
    }
    return keepers.getFirst();
  }

  private PeerId peerAt(String address) {
    try {
      return Blocking.join(peer.connect(address));
    } catch (KaikuException.Unreachable e) {
      if (e.getCause() instanceof SwarmException.DialFailed failed
          && failed.failure().kind() == DialFailure.Kind.SELF) {
        return peer.id();
      }
      throw e;
    }
  }

  private GroupStatus statusOf(NamedKeeper keeper) {
    String address = keeper.address();
    if (address != null && !keeper.id().equals(peer.id())) {
      var unused = Blocking.join(peer.connect(address));
    }
    try {
      return join(catalogue.status(keeper.id()));
    } catch (DurableException.Refused refusal) {
      throw refusal;
    } catch (DurableException e) {
      throw Causes.attach(
          new DurableException(
              "the keeper " + keeper.id() + " does not respond (" + e.reason() + ")",
              "start it with kaiku node --keeper in this network, or give its address in place of"
                  + " its PeerId"),
          e);
    }
  }

  private static void requireMember(PeerId keeper, GroupStatus group) {
    if (!rosterOf(group).names(keeper)) {
      throw refused(
          "the keeper " + keeper + " is not a member of the group",
          "kaiku group status lists the members");
    }
  }

  private static DurableException cannotJoin(GroupStatus view) {
    return refused(
        "the keeper "
            + reporterOf(view)
            + " cannot join, because it "
            + (view.id().isEmpty() ? "runs alone" : "is a member of another group"),
        "start it with an empty store, and with --await-group or all keepers of the group in"
            + " kaiku.durable.topic.keepers");
  }

  private static List<GroupStatus> inRole(Role role, List<GroupStatus> views) {
    return views.stream().filter(view -> GroupReport.roleOf(view) == role).toList();
  }

  private static PeerId reporterOf(GroupStatus view) {
    return view.members().getFirst().peer();
  }

  private static Roster rosterOf(GroupStatus group) {
    return Objects.requireNonNull(group.roster());
  }

  private static GroupPlan planOf(GroupStatus group) {
    return rosterOf(group).plan();
  }

  /** Returns the first progress of an operation, or an empty string if it ends without any. */
  private static String begin(Function<Consumer<String>, CompletableFuture<?>> operation) {
    var progress = new CompletableFuture<String>();
    CompletableFuture<?> whole = operation.apply(progress::complete);
    try {
      return join(whole.thenApply(done -> "").applyToEither(progress, text -> text));
    } finally {
      whole.cancel(false);
    }
  }

  private static DurableException refused(String problem, String remedy) {
    return new DurableException.Refused(problem, remedy, false);
  }

  private static <T> T join(CompletableFuture<T> future) {
    try {
      return future.join();
    } catch (CompletionException e) {
      throw switch (e.getCause()) {
        case DurableFailure failure -> translate(failure);
        case RuntimeException other -> other;
        case null, default -> e;
      };
    }
  }

  private static DurableException translate(DurableFailure failure) {
    String problem = String.valueOf(failure.getMessage());
    if (failure.isDenied()) {
      return new DurableException.Refused(
          problem,
          "a keeper that runs with --keeper is a manager, so its admin server can do it",
          true);
    }
    return failure.isRefused() || failure.kind() == DurableFailure.Kind.NOT_FOUND
        ? refused(problem, "nothing has changed")
        : new DurableException(problem, "check kaiku group status, and repeat the request");
  }
}
