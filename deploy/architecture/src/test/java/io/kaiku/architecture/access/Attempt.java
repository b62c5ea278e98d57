package io.kaiku.architecture.access;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.harness.Wait;
import io.kaiku.kafka.KafkaBridge;
import io.kaiku.kafka.KafkaBridgeBuilder;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.leaf.Leaf;
import io.kaiku.streams.Peer;
import io.kaiku.streams.Registration;
import io.kaiku.streams.bus.DurableTopic;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.EventReplay;
import io.kaiku.streams.bus.EventTopic;
import io.kaiku.streams.bus.Message;
import io.kaiku.streams.bus.Meta;
import io.kaiku.streams.bus.Start;
import io.kaiku.streams.codec.Codec;
import io.nats.client.Connection;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BooleanSupplier;
import java.util.function.Function;

/** One visitor's use of one route. Its events and requests carry the visitor's name. */
final class Attempt {
  private final Site site;
  private final Route route;
  private final Visitor visitor;
  private final String target;
  private final String name;
  private final Set<String> arrived = ConcurrentHashMap.newKeySet();
  private final AtomicInteger keys = new AtomicInteger();

  Attempt(Site site, Route route, Visitor visitor) {
    this.site = site;
    this.route = route;
    this.visitor = visitor;
    this.target = route.target();
    this.name = visitor.name;
  }

  /** Makes the attempt, and returns a test of whether it has succeeded so far. */
  BooleanSupplier make() throws Exception {
    return switch (route) {
      case REPAIR -> repair();
      case LIVE_PUBLISH -> publish(() -> Wait.value(visitor.topic(target).publish(name)));
      case LIVE_SUBSCRIBE -> subscribe(site.topic(route)::publish);
      case LIVE_THROUGH_KEEPER ->
          subscribe(EventBus.of(site.witness).topic(target, Codec.utf8()).durable()::publish);
      case DURABLE_PUBLISH -> store(() -> unlessDenied(log().publish(name)));
      case DURABLE_CONSUME -> read(this::consume);
      case DURABLE_MANAGE -> deleteSubscription();
      case REPLAY ->
          read(() -> unlessDenied(log().replay(Start.beginning()).forEach(this::receive)));
      case DEAD_LETTERS -> readDeadLetters();
      case GROUP_CONSUME -> consumeInGroup();
      case GROUP_TAKE_KEYS -> takeKeys();
      case UPLINK -> publish(this::sendFromDevice);
      case LEAF_PUBLISH -> publish(this::sendFromLeaf);
      case LEAF_READ -> read(this::readAtLeaf);
      case HTTP_PUBLISH ->
          publish(() -> visitor.http.send("POST", "/api/topics/" + target + "/events", name));
      case HTTP_STORE ->
          store(() -> visitor.http.send("POST", "/api/durable/" + target + "/events", name));
      case HTTP_REPLAY -> read(this::replayOverHttp);
      case HTTP_CALL -> call(() -> visitor.http.send("POST", "/api/requests/" + target, name));
      case NATS_PUBLISH -> publish(this::sendOverNats);
      case NATS_STORE -> store(this::sendOverNats);
      case NATS_SUBSCRIBE -> subscribeOverNats();
      case NATS_CALL -> call(() -> visitor.nats(target).request(target, bytes(), Site.TIMEOUT));
      case TRACE -> trace();
      case BRIDGE_TO_KAFKA -> bridgeToKafka();
      case BRIDGE_FROM_KAFKA -> store(() -> site.closing(bridge().startFromKafka()));
      case CALL -> call(() -> unlessDenied(visitor.service(target).request(name)));
      case SERVE -> serve();
    };
  }

  private interface Action {
    void run() throws Exception;
  }

  private boolean hasArrived() {
    return arrived.contains(name);
  }

  private void receive(Message<String> message) {
    arrived.add(message.value());
  }

  private DurableTopic<String> log() {
    return visitor.topic(target).durable();
  }

  /** Waits for an operation, which may fail only because of an access list. */
  private static void unlessDenied(CompletionStage<?> operation) {
    try {
      Wait.value(operation);
    } catch (CompletionException e) {
      assertDenial(e);
    }
  }

  private static void assertDenial(Exception failure) {
    assertThat(failure.getMessage())
        .containsAnyOf("access list", "publishers", "PERMISSION_DENIED", "policy");
  }

  private BooleanSupplier publish(Action send) throws Exception {
    var unused = site.topic(route).consumer().start(this::receive);
    Wait.value(visitor.topic(target).ready());
    send.run();
    return this::hasArrived;
  }

  private BooleanSupplier subscribe(Function<String, CompletionStage<?>> publisher) {
    subscribeVisitor();
    Wait.value(publisher.apply(name));
    return this::hasArrived;
  }

  private void subscribeVisitor() {
    var unusedRules = site.topic(route);
    var unused = visitor.topic(target).consumer().start(this::receive);
    visitor.flushSubscriptions(target);
  }

  /** The witness takes the event, which would otherwise be held for the first subscriber. */
  private BooleanSupplier repair() throws InterruptedException {
    subscribeVisitor();
    EventTopic<String> topic = site.topic(route);
    var unused = site.witness.topic(target).join();
    Wait.until(
        "the witness subscribes", () -> topic.raw().peers().peers().contains(site.witness.id()));
    var swarm = visitor.bus.peer().runtime().handle().swarm();
    PeerId owner = site.owner.peer().id();
    // Otherwise the visitor may dial the owner again before its absence has been seen.
    swarm.gate(gater -> gater.deny(owner));
    visitor.bus.peer().disconnect(owner);
    Wait.until(
        "the visitor has left",
        () ->
            swarm.peer(owner).isEmpty()
                && !topic.raw().peers().peers().contains(visitor.bus.peer().id()));
    Wait.value(topic.publish(name));
    swarm.gate(gater -> gater.undeny(owner));
    Wait.value(visitor.bus.peer().connect(site.address()));
    return this::hasArrived;
  }

  /** An event counts even if the owner's reader rejects it, because the keeper has stored it. */
  private BooleanSupplier store(Action send) throws Exception {
    EventReplay<String> stored =
        site.topic(route)
            .durable()
            .replay(Start.beginning())
            .onUnreadable(event -> arrived.add(event.bytes().utf8()));
    send.run();
    return () -> {
      Wait.value(stored.forEach(this::receive));
      return hasArrived();
    };
  }

  private BooleanSupplier read(Action fetch) throws Exception {
    Wait.value(site.topic(route).durable().publish(name));
    fetch.run();
    return this::hasArrived;
  }

  private void consume() throws InterruptedException {
    var ended =
        site.closing(log().consumer(name).start(this::receive)).ended().toCompletableFuture();
    Wait.until("the consumer has an event or has ended", () -> hasArrived() || ended.isDone());
    if (ended.isDone()) {
      unlessDenied(ended);
    }
  }

  private BooleanSupplier deleteSubscription() {
    DurableTopic<String> topic = site.topic(route).durable();
    Wait.value(topic.createSubscription(name, Start.beginning()));
    unlessDenied(log().deleteSubscription(name));
    return () ->
        Wait.value(topic.status()).subscriptions().stream()
            .noneMatch(subscription -> subscription.name().equals(name));
  }

  private BooleanSupplier readDeadLetters() {
    DurableTopic<String> topic = site.topic(route).durable();
    var stored = new CompletableFuture<Boolean>();
    Wait.value(topic.publish(name, Meta.none().subject(name)));
    site.closing(
        topic
            .consumer(name)
            .subject(name)
            .giveUpOn(failure -> true)
            .start(
                message -> {
                  throw new IllegalStateException("the event is meant to be a dead letter");
                }));
    site.closing(topic.deadLetters(name).start(letter -> stored.complete(true)));
    Wait.value(stored);
    unlessDenied(
        log()
            .deadLetters()
            .replay(Start.beginning())
            .forEach(letter -> arrived.add(letter.value().bytes().utf8())));
    return this::hasArrived;
  }

  private BooleanSupplier consumeInGroup() {
    EventTopic<String> topic = site.topic(route);
    var unused = visitor.topic(target).consumer().group(name).start(this::receive);
    visitor.flushSubscriptions(target);
    return () -> {
      Wait.value(topic.publish(name));
      return !arrived.isEmpty();
    };
  }

  /** The visitor has taken keys over once the owner's member skips an event. */
  private BooleanSupplier takeKeys() throws InterruptedException {
    var last = new AtomicLong();
    var skipped = new AtomicBoolean();
    var unused =
        site.group(route, name)
            .start(
                message -> {
                  long previous = last.getAndSet(message.sequence());
                  if (previous > 0 && message.sequence() > previous + 1) {
                    skipped.set(true);
                  }
                });
    Runnable publish =
        () -> Wait.value(site.topic(route).publish(name, Meta.key("k" + keys.incrementAndGet())));
    Wait.until(
        "the owner has all keys",
        () -> {
          publish.run();
          return last.get() > 0;
        });
    unused = visitor.topic(target).consumer().group(name).start(this::receive);
    return () -> {
      publish.run();
      return skipped.get();
    };
  }

  private void sendFromDevice() {
    try (Peer device = visitor.startDevice()) {
      unlessDenied(device.topic(target).publish(Bytes.utf8(name)));
    }
  }

  private void sendFromLeaf() throws IOException {
    try (Leaf leaf =
        visitor
            .leaf()
            .onRejected(
                (topic, payload, reason) ->
                    assertThat(reason).containsAnyOf("publishers", "policy"))
            .open()) {
      leaf.publish(target, name);
      leaf.sync();
    }
  }

  private void readAtLeaf() {
    try (Leaf leaf = visitor.leaf().subscribe(target, event -> arrived.add(event.text())).open()) {
      leaf.sync();
    } catch (IOException e) {
      assertDenial(e);
    }
  }

  private void replayOverHttp() {
    String response = visitor.http.send("GET", "/api/durable/" + target + "/events", "");
    if (response.contains('"' + name + '"')) {
      arrived.add(name);
    } else {
      assertThat(response).containsAnyOf("access list", "policy");
    }
  }

  private byte[] bytes() {
    return name.getBytes(StandardCharsets.UTF_8);
  }

  private void sendOverNats() throws Exception {
    Connection client = visitor.nats(target);
    client.publish(target, bytes());
    client.flush(Site.TIMEOUT);
  }

  private BooleanSupplier subscribeOverNats() throws Exception {
    EventTopic<String> topic = site.topic(route);
    Connection client = visitor.nats(target);
    client
        .createDispatcher(
            message -> arrived.add(new String(message.getData(), StandardCharsets.UTF_8)))
        .subscribe(target);
    client.flush(Site.TIMEOUT);
    visitor.flushSubscriptions(target);
    Wait.value(topic.publish(name));
    return this::hasArrived;
  }

  /** The visitor watches until the reports have a later event of a topic without restrictions. */
  private BooleanSupplier trace() throws InterruptedException {
    subscribeVisitor();
    EventTopic<String> open = site.owner.topic("marker-" + name, Codec.utf8());
    String control = "after " + name;
    site.closing(
        visitor
            .bus
            .peer()
            .overlay()
            .watchWithDetails(
                (overlay, details) ->
                    overlay
                        .events()
                        .forEach(
                            event ->
                                details
                                    .metadata(event)
                                    .ifPresent(metadata -> arrived.add(metadata.key())))));
    var nextMs = new AtomicLong();
    Wait.until(
        "a trace is reported",
        () -> {
          if (System.currentTimeMillis() > nextMs.get()) {
            nextMs.set(System.currentTimeMillis() + 1_000);
            Wait.value(site.topic(route).publish(name, Meta.key(name).traced()));
            Wait.value(open.publish(name, Meta.key(control).traced()));
          }
          return arrived.contains(control);
        });
    return this::hasArrived;
  }

  /** Returns a bridge whose Kafka topic has one record. */
  private KafkaBridgeBuilder bridge() throws Exception {
    site.kafka.send(kafkaTopic(), name);
    return KafkaBridge.builder(visitor.bus, kafkaTopic(), target)
        .kafkaTopic(kafkaTopic())
        .bootstrapServers(site.kafka.address)
        .properties(Map.of("fetch.max.wait.ms", 50));
  }

  private String kafkaTopic() {
    return target + "-" + visitor.bus.id();
  }

  private BooleanSupplier bridgeToKafka() throws Exception {
    Wait.value(site.topic(route).durable().publish(name));
    var ended = site.closing(bridge().startToKafka()).ended().toCompletableFuture();
    BooleanSupplier hasCopied = () -> site.kafka.size(kafkaTopic()) > 1;
    Wait.until("the bridge has copied or ended", () -> ended.isDone() || hasCopied.getAsBoolean());
    return hasCopied;
  }

  private BooleanSupplier call(Action request) throws Exception {
    Registration responder =
        site.service(route).respond(call -> String.valueOf(arrived.add(call.value())));
    try (responder) {
      Wait.value(visitor.service(target).ready());
      request.run();
    }
    return this::hasArrived;
  }

  private BooleanSupplier serve() throws InterruptedException {
    site.closing(visitor.service(target).respond(call -> String.valueOf(arrived.add(name))));
    var open = EventBus.of(site.witness).requests(target, Codec.utf8(), Codec.utf8());
    Wait.until(
        "the owner has passed the offer on",
        () -> Wait.value(open.ready()).contains(visitor.bus.id()));
    return () -> {
      Wait.value(site.service(route).requestAll(name, Site.TIMEOUT));
      return hasArrived();
    };
  }
}
