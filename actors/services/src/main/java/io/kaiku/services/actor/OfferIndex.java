package io.kaiku.services.actor;

import io.kaiku.kernel.access.Authorizer;
import io.kaiku.kernel.access.Claim;
import io.kaiku.kernel.access.Denial;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.node.protocol.Registration;
import io.kaiku.services.core.ServiceOffer;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BiConsumer;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The offers of remote peers, for readers on any thread. The directory's actor writes it.
 *
 * <p>Each read applies the current policy and credentials. Offers cannot be filtered when they
 * arrive, because they name topics only by a hash, and a right can be granted later.
 */
public final class OfferIndex {
  private final Map<PeerId, ServiceOffer> byPeer = new HashMap<>();
  private final Map<String, List<ServiceOffer>> byProtocol = new ConcurrentHashMap<>();

  /** The last verified service name of each provider, whose offer can outlive its credential. */
  private final Map<PeerId, String> names = new ConcurrentHashMap<>();

  private final Supplier<Authorizer> authorizer;
  private final List<BiConsumer<ServiceOffer, @Nullable String>> observers = new ArrayList<>();
  private Runnable onChange = () -> {};
  private final AtomicLong version = new AtomicLong();

  OfferIndex(Supplier<Authorizer> authorizer) {
    this.authorizer = authorizer;
  }

  /** Returns the offers of the peers that make a claim and have its permission. */
  public List<ServiceOffer> providersOf(Claim claim) {
    Authorizer current = authorizer.get();
    return select(claim, current, peer -> current.allows(peer, claim.permission()));
  }

  /** Returns the protocols that remote peers offer, with or without the permission. */
  public List<String> protocols() {
    return List.copyOf(byProtocol.keySet());
  }

  /** Returns a number that changes with the offered services and with the rights. */
  public long version() {
    return version.get();
  }

  /**
   * Returns the {@linkplain #providersOf providers}, and the peers that may turn out to be
   * providers once their credential or the first policy arrives. It is for decisions in which
   * overlooking a provider would lose events. These peers must not be given any data.
   */
  public List<ServiceOffer> possibleProvidersOf(Claim claim) {
    Authorizer current = authorizer.get();
    return select(
        claim, current, peer -> current.ruleOut(peer, names.get(peer), claim.permission()) == null);
  }

  /**
   * Waits for the credentials of the possible providers, which a peer that has just joined may get
   * after their offers.
   *
   * @param watcher registers a listener for changes of the authorizer
   * @return false if one is still missing after the timeout
   */
  CompletionStage<Boolean> awaitCredentials(
      Claim claim, long timeoutMs, Function<Runnable, Registration> watcher) {
    var known = new CompletableFuture<Boolean>();
    Runnable check =
        () -> {
          if (!lacksCredentials(claim)) {
            known.complete(true);
          }
        };
    Registration watch = watcher.apply(check);
    check.run();
    return known
        .completeOnTimeout(false, timeoutMs, TimeUnit.MILLISECONDS)
        .whenComplete((result, failure) -> watch.close());
  }

  /** Returns whether a peer makes a claim that cannot be judged until its credential arrives. */
  public boolean lacksCredentials(Claim claim) {
    Authorizer current = authorizer.get();
    return current.needsPolicy()
        && !possibleProvidersOf(claim).stream().allMatch(offer -> current.admits(offer.peer()));
  }

  /** Returns why the other peers that make a claim are ignored, for an error message. */
  public List<Denial> denialsOf(Claim claim) {
    Authorizer current = authorizer.get();
    return unchecked(claim.protocol()).stream()
        .map(ServiceOffer::peer)
        .flatMap(
            peer -> Stream.ofNullable(current.ruleOut(peer, names.get(peer), claim.permission())))
        .distinct()
        .toList();
  }

  private List<ServiceOffer> select(Claim claim, Authorizer current, Predicate<PeerId> counts) {
    List<ServiceOffer> offers = unchecked(claim.protocol());
    return offers.isEmpty() || !current.needsPolicy()
        ? offers
        : offers.stream().filter(offer -> counts.test(offer.peer())).toList();
  }

  private List<ServiceOffer> unchecked(String protocol) {
    return byProtocol.getOrDefault(protocol, List.of());
  }

  /**
   * Passes each new offer to an observer with the service name of its peer, and again if that name
   * becomes known later. The observer must not block, and must apply {@link Authorizer#ruleOut}
   * whenever it uses what it has recorded.
   */
  public synchronized void observeUnchecked(BiConsumer<ServiceOffer, @Nullable String> observer) {
    observers.add(observer);
  }

  /**
   * Returns the offers that have topics. They only show which peers are worth a dial, because the
   * router checks the rights of each connected subscriber.
   */
  public synchronized List<ServiceOffer> subscribers() {
    return byPeer.values().stream().filter(offer -> !offer.topics().isEmpty()).toList();
  }

  /** Sets the observer of changes of the offers and of the rights. It must not block. */
  public synchronized void observeChanges(Runnable observer) {
    onChange = observer;
  }

  synchronized void onAuthorizerChanged() {
    version.incrementAndGet();
    onChange.run();
    for (ServiceOffer offer : byPeer.values()) {
      if (identify(offer.peer())) {
        notifyObservers(offer);
      }
    }
  }

  /** Records the service name of a peer, and returns whether it is new. */
  private boolean identify(PeerId peer) {
    String name = authorizer.get().serviceOf(peer);
    return name != null && !name.equals(names.put(peer, name));
  }

  private void notifyObservers(ServiceOffer offer) {
    observers.forEach(observer -> observer.accept(offer, names.get(offer.peer())));
  }

  /** Replaces the offer of a peer; null removes it. */
  synchronized void set(PeerId peer, @Nullable ServiceOffer offer) {
    if (offer != null) {
      identify(peer);
      notifyObservers(offer);
    }
    ServiceOffer previous = offer == null ? byPeer.remove(peer) : byPeer.put(peer, offer);
    Set<String> protocols = new HashSet<>();
    Stream.of(previous, offer)
        .filter(Objects::nonNull)
        .forEach(each -> protocols.addAll(each.services().keySet()));
    for (String protocol : protocols) {
      List<ServiceOffer> providers = new ArrayList<>(unchecked(protocol));
      providers.removeIf(each -> each.peer().equals(peer));
      if (offer != null && offer.services().containsKey(protocol)) {
        providers.add(offer);
      }
      byProtocol.compute(
          protocol, (same, old) -> providers.isEmpty() ? null : List.copyOf(providers));
    }
    if (offer == null) {
      names.remove(peer);
    }
    if (previous == null
        || offer == null
        || !previous.services().equals(offer.services())
        || !previous.addresses().equals(offer.addresses())) {
      version.incrementAndGet();
    }
    onChange.run();
  }

  synchronized void clear() {
    byPeer.clear();
    byProtocol.clear();
    names.clear();
    version.incrementAndGet();
  }
}
