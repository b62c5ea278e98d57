package io.kaiku.services.actor;

import io.kaiku.kernel.access.Authorizer;
import io.kaiku.kernel.access.Claim;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.node.PeerHandle;
import io.kaiku.node.carrier.PeerQuota;
import io.kaiku.node.carrier.Requests;
import io.kaiku.node.carrier.UnaryProtocol;
import io.kaiku.node.protocol.Carrier;
import io.kaiku.node.protocol.MachineModule;
import io.kaiku.node.protocol.ProtocolContext;
import io.kaiku.node.protocol.Tools;
import io.kaiku.node.swarm.Authorizers;
import io.kaiku.node.swarm.LocalPeer;
import io.kaiku.node.swarm.Swarm;
import io.kaiku.services.core.DirectoryMessage;
import io.kaiku.services.core.ServiceDirectory;
import io.kaiku.services.core.ServiceDirectory.Command;
import io.kaiku.services.core.ServiceDirectory.Event;
import io.kaiku.services.core.ServiceOffer;
import io.kaiku.services.core.TopicFilter;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import org.jspecify.annotations.Nullable;

/**
 * Runs the {@link ServiceDirectory} of one peer as an actor. The local services are kept here, so a
 * restarted actor offers them again. The public methods are thread-safe. Their stages never fail,
 * and complete in the actor or on a timer thread.
 */
public final class DirectoryModule
    extends MachineModule<Command, DirectoryMessage, ServiceDirectory.Timer, Event> {
  /**
   * The longest wait for the neighbours. It also ends the waits that a restart of the actor has
   * lost.
   */
  private static final long TIMEOUT_MS = 1_000;

  private static final Requests.Bounds BOUNDS =
      new Requests.Bounds(5_000, new PeerQuota.Bounds(32, 1_024));

  private final String dataCentre;
  private final List<String> pubSubProtocols;
  private final OfferIndex index = new OfferIndex(this::authorizer);
  private final LocalClaims claims = new LocalClaims(this::authorizer);
  private final Map<String, Integer> services = new TreeMap<>();
  private final NavigableMap<Long, CompletableFuture<Boolean>> announcements =
      new ConcurrentSkipListMap<>();
  private final Map<String, CompletableFuture<Boolean>> lookups = new ConcurrentHashMap<>();
  private final Set<String> hints = new TreeSet<>();
  private final Map<Claim, Integer> shares = new HashMap<>();
  private volatile @Nullable Swarm swarm;
  private TopicFilter topics = TopicFilter.EMPTY;
  private TopicFilter catalogue = TopicFilter.EMPTY;
  private volatile Runnable onJoined = () -> {};
  private volatile boolean hasNeighbours;
  private long token;
  private List<Multiaddr> addresses = List.of();

  /** Creates the module of a peer in a data centre. Devices speak none of the given protocols. */
  public DirectoryModule(String dataCentre, List<String> pubSubProtocols) {
    // The name of an application's module cannot contain an underscore.
    super("service_directory", Command.class, List.of(ServiceDirectory.PROTOCOL));
    this.dataCentre = dataCentre;
    this.pubSubProtocols = List.copyOf(pubSubProtocols);
  }

  public String dataCentre() {
    return dataCentre;
  }

  public OfferIndex index() {
    return index;
  }

  /** Returns the current policy and service names. Nothing is ruled out before the first start. */
  public Authorizer authorizer() {
    Swarm current = swarm;
    return current == null ? Authorizer.LISTS_ONLY : Authorizers.of(current);
  }

  /** Returns the protocols that this peer offers. */
  public synchronized List<String> ownProtocols() {
    return List.copyOf(services.keySet());
  }

  /** Returns the number of services that this peer offers. */
  public synchronized int offered() {
    return services.size();
  }

  /**
   * Offers or withdraws a service.
   *
   * @param version its minor version, or null to withdraw it
   * @return completes when the neighbours have received the change
   */
  public synchronized CompletionStage<Void> offer(
      PeerHandle peer, Claim claim, @Nullable Integer version) {
    claims.set(claim, version != null);
    claims.check(peer.id());
    services.compute(claim.protocol(), (same, previous) -> version);
    CompletableFuture<Boolean> announced = await(announcements, ++token);
    peer.protocol(this).tell(localState(peer.self()));
    return announced.thenRun(() -> {});
  }

  /** Offers a claim for one of several parts of this peer, until all have closed their result. */
  public synchronized Runnable share(PeerHandle peer, Claim claim) {
    if (shares.merge(claim, 1, Integer::sum) == 1) {
      var unused = offer(peer, claim, 0);
    }
    var isOpen = new AtomicBoolean(true);
    return () -> {
      if (isOpen.getAndSet(false)) {
        unshare(peer, claim);
      }
    };
  }

  private synchronized void unshare(PeerHandle peer, Claim claim) {
    if (shares.compute(claim, (same, count) -> count == null || count == 1 ? null : count - 1)
        == null) {
      var unused = offer(peer, claim, null);
    }
  }

  /**
   * Adds or removes a hint, which other peers see as a service. Hints fill only the free slots of
   * an offer, and a peer without services announces none, so they never add a peer to the
   * directory.
   */
  public synchronized void hint(PeerHandle peer, Claim claim, boolean applies) {
    String name = claim.protocol();
    boolean changed = applies ? hints.add(name) : hints.remove(name);
    if (changed && !services.isEmpty()) {
      token++;
      peer.protocol(this).tell(localState(peer.self()));
    }
  }

  /** Returns the topics in this peer's offer. */
  public synchronized TopicFilter topics() {
    return topics;
  }

  /** Replaces the topics in this peer's offer. */
  public synchronized void announceTopics(PeerHandle peer, TopicFilter joined) {
    topics = joined;
    token++;
    peer.protocol(this).tell(localState(peer.self()));
  }

  /** Replaces the topics of this keeper's catalogue in its offer. */
  public synchronized void announceCatalogue(PeerHandle peer, TopicFilter kept) {
    if (!kept.equals(catalogue)) {
      catalogue = kept;
      token++;
      peer.protocol(this).tell(localState(peer.self()));
    }
  }

  /** Sets whether this peer still waits for the offers of its seeds, which its responses state. */
  public void setJoining(PeerHandle peer, boolean joining) {
    peer.protocol(this).tell(new ServiceDirectory.SetJoining(joining));
  }

  /** Returns whether a connected peer takes part in the directory. */
  public boolean hasNeighbours() {
    return hasNeighbours;
  }

  /**
   * Sets the observer that runs whenever {@link #hasNeighbours} is about to become true. It must
   * not block.
   */
  public void observeJoining(Runnable observer) {
    onJoined = observer;
  }

  /**
   * Asks the neighbours for the providers of a service, and completes when they are in the {@link
   * #index}.
   *
   * @return false if the neighbours have not responded in time or are still joining the network, or
   *     if the credential of a provider has not arrived
   */
  public CompletionStage<Boolean> lookUp(PeerHandle peer, Claim claim) {
    String protocol = claim.protocol();
    CompletableFuture<Boolean> done = await(lookups, protocol);
    peer.protocol(this).tell(new ServiceDirectory.Lookup(protocol));
    return done.thenCompose(
        answered ->
            index
                .awaitCredentials(
                    claim, TIMEOUT_MS, check -> Authorizers.onChange(peer.swarm(), check))
                .thenApply(known -> answered && known));
  }

  /** Reports that a provider could not be dialed. Its offer then expires unless it is renewed. */
  public void suspect(PeerHandle peer, PeerId provider) {
    peer.protocol(this).tell(new ServiceDirectory.Suspect(provider));
  }

  private static <K> CompletableFuture<Boolean> await(
      Map<K, CompletableFuture<Boolean>> waits, K key) {
    CompletableFuture<Boolean> shared =
        waits.computeIfAbsent(
            key,
            same ->
                new CompletableFuture<Boolean>()
                    .completeOnTimeout(false, TIMEOUT_MS, TimeUnit.MILLISECONDS));
    return shared.whenComplete((answered, failure) -> waits.remove(key, shared));
  }

  private synchronized Command localState(LocalPeer self) {
    Map<String, Integer> offered = new TreeMap<>(services);
    int free = services.isEmpty() ? 0 : Math.max(0, ServiceOffer.MAX_SERVICES - services.size());
    hints.stream().limit(free).forEach(hint -> offered.putIfAbsent(hint, 0));
    List<Multiaddr> current =
        services.isEmpty() && topics.isEmpty() ? List.of() : self.advertisedAddresses();
    if (!current.equals(addresses)) {
      // A command with the old addresses may still be in the mailbox, and must not replace this
      // one.
      addresses = current;
      token++;
    }
    return new ServiceDirectory.SetLocal(token, addresses, offered, topics, catalogue);
  }

  @Override
  protected ServiceDirectory machine(ProtocolContext context) {
    index.clear();
    hasNeighbours = false;
    if (swarm == null) {
      swarm = context.swarm();
      PeerId self = context.localPeer();
      var unused =
          Authorizers.onChange(
              context.swarm(),
              () -> {
                index.onAuthorizerChanged();
                claims.check(self);
              });
      claims.check(self);
    }
    return new ServiceDirectory(
        context.self().identity(),
        dataCentre,
        peer -> isDevice(context.swarm(), peer),
        context.tools().random());
  }

  private boolean isDevice(Swarm connected, PeerId peer) {
    return connected
        .peer(peer)
        .filter(
            it -> it.identified() && pubSubProtocols.stream().noneMatch(it.protocols()::contains))
        .isPresent();
  }

  @Override
  protected Carrier<DirectoryMessage> carrier() {
    return UnaryProtocol.of(
            ServiceDirectory.PROTOCOL,
            DirectoryMessage.MAX_BYTES,
            DirectoryMessage::encode,
            (connection, bytes) -> DirectoryMessage.decode(bytes))
        .carrier(BOUNDS);
  }

  @Override
  protected Command whenSelfChanges(ProtocolContext context) {
    return localState(context.self());
  }

  @Override
  protected void happened(Event event, Life<Command, DirectoryMessage> incarnation) {
    switch (event) {
      case ServiceDirectory.Updated(ServiceOffer offer) -> index.set(offer.peer(), offer);
      case ServiceDirectory.Removed(PeerId peer) -> index.set(peer, null);
      case ServiceDirectory.Announced(long upTo) ->
          announcements.headMap(upTo, true).values().forEach(announced -> announced.complete(true));
      case ServiceDirectory.LookedUp(String protocol, boolean isConclusive) ->
          Optional.ofNullable(lookups.remove(protocol))
              .ifPresent(done -> done.complete(isConclusive));
      case ServiceDirectory.Connected(boolean isConnected) -> {
        if (isConnected) {
          onJoined.run();
        }
        hasNeighbours = isConnected;
      }
      case ServiceDirectory.Ignored(PeerId from, String cause) -> {
        Tools tools = incarnation.context().tools();
        tools.counters().count("offer.ignored." + cause);
        tools.log().note("offer.ignored", from, () -> "ignored service offers: " + cause);
      }
    }
  }
}
