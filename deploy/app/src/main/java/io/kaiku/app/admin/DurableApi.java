package io.kaiku.app.admin;

import io.kaiku.app.admin.HttpRoute.Body;
import io.kaiku.app.admin.HttpRoute.Scope;
import io.kaiku.app.cli.ErrorReporter;
import io.kaiku.app.cli.JsonFields;
import io.kaiku.app.peer.LogFormat;
import io.kaiku.app.peer.OwnerFormat;
import io.kaiku.kernel.access.Permission;
import io.kaiku.kernel.access.Right;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.streams.DurableException;
import io.kaiku.streams.bus.DeadLetter;
import io.kaiku.streams.bus.DurableTopic;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.EventLog;
import io.kaiku.streams.bus.Meta;
import io.kaiku.streams.bus.Origins;
import io.kaiku.streams.bus.Start;
import io.kaiku.streams.bus.Stored;
import io.kaiku.streams.codec.Codec;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Semaphore;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** The routes of durable topics, as specified in {@code openapi.json}. */
final class DurableApi {
  private static final String TOPIC = "/api/durable/{topic}";
  private static final String KEYS = "/api/tables/{table}/keys";
  private static final String SUBSCRIPTION = TOPIC + "/subscriptions/{subscription}";

  /** The most bytes of events that may wait for their keepers. */
  private static final int MAX_PENDING_BYTES = 32 << 20;

  private final EventBus bus;
  private final Semaphore pendingBytes = new Semaphore(MAX_PENDING_BYTES);
  private final CatalogueCache catalogue;
  private final DurableStatusEndpoint status;
  private final ManagementEndpoint management;
  private final ReplayEndpoint replays = new ReplayEndpoint();
  private final ConsumeEndpoint consumers = new ConsumeEndpoint();
  private final PageEndpoint pages = new PageEndpoint();
  private final RecoveryEndpoint recovery = new RecoveryEndpoint();
  private final TableEndpoint tables;

  DurableApi(EventBus bus) {
    this.bus = bus;
    this.catalogue = new CatalogueCache(bus);
    this.status = new DurableStatusEndpoint(bus, catalogue);
    this.management = new ManagementEndpoint(bus, catalogue);
    this.tables = new TableEndpoint(bus, this);
  }

  List<HttpRoute> routes() {
    return Stream.of(
            eventRoutes().stream(),
            tableRoutes(),
            Stream.of(ManagementRequest.values()).map(this::managementRoute))
        .flatMap(routes -> routes)
        .toList();
  }

  private Stream<HttpRoute> tableRoutes() {
    return Stream.of(
        route("GET", KEYS, Scope.ADMIN, tables::list)
            .withParameters("prefix", "after", "limit")
            .forServicesThatMay(Right.SUBSCRIBE),
        route("GET", "/api/tables/{table}/timers", Scope.ADMIN, tables::listTimers)
            .withParameters("limit")
            .forServicesThatMay(Right.SUBSCRIBE),
        route("GET", KEYS + "/{key}", Scope.ADMIN, tables::get).forServicesThatMay(Right.SUBSCRIBE),
        route("PUT", KEYS + "/{key}", Scope.ADMIN, tables::put)
            .withParameters("header")
            .forServicesThatMay(Right.PUBLISH)
            .withBody(Body.PAYLOAD),
        route("DELETE", KEYS + "/{key}", Scope.ADMIN, tables::delete)
            .forServicesThatMay(Right.PUBLISH));
  }

  private HttpRoute managementRoute(ManagementRequest request) {
    HttpRoute route =
        route(
                request.method,
                request.path,
                request.scope(),
                call -> management.serve(request, call))
            .withParameters(request.parameters().toArray(String[]::new));
    return route.variables().isEmpty() ? route : route.forServicesThatMay(Right.MANAGE);
  }

  private List<HttpRoute> eventRoutes() {
    return List.of(
        route("GET", "/api/durable", Scope.READ, status::serveAll)
            .withParameters("match", "limit", "page"),
        route("GET", TOPIC, Scope.READ, status::serveOne),
        route("GET", "/api/owners", Scope.READ, this::serveOwners),
        topicRoute("POST", TOPIC + "/events", this::publish)
            .withParameters("key", "subject", "header", "eventId")
            .forServicesThatMay(Right.PUBLISH)
            .withBody(Body.PAYLOAD),
        topicRoute("GET", TOPIC + "/events", replays::serveEvents)
            .withParameters("from", "subject", "limit", "follow")
            .forServicesThatMay(Right.SUBSCRIBE),
        topicRoute("GET", TOPIC + "/dead-letters", replays::serveDeadLetters)
            .withParameters("from", "subscription", "limit", "follow")
            .forServicesThatMay(Right.SUBSCRIBE),
        topicRoute("POST", TOPIC + "/dead-letters/{letter}/publish", this::publishAgain),
        topicRoute("POST", TOPIC + "/give-up", DurableApi::giveUp),
        topicRoute("GET", TOPIC + "/events/page", pages::serveEvents)
            .withParameters("from", "until", "key", "event", "limit", "cursor")
            .forServicesThatMay(Right.SUBSCRIBE),
        topicRoute("GET", TOPIC + "/dead-letters/page", pages::serveDeadLetters)
            .withParameters("from", "until", "key", "subscription", "limit", "cursor")
            .forServicesThatMay(Right.SUBSCRIBE),
        logRoute("GET", TOPIC + "/blocked", recovery::listBlocked)
            .withParameters("subscription")
            .forServices(
                call ->
                    List.of(new Permission(Right.SUBSCRIBE, LogFormat.topicOf(call.variable())))),
        logRoute("POST", SUBSCRIPTION + "/skip", recovery::skip)
            .withParameters("event")
            .forServices(DurableApi::consume),
        topicRoute("POST", SUBSCRIPTION + "/retry", recovery::retry)
            .withParameters("letter", "from"),
        topicRoute("POST", SUBSCRIPTION + "/discard", recovery::discard)
            .withParameters("letter", "from"),
        topicRoute("PUT", SUBSCRIPTION, DurableApi::create)
            .withParameters("from", "subject", "origins")
            .forServices(DurableApi::consume),
        topicRoute("POST", SUBSCRIPTION + "/reset", DurableApi::reset)
            .withParameters("from")
            .forServices(DurableApi::destroy),
        topicRoute("DELETE", SUBSCRIPTION, DurableApi::delete).forServices(DurableApi::destroy),
        topicRoute("GET", SUBSCRIPTION + "/events", consumers::serve)
            .withParameters(
                "from",
                "subject",
                "origins",
                "concurrency",
                "attempts",
                "backoffMs",
                "timeoutMs",
                "failOnDisconnect")
            .forServices(DurableApi::consume),
        deliveryRoute("/ack", consumers::acknowledge).withParameters("delivery"),
        deliveryRoute("/nack", consumers::reject).withParameters("delivery", "reason", "delayMs"),
        deliveryRoute("/give-up", consumers::giveUp).withParameters("delivery", "reason"),
        deliveryRoute("/extend", consumers::extend).withParameters("delivery", "timeoutMs"),
        deliveryRoute("/{delivery}/ack", consumers::acknowledgeOne).withBody(Body.IGNORED),
        deliveryRoute("/{delivery}/nack", consumers::rejectOne).withBody(Body.PAYLOAD));
  }

  private void serveOwners(HttpCall call) {
    call.respondWith(
        catalogue
            .refresh()
            .thenCompose(
                listed -> OwnerFormat.inspect(bus, catalogue.names().distinct().sorted().toList()))
            .thenApply(
                report ->
                    JsonFields.document()
                        .put(
                            "items",
                            report.candidates().stream()
                                .map(each -> each.addTo(JsonFields.document()))
                                .toList())
                        .put("problems", report.problems())));
  }

  private static List<Permission> consume(HttpCall call) {
    return List.of(Permission.consume(LogFormat.topicOf(call.variable()), call.variable(1)));
  }

  private static List<Permission> destroy(HttpCall call) {
    return List.of(Permission.destroy(LogFormat.topicOf(call.variable()), call.variable(1)));
  }

  /** A service needs no further right, because only its consumer knows a delivery's random ID. */
  private static HttpRoute deliveryRoute(String path, Consumer<HttpCall> endpoint) {
    return route("POST", "/api/deliveries" + path, Scope.ADMIN, endpoint)
        .forServices(call -> List.of());
  }

  private HttpRoute topicRoute(
      String method, String path, BiConsumer<HttpCall, DurableTopic<Bytes>> endpoint) {
    return route(
        method,
        path,
        Scope.ADMIN,
        call -> endpoint.accept(call, bus.topic(call.variable(), Codec.bytes()).durable()));
  }

  /** Returns a route that also serves the dead letters of a topic, as {@code TOPIC.dead}. */
  private HttpRoute logRoute(
      String method, String path, BiConsumer<HttpCall, EventLog<?>> endpoint) {
    return route(
        method,
        path,
        Scope.ADMIN,
        call -> {
          String name = call.variable();
          var topic = bus.topic(LogFormat.topicOf(name), Codec.bytes()).durable();
          endpoint.accept(call, LogFormat.isDeadLetters(name) ? topic.deadLetters() : topic);
        });
  }

  private static HttpRoute route(
      String method, String path, Scope scope, Consumer<HttpCall> endpoint) {
    return new HttpRoute(
        method,
        path,
        scope,
        call -> {
          // The wait for the keepers has its own timeout, whose result the client must receive.
          call.request().addIdleTimeoutListener(timeout -> false);
          endpoint.accept(call);
        });
  }

  private void publish(HttpCall call, DurableTopic<Bytes> topic) {
    String id = call.parameters().single("eventId");
    call.respondWith(
        PublishEndpoint.publish(
                call,
                (payload, meta) -> store(topic, payload, id.isEmpty() ? meta : meta.eventId(id)))
            .thenApply(DurableFormat::stored));
  }

  CompletionStage<Stored> store(DurableTopic<Bytes> topic, Bytes payload, Meta meta) {
    return admit(topic.name(), payload.size(), () -> topic.publishInTurn(payload, meta));
  }

  /** Refuses an unknown topic, because its publisher would last as long as the node. */
  <T> CompletionStage<T> admit(String topic, int bytes, Supplier<CompletionStage<T>> write) {
    if (!pendingBytes.tryAcquire(bytes)) {
      return CompletableFuture.failedStage(
          new DurableException.NotStored(topic, "too many events are waiting for their keepers"));
    }
    return catalogue
        .isDurable(topic)
        .handle(
            (exists, failure) -> {
              if (failure != null || !exists) {
                throw new DurableException.NotStored(topic, whyUnknown(failure));
              }
              return topic;
            })
        .thenCompose(known -> write.get())
        .whenComplete((stored, failure) -> pendingBytes.release(bytes));
  }

  private static String whyUnknown(@Nullable Throwable failure) {
    return failure != null && ErrorReporter.unwrap(failure) instanceof DurableException cause
        ? cause.reason()
        : "no peer of the network is known to keep the topic; create it if it does not exist";
  }

  private void publishAgain(HttpCall call, DurableTopic<Bytes> topic) {
    String id = call.variable(1);
    Start start = Start.at(LogFormat.timeOfLetter(id));
    var found = new CompletableFuture<DeadLetter>();
    var search =
        topic
            .deadLetters()
            .replay(start)
            .onUnreadable(skipped -> {})
            .forEach(
                letter -> {
                  if (LogFormat.idOf(letter).equals(id)) {
                    found.complete(letter.value());
                  }
                })
            .toCompletableFuture();
    var unused =
        search.whenComplete(
            (done, failure) ->
                found.completeExceptionally(
                    failure != null
                        ? failure
                        : new HttpCall.NotFound(
                            "the dead letter " + id + " does not exist, or has expired")));
    call.respondWith(
        found
            .thenCompose(
                letter -> {
                  search.cancel(false);
                  return store(topic, letter.bytes(), letter.meta());
                })
            .thenApply(DurableFormat::stored));
  }

  private static void giveUp(HttpCall call, DurableTopic<Bytes> topic) {
    call.respondWith(
        topic
            .giveUpUnavailable()
            .thenCombine(topic.deadLetters().giveUpUnavailable(), DurableFormat::status));
  }

  private static void create(HttpCall call, DurableTopic<Bytes> topic) {
    String[] subjects = call.parameters().all("subject").toArray(String[]::new);
    String name = call.variable(1);
    Start start = DurableFormat.start(call);
    Optional<Origins> origins = DurableFormat.origins(call);
    call.respondWith(
        resultOfCreating(topic, name)
            .thenCompose(
                result ->
                    origins
                        .map(sites -> topic.createSubscription(name, start, sites, subjects))
                        .orElseGet(() -> topic.createSubscription(name, start, subjects))
                        .thenApply(
                            done ->
                                DurableFormat.change(
                                    result, result.equals("unchanged") ? null : start))));
  }

  /** Predicts whether a start will apply. A manager need not be allowed to read the status. */
  private static CompletionStage<String> resultOfCreating(DurableTopic<Bytes> topic, String name) {
    return topic
        .status()
        .thenApply(
            status ->
                status.subscriptions().stream().anyMatch(known -> known.name().equals(name))
                    ? "unchanged"
                    : "created")
        .exceptionallyCompose(
            failure ->
                ErrorReporter.unwrap(failure) instanceof DurableException cause && cause.isDenied()
                    ? CompletableFuture.completedStage("exists")
                    : CompletableFuture.failedStage(failure));
  }

  private static void reset(HttpCall call, DurableTopic<Bytes> topic) {
    if (call.parameters().single("from").isEmpty()) {
      throw new IllegalArgumentException(
          "a reset needs the parameter from, such as from=beginning");
    }
    Start start = DurableFormat.start(call);
    call.respondWith(
        topic
            .resetSubscription(call.variable(1), start)
            .thenApply(done -> DurableFormat.change("reset", start)));
  }

  private static void delete(HttpCall call, DurableTopic<Bytes> topic) {
    call.respondWith(
        topic.deleteSubscription(call.variable(1)).thenApply(done -> JsonFields.document()));
  }
}
