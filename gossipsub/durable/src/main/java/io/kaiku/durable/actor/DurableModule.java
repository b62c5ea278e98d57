package io.kaiku.durable.actor;

import io.kaiku.durable.actor.ClientRegistry.Destination;
import io.kaiku.durable.core.client.SubscriptionChange;
import io.kaiku.durable.core.consume.CoalescedHeartbeat;
import io.kaiku.durable.core.consume.JoinQueue;
import io.kaiku.durable.core.consume.SubscriptionMember;
import io.kaiku.durable.core.manage.Inspection;
import io.kaiku.durable.core.manage.Intervention;
import io.kaiku.durable.core.rpc.DeadLetterRecord;
import io.kaiku.durable.core.rpc.Definition;
import io.kaiku.durable.core.rpc.Envelope;
import io.kaiku.durable.core.rpc.InterventionState;
import io.kaiku.durable.core.rpc.Mailbox;
import io.kaiku.durable.core.rpc.StartPoint;
import io.kaiku.durable.core.store.StoreException;
import io.kaiku.durable.file.FileSnapshot;
import io.kaiku.gossipsub.actor.GossipsubModule;
import io.kaiku.gossipsub.actor.PubSub;
import io.kaiku.gossipsub.core.TopicAccess;
import io.kaiku.kernel.access.Claim;
import io.kaiku.kernel.access.Denial;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.crypto.Sha256;
import io.kaiku.kernel.error.UnusableFileException;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.node.PeerConfig;
import io.kaiku.node.protocol.Incarnation;
import io.kaiku.node.protocol.ProtocolContext;
import io.kaiku.node.protocol.ProtocolModule;
import io.kaiku.node.swarm.Authorizers;
import java.security.SecureRandom;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.apache.pekko.actor.typed.Behavior;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The durable topics of one peer: its keeper, if it has one, and its clients. They are kept here,
 * so a restarted actor starts them again. Thread-safe.
 */
public final class DurableModule implements ProtocolModule<DurableModule.Command>, TopicBackend {
  static final String PROTOCOL = Envelope.PROTOCOL;

  /** What all keepers announce that may have ordered topics. */
  static final Claim ORDERING_KEEPER =
      new Claim(Claim.Kind.ORDERING_KEEPER, "/kaiku/ordering-keeper", "");

  /** Runs callbacks and handlers, each on a thread of its own. */
  static final Executor CALLBACKS = task -> Thread.ofVirtual().name("kaiku-callback").start(task);

  private static final Logger LOG = LoggerFactory.getLogger(DurableModule.class);

  final String dataCentre;
  final KeeperFinder finder;
  final UsedSites sites;
  final CatalogueMirror mirror;
  final MemberRights memberRights;
  final KnownTopics known = new KnownTopics(this);
  final TableClient tables = new TableClient(this);
  final SuspendedStreams suspended = new SuspendedStreams();
  final WindowBudget budget = new WindowBudget(Runtime.getRuntime().maxMemory());
  final CoalescedHeartbeat heartbeat = new CoalescedHeartbeat(new SecureRandom().nextLong());
  final JoinQueue joins = new JoinQueue();
  final PublisherMetrics publisherMetrics;
  final ClientRegistry clients;

  volatile @Nullable KeeperActor keeper;
  volatile @Nullable GossipsubModule gossipsub;

  private final DurableSettings settings;
  private final PeerId self;
  private final List<String> kept;
  private final TopicLists lists;
  private final KeeperSetup setup;
  private final PublishWindows windows = new PublishWindows();
  private volatile @Nullable ExternalBackend external;

  /** A message to the actor. */
  public sealed interface Command {}

  /** Sends what is queued. */
  record Flush(Runnable flushed) implements Command {}

  /** Reports that a child has ended, which it should do only if it has finished. */
  record ChildEnded(ChildActor<?, ?, ?, ?> child, Runnable respawn) implements Command {}

  /** The roles that other peers announce, as far as the policy allows them. No method blocks. */
  public interface Announcements {
    /** Returns the peers that make a claim and have its permission, with their addresses. */
    Map<PeerId, List<Multiaddr>> providersOf(Claim claim);

    /** Returns those peers, and the ones whose credential may yet show the permission. */
    Map<PeerId, List<Multiaddr>> possibleProvidersOf(Claim claim);

    /** Returns the peers of a data centre that make a claim and have its permission. */
    List<PeerId> providersIn(String dataCentre, Claim claim);

    /** Returns why the remaining peers that make a claim are ignored. */
    List<Denial> denialsOf(Claim claim);

    /** Returns a possible keeper that announces a topic, or has recently done so, or null. */
    @Nullable PeerId lastKeeperOf(String topic);
  }

  /** Creates the module of a peer. */
  public DurableModule(
      DurableSettings settings, PeerId self, String dataCentre, Announcements announcements) {
    this.settings = settings;
    this.self = self;
    this.clients = new ClientRegistry(self);
    this.publisherMetrics = new PublisherMetrics(self);
    this.dataCentre = dataCentre;
    this.sites = new UsedSites(settings.site, dataCentre);
    this.kept = settings.keptBy(self);
    this.lists = new TopicLists(settings, kept);
    this.finder = new KeeperFinder(settings, announcements, kept, lists, self);
    this.mirror = new CatalogueMirror(lists, kept);
    this.memberRights = new MemberRights(self, lists, mirror);
    this.setup = new KeeperSetup(settings, self, dataCentre, lists, memberRights);
  }

  /**
   * Applies the compression settings of live topics to their durable forms. Call it before the
   * start.
   */
  public void compressLike(GossipsubModule gossipsub) {
    this.gossipsub = gossipsub;
  }

  /** Returns what the keepers announce that have a topic in their settings. */
  public static Claim keeperOf(String topic) {
    String origin = DeadLetterRecord.originOf(topic);
    return new Claim(
        Claim.Kind.KEEPER,
        "/kaiku/keeper/" + Sha256.of(Bytes.utf8(origin)).slice(0, 16).hex(),
        origin);
  }

  /** Returns the claim of the catalogues that may have a topic, or any topic if it is empty. */
  public static Claim catalogueOf(String topic) {
    return new Claim(Claim.Kind.CATALOGUE, "/kaiku/catalogue", DeadLetterRecord.originOf(topic));
  }

  /** Returns what this peer must announce. */
  public List<Claim> claims() {
    List<Claim> claims = new ArrayList<>();
    kept.forEach(topic -> claims.add(keeperOf(topic)));
    // Clients must still find the stored topics of a catalogue that has been turned off.
    boolean hasCatalogue = settings.catalogue.enabled() || !kept.containsAll(mirror.names());
    if (hasCatalogue || !kept.isEmpty()) {
      claims.add(ORDERING_KEEPER);
    }
    if (hasCatalogue) {
      claims.add(catalogueOf(""));
    }
    return claims;
  }

  /** Returns where a topic is stored. */
  public TopicBackend backendOf(String topic) {
    return isExternal(topic) ? external() : this;
  }

  /** Returns whether a topic has an external backend. Dead letters are wherever their topic is. */
  public boolean isExternal(String topic) {
    return settings.external.containsKey(DeadLetterRecord.originOf(topic));
  }

  /** Returns the names of those topics, in their natural order. */
  public Set<String> externalTopics() {
    return settings.external.keySet();
  }

  /** Returns the backend of those topics, if there is at least one. */
  public ExternalBackend external() {
    return Objects.requireNonNull(external);
  }

  /** Returns why a topic's live access lists rule out storing it on Kafka, or null. */
  public @Nullable String objectionToLists(String topic) {
    return isExternal(topic) && !lists.of(topic).live().equals(TopicAccess.OPEN)
        ? "the topic has a list of publishers or subscribers, which Kafka cannot enforce for the"
            + " stored events"
        : null;
  }

  public CatalogueClient catalogue() {
    return new CatalogueClient(this, settings);
  }

  public TableClient tables() {
    return tables;
  }

  public KnownTopics knownTopics() {
    return known;
  }

  /** Returns whether this peer keeps a topic by its settings or in its catalogue. */
  public boolean keeps(String topic) {
    return kept.contains(topic) || mirror.manifestOf(topic).isPresent();
  }

  /**
   * Reports each ordered topic that this peer keeps, and from then on each that is created, changed
   * or deleted. There is one observer, which must not block.
   */
  public void observeTopics(Consumer<String> observer) {
    mirror.observe(observer);
  }

  /** Returns the ordered topics that this peer keeps. */
  public Set<String> orderedTopics() {
    return mirror.names();
  }

  /** Returns whether a keeper that this peer would accept announces a topic, or recently has. */
  public boolean isAnnounced(String topic) {
    return finder.isAnnounced(topic);
  }

  /** Returns whether the access lists of a topic let this peer accept an announced keeper. */
  public boolean acceptsKeeper(String topic, PeerId announced) {
    return finder.isListed(topic, announced);
  }

  /** Returns the topics that this peer keeps by its settings, without their dead letters. */
  public List<String> keptTopics() {
    return kept;
  }

  /** Returns the topics that this peer keeps or has settings for. */
  public Stream<String> configuredTopics() {
    return Stream.concat(kept.stream(), settings.topicNames().stream());
  }

  /** Returns whether the settings ask this keeper to forward the live events of a topic. */
  public boolean forwardsLive(String topic) {
    return settings.of(topic).forwardsLive();
  }

  public TopicLists lists() {
    return lists;
  }

  /** Returns whether this peer has topics in its settings, or a catalogue. */
  public boolean isKeeper() {
    return !kept.isEmpty() || settings.catalogue.enabled();
  }

  /** Returns whether a peer is listed as a keeper of a topic, or announces that it is one. */
  public boolean isKeeper(String topic, PeerId peer) {
    return finder.isKeeper(topic, peer)
        || mirror.manifestOf(topic).filter(manifest -> manifest.isKeeper(peer)).isPresent();
  }

  /**
   * Returns why this keeper cannot serve its ordered topics. Waiting for a group or a leader is no
   * such reason.
   */
  public Optional<String> keeperProblem() {
    return Optional.ofNullable(keeper).flatMap(KeeperActor::problem);
  }

  /**
   * Hands the lead of this keeper's group over, before the network stops. The stage never fails.
   */
  public CompletionStage<?> resign() {
    KeeperActor current = keeper;
    return current == null ? CompletableFuture.completedFuture(true) : current.resign();
  }

  /** Returns why the store has failed, if it has. */
  public Optional<String> storeFailure() {
    return Optional.ofNullable(keeper).flatMap(KeeperActor::failure);
  }

  /**
   * Checks the settings against the access lists and for a store, without changing anything.
   *
   * @throws IllegalArgumentException if a setting could have no effect, or a keeper has no store
   */
  public void check() {
    for (BackendProvider.Topic topic : settings.external.values()) {
      String objection = objectionToLists(topic.name());
      if (objection != null) {
        throw new IllegalArgumentException(topic.path() + ".kafka is set, but " + objection);
      }
    }
    if (settings.catalogue.awaitsGroup() && !settings.isKeeper(kept)) {
      throw new IllegalArgumentException(
          "kaiku.durable.catalogue.await-group is on, but this peer is no keeper;"
              + " also set kaiku.durable.catalogue.enabled = on");
    }
    configuredTopics().distinct().forEach(lists::requireEffective);
    if (isKeeper()) {
      settings.store.check();
    }
  }

  /**
   * Opens and recovers the store, if this peer is a keeper. It blocks, and must precede the start
   * of the peer. {@link #close} must follow.
   *
   * @throws IllegalArgumentException if the store or a manifest is unusable
   */
  public void open(PeerConfig node) {
    if (settings.backend != null) {
      external = settings.backend.open(self, dataCentre, windows, publisherMetrics);
    }
    CatalogueSettings catalogue = settings.catalogue;
    if (!catalogue.enabled()
        && !kept.isEmpty()
        && (catalogue.rule() != CatalogueSettings.Rule.AUTO || !catalogue.prefixes().isEmpty())) {
      LOG.warn(
          "no peer may manage this keeper, because kaiku.durable.catalogue.enabled is off; a"
              + " manager may only convert its topics");
    }
    if (!isKeeper()) {
      settings
          .store
          .directory()
          .filter(FileSnapshot::isStore)
          .ifPresent(
              store ->
                  LOG.warn(
                      "the event store in {} is not in use, because this peer keeps no topic; name"
                          + " its topics with --keep or kaiku.durable.keep, or set"
                          + " kaiku.durable.catalogue.enabled = on",
                      store));
      return;
    }
    // The access lists of a topic that is not kept apply once a manager creates it.
    for (String path : catalogue.enabled() ? List.<String>of() : settings.unusedBy(kept)) {
      LOG.warn(
          "{} configures a topic that this keeper does not keep; correct its name, or add it to"
              + " --keep or kaiku.durable.keep",
          path);
    }
    try {
      var managers = new Managers(settings, lists, mirror, memberRights, node);
      var actor = new KeeperActor(setup, managers, mirror, finder);
      lists.setAdministrators(actor::isAdministrator);
      keeper = actor;
    } catch (StoreException e) {
      throw new UnusableFileException(
          "kaiku.durable", "this peer cannot keep its topics", String.valueOf(e.getMessage()), e);
    }
  }

  /** Returns this peer's publisher of a topic. In a postbox, it writes to this peer. */
  @Override
  public TopicPublisher publisher(String topic, PubSub pubSub) {
    return publisher(topic, self, pubSub);
  }

  /** Returns this peer's publisher for a recipient in a postbox. */
  public TopicPublisher publisher(String topic, PeerId recipient, PubSub pubSub) {
    return publisher(new Destination(topic, Mailbox.of(recipient)), pubSub);
  }

  TopicPublisher publisher(Destination destination, PubSub pubSub) {
    TopicPublisher running = clients.publishers.get(destination);
    return running != null
        ? running
        : clients.addPublisher(
            destination,
            () ->
                new TopicPublisher(
                    this, destination, windows.of(destination.topic(), pubSub.settings()), pubSub));
  }

  @Override
  public MemberHost join(
      String topic,
      SubscriptionMember.Options options,
      MemberHost.Application application,
      MemberHost.Environment environment) {
    var host = new MemberHost(this, topic, options.name(), application, environment);
    return clients.start(new SubscriptionClient(this, options, host)).host;
  }

  @Override
  public TopicReplay replay(String topic, StartPoint start, boolean follows) {
    return clients.start(new TopicReplay(this, topic, start, follows));
  }

  /**
   * Makes this peer's members of a subscription at keepers store what they have finished. The
   * future stays incomplete if one of them ends first, so the caller must limit its wait.
   */
  public CompletableFuture<Void> commit(String topic, String subscription) {
    return CompletableFuture.allOf(
        clients
            .membersOf(topic, subscription)
            .map(SubscriptionClient::commit)
            .toArray(CompletableFuture<?>[]::new));
  }

  /** Sends {@link SubscriptionMember.Pause} to this peer's members of a subscription at keepers. */
  public void pause(String topic, String subscription, boolean isPaused) {
    clients.membersOf(topic, subscription).forEach(member -> member.pause(isPaused));
  }

  /** Returns the outlook of this peer's member of a subscription at keepers. */
  public SubscriptionMember.Outlook outlookOf(String topic, String subscription) {
    return clients
        .membersOf(topic, subscription)
        .findAny()
        .map(member -> member.outlook.get())
        .orElse(SubscriptionMember.Outlook.UNKNOWN);
  }

  @Override
  public CompletionStage<Definition> change(String topic, SubscriptionChange.Request request) {
    return run(topic, SubscriptionChange::new, request);
  }

  @Override
  public CompletionStage<List<InterventionState>> intervene(
      String topic, Intervention.Request request) {
    return run(topic, (config, random) -> new Intervention(config), request);
  }

  @Override
  public CompletionStage<Inspection.Reports> inspect(String topic, Inspection.Request request) {
    return run(topic, (config, random) -> new Inspection(config), request);
  }

  private <C, R> CompletionStage<R> run(
      String topic, TopicRequest.Factory<C, R> factory, C request) {
    return clients
        .start(new TopicRequest<>(this, topic, "request", factory, request))
        .result
        .copy();
  }

  /**
   * Lets all members finish their handlers and commit.
   *
   * @param caller a thread whose member is not waited for, or null
   * @return a stage that never fails
   */
  public CompletableFuture<Void> stopMembers(@Nullable Thread caller) {
    List<CompletableFuture<?>> awaited = new ArrayList<>();
    for (MemberHost member : members()) {
      member.stop();
      if (caller == null || !member.runsOn(caller)) {
        awaited.add(member.ended().handle((done, failure) -> true).toCompletableFuture());
      }
    }
    return CompletableFuture.allOf(awaited.toArray(CompletableFuture[]::new));
  }

  /** Ends the members that have not finished, except the one that runs on the calling thread. */
  public void abortMembers() {
    members().stream()
        .filter(member -> !member.runsOn(Thread.currentThread()))
        .forEach(MemberHost::abort);
  }

  private List<MemberHost> members() {
    return Stream.concat(
            clients.members().map(member -> member.host),
            Stream.ofNullable(external).flatMap(backend -> backend.members().stream()))
        .toList();
  }

  /** Returns a stage that completes when all published events have their result. */
  public CompletableFuture<Void> whenIdle() {
    return windows.whenIdle();
  }

  /** Ends all clients and closes the store. The actors must have ended. It blocks. Idempotent. */
  public void close() {
    clients.close();
    Optional.ofNullable(external).ifPresent(ExternalBackend::close);
    publisherMetrics.close();
    Optional.ofNullable(keeper).ifPresent(KeeperActor::close);
  }

  @Override
  public String name() {
    // The name of an application's module cannot contain an underscore.
    return "durable_topics";
  }

  @Override
  public List<String> protocols() {
    return setup.canJoinGroup() ? List.of(PROTOCOL, GroupLogProvider.PROTOCOL) : List.of(PROTOCOL);
  }

  /** A peer that uses no durable topic accepts none of their messages. */
  @Override
  public boolean isWithheldAtFirst() {
    return !isKeeper();
  }

  @Override
  public Behavior<Command> behavior(ProtocolContext context) {
    lists.setAuthorizer(() -> Authorizers.of(context.swarm()));
    return Incarnation.<Command, Command, Envelope, Void, Void>behavior(
        Command.class, context, incarnation -> new RoutingActor(this, incarnation));
  }

  @Override
  public Optional<Command> farewell(Runnable flushed) {
    return Optional.of(new Flush(flushed));
  }
}
