package io.kaiku.streams;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.gossipsub.core.rpc.MessageAuthor;
import io.kaiku.gossipsub.core.rpc.SignaturePolicy;
import io.kaiku.harness.Wait;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.FrameDecoder;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.bytes.Varint;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.id.KeyType;
import io.kaiku.node.traffic.Grant;
import io.kaiku.node.traffic.Usage;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.EventTopic;
import io.kaiku.streams.bus.Meta;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.testing.CallbackSubscriber;
import io.kaiku.streams.testing.TestBuses;
import io.kaiku.streams.topic.Buffer;
import io.kaiku.streams.topic.Handed;
import io.kaiku.streams.topic.Received;
import io.kaiku.streams.topic.Topic;
import io.kaiku.streams.topic.TopicMessage;
import io.kaiku.streams.topic.TopicRules;
import io.kaiku.streams.topic.Validator;
import io.kaiku.streams.topic.Verdict;
import io.kaiku.uplink.core.UplinkResponse;
import java.io.IOException;
import java.security.SecureRandom;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.SubmissionPublisher;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.apache.pekko.actor.ActorRef;
import org.apache.pekko.actor.Kill;
import org.apache.pekko.actor.typed.ActorSystem;
import org.apache.pekko.actor.typed.javadsl.Adapter;
import org.apache.pekko.actor.typed.javadsl.Behaviors;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Devices, relays and subscribers over loopback. */
@Tag("system")
class UplinkTest {
  private static final String TOPIC = "readings";
  private static final Duration MINUTE = Duration.ofMinutes(1);
  private static final Bytes DATA = Bytes.utf8("21.5");

  @AutoClose("terminate")
  private static ActorSystem<Void> system;

  private final List<Peer> peers = new ArrayList<>();
  private final List<Usage> reports = new CopyOnWriteArrayList<>();

  @BeforeAll
  static void startSystem() {
    system = ActorSystem.create(Behaviors.empty(), "uplink");
  }

  @AfterEach
  void stopPeers() {
    peers.stream().map(Peer::stop).toList().forEach(Wait::value);
  }

  @Test
  void aDeviceLearnsOfServicesButNotOfSubscribers() {
    Peer relay = start(relay());
    var unused = subscriber(relay);
    Wait.until("the subscriber is announced", () -> subscribersKnownTo(relay) == 1);
    Peer device = start(device(relay));

    var unusedResponder =
        EventBus.of(relay).requests("time", Codec.utf8(), Codec.utf8()).respond(any -> "");
    Wait.value(EventBus.of(device).requests("time", Codec.utf8(), Codec.utf8()).ready(1, MINUTE));

    assertThat(subscribersKnownTo(device)).isZero();
  }

  private static long subscribersKnownTo(Peer peer) {
    return peer.runtime().protocols().directory().index().subscribers().stream()
        .filter(offer -> offer.services().isEmpty())
        .count();
  }

  @Test
  void subscribersReceiveTheDevicesMessagesInOrderAndTheCountersMatch() {
    Peer relay = start(relay().accounting(reports::add));
    List<List<Received>> inboxes = List.of(subscriber(relay), subscriber(relay), subscriber(relay));
    List<Received> local = subscribe(relay.topic(TOPIC));
    Peer device = start(device(relay));
    assertThat(Wait.value(device.topic(TOPIC).ready(1, MINUTE)).peers())
        .containsExactly(relay.id());
    List<Bytes> sent = numbers(200);

    List<Handed> results = Wait.value(device.topic(TOPIC).publishAll(sent));

    assertThat(results)
        .allSatisfy(result -> assertThat(result.received()).containsExactly(relay.id()));
    for (List<Received> inbox : List.of(inboxes.get(0), inboxes.get(1), inboxes.get(2), local)) {
      assertThat(await(inbox, sent.size())).extracting(TopicMessage::data).isEqualTo(sent);
      assertThat(await(inbox, 1).getFirst())
          .extracting(TopicMessage::author, TopicMessage::id)
          .containsExactly(Optional.of(device.id()), results.getFirst().id());
    }
    assertThat(Wait.value(device.peers())).extracting(RemotePeer::id).containsExactly(relay.id());
    device.close();
    Wait.until("the final report", () -> reports.stream().anyMatch(Usage::isFinal));
    long signedBytes = signed(newIdentity(), sent.getFirst()).size();
    assertThat(reports.getLast())
        .extracting(usage -> usage.request().peer(), Usage::copies, Usage::bytes)
        .containsExactly(device.id(), 600L, 600 * signedBytes);
  }

  @Test
  void nothingIsLostOrRepeatedWhenTheRelayStopsWithUnconfirmedMessages() {
    var blocked = new CompletableFuture<Void>();
    Peer relay = start(relay());
    Peer standby = start(relay());
    Validator hangsAtTheTenth =
        message -> {
          if (!message.data().utf8().equals("010")) {
            return CompletableFuture.completedFuture(Verdict.ACCEPT);
          }
          blocked.complete(null);
          return new CompletableFuture<>();
        };
    var unused = relay.topic(TOPIC, TopicRules.signed().withValidator(hangsAtTheTenth));
    List<Received> inbox = subscriber(relay, standby);
    Peer device = start(device(relay, standby).config("kaiku.uplink.failover = 30s"));
    List<Bytes> sent = numbers(100);

    var results = device.topic(TOPIC).publishAll(sent);
    Wait.value(blocked);
    relay.close();

    assertThat(Wait.value(results).getLast().received()).containsExactly(standby.id());
    assertThat(await(inbox, sent.size()))
        .extracting(TopicMessage::data)
        .containsExactlyInAnyOrderElementsOf(sent);
  }

  @ParameterizedTest
  @ValueSource(strings = {"uplink_client", "uplink_relay"})
  void nothingIsLostOrRepeatedWhenAnActorCrashes(String actor) {
    Peer relay = start(relay());
    List<Received> inbox = subscriber(relay);
    Peer device = start(device(relay));
    List<Bytes> sent = numbers(300);

    var results = device.topic(TOPIC).publishAll(sent);
    await(inbox, 1);
    Adapter.toClassic(system)
        .actorSelection("/system/kaiku-*/" + actor)
        .tell(Kill.getInstance(), ActorRef.noSender());

    Wait.value(results);
    Wait.value(device.topic(TOPIC).publish(DATA));
    assertThat(await(inbox, sent.size() + 1))
        .extracting(TopicMessage::data)
        .containsAll(sent)
        .contains(DATA)
        .doesNotHaveDuplicates();
  }

  @Test
  void theEventBusPublishesEventsAndClosingFlushesThem() {
    Peer relay = start(relay());
    List<Received> inbox = subscriber(relay);
    EventBus bus = EventBus.of(start(device(relay)));
    EventTopic<String> topic = bus.topic(TOPIC, Codec.json(String.class));

    assertFails(
        topic.publish("a", Meta.none().header("kaiku-device", "x")),
        KaikuException.PublishRefused.class,
        "reserved");
    var published = topic.publish("b");
    bus.close();

    assertThat(Wait.value(published).received()).containsExactly(relay.id().toString());
    assertThat(await(inbox, 1).getFirst().data().utf8()).isEqualTo("\"b\"");
  }

  @Test
  void aDeviceRefusesWhatNeedsAMesh() {
    Peer device = start(device(start(relay())));
    EventTopic<String> topic = EventBus.of(device).topic(TOPIC, Codec.utf8());
    for (ThrowingCallable call :
        List.<ThrowingCallable>of(
            () -> topic.subscribe(event -> {}),
            topic.raw()::join,
            topic::durable,
            () -> topic.consumer().group("g").start(message -> {}))) {
      assertThatThrownBy(call)
          .isInstanceOf(KaikuException.TopicRefused.class)
          .hasMessageContaining("uplink");
    }
    assertFails(
        device.topic("other", TopicRules.unsigned()).publish(DATA),
        KaikuException.PublishRefused.class,
        "only signed");
  }

  @Test
  void aTopicWithoutSubscribersHasNoRecipients() {
    Peer device = start(device(start(relay())));
    assertThat(Wait.value(device.topic(TOPIC).publish(DATA)).received()).isEmpty();
  }

  @Test
  void aRelayThatIsTheOnlySubscriberConfirmsTheMessage() {
    Peer relay = start(relay());
    List<Received> inbox = subscribe(relay.topic(TOPIC));
    Wait.value(relay.topic(TOPIC).ready(0, MINUTE));

    Handed result = Wait.value(start(device(relay)).topic(TOPIC).publish(DATA));

    assertThat(result.received()).containsExactly(relay.id());
    assertThat(await(inbox, 1)).extracting(TopicMessage::data).containsExactly(DATA);
  }

  @Test
  void aSubscriberThatDiesWithoutAcknowledgingConfirmsNothing() throws MalformedException {
    String gossipsub = "/kaiku/meshsub/1.3.0";
    Peer relay = start(relay());
    Identity identity = newIdentity();
    Peer raw = start(peer().identity(identity).seeds(addresses(relay)));
    Wait.value(raw.seeded());
    var stream = new RawUplink(Wait.value(raw.open(relay.id(), UplinkResponse.PROTOCOL)));
    assertThat(stream.read()).isInstanceOf(UplinkResponse.Accept.class);
    // A device runs no router, so this one reads without acknowledging.
    Peer mute = start(device(relay));
    List<Bytes> chunks = new CopyOnWriteArrayList<>();
    var unused =
        mute.accept(
            inbound -> inbound.publisher().subscribe(CallbackSubscriber.into(chunks)), gossipsub);
    Wait.value(mute.topic(TOPIC).ready(1, MINUTE));
    new RawUplink(Wait.value(mute.open(relay.id(), gossipsub)))
        .write(Bytes.fromHex("0a0c08011208").concat(Bytes.utf8(TOPIC)));
    Wait.value(relay.topic(TOPIC).ready(1, MINUTE));

    stream.write(signed(identity, DATA));
    Wait.until(
        "the message is written",
        () -> Bytes.join(chunks.toArray(Bytes[]::new)).utf8().contains(DATA.utf8()));
    mute.close();
    Wait.until("the subscriber is gone", () -> relay.topic(TOPIC).peers().peers().isEmpty());
    stream.write(Bytes.utf8("not a message"));

    assertThat(stream.read()).asString().doesNotContain("=CONFIRMED");
  }

  @Test
  void aCircuitRelayDoesNotServeUplinks() {
    Peer device = start(device(start(peer().relay(true))));
    assertFails(
        device.topic(TOPIC).publish(DATA),
        KaikuException.PublishRefused.class,
        "does not serve uplinks");
    assertFails(
        device.topic(TOPIC).ready(1, Duration.ofMillis(1)),
        KaikuException.NotReady.class,
        "does not serve uplinks");
  }

  @Test
  void aPublishTimesOutWhileTheRelayIsDown() {
    Peer relay = start(relay());
    PeerBuilder device = device(relay).config("kaiku.uplink.timeout = 200ms");
    relay.close();
    assertFails(
        start(device).topic(TOPIC).publish(DATA),
        KaikuException.Unanswered.class,
        "no uplink server has confirmed it");
  }

  @Test
  void theRelayAppliesItsLimitsAndTheRulesOfItsTopics() {
    Peer relay =
        start(
            relay()
                .config(
                    "kaiku.streams.topics.closed.publishers = [\""
                        + newIdentity().peerId()
                        + "\"]"));
    var unused =
        relay.topic(
            "checked",
            TopicRules.signed()
                .withValidator(
                    message -> {
                      if (message.data().isEmpty()) {
                        throw new IllegalStateException("a bug");
                      }
                      return CompletableFuture.completedFuture(Verdict.REJECT);
                    }));
    List<Received> inbox = subscriber(relay);
    Peer device = start(device(relay));

    assertFails(
        device.topic(TOPIC).publish(Bytes.wrap(new byte[64 << 10])),
        KaikuException.PublishRefused.class,
        "max-message-bytes");
    assertFails(
        device.topic("closed").publish(DATA),
        KaikuException.PublishRefused.class,
        "not among the publishers");
    assertFails(
        device.topic("checked").publish(DATA),
        KaikuException.PublishRefused.class,
        "has not accepted");
    assertFails(
        device.topic("checked").publish(Bytes.EMPTY),
        KaikuException.Unanswered.class,
        "validator failed");
    Wait.value(device.topic(TOPIC).publish(Bytes.wrap(new byte[63 << 10])));
    assertThat(await(inbox, 1).getFirst().data().size()).isEqualTo(63 << 10);
  }

  @Test
  void theRelayPublishesOnlyAuthenticMessagesOfTheDeviceItself() throws MalformedException {
    Peer relay = start(relay());
    List<Received> inbox = subscriber(relay);
    Identity identity = newIdentity();
    Peer raw = start(peer().identity(identity).seeds(relay.addresses().getFirst().toString()));
    Wait.value(raw.seeded());
    PeerSubstream substream = Wait.value(raw.open(relay.id(), UplinkResponse.PROTOCOL));
    var stream = new RawUplink(substream);
    assertThat(stream.read()).isEqualTo(new UplinkResponse.Accept(64 << 10));
    byte[] altered = signed(identity, DATA).toArray();
    altered[43]++; // a byte of the payload

    for (Bytes invalid :
        List.of(
            Bytes.wrap(altered), signed(newIdentity(), DATA), Bytes.fromHex("ff"), Bytes.EMPTY)) {
      stream.write(invalid);
      assertThat(stream.read()).asString().contains("REJECTED");
    }
    stream.write(signed(identity, DATA));
    assertThat(stream.read()).asString().contains("CONFIRMED");
    assertThat(await(inbox, 1)).extracting(TopicMessage::data).containsExactly(DATA);
    stream.write(Bytes.wrap(new byte[(64 << 10) + 1]));
    assertThat(Wait.value(substream.closed()).byRemote()).isTrue();
  }

  @Test
  void aDevicesNewUplinkReplacesItsOldOne() throws MalformedException {
    Peer relay = start(relay());
    Peer raw = start(peer().seeds(addresses(relay)));
    Wait.value(raw.seeded());
    List<PeerSubstream> uplinks = new ArrayList<>();

    for (int i = 0; i < 2; i++) {
      uplinks.add(Wait.value(raw.open(relay.id(), UplinkResponse.PROTOCOL)));
      assertThat(new RawUplink(uplinks.getLast()).read()).isInstanceOf(UplinkResponse.Accept.class);
    }

    assertThat(Wait.value(uplinks.getFirst().closed()).byRemote()).isTrue();
    assertThat(uplinks.get(1).closed().toCompletableFuture()).isNotDone();
  }

  @Test
  void aSequenceNumberCannotBeReusedForAnotherMessage() throws MalformedException {
    Peer relay = start(relay().accounting(reports::add));
    subscriber(relay);
    Identity identity = newIdentity();
    Peer raw = start(peer().identity(identity).seeds(relay.addresses().getFirst().toString()));
    Wait.value(raw.seeded());
    var stream = new RawUplink(Wait.value(raw.open(relay.id(), UplinkResponse.PROTOCOL)));
    assertThat(stream.read()).isInstanceOf(UplinkResponse.Accept.class);
    Bytes large = signed(identity, Bytes.wrap(new byte[60 << 10]));

    stream.write(large);
    assertThat(stream.read()).asString().contains("CONFIRMED");
    stream.write(signed(identity, DATA));
    assertThat(stream.read()).asString().contains("REJECTED", "same sequence number");

    raw.close();
    Wait.until("the final report", () -> reports.stream().anyMatch(Usage::isFinal));
    assertThat(reports.getLast().bytes()).isEqualTo(large.size());
  }

  @Test
  void aDeviceUsesALimitedNumberOfTopicsEvenIfItReconnects() {
    PeerBuilder builder =
        device(start(relay())).identity(newIdentity()).config("kaiku.uplink.window = 64 KiB");
    Peer first = start(builder);
    IntStream.range(0, 256)
        .mapToObj(i -> first.topic("t" + i).publish(DATA))
        .toList()
        .forEach(Wait::value);
    first.close();

    Peer device = start(builder);
    assertFails(
        device.topic("another").publish(DATA), KaikuException.PublishRefused.class, "256 topics");
    assertThat(Wait.value(device.topic("t0").publish(DATA)).received()).isEmpty();
  }

  @Test
  void aMessageForWhichTheRelayHasNoRoomGoesToTheStandby() {
    Peer relay = start(relay().config("kaiku.gossipsub.limits.peer.max-topics = 4"));
    Peer standby = start(relay());
    Peer other = start(device(relay));
    IntStream.range(0, 8)
        .mapToObj(i -> other.topic("t" + i).publish(DATA).handle((result, failure) -> i))
        .toList()
        .forEach(Wait::value);
    List<Received> inbox = subscriber(standby);

    Topic topic = start(device(relay, standby)).topic(TOPIC);

    assertThat(Wait.value(topic.publish(DATA)).received()).containsExactly(standby.id());
    assertThat(await(inbox, 1)).extracting(TopicMessage::data).containsExactly(DATA);
  }

  @Test
  void aUsedUpGrantIsRenewedUntilTheHookDenies() {
    var calls = new AtomicInteger();
    long oneMessage = signed(newIdentity(), DATA).size();
    Peer relay =
        start(
            relay()
                .admission(
                    request ->
                        switch (calls.incrementAndGet()) {
                          case 1 -> throw new IOException("the database is down");
                          case 2, 3 -> Grant.unlimited().withBytes(oneMessage);
                          default -> Grant.denied("no credit left");
                        }));
    List<Received> inbox = subscriber(relay);
    Topic topic = start(device(relay)).topic(TOPIC);

    Wait.value(topic.publish(DATA));
    Wait.value(topic.publish(DATA));

    assertFails(topic.publish(DATA), KaikuException.class, "no credit left");
    assertThat(await(inbox, 2)).hasSize(2);
  }

  @Test
  void contradictorySettingsFailTheStart() {
    assertThatThrownBy(() -> relay().uplink("127.0.0.1:1").startBlocking())
        .hasMessageContaining("exclude each other");
    assertThatThrownBy(() -> peer().uplink("relay"))
        .isInstanceOf(KaikuException.Misconfigured.class);
    assertThatThrownBy(() -> peer().config("kaiku.uplink.relays = [relay]").startBlocking())
        .hasMessageContaining("kaiku.uplink.relays");
  }

  /** The device side of an uplink, without its checks. */
  private static final class RawUplink {
    private final SubmissionPublisher<Bytes> outbound = new SubmissionPublisher<>();
    private final Queue<Bytes> inbound = new ConcurrentLinkedQueue<>();
    private final FrameDecoder frames = new FrameDecoder(UplinkResponse.MAX_BYTES);

    RawUplink(PeerSubstream substream) {
      outbound.subscribe(substream.subscriber());
      substream.publisher().subscribe(CallbackSubscriber.into(inbound));
    }

    void write(Bytes message) {
      outbound.submit(Varint.delimited(message));
    }

    @Nullable UplinkResponse read() throws MalformedException {
      Bytes frame = frames.poll();
      while (frame == null) {
        Wait.until("a response", () -> !inbound.isEmpty());
        frames.feed(inbound.remove());
        frame = frames.poll();
      }
      return UplinkResponse.decode(frame);
    }
  }

  private static PeerBuilder peer() {
    return Peer.builder().system(system).listen("127.0.0.1:0").config(TestBuses.ACKNOWLEDGEMENTS);
  }

  private static PeerBuilder relay() {
    return peer().uplinkRelay(true);
  }

  private static PeerBuilder device(Peer... relays) {
    return peer().listen().uplink(addresses(relays));
  }

  private static String[] addresses(Peer... relays) {
    return Stream.of(relays)
        .map(relay -> relay.addresses().getFirst().toString())
        .toArray(String[]::new);
  }

  private Peer start(PeerBuilder builder) {
    peers.add(builder.startBlocking());
    return peers.getLast();
  }

  /** Starts a subscriber, and waits until the relays know it. */
  private List<Received> subscriber(Peer... relays) {
    Peer subscriber = start(peer().seeds(addresses(relays)));
    List<Received> inbox = subscribe(subscriber.topic(TOPIC));
    Wait.until(
        "the uplink servers know the subscriber",
        () ->
            Stream.of(relays)
                .allMatch(relay -> relay.topic(TOPIC).peers().peers().contains(subscriber.id())));
    return inbox;
  }

  private static List<Received> subscribe(Topic topic) {
    List<Received> inbox = new CopyOnWriteArrayList<>();
    var unused = topic.subscribe(Buffer.spilling(), CallbackSubscriber.into(inbox));
    return inbox;
  }

  private static List<TopicMessage> await(List<Received> inbox, int count) {
    Wait.until(count + " messages", () -> inbox.size() >= count);
    return inbox.stream().map(TopicMessage.class::cast).toList();
  }

  private static List<Bytes> numbers(int count) {
    return IntStream.range(0, count)
        .mapToObj(i -> Bytes.utf8(String.format(Locale.ROOT, "%03d", i)))
        .toList();
  }

  private static Identity newIdentity() {
    return Identity.generate(KeyType.ED25519, new SecureRandom());
  }

  private static Bytes signed(Identity author, Bytes data) {
    return MessageAuthor.of(author, 1L << 60)
        .create(TOPIC, data, SignaturePolicy.STRICT_SIGN, false)
        .encoded();
  }

  private static void assertFails(
      CompletionStage<?> stage, Class<? extends KaikuException> type, String text) {
    assertThatThrownBy(() -> Wait.value(stage))
        .cause()
        .isInstanceOf(type)
        .hasMessageContaining(text);
  }
}
