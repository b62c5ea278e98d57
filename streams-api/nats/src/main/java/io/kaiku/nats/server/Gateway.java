package io.kaiku.nats.server;

import io.kaiku.nats.proto.Wire;
import io.kaiku.nats.transport.Link;
import io.kaiku.streams.Registration;
import io.kaiku.streams.bus.EventBus;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import javax.net.ssl.X509TrustManager;
import org.jspecify.annotations.Nullable;

/** Creates the parts of a gateway, lowest first, and starts and stops them. Thread-safe. */
public final class Gateway {
  private static final long TICK_MS = 1_000;

  /** The wait for the first list of topics. It exceeds the timeout for an unresponsive keeper. */
  private static final long FIRST_LIST_MS = 5_000;

  /** How long a stopping gateway waits for acknowledgements, and then for its consumers. */
  private static final long DRAIN_MS = 2_000;

  private static final long DRAIN_POLL_MS = 20;

  private final Context context;
  private final Links links;
  private final RequestRouter requests;
  private final UnheardEvents unheard;
  private final Topics topics;
  private final JetStream jetStream;
  private final Feeds feeds;
  private final Publications publications;
  private final Clients clients;
  private final Registration policyListener;
  private final ClientLimits limits = new ClientLimits();

  /** Passes what arrives on the links to the parts that it concerns. */
  private final class LinkListener implements Links.Listener {
    @Override
    public void onCalled(GatewayLink link) {
      jetStream.copies.onCalled(link);
    }

    @Override
    public void onClosed(GatewayLink link) {
      jetStream.copies.onClosed(link);
    }

    @Override
    public void onFrame(GatewayLink link, Wire.Frame frame) {
      switch (frame.getKindCase()) {
        case ADDED -> links.remote.add(link, frame.getAdded());
        case REMOVED -> links.remote.remove(link, frame.getRemoved());
        case REQUEST -> requests.onRemoteRequest(link, frame.getRequest());
        case REPLY -> requests.onRemoteReply(link, frame.getReply());
        case CHANGE -> jetStream.onChange(link, frame.getChange());
        case PUSH ->
            jetStream.copies.onFrame(
                link, frame.getPush(), jetStream.consumers.pushes::subscribersOf);
        default -> {}
      }
    }
  }

  /** Starts a gateway that has no client yet. */
  public Gateway(EventBus bus, GatewayConfig config, ScheduledExecutorService loop) {
    context = new Context(bus, config, loop);
    var subscribers = new Subscribers(context);
    links = new Links(context, new LinkListener());
    requests = new RequestRouter(context, subscribers, links, config.services());
    unheard = new UnheardEvents(context, this::isFed);
    topics = new Topics(context, links, unheard);
    jetStream = new JetStream(context, limits, subscribers, links, requests, topics);
    feeds = new Feeds(context, subscribers, links, requests, topics, jetStream.consumers);
    publications = new Publications(context, subscribers, requests, topics, jetStream, feeds);
    clients = new Clients(context, limits, requests.open, feeds, publications);
    policyListener = context.access.onPolicyChanged(() -> context.execute(this::onPolicyChanged));
    context.schedule(TICK_MS, this::tick);
  }

  private boolean isFed(String topic) {
    return feeds.isFed(topic);
  }

  /**
   * Learns which topics are ordered, so that the first plain publishes are stored too, and links
   * the other gateways. It blocks.
   */
  public void awaitTopics() {
    CompletableFuture<?> linked =
        links
            .start()
            .toCompletableFuture()
            .orTimeout(GatewayLink.PATIENCE_MS, TimeUnit.MILLISECONDS);
    var unused =
        Context.await(
            CompletableFuture.allOf(linked, topics.listInBackground())
                .completeOnTimeout(null, FIRST_LIST_MS, TimeUnit.MILLISECONDS)
                .handle((done, reported) -> true));
  }

  /** Returns the listener of a new connection. Call it on the loop. */
  public Link.Listener accept(Link link) {
    return clients.accept(link);
  }

  /** Returns the verifier of clients' certificates, or null in a network without certificates. */
  public static @Nullable X509TrustManager trustManagerOf(EventBus bus) {
    return bus.peer()
        .runtime()
        .trust()
        .map(module -> new ServiceTrustManager(module.trust()))
        .orElse(null);
  }

  private void tick() {
    context.schedule(TICK_MS, this::tick);
    clients.tick(Context.nowMs());
    publications.tick();
    requests.open.tick(Context.nowMs());
    links.tick(Context.nowMs());
    jetStream.consumers.tick();
    if (limits.hasClients()) {
      topics.tick(Context.nowMs());
    }
  }

  private void onPolicyChanged() {
    feeds.checkRights();
    clients.authenticateAgain();
  }

  /** Lets running work end, and closes all connections. It blocks for a few seconds at most. */
  public void close() {
    policyListener.close();
    context.run(jetStream.running::stopDelivering);
    long deadlineMs = Context.nowMs() + DRAIN_MS;
    while (Context.nowMs() < deadlineMs
        && context.call(() -> limits.hasBacklog() || jetStream.running.awaitAcknowledgements())) {
      var pause = new CompletableFuture<Boolean>();
      var unused =
          Context.await(pause.completeOnTimeout(true, DRAIN_POLL_MS, TimeUnit.MILLISECONDS));
    }
    CompletableFuture<Void> stopped = context.call(jetStream.running::endAll);
    context.run(clients::closeAll);
    context.run(unheard::publishAll);
    var unused =
        Context.await(
            CompletableFuture.allOf(
                    stopped,
                    context.call(feeds::groupsSettled),
                    context.call(links::close).toCompletableFuture())
                .completeOnTimeout(null, DRAIN_MS, TimeUnit.MILLISECONDS));
  }
}
