package io.kaiku.streams.observe;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.harness.Wait;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.streams.Dht;
import io.kaiku.streams.Peer;
import io.kaiku.streams.PeerBuilder;
import io.kaiku.streams.PeerSubstream;
import io.kaiku.streams.Reach;
import io.kaiku.streams.bus.DeadLetter;
import io.kaiku.streams.bus.DurableConsumer;
import io.kaiku.streams.bus.DurableTopic;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.EventBusBuilder;
import io.kaiku.streams.bus.EventLog;
import io.kaiku.streams.bus.EventReplay;
import io.kaiku.streams.bus.EventTopic;
import io.kaiku.streams.bus.Message;
import io.kaiku.streams.bus.Meta;
import io.kaiku.streams.bus.Postbox;
import io.kaiku.streams.bus.Start;
import io.kaiku.streams.bus.TopicCatalogue;
import io.kaiku.streams.bus.TopicDefinition;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.datagram.PeerDatagrams;
import io.kaiku.streams.rpc.AddressBook;
import io.kaiku.streams.rpc.RequestTopic;
import io.kaiku.streams.rpc.ServiceDefinition;
import io.kaiku.streams.testing.TestBuses;
import io.kaiku.streams.testing.Traces;
import io.kaiku.streams.topic.Subscription;
import io.kaiku.streams.topic.Topic;
import java.lang.reflect.Modifier;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.Stream;
import kamon.Kamon;
import kamon.context.Context;
import org.apache.pekko.stream.javadsl.Keep;
import org.apache.pekko.stream.javadsl.Sink;
import org.apache.pekko.stream.javadsl.Source;
import org.apache.pekko.util.ByteString;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestFactory;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;

/** The callbacks of each kind of stage run in the context in which its operation began. */
@Execution(ExecutionMode.SAME_THREAD)
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class CallbackContextTest {
  private static final Context.Key<String> TENANT = Context.key("tenant", "");
  private static final String DHT = "kaiku.dht { mode = server, open-namespaces = [open] }\n";
  private static final String ECHO = "/echo/1";
  private static final String DATAGRAMS = "/datagrams/1";
  private static final Bytes KEY = Bytes.utf8("/open/tea");

  @AutoClose private final TestBuses buses = new TestBuses();
  private final Traces traces = new Traces();
  private final List<Runnable> afterwards = new ArrayList<>();
  private final List<Message<DeadLetter>> letters = new CopyOnWriteArrayList<>();
  private EventBus server;
  private EventBus bus;

  interface Stock {
    CompletionStage<String> count();
  }

  @BeforeAll
  void start(@TempDir Path directory) {
    server =
        buses.start(
            EventBus.builder()
                .listen("/memory/0")
                .dataFolder(directory)
                .keep("orders", "letters.postbox")
                .config(DHT + "kaiku.durable.catalogue.enabled = on")
                .observer(KamonObserver.create()));
    bus = buses.start("eu", DHT, traces.observer, server);
    server.requests("stock", Codec.utf8(), Codec.utf8()).respond(request -> "7");
    server.rpc().serve(Stock.class, () -> CompletableFuture.completedStage("7"));
    server.topic("news", Codec.utf8()).subscribe(event -> {});
    Wait.value(bus.topic("news", Codec.utf8()).ready());
    Wait.value(server.postbox("letters", Codec.utf8()).receive(letter -> {}).ready());
    server.peer().accept(substream -> {}, ECHO);
    server.peer().acceptDatagrams(datagrams -> {}, DATAGRAMS);
    bus.rpc().addressBook().put("server", server.id());
    var orders = bus.topic("orders", Codec.utf8()).durable();
    Wait.value(orders.publish("tea"));
    Wait.value(orders.createSubscription("failing", Start.beginning()));
    var failing =
        orders
            .consumer("failing")
            .retry(1, Duration.ZERO)
            .start(event -> Integer.parseInt(event.value()));
    try (failing) {
      Wait.until(
          "there is a dead letter",
          () -> {
            Wait.value(orders.deadLetters().replay(Start.beginning()).forEach(letters::add));
            return !letters.isEmpty();
          });
    }
  }

  private Map<String, Supplier<CompletionStage<?>>> operations() {
    var stock = bus.requests("stock", Codec.utf8(), Codec.utf8());
    var news = bus.topic("news", Codec.utf8());
    var orders = bus.topic("orders", Codec.utf8()).durable();
    var postbox = bus.postbox("letters", Codec.utf8());
    var catalogue = bus.catalogue();
    Peer peer = bus.peer();
    Topic raw = peer.topic("news");
    PeerId other = server.peer().id();
    Bytes tea = Bytes.utf8("tea");
    Duration moment = Duration.ofMillis(100);
    return Map.ofEntries(
        operation("RequestTopic.request", () -> stock.request("tea")),
        operation("RequestTopic.requestAll", () -> stock.requestAll("tea", Duration.ofMinutes(1))),
        operation("RequestTopic.ready", stock::ready),
        operation("a failure", () -> bus.requests("none", Codec.utf8(), Codec.utf8()).request("")),
        operation("a call", () -> bus.rpc().client(Stock.class).count()),
        operation("ServiceDefinition.ready", () -> bus.rpc().service(Stock.class).ready()),
        operation("AddressBook.open", () -> bus.rpc().addressBook().open("server", ECHO)),
        operation("EventTopic.publish", () -> news.publish("tea")),
        operation("EventTopic.publishInTurn", () -> news.publishInTurn("tea", Meta.none())),
        operation("EventTopic.sink", () -> lateEvent().runWith(news.sink(), buses.system())),
        operation("EventTopic.ready", () -> news.ready(2, moment)),
        operation("a stored publish", () -> bus.topic("orders", Codec.utf8()).publish("tea")),
        operation("Topic.publish", () -> raw.publish(tea)),
        operation("Topic.publishInTurn", () -> raw.publishInTurn(tea)),
        operation("Topic.publishTraced", () -> raw.publishTraced(tea)),
        operation("Topic.publishAll", () -> raw.publishAll(List.of(tea))),
        operation("Topic.ready", () -> raw.ready(2, moment)),
        operation("Subscription.ready", () -> news.subscribe(event -> {}).ready()),
        operation("Subscription.stop", () -> news.subscribe(event -> {}).stop()),
        operation(
            "Subscription.ended",
            () -> ending(news.subscribe(event -> {}), Subscription::ended, Subscription::close)),
        operation("DurableTopic.publish", () -> orders.publish("tea")),
        operation("DurableTopic.publishInTurn", () -> orders.publishInTurn("tea", Meta.none())),
        operation("DurableTopic.publishTombstone", () -> orders.publishTombstone(Meta.key("a"))),
        operation("DurableTopic.sink", () -> lateEvent().runWith(orders.sink(), buses.system())),
        operation("DurableTopic.retryDeadLetters", () -> orders.retryDeadLetters(letters)),
        operation("DurableTopic.discardDeadLetters", () -> orders.discardDeadLetters(letters)),
        operation("DurableTopic.deadLetterStates", () -> orders.deadLetterStates(letters)),
        operation("EventLog.status", orders::status),
        operation("EventLog.giveUpUnavailable", orders::giveUpUnavailable),
        operation(
            "EventLog.createSubscription", () -> orders.createSubscription("a", Start.beginning())),
        operation(
            "EventLog.resetSubscription", () -> orders.resetSubscription("x", Start.beginning())),
        operation("EventLog.removeSubjects", () -> orders.removeSubjects("x", "eu")),
        operation("EventLog.skip", () -> orders.skip("x", "1")),
        operation("EventLog.deleteSubscription", () -> orders.deleteSubscription("x")),
        operation(
            "EventReplay.forEach", () -> orders.replay(Start.beginning()).forEach(event -> {})),
        operation("DurableConsumer.ready", () -> orders.consumer("b").start(event -> {}).ready()),
        operation("DurableConsumer.stop", () -> orders.consumer("c").start(event -> {}).stop()),
        operation(
            "DurableConsumer.ended",
            () ->
                ending(
                    orders.consumer("d").start(event -> {}),
                    DurableConsumer::ended,
                    DurableConsumer::close)),
        operation("Postbox.send", () -> postbox.send(other.toString(), "tea")),
        operation("Postbox.unregister", postbox::unregister),
        operation("TopicCatalogue.declare", () -> catalogue.declare(TopicDefinition.of("mails"))),
        operation("TopicCatalogue.change", () -> catalogue.change("orders", same -> same)),
        operation("TopicCatalogue.delete", () -> catalogue.delete("none")),
        operation("TopicCatalogue.find", () -> catalogue.find("none")),
        operation("TopicCatalogue.list", catalogue::list),
        operation("Peer.connect", () -> peer.connect("/memory/1")),
        operation("Peer.seeded", peer::seeded),
        operation("Peer.peers", peer::peers),
        operation("Peer.open", () -> peer.open(other, ECHO)),
        operation("Peer.openLimited", () -> peer.openLimited(other, ECHO)),
        operation("Peer.openResumable", () -> peer.openResumable(other, ECHO)),
        operation("Peer.openIdempotent", () -> peer.openIdempotent(other, ECHO)),
        operation("Peer.openDatagrams", () -> peer.openDatagrams(other, DATAGRAMS)),
        operation(
            "Peer.flow",
            () ->
                Source.<ByteString>empty()
                    .viaMat(peer.flow(other, ECHO), Keep.right())
                    .to(Sink.ignore())
                    .run(buses.system())),
        operation("Peer.ping", () -> peer.ping(other, 1, moment, one -> {})),
        operation("Peer.identify", () -> peer.identify(other)),
        operation("Peer.dataCentres", () -> peer.dataCentres(List.of(other))),
        operation("Peer.stop", () -> buses.start("eu", "").peer().stop()),
        operation(
            "Peer.stopped", () -> ending(buses.start("eu", "").peer(), Peer::stopped, Peer::close)),
        operation(
            "PeerSubstream.closed",
            () ->
                ending(
                    Wait.value(peer.open(other, ECHO)),
                    PeerSubstream::closed,
                    open -> open.reset(ErrorCode.NO_ERROR))),
        operation(
            "PeerDatagrams.closed",
            () ->
                ending(
                    Wait.value(peer.openDatagrams(other, DATAGRAMS)),
                    PeerDatagrams::closed,
                    PeerDatagrams::close)),
        operation(
            "PeerDatagrams.sink",
            () ->
                lateEvent()
                    .map(ByteString::fromString)
                    .runWith(
                        Wait.value(peer.openDatagrams(other, DATAGRAMS)).sink(), buses.system())),
        operation("Reach.direct", () -> peer.reach().direct(other)),
        operation("Dht.nearest", () -> peer.dht().nearest(tea)),
        operation("Dht.get", () -> peer.dht().get(KEY)),
        operation("Dht.put", () -> peer.dht().put(KEY, tea)),
        operation("Dht.provide", () -> peer.dht().provide(tea)),
        operation("Dht.table", () -> peer.dht().table()),
        operation(
            "PeerBuilder.start",
            () ->
                Peer.builder()
                    .listen()
                    .system(buses.system())
                    .start()
                    .thenApply(started -> started.stop())),
        operation(
            "EventBusBuilder.start",
            () -> EventBus.builder().listen().start().thenApply(started -> started.stop())),
        operation("EventBus.stop", () -> buses.start("eu", "").stop()));
  }

  /**
   * Returns a stage of a resource that ends after the callback is attached, outside its context.
   */
  private <T> CompletionStage<?> ending(
      T resource, Function<T, CompletionStage<?>> stage, Consumer<T> end) {
    afterwards.add(() -> end.accept(resource));
    return stage.apply(resource);
  }

  private Source<String, ?> lateEvent() {
    var event = new CompletableFuture<String>();
    afterwards.add(() -> event.complete("tea"));
    return Source.completionStage(event);
  }

  @Test
  void eachMethodThatReturnsAStageHasACase() {
    Set<String> cases = operations().keySet();

    assertThat(
            Stream.of(
                    AddressBook.class,
                    Dht.class,
                    DurableConsumer.class,
                    DurableTopic.class,
                    EventBus.class,
                    EventBusBuilder.class,
                    EventLog.class,
                    EventReplay.class,
                    EventTopic.class,
                    Peer.class,
                    PeerBuilder.class,
                    PeerDatagrams.class,
                    PeerSubstream.class,
                    Postbox.class,
                    Reach.class,
                    RequestTopic.class,
                    ServiceDefinition.class,
                    Subscription.class,
                    Topic.class,
                    TopicCatalogue.class)
                .flatMap(type -> Stream.of(type.getDeclaredMethods()))
                .filter(method -> Modifier.isPublic(method.getModifiers()))
                .filter(
                    method ->
                        method.getGenericReturnType().getTypeName().contains("CompletionStage"))
                .map(method -> method.getDeclaringClass().getSimpleName() + "." + method.getName())
                .filter(name -> !cases.contains(name)))
        .as("the methods without a case, of which a diagnosis needs a STUN server")
        .containsExactly("Reach.diagnose");
  }

  @Test
  void callersOfOneSharedResultKeepTheirOwnContexts() {
    Peer peer = buses.start("eu", "").peer();
    List<String> callers = new ArrayList<>();
    List<CompletionStage<String>> seen = new ArrayList<>();
    for (int i = 0; i < 2; i++) {
      seen.add(
          traces.inRoot(
              () -> {
                callers.add(current());
                return peer.stopped().thenApply(done -> current());
              }));
    }
    callers.add(current());
    seen.add(peer.stopped().thenApply(done -> current()));

    Wait.value(traces.inRoot(peer::stop));

    assertThat(seen).map(Wait::value).isEqualTo(callers).doesNotHaveDuplicates();
  }

  private static Map.Entry<String, Supplier<CompletionStage<?>>> operation(
      String name, Supplier<CompletionStage<?>> start) {
    return Map.entry(name, start);
  }

  @TestFactory
  Stream<DynamicTest> withOpenTelemetryAndKamon() {
    return operations().entrySet().stream()
        .map(one -> DynamicTest.dynamicTest(one.getKey(), () -> check(one.getValue())));
  }

  private void check(Supplier<CompletionStage<?>> operation) {
    var scope = Kamon.storeContext(Context.of(TENANT, "acme"));
    List<CompletionStage<String>> seen;
    try (scope) {
      seen =
          traces.inRoot(
              () -> {
                CompletionStage<?> stage = operation.get();
                return List.of(
                    CompletableFuture.completedStage(current()),
                    stage.handle((value, failure) -> current()));
              });
    }
    afterwards.forEach(Runnable::run);
    afterwards.clear();

    assertThat(Wait.value(seen.get(1))).isEqualTo(Wait.value(seen.get(0))).endsWith("acme");
  }

  private static String current() {
    return Traces.currentSpanId() + " " + Kamon.currentContext().get(TENANT);
  }

  @Test
  void aPublishThatFollowsARequestIsInTheTraceOfTheCallerOnAnyThread() {
    var stock = bus.requests("stock", Codec.utf8(), Codec.utf8());
    var mails = bus.topic("notices", Codec.utf8());

    for (int i = 0; i < 25; i++) {
      Wait.value(traces.inRoot(() -> stock.request("tea").thenCompose(mails::publish)));
      Wait.value(traces.inRoot(() -> stock.request("tea").thenComposeAsync(mails::publish)));
    }

    assertThat(traces.await("publish notices", 50))
        .allSatisfy(
            span ->
                assertThat(traces.pathTo(span.getSpanId()))
                    .containsExactly("root", "publish notices"));
  }

  @Test
  void generatedSubjectsGetABoundedNumberOfSpanNames() {
    EventBus caller = buses.start("eu", "", traces.observer);

    for (int i = 0; i < 200; i++) {
      var unused = caller.requests("users." + i, Codec.utf8(), Codec.utf8()).request("");
    }
    var unused = caller.requests("taxes", Codec.utf8(), Codec.utf8()).request("");

    assertThat(traces.await("request", 72)).hasSize(72);
    assertThat(traces.await("request taxes", 1)).hasSize(1);
  }
}
