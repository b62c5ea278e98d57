package io.kaiku.durable.actor;

import com.typesafe.config.ConfigUtil;
import io.kaiku.durable.core.client.ClientConfig.KeeperTrust;
import io.kaiku.durable.core.rpc.DeadLetterRecord;
import io.kaiku.durable.core.rpc.Enforcement;
import io.kaiku.durable.core.rpc.Envelope;
import io.kaiku.durable.core.rpc.Mailbox;
import io.kaiku.durable.core.rpc.Manifest;
import io.kaiku.kernel.access.Authorizer;
import io.kaiku.kernel.access.Claim;
import io.kaiku.kernel.access.Denial;
import io.kaiku.kernel.access.Permission;
import io.kaiku.kernel.access.Right;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.addr.SiteAddress;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.node.protocol.ProtocolContext;
import io.kaiku.node.protocol.Tools;
import io.kaiku.node.swarm.Sites;
import io.kaiku.swarm.peers.KnownAddress;
import io.kaiku.swarm.peers.PeerInfo;
import io.kaiku.swarm.peers.Provenance;
import java.util.Collection;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Finds the keepers of a topic: those in the settings, or else those that announce it or a
 * catalogue. A keeper can read and withhold events, so a restricted topic accepts an announcement
 * only from a peer that one of its lists names. Thread-safe.
 */
final class KeeperFinder {
  private static final int MAX_ANNOUNCED = 2 * Manifest.MAX_KEEPERS;
  private static final int MAX_CATALOGUE_KEEPERS = 128;
  private static final long REDIAL_NANOS = TimeUnit.SECONDS.toNanos(5);
  private static final long MEMBER_REDIAL_NANOS = TimeUnit.SECONDS.toNanos(1);

  private final DurableSettings settings;
  private final DurableModule.Announcements announcements;
  private final List<String> kept;
  private final TopicLists lists;
  private final PeerId self;

  /** When each listed keeper was last dialed. */
  private final Map<PeerId, Long> dialedNanos = new HashMap<>();

  KeeperFinder(
      DurableSettings settings,
      DurableModule.Announcements announcements,
      List<String> kept,
      TopicLists lists,
      PeerId self) {
    this.lists = lists;
    this.self = self;
    this.settings = settings;
    this.announcements = announcements;
    this.kept = kept;
  }

  /**
   * Returns the peers that may keep a topic. Like the other methods that take a context, it adds
   * the addresses of those that are not connected to the peerstore.
   */
  List<PeerId> locate(String topic, ProtocolContext context) {
    return union(
        locateByName(topic, context), catalogues(DurableModule.catalogueOf(topic), topic, context));
  }

  /** Returns the keepers to ask about a topic, or with {@link Envelope#GROUP}, about all topics. */
  List<PeerId> locateCatalogues(String topic, ProtocolContext context) {
    if (topic.equals(Envelope.GROUP)) {
      List<PeerId> listed =
          settings.all().flatMap(manifest -> listed(manifest, context).stream()).toList();
      return union(
          union(selfIf(settings.isKeeper(kept)), listed),
          catalogues(DurableModule.ORDERING_KEEPER, topic, context));
    }
    List<PeerId> catalogues = catalogues(DurableModule.catalogueOf(topic), topic, context);
    List<PeerId> named = locateByName(topic, context);
    return named.isEmpty() ? catalogues : named;
  }

  /**
   * Returns the keepers that the settings list for a topic, or else those that have it in theirs.
   */
  List<PeerId> locateByName(String topic, ProtocolContext context) {
    List<PeerId> announced = accepted(announcersOf(topic), topic, MAX_ANNOUNCED, context);
    List<PeerId> listed = listed(settings.of(topic), context);
    return listed.isEmpty()
        ? union(selfIf(kept.contains(DeadLetterRecord.originOf(topic))), announced)
        : listed.stream().filter(keeper -> !isBarred(topic, keeper)).toList();
  }

  private List<PeerId> listed(ManifestSettings manifest, ProtocolContext context) {
    manifest
        .addresses()
        .forEach(
            (keeper, addresses) -> introduce(keeper, addresses, Provenance.PEER_EXCHANGE, context));
    for (PeerId keeper : manifest.keepers().keySet()) {
      if (isAbsent(keeper, context) && takeTurn(keeper, REDIAL_NANOS)) {
        redial(keeper, manifest.addresses().getOrDefault(keeper, List.of()), context);
      }
    }
    return List.copyOf(manifest.keepers().keySet());
  }

  private List<PeerId> catalogues(Claim claim, String topic, ProtocolContext context) {
    List<PeerId> announced =
        accepted(announcements.providersOf(claim), topic, MAX_CATALOGUE_KEEPERS, context);
    return settings.of(topic).keepers().isEmpty()
        ? union(selfIf(settings.catalogue.enabled()), announced)
        : List.of();
  }

  private List<PeerId> accepted(
      Map<PeerId, List<Multiaddr>> announced, String topic, int limit, ProtocolContext context) {
    List<PeerId> peers =
        announced.keySet().stream().filter(peer -> isListed(topic, peer)).limit(limit).toList();
    peers.forEach(
        peer ->
            introduce(peer, announced.getOrDefault(peer, List.of()), Provenance.IDENTIFY, context));
    return peers;
  }

  private List<PeerId> selfIf(boolean condition) {
    return condition ? List.of(self) : List.of();
  }

  private static List<PeerId> union(List<PeerId> first, List<PeerId> second) {
    return Stream.concat(first.stream(), second.stream()).distinct().toList();
  }

  /**
   * Dials another member of this keeper's group, or a keeper of another site, unless it is
   * connected.
   */
  void reconnect(PeerId member, ProtocolContext context) {
    if (isAbsent(member, context) && takeTurn(member, MEMBER_REDIAL_NANOS)) {
      // The member has signed the addresses in its announcement.
      List<Multiaddr> announced =
          announcements
              .possibleProvidersOf(DurableModule.ORDERING_KEEPER)
              .getOrDefault(member, List.of());
      List<Multiaddr> addresses =
          Stream.concat(
                  settings
                      .all()
                      .flatMap(topic -> topic.addresses().getOrDefault(member, List.of()).stream()),
                  announced.stream().filter(address -> !context.swarm().isProxied()))
              .distinct()
              .toList();
      introduce(member, announced, Provenance.IDENTIFY, context);
      redial(member, addresses, context);
    }
  }

  /** Returns the peers of a data centre that may keep a replicated topic. */
  List<PeerId> keepersIn(String dataCentre, String topic) {
    return announcements.providersIn(dataCentre, DurableModule.ORDERING_KEEPER).stream()
        .filter(keeper -> !isBarred(topic, keeper))
        .limit(MAX_CATALOGUE_KEEPERS)
        .toList();
  }

  boolean knowsOrderingKeeper() {
    return !announcements.possibleProvidersOf(DurableModule.ORDERING_KEEPER).isEmpty();
  }

  /** Returns whether another peer announces that it creates topics at run time. */
  boolean knowsCatalogue() {
    return !announcements.possibleProvidersOf(DurableModule.catalogueOf("")).isEmpty();
  }

  /** Returns whether the settings list a peer as a keeper of a topic, or it announces the topic. */
  boolean isKeeper(String topic, PeerId peer) {
    return settings.of(topic).keepers().containsKey(peer) || announcersOf(topic).containsKey(peer);
  }

  /** Returns whether a keeper that this peer would accept announces a topic, or recently has. */
  boolean isAnnounced(String topic) {
    return Stream.concat(
            announcements.possibleProvidersOf(DurableModule.keeperOf(topic)).keySet().stream(),
            Stream.ofNullable(lastAnnouncerOf(topic)))
        .anyMatch(keeper -> isListed(topic, keeper));
  }

  @Nullable PeerId lastAnnouncerOf(String topic) {
    return announcements.lastKeeperOf(topic);
  }

  private Map<PeerId, List<Multiaddr>> announcersOf(String topic) {
    return announcements.providersOf(DurableModule.keeperOf(topic));
  }

  private static Permission keeping(String topic) {
    return new Permission(Right.KEEP, DeadLetterRecord.originOf(topic));
  }

  /** A keeper that is merely unknown cannot connect, so it does not hold up the others. */
  private boolean isBarred(String topic, PeerId keeper) {
    Authorizer authorizer = lists.authorizer();
    return authorizer.admits(keeper) && !authorizer.allows(keeper, keeping(topic));
  }

  /** With keepers in the settings, a client learns of other keepers only from those. */
  boolean isListed(String topic, PeerId keeper) {
    return !lists.of(topic).isRestricted()
        || !settings.of(topic).keepers().isEmpty()
        || keeper.equals(self)
        || lists.of(topic).names(keeper);
  }

  KeeperTrust trustFor(String topic, Listener client, ProtocolContext context) {
    return new Trust(topic, client, context);
  }

  /** What a client does with the reports of its keepers. */
  interface Listener {
    void onEnforcement(PeerId keeper, Enforcement enforcement);

    default void onManifest(Manifest manifest, Tools tools) {}

    default @Nullable String siteAmong(List<String> sites) {
      return null;
    }
  }

  private final class Trust implements KeeperTrust {
    private final String topic;
    private final Listener client;
    private final ProtocolContext context;

    Trust(String topic, Listener client, ProtocolContext context) {
      this.context = context;
      this.client = client;
      this.topic = topic;
    }

    @Override
    public @Nullable String denialOf(PeerId keeper) {
      Denial denial =
          isBarred(topic, keeper) ? lists.authorizer().check(keeper, keeping(topic)) : null;
      return denial == null ? null : denial.text();
    }

    /** An accepted keeper vouches for the others in its manifest. */
    @Override
    public @Nullable String objectionTo(Collection<PeerId> keepers) {
      return keepers.stream().anyMatch(keeper -> isListed(topic, keeper))
          ? null
          : "the topic is restricted, and none of its access lists names the announced keepers "
              + keepers
              + "; if you trust them, list them in "
              + setting("durable", "keepers");
    }

    @Override
    public boolean listsPublisher(PeerId peer) {
      return lists.of(topic).listsPublisher(peer);
    }

    /**
     * This peer's keeper has this peer's lists, even if its last report is older. A keeper already
     * has the event of a dead letter, and the events of a postbox are encrypted.
     */
    @Override
    public @Nullable String objectionTo(PeerId keeper, Enforcement enforcement) {
      return enforcement.restrictsReaders()
              || keeper.equals(self)
              || lists.of(topic).readers() == null
              || DeadLetterRecord.isDeadLetters(topic)
              || Mailbox.isPostbox(topic)
          ? null
          : "this peer restricts who may read the topic, but the keeper "
              + keeper
              + " lets every peer read it; set "
              + setting("streams", "subscribers")
              + " at that keeper";
    }

    @Override
    public @Nullable String explainIgnored() {
      List<PeerId> unlisted =
          possibleKeepers().filter(peer -> !isListed(topic, peer)).limit(MAX_ANNOUNCED).toList();
      if (!unlisted.isEmpty()) {
        return objectionTo(unlisted);
      }
      List<PeerId> undecided = unverified();
      if (undecided.isEmpty()) {
        return settings.of(topic).keepers().keySet().stream()
            .map(this::denialOf)
            .filter(Objects::nonNull)
            .findFirst()
            .orElse(null);
      }
      return lists.authorizer().policy() == null
          ? "this peer has no policy yet; apply one with `kaiku policy apply`"
          : "no valid certificate is known of the announced keepers " + undecided;
    }

    /** With keepers in the settings, no announcement would become a seed. */
    @Override
    public List<PeerId> undecided() {
      return settings.of(topic).keepers().isEmpty() ? unverified() : List.of();
    }

    private List<PeerId> unverified() {
      return possibleKeepers()
          .filter(peer -> isListed(topic, peer))
          .filter(peer -> !lists.authorizer().allows(peer, keeping(topic)))
          .limit(MAX_ANNOUNCED)
          .toList();
    }

    private Stream<PeerId> possibleKeepers() {
      return claims()
          .map(announcements::possibleProvidersOf)
          .filter(found -> !found.isEmpty())
          .limit(1)
          .flatMap(found -> found.keySet().stream());
    }

    /** Returns the claims that lead to the topic, beginning with the one that takes precedence. */
    private Stream<Claim> claims() {
      return topic.equals(Envelope.GROUP)
          ? Stream.of(DurableModule.ORDERING_KEEPER)
          : Stream.of(DurableModule.keeperOf(topic), DurableModule.catalogueOf(topic));
    }

    @Override
    public @Nullable String explainDenied() {
      return claims()
          .flatMap(claim -> announcements.denialsOf(claim).stream())
          .findFirst()
          .map(denial -> "an announced keeper is ignored, because " + denial.text())
          .orElse(null);
    }

    @Override
    public boolean mayKeep(PeerId keeper, String listed) {
      return keeper.equals(self)
          || lists.authorizer().ruleOut(keeper, null, keeping(listed)) == null;
    }

    @Override
    public Authorizer authorizer() {
      return lists.authorizer();
    }

    @Override
    public void onEnforcement(PeerId keeper, Enforcement enforcement) {
      client.onEnforcement(keeper, enforcement);
    }

    @Override
    public void onManifest(Manifest manifest) {
      client.onManifest(manifest, context.tools());
    }

    @Override
    public List<PeerId> unlistedKeepersIn(String site) {
      Collection<String> listed = settings.of(topic).keepers().values();
      if (listed.isEmpty() || listed.contains(site)) {
        return List.of();
      }
      var announced = new TreeMap<>(announcements.providersOf(DurableModule.ORDERING_KEEPER));
      announced.keySet().retainAll(keepersIn(site, topic));
      ResolvedAccess access = lists.of(topic);
      announced.keySet().removeIf(keeper -> access.isRestricted() && !access.names(keeper));
      return accepted(announced, topic, MAX_CATALOGUE_KEEPERS, context);
    }

    @Override
    public @Nullable String siteAmong(List<String> sites) {
      return client.siteAmong(sites);
    }

    @Override
    public void onStoreLost(PeerId keeper) {
      KeeperLog.reportLostStore(topic, keeper, context.tools());
    }

    @Override
    public boolean isCatalogueOnly(PeerId seed) {
      return seed.equals(self)
          ? (settings.catalogue.enabled() && !kept.contains(DeadLetterRecord.originOf(topic)))
          : (announcements.providersOf(DurableModule.catalogueOf(topic)).containsKey(seed)
              && !announcersOf(topic).containsKey(seed));
    }

    private String setting(String section, String key) {
      return topic.equals(Envelope.GROUP)
          ? ConfigUtil.joinPath("kaiku", section, "topic", key)
          : ConfigUtil.joinPath("kaiku", section, "topics", DeadLetterRecord.originOf(topic), key);
    }
  }

  /** Returns whether a keeper is due to be dialed again, and if so records that it is dialed. */
  private synchronized boolean takeTurn(PeerId keeper, long intervalNanos) {
    long nowNanos = System.nanoTime();
    Long lastNanos = dialedNanos.get(keeper);
    boolean isDue = lastNanos == null || nowNanos - lastNanos >= intervalNanos;
    if (isDue) {
      dialedNanos.values().removeIf(nanos -> nowNanos - nanos >= REDIAL_NANOS);
      dialedNanos.put(keeper, nowNanos);
    }
    return isDue;
  }

  /**
   * Dials a listed keeper regardless of the back-off, which grows to minutes in a long outage and
   * would prolong the outage by as much. Addresses that only a third party has reported stay
   * subject to it, so that no other peer can direct these dials.
   */
  private static void redial(PeerId keeper, List<Multiaddr> configured, ProtocolContext context) {
    var unused =
        context
            .peerstore()
            .ask(
                (store, nowMs) ->
                    store.info(keeper, nowMs).map(PeerInfo::addresses).orElse(List.of()))
            .thenAccept(
                known -> {
                  Stream<Multiaddr> learned = known.stream().map(KnownAddress::address);
                  if (Sites.isBehindBorder(
                      context.swarm(), Stream.concat(learned, configured.stream()).toList())) {
                    context.swarm().clearBackoff(keeper);
                    var unusedDial = context.swarm().dial(keeper);
                    return;
                  }
                  Set<Multiaddr> addresses = new LinkedHashSet<>(configured);
                  // A proxy would dial these as the user's own, even into its private network.
                  known.stream()
                      .filter(entry -> !context.swarm().isProxied())
                      .filter(entry -> entry.provenance() != Provenance.PEER_EXCHANGE)
                      .forEach(entry -> addresses.add(entry.address()));
                  addresses.removeIf(SiteAddress::is);
                  for (Multiaddr address : addresses) {
                    var unusedDial = context.swarm().dial(address.withPeerId(keeper));
                  }
                });
  }

  private static boolean isAbsent(PeerId peer, ProtocolContext context) {
    return !peer.equals(context.localPeer()) && context.swarm().peer(peer).isEmpty();
  }

  private static void introduce(
      PeerId peer, List<Multiaddr> addresses, Provenance source, ProtocolContext context) {
    if (isAbsent(peer, context)) {
      context.peerstore().update((store, nowMs) -> store.add(peer, addresses, source, nowMs));
    }
  }
}
