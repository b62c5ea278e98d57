package io.kaiku.durable.core.client;

import io.kaiku.durable.core.rpc.DurableMessage;
import io.kaiku.durable.core.rpc.DurableMessage.Describe;
import io.kaiku.durable.core.rpc.DurableMessage.Description;
import io.kaiku.durable.core.rpc.Leadership;
import io.kaiku.durable.core.rpc.Manifest;
import io.kaiku.durable.core.rpc.Refusal;
import io.kaiku.gossipsub.core.rpc.Batch;
import io.kaiku.kernel.access.Authorizer;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.In;
import io.kaiku.kernel.machine.Outbox;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * A client's view of the keepers of a topic: the manifest, which keepers respond, how near they
 * are, and what time they have.
 */
public final class KeeperView {
  /** How long a client waits for the first response of a keeper before it reports a problem. */
  public static final long PATIENCE_MS = 10_000;

  /**
   * How long a request waits for a topic that {@linkplain #isAbsent is absent}, which may be new.
   */
  public static final long ABSENCE_MS = 2_000;

  /** How long the response to a heartbeat counts. */
  public static final long RESPONSE_MS = 2_500;

  private static final long PROBE_MS = 1_000;

  /** The interval for the keepers of other catalogues, while those of the topic serve it. */
  private static final long BYSTANDER_PROBE_MS = 30_000;

  /** The interval for a keeper whose other responses show that it serves the topic. */
  private static final long SERVING_PROBE_MS = 10_000;

  /** The longest interval for a keeper that has not responded to the previous probes. */
  private static final long MAX_PROBE_MS = 3_000;

  private static final long MAX_RETRY_MS = 8_000;

  /** How long a keeper counts as reachable after its last response. */
  private static final long SILENCE_MS = 3_500;

  /** Stands for the description of a keeper that has not responded. */
  private static final Description UNKNOWN = Description.ofRefusal(0, 0, 0, Bytes.EMPTY, null);

  /** Identifies this client among those of its peer. */
  public final long client;

  public final ClientConfig config;
  private final Map<PeerId, Contact> contacts = new LinkedHashMap<>();

  /** The keepers that have not responded to their latest probe. */
  private final Map<PeerId, OpenProbes> unanswered = new HashMap<>();

  private final SiteChoice sites;

  private List<PeerId> seeds = List.of();
  private Authorizer authorizer = Authorizer.LISTS_ONLY;
  private @Nullable Manifest manifest;

  /** The store in which a keeper last had the topic, or null after its loss has been reported. */
  private @Nullable Bytes lastStore;

  private long probeDueMs = Long.MIN_VALUE;
  private long replacedSinceMs = Long.MAX_VALUE;

  /** When the first and the last of the probes without a timely response were sent. */
  private record OpenProbes(long firstMs, long lastMs) {
    boolean isOverdue(long nowMs) {
      return nowMs - lastMs >= Math.clamp(lastMs - firstMs, PROBE_MS, MAX_PROBE_MS);
    }
  }

  private static final class Contact {
    Description description;
    long heardMs;
    long leastRoundTripMs = Long.MAX_VALUE;

    /** When the keeper last showed in another response that it serves the topic. */
    long servedMs = Long.MIN_VALUE;

    Contact(Description description) {
      this.description = description;
    }

    long roundTripMs() {
      return heardMs - description.sentMs();
    }
  }

  /**
   * The keeper to which the batches of an ordered topic go: the leader, or one that forwards them
   * to it.
   */
  public record Route(PeerId keeper, Leadership leader) {}

  /** Creates the view of a client that uses the keepers of its own site. */
  public KeeperView(ClientConfig config) {
    this(config, false);
  }

  /** Creates a view that, if {@code writes}, uses the keepers of a table's home site. */
  public KeeperView(ClientConfig config, boolean writes) {
    this.sites = new SiteChoice(config, writes, this::isReplacedBy);
    this.config = config;
    this.client = config.id();
  }

  /** Returns the latest manifest, or null until a keeper has responded. */
  public @Nullable Manifest manifest() {
    return manifest;
  }

  public boolean isOrdered() {
    return manifest != null && manifest.isOrdered();
  }

  /** Returns whether the topic is ordered by a keeper that has no group. */
  public boolean isLoneKeeper() {
    return keepers().size() == 1
        && contacts.values().stream()
            .map(contact -> contact.description.leader())
            .anyMatch(leader -> leader != null && leader.term() == 0);
  }

  /** Returns the way to the latest leader that a reachable keeper knows, or null. */
  public @Nullable Route route(long nowMs) {
    if (manifest != null && !manifest.isOrdered()) {
      // A lone keeper of release 1.2 takes events, and a later one converts the topic.
      PeerId only = manifest.keepers().firstEntry().getKey();
      return manifest.hasOneKeeper() && isReachable(only, nowMs)
          ? new Route(only, new Leadership(only, -1))
          : null;
    }
    Route best = null;
    for (PeerId keeper : keepers()) {
      Leadership leader = isReachable(keeper, nowMs) ? descriptionOf(keeper).leader() : null;
      if (leader != null
          && (best == null
              || leader.term() > best.leader.term()
              || (leader.equals(best.leader) && keeper.equals(leader.peer())))) {
        best = new Route(keeper, leader);
      }
    }
    return best;
  }

  /** Probes the keepers that have responded to their latest probe, without waiting for a tick. */
  public void refresh(long nowMs, Outbox<DurableMessage, ?, ?> out) {
    reachable(nowMs).stream()
        .filter(keeper -> !unanswered.containsKey(keeper))
        .forEach(keeper -> describe(keeper, nowMs, out));
  }

  List<PeerId> seeds() {
    return seeds;
  }

  public Collection<PeerId> keepers() {
    return manifest == null ? List.of() : manifest.keepers().keySet();
  }

  /** Returns whether a response may count towards a quorum. */
  public boolean counts(PeerId from, long version) {
    return manifest != null && manifest.isKeeper(from) && version <= manifest.version();
  }

  public boolean isMajority(Collection<PeerId> peers) {
    return manifest != null && manifest.isMajority(peers);
  }

  /** Returns whether a majority needs one of these keepers. */
  public boolean blocksMajority(Collection<PeerId> refusing) {
    return manifest != null
        && !manifest.isMajority(
            keepers().stream().filter(keeper -> !refusing.contains(keeper)).toList());
  }

  /**
   * Returns how long a request waits before it is sent again. The time grows with the round trip,
   * so that the clients of overloaded keepers do not keep them overloaded.
   */
  long retryMs(long nowMs) {
    long slowestMs = reachable(nowMs).stream().mapToLong(this::roundTripMs).max().orElse(0);
    return Math.clamp(2 * slowestMs, PROBE_MS, MAX_RETRY_MS);
  }

  /** Records a response that a keeper sends only while it serves the topic with this manifest. */
  public void onServed(PeerId keeper, long version, long nowMs) {
    Description latest = descriptionOf(keeper);
    if (manifest != null
        && manifest.version() == version
        && manifest.equals(latest.manifest())
        && latest.refusal() != Refusal.STORE_FAILED
        && latest.refusal() != Refusal.NOT_KEPT
        && config.trust().denialOf(keeper) == null) {
      contactOf(keeper).servedMs = nowMs;
    }
  }

  /**
   * Probes the keepers once a second, and also the seeds, which may have replaced them. A keeper
   * gets fewer probes while it is slow to respond, or sends other responses.
   */
  public void tick(long nowMs, Outbox<DurableMessage, ?, ?> out) {
    if (nowMs >= probeDueMs) {
      seeds = sites.updateSeeds();
      contacts.keySet().removeIf(peer -> !isTrusted(peer));

      Set<PeerId> targets = new LinkedHashSet<>(keepers());
      seeds.stream().filter(seed -> !isBystander(seed, nowMs)).forEach(targets::add);
      unanswered.keySet().retainAll(targets);
      targets.forEach(keeper -> probe(keeper, nowMs, out));
      probeDueMs = targets.isEmpty() ? nowMs : nowMs + PROBE_MS;
      followReplacement(nowMs);
    }
  }

  /** Probes only the seeds that may have replaced the keepers, and spares the keepers. */
  public void tickSeeds(long nowMs, Outbox<DurableMessage, ?, ?> out) {
    seeds = config.seeds().get();
    seeds.stream()
        .filter(seed -> !keepers().contains(seed) && !isBystander(seed, nowMs))
        .forEach(seed -> probe(seed, nowMs, out));
  }

  private boolean needsProbe(PeerId keeper, long nowMs) {
    Contact contact = contacts.get(keeper);
    if (contact != null
        && contact.servedMs >= nowMs - RESPONSE_MS
        && nowMs - contact.heardMs < SERVING_PROBE_MS) {
      return false;
    }
    OpenProbes open = unanswered.get(keeper);
    return open == null || open.isOverdue(nowMs);
  }

  private boolean isBystander(PeerId seed, long nowMs) {
    if (sites.isElsewhere(seed)) {
      return nearest(nowMs) != null && !sites.mayHaveMoved(keepers());
    }
    return descriptionOf(seed).refusal() == Refusal.NOT_KEPT
        && nowMs - contactOf(seed).heardMs < BYSTANDER_PROBE_MS
        && nearest(nowMs) != null
        && config.trust().isCatalogueOnly(seed);
  }

  /**
   * Returns whether only catalogues could have the topic, and all their keepers report that they do
   * not.
   */
  public boolean isAbsent(long nowMs) {
    return !seeds.isEmpty()
        && Stream.concat(seeds.stream(), keepers().stream())
            .allMatch(
                keeper ->
                    refusalOf(keeper, nowMs) == Refusal.NOT_KEPT
                        && config.trust().isCatalogueOnly(keeper))
        && config.trust().explainIgnored() == null;
  }

  /** Returns by how much a request should shorten its {@link #PATIENCE_MS}. */
  public long impatienceMs(long nowMs) {
    return isAbsent(nowMs) ? PATIENCE_MS - ABSENCE_MS : 0;
  }

  /**
   * Moves to another keeper of the topic if a lone one or a site has gone, as a new client would.
   */
  private void followReplacement(long nowMs) {
    PeerId rival = rival(nowMs);
    Manifest other = rival == null ? null : descriptionOf(rival).manifest();
    if (other == null || !reachable(nowMs).isEmpty()) {
      replacedSinceMs = Long.MAX_VALUE;
      return;
    }
    replacedSinceMs = Math.min(replacedSinceMs, nowMs);
    if (SiteChoice.isRebuiltSite(other, manifest)
        || (keepers().size() == 1 && nowMs - replacedSinceMs >= PATIENCE_MS)) {
      manifest = other;
    }
  }

  /** Handles the inputs that concern the view. */
  public void observe(In<?, DurableMessage, ?> in, long nowMs, Outbox<DurableMessage, ?, ?> out) {
    dropDenied();
    if (in instanceof In.PeerUp<?, ?, ?> up && isTrusted(up.peer())) {
      describe(up.peer(), nowMs, out);
    } else if (in instanceof In.PeerDown<?, ?, ?> down) {
      contacts.remove(down.peer());

    } else if (in instanceof In.Received<?, ?, ?> received
        && received.message() instanceof Description response) {
      PeerId from = received.from();
      onDescription(
          from, sites.ownPartOf(from, seeds.contains(from), response, manifest), nowMs, out);
    }
  }

  /** Returns why it has found keepers only in other sites, or null. */
  @Nullable String explainSites() {
    return manifest == null ? sites.explain() : null;
  }

  /** Stops using a keeper as soon as it has lost its right, without waiting for a probe. */
  private void dropDenied() {
    Authorizer current = config.trust().authorizer();
    if (!current.equals(authorizer)) {
      authorizer = current;
      contacts.keySet().removeIf(keeper -> config.trust().denialOf(keeper) != null);
    }
  }

  private void probe(PeerId keeper, long nowMs, Outbox<DurableMessage, ?, ?> out) {
    if (!isReachable(keeper, nowMs)) {
      out.dial(keeper);
    }
    if (needsProbe(keeper, nowMs)) {
      describe(keeper, nowMs, out);
    }
  }

  private void describe(PeerId keeper, long nowMs, Outbox<DurableMessage, ?, ?> out) {
    long version =
        manifest != null && !manifest.isOrdered() && manifest.isKeeper(keeper)
            ? manifest.version()
            : 0;
    OpenProbes open = unanswered.get(keeper);
    unanswered.put(keeper, new OpenProbes(open == null ? nowMs : open.firstMs, nowMs));
    out.send(keeper, new Describe(client, nowMs, version));
  }

  private boolean isTrusted(PeerId peer) {
    return keepers().contains(peer) || seeds.contains(peer);
  }

  private void onDescription(
      PeerId from, Description response, long nowMs, Outbox<DurableMessage, ?, ?> out) {
    if (response.client() != client || !isTrusted(from)) {
      return;
    }
    unanswered.computeIfPresent(
        from, (same, open) -> response.sentMs() < open.lastMs ? open : null);
    if (config.trust().denialOf(from) != null) { // It counts as unreachable.
      contacts.remove(from);
      return;
    }
    Contact contact = contacts.computeIfAbsent(from, same -> new Contact(response));
    contact.description = response;
    contact.heardMs = nowMs;
    contact.leastRoundTripMs = Math.min(contact.leastRoundTripMs, contact.roundTripMs());
    checkStore(from, response);
    Manifest offered = response.manifest();
    if (manifest == null) {
      contacts.values().stream()
          .map(one -> one.description.manifest())
          .filter(one -> one != null && !mayBeRival(one, nowMs))
          .findFirst()
          .ifPresent(first -> adopt(first, nowMs, out));
    } else if (offered != null
        && (offered.version() > manifest.version()
            || isReplacedBy(offered)
            || sites.movesTo(offered, manifest))) {
      adopt(offered, nowMs, out);
    }
    if (offered != null && keepers().contains(from)) {
      lastStore = response.store();
    }
    if (response.enforcement() != null
        && keepers().contains(from)
        && config.trust().objectionTo(keepers()) == null) {
      config.trust().onEnforcement(from, response.enforcement());
    }
  }

  private void adopt(Manifest offered, long nowMs, Outbox<DurableMessage, ?, ?> out) {
    manifest = offered;
    contacts.keySet().removeAll(seeds.stream().filter(this::offersOtherSite).toList());
    config.trust().onManifest(offered);
    keepers().stream()
        .filter(keeper -> !contacts.containsKey(keeper))
        .forEach(keeper -> probe(keeper, nowMs, out));
  }

  private boolean offersOtherSite(PeerId seed) {
    Manifest offered = descriptionOf(seed).manifest();
    return offered != null && sites.isOtherSite(offered, manifest);
  }

  /**
   * Returns whether an ordinary topic of another site may only have the name of one that is
   * replicated to this site. A seed has then said so, or can still say so.
   */
  private boolean mayBeRival(Manifest offered, long nowMs) {
    String site = offered.siteName();
    if (offered.site().isReplicated() || site.isEmpty() || site.equals(config.dataCentre())) {
      return false;
    }
    return sites.isReplicatedHere()
        || unanswered.entrySet().stream()
            .anyMatch(
                seed ->
                    !contacts.containsKey(seed.getKey())
                        && !offered.isKeeper(seed.getKey())
                        && !offered.retired().contains(seed.getKey())
                        && nowMs - seed.getValue().firstMs < RESPONSE_MS);
  }

  /** An empty keeper cannot know that it has had events, so its clients report the loss. */
  private void checkStore(PeerId keeper, Description response) {
    if (manifest == null
        || !manifest.isOrdered()
        || keepers().size() > 1
        || !manifest.isKeeper(keeper)) {
      return;
    }
    Manifest offered = response.manifest();
    boolean lacksTopic =
        offered == null
            ? response.refusal() == Refusal.NOT_KEPT
            : offered.topicId() != manifest.topicId();
    if (lacksTopic && lastStore != null && !lastStore.equals(response.store())) {
      lastStore = null;
      config.trust().onStoreLost(keeper);
    }
  }

  /** A topic that was made anew on empty stores starts again with low versions. */
  private boolean isReplacedBy(Manifest offered) {
    return manifest != null
        && offered.topicId() != manifest.topicId()
        && keepers().stream()
            .map(this::descriptionOf)
            .allMatch(
                latest ->
                    latest.manifest() == null
                        ? latest.refusal() == Refusal.NOT_KEPT
                        : latest.manifest().topicId() == offered.topicId());
  }

  public boolean isReachable(PeerId keeper, long nowMs) {
    Contact contact = contacts.get(keeper);
    return contact != null && nowMs - Math.max(contact.heardMs, contact.servedMs) <= SILENCE_MS;
  }

  public List<PeerId> reachable(long nowMs) {
    return keepers().stream().filter(keeper -> isReachable(keeper, nowMs)).toList();
  }

  /** Returns the keepers that are {@linkplain #isInService in service}. */
  public List<PeerId> inService(long nowMs) {
    return keepers().stream().filter(keeper -> isInService(keeper, nowMs)).toList();
  }

  /** Returns why a reachable keeper refuses this peer's batches, or null. */
  public @Nullable Refusal refusalOf(PeerId keeper, long nowMs) {
    return isReachable(keeper, nowMs) ? descriptionOf(keeper).refusal() : null;
  }

  /** Returns whether a keeper responds, and has a working store with the topic. */
  public boolean isInService(PeerId keeper, long nowMs) {
    Refusal refusal = refusalOf(keeper, nowMs);
    return isReachable(keeper, nowMs)
        && refusal != Refusal.STORE_FAILED
        && refusal != Refusal.NOT_KEPT
        && !hasEarlierTopic(keeper);
  }

  /**
   * Returns whether a keeper has yet to learn that the topic has been converted, or deleted and
   * created again.
   */
  public boolean hasEarlierTopic(PeerId keeper) {
    Manifest other = descriptionOf(keeper).manifest();
    return manifest != null && other != null && other.topicId() != manifest.topicId();
  }

  /**
   * Returns a seed that keeps a topic of the same name with entirely other keepers, or null.
   * Readers would see the events of only one of the two.
   */
  public @Nullable PeerId rival(long nowMs) {
    for (PeerId seed : seeds) {
      Manifest other = isReachable(seed, nowMs) ? descriptionOf(seed).manifest() : null;
      if (manifest != null
          && other != null
          && !manifest.retired().contains(seed)
          && Collections.disjoint(keepers(), other.keepers().keySet())) {
        return seed;
      }
    }
    return null;
  }

  public long roundTripMs(PeerId keeper) {
    return contacts.containsKey(keeper) ? contactOf(keeper).roundTripMs() : 0;
  }

  /** Returns the round trip without queueing, which is the least since the keeper has connected. */
  public long leastRoundTripMs(PeerId keeper) {
    return contacts.containsKey(keeper) ? contactOf(keeper).leastRoundTripMs : 0;
  }

  /** Returns a keeper to read from: one in this data centre if possible, and then the fastest. */
  public @Nullable PeerId nearest(long nowMs) {
    return inService(nowMs).stream()
        .min(Comparator.comparing(this::isRemote).thenComparingLong(this::roundTripMs))
        .orElse(null);
  }

  public boolean isRemote(PeerId keeper) {
    return manifest == null || !config.dataCentre().equals(manifest.keepers().get(keeper));
  }

  /**
   * Returns the time of day by the median of the keepers' clocks. This peer's own clock only breaks
   * a tie.
   */
  public long clockMs(long nowMs) {
    List<Long> clocks = new ArrayList<>();
    keepers().stream()
        .filter(contacts::containsKey)
        .filter(keeper -> descriptionOf(keeper).refusal() != Refusal.NOT_KEPT)
        .forEach(keeper -> clocks.add(clockOf(keeper, nowMs)));
    if (clocks.size() % 2 == 0) {
      clocks.add(config.clock().applyAsLong(nowMs));
    }
    clocks.sort(null);
    return Math.clamp(clocks.get(clocks.size() / 2), 0, Batch.MAX_NUMBER);
  }

  /** Returns the time of day at a keeper that has responded. */
  public long clockOf(PeerId keeper, long nowMs) {
    return descriptionOf(keeper).clockMs() + nowMs - contactOf(keeper).heardMs;
  }

  /** Returns the latest description from a keeper, or an empty one if there is none. */
  public Description descriptionOf(PeerId keeper) {
    Contact contact = contacts.get(keeper);
    return contact == null ? UNKNOWN : contact.description;
  }

  private Contact contactOf(PeerId keeper) {
    return Objects.requireNonNull(contacts.get(keeper));
  }
}
