package io.kaiku.durable.core.client;

import io.kaiku.durable.core.rpc.DeadLetterRecord;
import io.kaiku.durable.core.rpc.DurableMessage;
import io.kaiku.durable.core.rpc.DurableMessage.Describe;
import io.kaiku.durable.core.rpc.DurableMessage.Description;
import io.kaiku.durable.core.rpc.Enforcement;
import io.kaiku.durable.core.rpc.Leadership;
import io.kaiku.durable.core.rpc.Manifest;
import io.kaiku.durable.core.rpc.Refusal;
import io.kaiku.durable.core.rpc.TopicSpec;
import io.kaiku.gossipsub.core.rpc.Batch;
import io.kaiku.gossipsub.core.rpc.DeviceEvents;
import io.kaiku.gossipsub.core.rpc.EventAttributes;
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
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * A client's view of the keepers of a topic: the manifest, which keepers respond, how near they
 * are, and what time they have.
 */
final class KeeperView {
  /** How long a client waits for the first response of a keeper before it reports a problem. */
  static final long PATIENCE_MS = 10_000;

  /**
   * How long a request waits for a topic that {@linkplain #isAbsent is absent}, which may be new.
   */
  static final long ABSENCE_MS = 2_000;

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

  private static final long MAX_CLOCK_DIFFERENCE_MS = 240_000;

  /** Identifies this client among those of its peer. */
  final long client;

  final ClientConfig config;
  private final Map<PeerId, Contact> contacts = new LinkedHashMap<>();

  /** When each keeper last showed in another response that it serves the topic. */
  private final Map<PeerId, Long> servedMs = new HashMap<>();

  /** The keepers that have not responded to their latest probe. */
  private final Map<PeerId, OpenProbes> unanswered = new HashMap<>();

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

  private record Contact(
      long heardMs,
      long roundTripMs,
      long leastRoundTripMs,
      long clockOffsetMs,
      Bytes store,
      @Nullable Manifest manifest,
      @Nullable Refusal refusal,
      @Nullable Enforcement enforcement,
      @Nullable Leadership leader) {}

  /**
   * The keeper to which the batches of an ordered topic go: the leader, or one that forwards them
   * to it.
   */
  record Route(PeerId keeper, Leadership leader) {}

  KeeperView(ClientConfig config) {
    this.config = config;
    this.client = config.id();
  }

  /** Returns the latest manifest, or null until a keeper has responded. */
  @Nullable Manifest manifest() {
    return manifest;
  }

  boolean isOrdered() {
    return manifest != null && manifest.isOrdered();
  }

  /** Returns whether the topic is ordered by a keeper that has no group. */
  boolean isLoneKeeper() {
    return keepers().size() == 1
        && contacts.values().stream()
            .anyMatch(contact -> contact.leader != null && contact.leader.term() == 0);
  }

  /** Returns the way to the latest leader that a reachable keeper knows, or null. */
  @Nullable Route route(long nowMs) {
    Route best = null;
    for (PeerId keeper : keepers()) {
      Leadership leader = isReachable(keeper, nowMs) ? contactOf(keeper).leader : null;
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
  void refresh(long nowMs, Outbox<DurableMessage, ?, ?> out) {
    reachable(nowMs).stream()
        .filter(keeper -> !unanswered.containsKey(keeper))
        .forEach(keeper -> describe(keeper, nowMs, out));
  }

  Collection<PeerId> keepers() {
    return manifest == null ? List.of() : manifest.keepers().keySet();
  }

  /** Returns whether a response may count towards a quorum. */
  boolean counts(PeerId from, long version) {
    return manifest != null && manifest.isKeeper(from) && version <= manifest.version();
  }

  boolean isMajority(Collection<PeerId> peers) {
    return manifest != null && manifest.isMajority(peers);
  }

  /** Returns whether a majority needs one of these keepers. */
  boolean blocksMajority(Collection<PeerId> refusing) {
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
  void onServed(PeerId keeper, long version, long nowMs) {
    Contact contact = contacts.get(keeper);
    if (contact != null
        && contact.refusal != Refusal.STORE_FAILED
        && contact.refusal != Refusal.NOT_KEPT
        && contact.manifest != null
        && contact.manifest.equals(manifest)
        && contact.manifest.version() == version
        && config.trust().denialOf(keeper) == null) {
      servedMs.put(keeper, nowMs);
    }
  }

  /**
   * Probes the keepers once a second, and also the seeds, which may have replaced them. A keeper
   * gets fewer probes while it is slow to respond, or sends other responses.
   */
  void tick(long nowMs, Outbox<DurableMessage, ?, ?> out) {
    if (nowMs >= probeDueMs) {
      seeds = config.seeds().get();
      contacts.keySet().removeIf(peer -> !isTrusted(peer));
      servedMs.keySet().retainAll(contacts.keySet());
      Set<PeerId> targets = new LinkedHashSet<>(keepers());
      seeds.stream().filter(seed -> !isBystander(seed, nowMs)).forEach(targets::add);
      unanswered.keySet().retainAll(targets);
      targets.forEach(keeper -> probe(keeper, nowMs, out));
      probeDueMs = targets.isEmpty() ? nowMs : nowMs + PROBE_MS;
      followReplacement(nowMs);
    }
  }

  private boolean needsProbe(PeerId keeper, long nowMs) {
    Long lastMs = servedMs.get(keeper);
    if (lastMs != null
        && nowMs - lastMs <= KeeperVotes.RESPONSE_MS
        && nowMs - contactOf(keeper).heardMs < SERVING_PROBE_MS) {
      return false;
    }
    OpenProbes open = unanswered.get(keeper);
    return open == null || open.isOverdue(nowMs);
  }

  private boolean isBystander(PeerId seed, long nowMs) {
    Contact contact = contacts.get(seed);
    return contact != null
        && contact.refusal == Refusal.NOT_KEPT
        && nowMs - contact.heardMs < BYSTANDER_PROBE_MS
        && nearest(nowMs) != null
        && config.trust().isCatalogueOnly(seed);
  }

  /**
   * Returns whether only catalogues could have the topic, and all their keepers report that they do
   * not.
   */
  boolean isAbsent(long nowMs) {
    return !seeds.isEmpty()
        && Stream.concat(seeds.stream(), keepers().stream())
            .allMatch(
                keeper ->
                    refusalOf(keeper, nowMs) == Refusal.NOT_KEPT
                        && config.trust().isCatalogueOnly(keeper))
        && config.trust().explainIgnored() == null;
  }

  /** Returns by how much a request should shorten its {@link #PATIENCE_MS}. */
  long impatienceMs(long nowMs) {
    return isAbsent(nowMs) ? PATIENCE_MS - ABSENCE_MS : 0;
  }

  /** Moves to another keeper of the topic if a lone one has gone, as a new client would. */
  private void followReplacement(long nowMs) {
    PeerId rival = rival(nowMs);
    if (rival == null || keepers().size() > 1 || !reachable(nowMs).isEmpty()) {
      replacedSinceMs = Long.MAX_VALUE;
    } else if (replacedSinceMs > nowMs) {
      replacedSinceMs = nowMs;
    } else if (nowMs - replacedSinceMs >= PATIENCE_MS) {
      manifest = contactOf(rival).manifest;
    }
  }

  /** Handles the inputs that concern the view. */
  void observe(In<?, DurableMessage, ?> in, long nowMs, Outbox<DurableMessage, ?, ?> out) {
    dropDenied();
    if (in instanceof In.PeerUp<?, ?, ?> up && isTrusted(up.peer())) {
      describe(up.peer(), nowMs, out);
    } else if (in instanceof In.PeerDown<?, ?, ?> down) {
      contacts.remove(down.peer());
      servedMs.remove(down.peer());
    } else if (in instanceof In.Received<?, ?, ?> received
        && received.message() instanceof Description response) {
      onDescription(received.from(), response, nowMs, out);
    }
  }

  /** Stops using a keeper as soon as it has lost its right, without waiting for a probe. */
  private void dropDenied() {
    Authorizer current = config.trust().authorizer();
    if (!current.equals(authorizer)) {
      authorizer = current;
      contacts.keySet().removeIf(keeper -> config.trust().denialOf(keeper) != null);
      servedMs.keySet().retainAll(contacts.keySet());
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
    long roundTripMs = nowMs - response.sentMs();
    Contact earlier = contacts.get(from);
    contacts.put(
        from,
        new Contact(
            nowMs,
            roundTripMs,
            earlier == null ? roundTripMs : Math.min(roundTripMs, earlier.leastRoundTripMs),
            response.clockMs() - nowMs,
            response.store(),
            response.manifest(),
            response.refusal(),
            response.enforcement(),
            response.leader()));
    checkStore(from, response);
    Manifest offered = response.manifest();
    if (offered != null
        && (manifest == null || offered.version() > manifest.version() || isReplacedBy(offered))) {
      manifest = offered;
      keepers().stream()
          .filter(keeper -> !contacts.containsKey(keeper))
          .forEach(keeper -> probe(keeper, nowMs, out));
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
            .map(contacts::get)
            .allMatch(
                contact ->
                    contact != null
                        && (contact.manifest == null
                            ? contact.refusal == Refusal.NOT_KEPT
                            : contact.manifest.topicId() == offered.topicId()));
  }

  boolean isReachable(PeerId keeper, long nowMs) {
    Contact contact = contacts.get(keeper);
    return contact != null
        && nowMs - Math.max(contact.heardMs, servedMs.getOrDefault(keeper, Long.MIN_VALUE))
            <= SILENCE_MS;
  }

  List<PeerId> reachable(long nowMs) {
    return keepers().stream().filter(keeper -> isReachable(keeper, nowMs)).toList();
  }

  /** Returns why a reachable keeper refuses this peer's batches, or null. */
  @Nullable Refusal refusalOf(PeerId keeper, long nowMs) {
    return isReachable(keeper, nowMs) ? contactOf(keeper).refusal : null;
  }

  /** Returns whether a keeper's access lists or policy refuse this peer's batches. */
  boolean isDenying(PeerId keeper, long nowMs) {
    Refusal refusal = refusalOf(keeper, nowMs);
    return refusal != null && refusal.isDenial();
  }

  /** Returns whether a keeper responds, and has a working store with the topic. */
  boolean isInService(PeerId keeper, long nowMs) {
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
  boolean hasEarlierTopic(PeerId keeper) {
    Manifest other = contacts.containsKey(keeper) ? contactOf(keeper).manifest : null;
    return manifest != null && other != null && other.topicId() != manifest.topicId();
  }

  /**
   * Returns a seed that keeps a topic of the same name with entirely other keepers, or null.
   * Readers would see the events of only one of the two.
   */
  @Nullable PeerId rival(long nowMs) {
    for (PeerId seed : seeds) {
      Manifest other = isReachable(seed, nowMs) ? contactOf(seed).manifest : null;
      if (manifest != null
          && other != null
          && !manifest.retired().contains(seed)
          && Collections.disjoint(keepers(), other.keepers().keySet())) {
        return seed;
      }
    }
    return null;
  }

  /**
   * Returns why this peer's access lists forbid publishing to the keepers, or null. One keeper is
   * reason enough, because it would fetch the events from the others.
   */
  @Nullable String objection(long nowMs) {
    String objection = manifest == null ? null : config.trust().objectionTo(keepers());
    for (PeerId keeper : keepers()) {
      Enforcement enforcement = isReachable(keeper, nowMs) ? contactOf(keeper).enforcement : null;
      if (objection == null && enforcement != null) {
        objection = config.trust().objectionTo(keeper, enforcement);
      }
    }
    return objection;
  }

  /**
   * Returns why this peer must not publish the event of a device, or null. The keepers check only
   * the author of a batch, and keep their lists to themselves. Where they have one, the relay
   * therefore needs one too.
   */
  @Nullable String objectionToDevice(Batch.Entry event) {
    if (!DeviceEvents.mayBeCarried(event.attributes())
        || keepers().stream().noneMatch(this::mayRestrictPublishers)) {
      return null;
    }
    EventAttributes attributes = EventAttributes.decode(event.attributes());
    PeerId device =
        attributes.headers().containsKey(TopicSpec.REPUBLISHED_HEADER)
            ? null
            : DeviceEvents.authorOf(config.topic(), attributes, event.payload());
    return device == null || config.trust().listsPublisher(device)
        ? null
        : "a keeper restricts the topic's publishers, or runs release 1.0, and the relay does not"
            + " list "
            + device
            + "; add it to the topic's publishers there too";
  }

  private boolean mayRestrictPublishers(PeerId keeper) {
    Contact contact = contacts.get(keeper);
    return contact != null
        && contact.manifest != null
        && (contact.enforcement == null || contact.enforcement.restrictsPublishers());
  }

  /**
   * A timestamp never falls within a stream, so a batch is sealed only with one that enough keepers
   * accept.
   */
  boolean hasCommonTime(PeerId keeper, long clockMs, long nowMs) {
    return Math.abs(nowMs + contactOf(keeper).clockOffsetMs - clockMs) <= MAX_CLOCK_DIFFERENCE_MS;
  }

  /** Returns the store of a reachable keeper. */
  Bytes storeOf(PeerId keeper) {
    return contactOf(keeper).store;
  }

  long roundTripMs(PeerId keeper) {
    return contacts.containsKey(keeper) ? contactOf(keeper).roundTripMs : 0;
  }

  /** Returns the round trip without queueing, which is the least since the keeper has connected. */
  long leastRoundTripMs(PeerId keeper) {
    return contacts.containsKey(keeper) ? contactOf(keeper).leastRoundTripMs : 0;
  }

  /** Returns a keeper to read from: one in this data centre if possible, and then the fastest. */
  @Nullable PeerId nearest(long nowMs) {
    return reachable(nowMs).stream()
        .filter(keeper -> isInService(keeper, nowMs))
        .min(Comparator.comparing(this::isRemote).thenComparingLong(this::roundTripMs))
        .orElse(null);
  }

  boolean isRemote(PeerId keeper) {
    return manifest == null || !config.dataCentre().equals(manifest.keepers().get(keeper));
  }

  /**
   * Returns the time of day by the median of the keepers' clocks. This peer's own clock only breaks
   * a tie.
   */
  long clockMs(long nowMs) {
    List<Long> clocks = new ArrayList<>();
    keepers().stream()
        .filter(
            keeper -> contacts.containsKey(keeper) && contactOf(keeper).refusal != Refusal.NOT_KEPT)
        .forEach(keeper -> clocks.add(nowMs + contactOf(keeper).clockOffsetMs));
    if (clocks.size() % 2 == 0) {
      clocks.add(config.clock().applyAsLong(nowMs));
    }
    clocks.sort(null);
    return Math.clamp(clocks.get(clocks.size() / 2), 0, Batch.MAX_NUMBER);
  }

  /** Returns the state of each keeper, for the error message of a client that does not publish. */
  String explain(long nowMs) {
    return explain(false, nowMs);
  }

  /** Returns the state of each keeper, including what would only keep it from storing a batch. */
  String explainToPublisher(long nowMs) {
    return explain(true, nowMs);
  }

  private String explain(boolean publishes, long nowMs) {
    String objection = publishes ? objection(nowMs) : null;
    String cause = objection != null ? objection : config.trust().explainIgnored();
    if (cause == null) {
      return explainKeepers(publishes, nowMs);
    }
    return manifest == null && seeds.isEmpty()
        ? cause
        : explainKeepers(publishes, nowMs) + "; " + cause;
  }

  private String explainKeepers(boolean publishes, long nowMs) {
    PeerId rival = rival(nowMs);
    if (rival != null) {
      return "the peer "
          + rival
          + " keeps the topic independently of "
          + keepers()
          + "; stop one of them, or list all keepers in one manifest";
    }
    if (isAbsent(nowMs)) {
      String denied = config.trust().explainDenied();
      return "the topic "
          + DeadLetterRecord.originOf(config.topic())
          + " does not exist; create it first, or correct its name"
          + (denied == null ? "" : "; " + denied);
    }
    if (manifest == null && seeds.isEmpty()) {
      return Objects.requireNonNullElse(
          config.trust().explainDenied(), "no peer of the network is known to keep the topic");
    }
    return (manifest == null ? seeds : keepers())
        .stream()
            .map(keeper -> "keeper " + keeper + stateOf(keeper, publishes, nowMs))
            .collect(Collectors.joining("; "));
  }

  private String stateOf(PeerId keeper, boolean publishes, long nowMs) {
    if (!isReachable(keeper, nowMs)) {
      String denial = config.trust().denialOf(keeper);
      return denial == null ? " is unreachable" : " is not used, because " + denial;
    }
    Refusal refusal = contactOf(keeper).refusal;
    if (refusal == Refusal.NOT_KEPT && config.trust().isCatalogueOnly(keeper)) {
      return " has no topic of this name";
    }
    if (refusal != null && (publishes || refusal.concernsAllClients())) {
      return " refuses, because " + refusal.text();
    }
    if (isOrdered() && contactOf(keeper).leader == null) {
      return " is reachable, but " + Refusal.NO_LEADER.text();
    }
    return !publishes || hasCommonTime(keeper, clockMs(nowMs), nowMs)
        ? " is reachable"
        : " has a clock that differs from the others by more than four minutes";
  }

  private Contact contactOf(PeerId keeper) {
    return Objects.requireNonNull(contacts.get(keeper));
  }
}
