package io.kaiku.nats.server;

import io.kaiku.kernel.access.Permission;
import io.kaiku.kernel.access.Right;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.nats.core.LinkFrames;
import io.kaiku.nats.proto.Wire;
import io.kaiku.services.GatewayCalls;
import io.kaiku.services.Services;
import io.kaiku.services.call.CallFailure;
import io.kaiku.services.call.ClientCall;
import io.kaiku.services.call.ServerCall;
import io.kaiku.services.core.ServiceOffer;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Function;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * The links to the other gateways of the network. They carry requests and their replies, and
 * announce the changes of streams and consumers. Events travel on the bus instead.
 */
final class Links {
  private static final int MAX_LINKS = 512;

  final RemoteSubscribers remote;

  private final Context context;
  private final Listener listener;
  private final Services services;
  private final GatewayCalls calls;
  private final Map<String, GatewayLink> all = new HashMap<>();
  private final Map<PeerId, GatewayLink> called = new HashMap<>();

  /** The links whose callers receive the local subscriptions. */
  private final Set<GatewayLink> callers = new HashSet<>();

  /** Completes for each offered gateway when the first attempt to link it has a result. */
  private final Map<PeerId, CompletableFuture<?>> tried = new HashMap<>();

  /** The number of local subscriptions of each interest. */
  private final Map<Wire.Interest, Integer> interests = new HashMap<>();

  private Services.@Nullable Served served;
  private boolean isClosed;

  /** Is notified on the loop. */
  interface Listener {
    /** Reports a new link that this gateway has opened. */
    void onCalled(GatewayLink link);

    void onFrame(GatewayLink link, Wire.Frame frame);

    void onClosed(GatewayLink link);
  }

  Links(Context context, Listener listener) {
    this.context = context;
    this.listener = listener;
    this.services = context.bus.peer().runtime().services();
    this.calls = new GatewayCalls(services, LinkFrames.MAX_BYTES);
    this.remote = new RemoteSubscribers(context, services, calls);
    this.isClosed = context.bus.peer().runtime().isDevice();
  }

  /** Offers this gateway, and links the others. Any thread but the loop may call it. */
  CompletionStage<?> start() {
    return context.call(
        () -> {
          tick(Context.nowMs());
          return isClosed ? CompletableFuture.completedFuture(null) : discover();
        });
  }

  private CompletionStage<Void> discover() {
    return calls.lookUp().thenComposeAsync(answered -> connect(), context::execute);
  }

  void tick(long nowMs) {
    if (!isClosed && served == null && calls.mayServe()) {
      served =
          calls.serve(
              this::accept,
              () ->
                  CompletableFuture.supplyAsync(this::close, context::execute)
                      .thenCompose(Function.identity()));
    }
    all.values().forEach(link -> link.tick(nowMs));
    checkRights();
    link(true);
  }

  /** Links the gateways that are new. The future completes when their subscriptions are known. */
  CompletableFuture<Void> connect() {
    link(false);
    return CompletableFuture.allOf(tried.values().toArray(CompletableFuture<?>[]::new));
  }

  private void link(boolean retries) {
    List<ServiceOffer> offers = isClosed || services.isStopping() ? List.of() : calls.offers();
    tried.keySet().retainAll(offers.stream().map(ServiceOffer::peer).collect(Collectors.toSet()));
    for (ServiceOffer offer : offers) {
      if (!called.containsKey(offer.peer())
          && (retries || !tried.containsKey(offer.peer()))
          && all.size() < MAX_LINKS) {
        tried.putIfAbsent(offer.peer(), call(offer).sync());
      }
    }
  }

  private GatewayLink call(ServiceOffer offer) {
    var link = new GatewayLink(context, offer.peer(), listener::onFrame);
    ClientCall call = calls.newCall(offer.peer());
    called.put(offer.peer(), link);
    remote.open(link, offer.dataCentre());
    add(link);
    listener.onCalled(link);
    var unused = link.closed.thenRun(call::cancel);
    Thread.ofVirtual()
        .name("kaiku-nats-link")
        .start(
            () -> {
              try {
                call.start();
                link.run(call::receive, call::send);
              } catch (CallFailure e) {
                context.counters.count("link.unreachable");
                Context.LOG.debug("cannot link the gateway {}", offer.peer(), e);
              } finally {
                link.close();
              }
            });
    return link;
  }

  /** Runs on the thread of the call. */
  private void accept(ServerCall call) {
    var link = new GatewayLink(context, call.caller(), listener::onFrame);
    context.run(
        () -> {
          if (isClosed || all.size() >= MAX_LINKS) {
            link.close();
            return;
          }
          add(link);
          updateCaller(link);
          if (tried.containsKey(link.peer)) {
            link(!called.containsKey(link.peer));
          } else {
            // A new gateway thus starts only when this one follows its subscriptions.
            link.awaitEffect(discover());
          }
        });
    call.accept();
    call.onCancelled(link::close);
    link.run(call::receive, call::send);
  }

  private void add(GatewayLink link) {
    all.put(link.id, link);
    context.after(
        link.closed,
        (done, failure) -> {
          all.remove(link.id);
          called.remove(link.peer, link);
          callers.remove(link);
          remote.close(link);
          listener.onClosed(link);
          link.endPings();
        });
  }

  /** Only a peer that may call anything learns of the subscriptions. */
  private void updateCaller(GatewayLink link) {
    boolean mayCall = context.access.allowsGateway(link.peer, new Permission(Right.CALL, ""));
    if (mayCall && callers.add(link)) {
      interests.keySet().forEach(interest -> link.send(Wire.Frame.newBuilder().setAdded(interest)));
    } else if (!mayCall && callers.contains(link)) {
      link.close();
    }
  }

  /** Applies a change of the policy or of the credentials. */
  private void checkRights() {
    all.values().stream()
        .filter(link -> !link.equals(called.get(link.peer)))
        .forEach(this::updateCaller);
  }

  /** Counts a subscription. The future completes when the other gateways know of the change. */
  CompletableFuture<?> count(Subscriber subscriber, boolean isAdded) {
    Wire.Interest interest =
        Wire.Interest.newBuilder()
            .setPattern(subscriber.interest.pattern())
            .setQueue(subscriber.interest.queue())
            .setService(subscriber.client.service())
            .build();
    int before = interests.getOrDefault(interest, 0);
    interests.compute(
        interest, (same, old) -> isAdded || before > 1 ? before + (isAdded ? 1 : -1) : null);
    if (before != (isAdded ? 0 : 1)) {
      return CompletableFuture.completedFuture(true);
    }
    var frame = Wire.Frame.newBuilder();
    return broadcast(callers, isAdded ? frame.setAdded(interest) : frame.setRemoved(interest));
  }

  /**
   * Announces the change of a stream, or else of a subscription, and waits until the other gateways
   * have read it from the keepers. The loop must not call this.
   */
  void announce(String topic, String subscription) {
    var frame =
        Wire.Frame.newBuilder()
            .setChange(Wire.Change.newBuilder().setTopic(topic).setSubscription(subscription));
    var unused =
        Context.await(
            context.call(
                () -> {
                  link(false);
                  Map<PeerId, GatewayLink> oneEach = new HashMap<>(called);
                  all.values().forEach(link -> oneEach.putIfAbsent(link.peer, link));
                  return broadcast(oneEach.values(), frame);
                }));
  }

  private static CompletableFuture<?> broadcast(
      Collection<GatewayLink> links, Wire.Frame.Builder frame) {
    links.forEach(link -> link.send(frame));
    return CompletableFuture.allOf(
        links.stream().map(GatewayLink::sync).toArray(CompletableFuture<?>[]::new));
  }

  /** Returns one link to each other gateway. */
  Collection<GatewayLink> called() {
    return called.values();
  }

  /** Returns a link to a gateway, or null. */
  @Nullable GatewayLink to(String peer) {
    return called.values().stream()
        .filter(link -> link.peerName.equals(peer))
        .findAny()
        .orElse(null);
  }

  @Nullable GatewayLink get(String id) {
    return all.get(id);
  }

  /** Withdraws this gateway, and ends all links. Idempotent. */
  CompletionStage<Void> close() {
    isClosed = true;
    all.values().forEach(GatewayLink::close);
    return served == null ? CompletableFuture.completedFuture(null) : served.close();
  }
}
