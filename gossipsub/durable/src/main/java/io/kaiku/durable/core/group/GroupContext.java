package io.kaiku.durable.core.group;

import io.kaiku.durable.core.keeper.GroupView;
import io.kaiku.durable.core.keeper.KeeperEvent;
import io.kaiku.durable.core.keeper.KeeperHost;
import io.kaiku.durable.core.keeper.KeeperTimer;
import io.kaiku.durable.core.keeper.OrderedTopics;
import io.kaiku.durable.core.keeper.StoredCatalogue;
import io.kaiku.durable.core.keeper.TaggedEvent;
import io.kaiku.durable.core.order.Sequencer;
import io.kaiku.durable.core.order.TopicTables;
import io.kaiku.durable.core.rpc.DurableMessage;
import io.kaiku.durable.core.rpc.DurableMessage.Forwarded;
import io.kaiku.durable.core.rpc.Envelope;
import io.kaiku.durable.core.rpc.GroupPlan;
import io.kaiku.durable.core.rpc.GroupStatus;
import io.kaiku.durable.core.rpc.Leadership;
import io.kaiku.durable.core.rpc.Limit;
import io.kaiku.durable.core.rpc.Mark;
import io.kaiku.durable.core.rpc.Pulse;
import io.kaiku.durable.core.rpc.Refusal;
import io.kaiku.durable.core.rpc.Roster;
import io.kaiku.durable.core.rpc.TopicEntry;
import io.kaiku.durable.core.rpc.TopicSpec;
import io.kaiku.durable.core.sites.SiteMonitor;
import io.kaiku.durable.core.store.EventStore;
import io.kaiku.durable.proto.Wire;
import io.kaiku.kernel.access.Denial;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.Outbox;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/** What the parts of a {@link KeeperPeer} share. */
final class GroupContext implements GroupView {
  /** How long a keeper counts as present after its last pulse. */
  private static final long SILENCE_MS = 3_000;

  private static final long REPEAT_MS = 600_000;

  final CatalogueConfig config;
  final PeerId self;
  final EventStore store;
  final Bytes storeId;
  final RandomGenerator random;
  final SystemTopic system;
  final Sluggishness pace;
  final StoredMembership membership;
  final KeeperHost host;
  final OrderedTopics topics;
  final StoredCatalogue catalogue;
  final Outbox<Envelope, KeeperTimer, TaggedEvent> out = new Outbox<>();
  final Map<PeerId, Contact> contacts = new TreeMap<>();
  final Checkpoints checkpoints = new Checkpoints(this);
  final SharedLimits limits = new SharedLimits(this);
  final GroupClock clock = new GroupClock(this);
  final MemberHealth health = new MemberHealth(this);

  final KeeperAsSite site = new KeeperAsSite(this);
  final SiteMonitor sites = site.sites;

  Runnable progressListener = () -> {};
  long nowMs;
  long clockMs;

  private final Map<String, Long> warnedMs = new HashMap<>();
  private KeeperRole role = new KeeperRole.Waiting();

  /** The last pulse of another keeper, and the topics that it has said have publisher order. */
  record Contact(Pulse pulse, long heardMs, List<String> byPublisher) {}

  /** Opens all topics of a store. */
  GroupContext(CatalogueConfig config, EventStore store, RandomGenerator random, long nowMs) {
    this.config = config;
    this.self = config.self();
    this.store = store;
    this.storeId = store.id();
    this.random = random;
    this.nowMs = nowMs;
    this.pace = new Sluggishness(nowMs);
    this.clockMs = config.clock().applyAsLong(nowMs);
    this.system = new SystemTopic(store);
    this.membership = system.membership;

    Map<String, TopicEntry> stored =
        StoredCatalogue.read(store, system.readEntries(), membership.deleted, membership.recreated);
    stored
        .values()
        .forEach(entry -> membership.revision = Math.max(membership.revision, entry.version()));
    this.host = new KeeperHost(store, random, nowMs, out);
    this.topics = new OrderedTopics(host, this, config.topicConfigs());
    SealedTopics.openStored(this, stored);
    GroupPlan alone = GroupPlan.of(self, config.dataCentre());
    this.catalogue =
        new StoredCatalogue(
            topics,
            stored,
            Objects.requireNonNullElse(
                membership.roster, new Roster(0, alone.keepers(), alone, true)));
  }

  void beginStep(long stepMs) {
    nowMs = stepMs;
    clockMs = config.clock().applyAsLong(stepMs);
    host.beginStep(stepMs);
  }

  KeeperRole role() {
    return role;
  }

  /** Begins to order topics alone. The tables must be installed next. */
  void becomeLone(long doubtUntilMs) {
    role = new KeeperRole.Lone(self, doubtUntilMs);
  }

  void becomeOffline() {
    role = new KeeperRole.Offline();
  }

  /** Opens the log of the group that the membership names. */
  void becomeMember() {
    GroupLog.Factory logs = config.logs();
    if (logs == null) {
      throw new IllegalArgumentException(
          "this keeper is a member of a keeper group, but " + config.whyNoLogs());
    }
    role =
        new KeeperRole.Member(
            logs.open(membership.group, membership.isFounding, membership.mark.index()));
    checkpoints.reset();
  }

  /** Ends the service of the ordered topics, and leaves the log. The first cause counts. */
  void stop(String cause) {
    KeeperRole before = role;
    if (!isStopped()) {
      role = new KeeperRole.Stopped(cause, before);
      topics.halt(Refusal.STORE_FAILED);
    }
    if (before instanceof KeeperRole.Member member) {
      member.log.close();
    }
  }

  boolean isStopped() {
    return role instanceof KeeperRole.Stopped;
  }

  /** Returns whether it is a lone keeper, or has stopped as one. */
  boolean isLone() {
    return lastActiveRole() instanceof KeeperRole.Lone;
  }

  boolean isInDoubt() {
    return lastActiveRole() instanceof KeeperRole.Lone lone && lone.isInDoubt(nowMs);
  }

  private KeeperRole lastActiveRole() {
    return role instanceof KeeperRole.Stopped stopped ? stopped.before() : role;
  }

  @Nullable Sequencer sequencer() {
    return role.sequencer();
  }

  long storedRevision() {
    return role.storedRevision();
  }

  List<GroupLog.Voter> voters() {
    return role.voters();
  }

  @Override
  public @Nullable Leadership leader() {
    return role.leader();
  }

  boolean leads() {
    Leadership leader = leader();
    return leader != null && leader.peer().equals(self);
  }

  /** Returns the leader if it is another keeper, and otherwise null. */
  @Nullable PeerId remoteLeader() {
    Leadership leader = leader();
    return leader == null || leads() ? null : leader.peer();
  }

  /** Returns the sequencer if this keeper leads and has tables, and otherwise null. */
  @Nullable Sequencer leading() {
    return leads() ? sequencer() : null;
  }

  /** Returns the latest roster that this keeper knows. */
  @Nullable Roster roster() {
    Sequencer sequencer = sequencer();
    return sequencer != null && sequencer.revision() >= membership.revision
        ? sequencer.roster()
        : membership.roster;
  }

  /** Returns the last entry that this keeper has ever applied. */
  Mark mark() {
    Sequencer sequencer = sequencer();
    return sequencer != null && sequencer.mark().index() > membership.mark.index()
        ? sequencer.mark()
        : membership.mark;
  }

  /** Returns whether a peer is another keeper of its group, or is to become one. */
  boolean isFellow(PeerId peer) {
    Roster roster = roster();
    return !peer.equals(self)
        && ((roster != null && roster.names(peer))
            || voters().stream().anyMatch(voter -> voter.peer().equals(peer)));
  }

  @Override
  public boolean isPlanned(PeerId keeper) {
    Roster roster = roster();
    return roster != null && roster.plan().keepers().containsKey(keeper);
  }

  /** Returns the pulse of a keeper that is present, or null. */
  @Nullable Pulse pulseOf(PeerId keeper) {
    Contact contact = contacts.get(keeper);
    return contact != null && nowMs - contact.heardMs <= SILENCE_MS ? contact.pulse : null;
  }

  /** Returns the status of a member that is present, or null. */
  GroupStatus.@Nullable Member statusOf(PeerId keeper) {
    if (keeper.equals(self)) {
      return status();
    }
    return hears(keeper) ? Objects.requireNonNull(pulseOf(keeper)).status() : null;
  }

  GroupStatus.Member status() {
    return new GroupStatus.Member(
        self, config.dataCentre(), mark(), storedRevision(), topics.lagging(), problem());
  }

  /** Returns why the policy does not let all of some keepers keep some topics, or null. */
  @Nullable String objectionTo(Collection<PeerId> keepers, Collection<String> names) {
    for (PeerId keeper : keepers) {
      for (String name : names.isEmpty() ? List.of("") : names) {
        Denial denial = config.policy().denialOf(keeper, name);
        if (denial != null) {
          return "the keeper "
              + keeper
              + " needs the right for every topic of its catalogue, but "
              + denial.text();
        }
      }
    }
    return null;
  }

  /** Returns why this keeper cannot do its work, or an empty string. */
  String problem() {
    String fault = fault();
    Denial denial = fault.isEmpty() ? config.policy().denialOf(self) : null;
    return denial == null ? fault : denial.text();
  }

  /** Returns whether the only problem of a member is a right that this keeper lacks too. */
  boolean lacksOnlySameRight(GroupStatus.Member member) {
    Denial own = config.policy().denialOf(self);
    Denial same =
        own == null ? null : config.policy().denialOf(member.peer(), own.permission().target());
    return same != null && same.text().equals(member.problem());
  }

  /** Returns a {@link #problem} other than a missing right, or an empty string. */
  String fault() {
    return switch (role) {
      case KeeperRole.Stopped stopped -> stopped.cause();
      case KeeperRole.Waiting waiting -> config.logs() == null ? config.whyNoLogs() : "";
      case KeeperRole.Lone lone when lone.isInDoubt(nowMs) -> lone.explainDoubt();
      case KeeperRole.Member member when member.isRemoved -> "it has been removed from its group";
      case KeeperRole.Member member
          when member.leader == null
              && membership.mark.index() > 0
              && member.log.condition() == GroupLog.Condition.BLANK ->
          MemberHealth.NO_VOTE;
      case KeeperRole.Applying any when topics.unwrittenBytes() > 0 -> Refusal.DISK_FULL.text();
      case KeeperRole.Member member when pace.isSluggish() && member.log.failure().isEmpty() ->
          "it is very slow; check its disk, its database and its processor";
      case KeeperRole.Member member ->
          member.log.failure().orElse(member.isLowOnSpace() ? MemberHealth.LOW_ON_SPACE : "");
      case KeeperRole.Applying working -> "";
    };
  }

  @Override
  public @Nullable Refusal refusal() {
    if (!(role instanceof KeeperRole.Member member)) {
      return null;
    }
    if (member.log.failure().isPresent()) {
      return member.log.isFull() ? Refusal.DISK_FULL : Refusal.STORE_FAILED;
    }
    if (member.isLowOnSpace()) {
      return Refusal.DISK_FULL;
    }
    return leads() && health.dependsOnFullDisk() ? Refusal.LOG_LIMIT : null;
  }

  @Override
  public boolean hears(PeerId keeper) {
    return isPresent(keeper) && Objects.requireNonNull(pulseOf(keeper)).replica() != 0;
  }

  /** Returns whether another member has recently sent a pulse, even if its log has failed. */
  boolean isPresent(PeerId keeper) {
    Pulse pulse = pulseOf(keeper);
    return pulse != null && membership.isMember() && pulse.group().equals(membership.group);
  }

  @Override
  public long agreedClockMs() {
    return clock.agreedMs();
  }

  @Override
  public long medianClockMs() {
    return clock.medianMs();
  }

  @Override
  public long logTimeMs() {
    Sequencer sequencer = sequencer();
    return sequencer == null ? 0 : sequencer.timeMs();
  }

  @Override
  public @Nullable TopicTables tablesOf(String topic) {
    Sequencer sequencer = sequencer();
    return sequencer == null ? null : sequencer.tablesOf(topic);
  }

  @Override
  public long deletableBeforeMs(long horizonMs) {
    // Until the ends of the streams are known, a deletion could not record what has expired.
    // A log without space cannot tell them, but the horizon then comes from keepers that know them.
    return storedRevision() == 0
            && !(role instanceof KeeperRole.Member member && member.log.isFull())
        ? 0
        : checkpoints.deletableBeforeMs(horizonMs);
  }

  @Override
  public TopicSpec.Options optionsOf(String topic) {
    TopicEntry entry = catalogue.entries().get(topic);
    // Offsets differ between sites, and so a purge would.
    return entry == null || entry.site().isReplicated()
        ? TopicSpec.Options.NONE
        : entry.spec().options();
  }

  @Override
  public List<Limit.Usage> usageOf(String topic) {
    return limits.usageOf(topic);
  }

  @Override
  public List<Wire.SiteReport> sitesOf(String topic) {
    return sites.reportsOf(topic);
  }

  @Override
  public void onProgress() {
    progressListener.run();
    if (role instanceof KeeperRole.Member member) {
      member.log.keepAlive();
    }
  }

  @Override
  public void onDiverged(String evidence) {
    if (membership.divergence.isEmpty()) {
      membership.divergence =
          "it has stopped serving its ordered topics, because "
              + evidence
              + ". It may have the only copy of acknowledged events. To read them, recover a copy"
              + " of its data directory with kaiku group force, away from the network. Then start"
              + " it with an empty store";
      stop(membership.divergence);
      emit(Envelope.GROUP, new KeeperEvent.Loss(membership.divergence));
      system.saveTwice();
    }
  }

  void onLogRolledBack() {
    onDiverged("it has applied entries that its group's log no longer has");
  }

  /**
   * Sends a message, unless it would pass a client's data to an excluded member. Such a member can
   * count as the leader until the next election, after which the client's retry succeeds.
   */
  void send(PeerId to, String topic, DurableMessage message) {
    if (!(message instanceof Forwarded) || config.policy().denialOf(to) == null) {
      out.send(to, new Envelope(topic, message));
    }
  }

  /**
   * Sends a response to a client, through the keeper that has forwarded its request if there is
   * one.
   */
  void respond(PeerId client, @Nullable PeerId via, String topic, DurableMessage response) {
    send(
        via == null ? client : via,
        topic,
        via == null ? response : new Forwarded(client, response));
  }

  void emit(String topic, KeeperEvent event) {
    out.emit(new TaggedEvent(topic, event));
  }

  /** Emits a warning about a topic, unless it has recently done so. */
  void warn(String topic, String text) {
    warnedMs.values().removeIf(timeMs -> nowMs - timeMs >= REPEAT_MS);
    if (warnedMs.putIfAbsent(topic + text, nowMs) == null) {
      emit(topic, new KeeperEvent.Warning(text));
    }
  }
}
