package io.kaiku.gossipsub.core;

import static io.kaiku.gossipsub.core.TestRouter.graft;
import static io.kaiku.gossipsub.core.TestRouter.peer;
import static io.kaiku.gossipsub.core.TestRouter.rpcOf;
import static io.kaiku.gossipsub.core.TestRouter.signedBy;
import static io.kaiku.gossipsub.core.TestRouter.sub;
import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.gossipsub.core.GossipsubCommand.CompleteValidation;
import io.kaiku.gossipsub.core.GossipsubCommand.Configure;
import io.kaiku.gossipsub.core.GossipsubCommand.Publish;
import io.kaiku.gossipsub.core.GossipsubCommand.SendCompleted;
import io.kaiku.gossipsub.core.GossipsubCommand.SendOutcome;
import io.kaiku.gossipsub.core.GossipsubCommand.Unsubscribe;
import io.kaiku.gossipsub.core.GossipsubCommand.ValidationResult;
import io.kaiku.gossipsub.core.GossipsubEvent.Delivered;
import io.kaiku.gossipsub.core.GossipsubEvent.DropReason;
import io.kaiku.gossipsub.core.GossipsubEvent.PublishRejected;
import io.kaiku.gossipsub.core.GossipsubEvent.Published;
import io.kaiku.gossipsub.core.GossipsubEvent.Validate;
import io.kaiku.gossipsub.core.ordering.StreamWriter;
import io.kaiku.gossipsub.core.rpc.Batch;
import io.kaiku.gossipsub.core.rpc.GossipMessage;
import io.kaiku.gossipsub.core.rpc.MessageIdFunction;
import io.kaiku.gossipsub.core.rpc.Rpc;
import io.kaiku.gossipsub.core.rpc.Rpc.Priority;
import io.kaiku.gossipsub.core.rpc.SignaturePolicy;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.machine.In;
import java.lang.management.ManagementFactory;
import java.lang.management.ThreadMXBean;
import java.util.ArrayList;
import java.util.List;
import java.util.SplittableRandom;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.MethodSource;

class GossipsubMessageTest {
  private static final Bytes DATA = Bytes.utf8("data");
  private final TestRouter router = new TestRouter(SpecDefaults.CONFIG);
  private final TestRouter meshOnly = new TestRouter(SpecDefaults.MESH_ONLY);

  private Validate receiveForValidation(int from, GossipMessage message) {
    router.receive(from, rpcOf(message));
    assertThat(router.events(Validate.class)).hasSize(1);
    return router.events(Validate.class).getFirst();
  }

  private TestRouter completeValidation(Validate validate, ValidationResult result) {
    return router.command(new CompleteValidation(validate.ticket(), result));
  }

  @Test
  void anAcceptedMessageIsDeliveredAndForwardedToTheMesh() {
    router.join("t").withPeers("t", 1, 4);
    GossipMessage message = signedBy(9, "t", "hi");
    Validate validate = receiveForValidation(1, message);
    assertThat(validate.verifySignature()).isTrue();
    assertThat(validate.runValidator()).isFalse();
    assertThat(validate.id()).isEqualTo(MessageIdFunction.ORIGIN.idOf(message));
    assertThat(router.recipients()).isEmpty();

    completeValidation(validate, ValidationResult.ACCEPT);
    assertThat(router.events(Delivered.class))
        .containsExactly(new Delivered(validate.id(), message, peer(1)));
    assertThat(router.recipients()).containsExactly(peer(2), peer(3), peer(4));
    Rpc forwarded = router.sentTo(2).getFirst();
    assertThat(forwarded).isSameAs(router.sentTo(3).getFirst());
    assertThat(forwarded.messages()).containsExactly(message);
    assertThat(forwarded.priority()).isEqualTo(Priority.FORWARD);
    assertThat(forwarded.messageId()).isEqualTo(validate.id());
  }

  @Test
  void aPendingMessageDoesNotRetainItsFrame() throws Exception {
    Bytes body = signedBy(9, "t", "a").encoded();
    Bytes frame = Bytes.wrap(new byte[100_000]).concat(body);
    router.join("t").up(1);

    assertThat(
            receiveForValidation(1, GossipMessage.decode(frame.slice(100_000)))
                .message()
                .data()
                .array())
        .hasSize(body.size());
  }

  @Test
  void doesNotForwardToSourcesOrTheAuthor() {
    router.join("t").withPeers("t", 1, 4);
    GossipMessage message = signedBy(3, "t", "hi");
    Validate validate = receiveForValidation(1, message);
    router.receive(2, rpcOf(message));
    assertThat(router.dropped(DropReason.DUPLICATE)).isEqualTo(1);
    completeValidation(validate, ValidationResult.ACCEPT);
    assertThat(router.recipients()).containsExactly(peer(4));
  }

  @Test
  void aDuplicateIsRecognisedBeforeItsSignatureIsChecked() {
    router.join("t").withPeers("t", 1, 2);
    GossipMessage message = signedBy(9, "t", "hi");
    completeValidation(receiveForValidation(1, message), ValidationResult.ACCEPT)
        .receive(2, rpcOf(message));
    assertThat(router.events(Validate.class)).isEmpty();
    assertThat(router.dropped(DropReason.DUPLICATE)).isEqualTo(1);
    router.heartbeats(130).receive(2, rpcOf(message));
    assertThat(router.events(Validate.class)).isEmpty();
    router.heartbeats(10).receive(2, rpcOf(message));
    assertThat(router.dropped(DropReason.REPLAYED)).as("replay").isEqualTo(1);
  }

  @ParameterizedTest
  @EnumSource(
      value = ValidationResult.class,
      names = {"REJECT", "IGNORE"})
  void anUnacceptedMessageIsNeitherDeliveredNorValidatedAgain(ValidationResult result) {
    router.join("t").withPeers("t", 1, 3);
    GossipMessage message = signedBy(9, "t", "hi");
    completeValidation(receiveForValidation(1, message), result);
    assertThat(router.events(Delivered.class)).isEmpty();
    assertThat(router.recipients()).isEmpty();
    assertThat(
            router.dropped(
                result == ValidationResult.REJECT ? DropReason.REJECTED : DropReason.IGNORED))
        .isEqualTo(1);
    router.receive(2, rpcOf(message));
    assertThat(router.dropped(DropReason.DUPLICATE)).isEqualTo(1);
  }

  @Test
  void aForgeryDoesNotSuppressTheGenuineMessage() {
    router.join("t").withPeers("t", 1, 3);
    GossipMessage genuine = signedBy(9, "t", "genuine");
    GossipMessage forged = signedBy(9, "t", "forged");
    Validate first = receiveForValidation(1, forged);
    Validate second = receiveForValidation(2, genuine);
    assertThat(second.id()).isEqualTo(first.id());
    completeValidation(first, ValidationResult.FORGED);
    assertThat(router.dropped(DropReason.FORGED)).isEqualTo(1);
    completeValidation(second, ValidationResult.ACCEPT);
    assertThat(router.events(Delivered.class))
        .extracting(Delivered::message)
        .containsExactly(genuine);

    Validate again = receiveForValidation(1, signedBy(8, "t", "forged"));
    completeValidation(again, ValidationResult.FORGED);
    Validate later = receiveForValidation(2, signedBy(8, "t", "genuine"));
    completeValidation(later, ValidationResult.ACCEPT);
    assertThat(router.events(Delivered.class)).hasSize(1);
  }

  @Test
  void deliversTheFirstOfTwoValidMessagesWithOneId() {
    router.join("t").withPeers("t", 1, 2);
    Validate first = receiveForValidation(1, signedBy(9, "t", "one"));
    Validate second = receiveForValidation(2, signedBy(9, "t", "two"));
    completeValidation(first, ValidationResult.ACCEPT);
    completeValidation(second, ValidationResult.ACCEPT);
    assertThat(router.events(Delivered.class)).isEmpty();
    assertThat(router.dropped(DropReason.DUPLICATE)).isEqualTo(1);
  }

  @Test
  void ignoresAResultForAMessageThatIsNotPending() {
    router
        .join("t")
        .withPeers("t", 1, 1)
        .command(new CompleteValidation(77, ValidationResult.ACCEPT));
    assertThat(router.effects).isEmpty();
    Validate validate = receiveForValidation(1, signedBy(9, "t", "hi"));
    router.command(new Unsubscribe(List.of("t")));
    completeValidation(validate, ValidationResult.ACCEPT);
    assertThat(router.effects).isEmpty();
  }

  @Test
  void validationTimesOutAfterThirtySeconds() {
    router.join("t").withPeers("t", 1, 2);
    Validate validate = receiveForValidation(1, signedBy(9, "t", "hi"));
    router.heartbeats(29);
    assertThat(router.dropped(DropReason.VERDICT_LATE)).isZero();
    router.heartbeats(1);
    assertThat(router.dropped(DropReason.VERDICT_LATE)).isEqualTo(1);
    completeValidation(validate, ValidationResult.ACCEPT);
    assertThat(router.effects).isEmpty();
    receiveForValidation(2, signedBy(9, "t", "hi"));
  }

  @Test
  void reportsAFullValidationQueue() {
    var limits =
        new GossipsubConfig.RouterLimits(
            SpecDefaults.PEER, 4, 1 << 20, 64L << 20, 200_000, 32L << 20);
    var small = new TestRouter(SpecDefaults.with(limits, TopicConfig.signed()));
    small.join("t").withPeers("t", 1, 1);
    small.receive(1, rpcOf(signedBy(8, "t", "a")));
    small.receive(1, rpcOf(signedBy(9, "t", "b")));
    assertThat(small.dropped(DropReason.QUEUE_FULL)).isEqualTo(1);
    assertThat(small.events(Validate.class)).isEmpty();
  }

  static Stream<Arguments> invalidMessages() {
    GossipMessage own =
        GossipsubNetwork.author(TestRouter.SELF)
            .create("t", DATA, io.kaiku.gossipsub.core.rpc.SignaturePolicy.STRICT_SIGN, false);
    return Stream.of(
        Arguments.of(signedBy(9, "other", "a"), DropReason.NOT_JOINED),
        Arguments.of(GossipMessage.unsigned("t", DATA), DropReason.POLICY),
        Arguments.of(GossipMessage.unsigned("", DATA), DropReason.NOT_JOINED),
        Arguments.of(own, DropReason.OUR_OWN),
        Arguments.of(signedBy(9, "t", "x".repeat(101)), DropReason.TOO_LARGE),
        Arguments.of(signedBy(9, "unsigned", "a"), DropReason.POLICY),
        Arguments.of(signedBy(9, "no id", "a"), DropReason.NO_ID),
        Arguments.of(signedBy(9, "long id", "a"), DropReason.NO_ID),
        Arguments.of(signedBy(9, "bad function", "a"), DropReason.NO_ID));
  }

  @ParameterizedTest
  @MethodSource("invalidMessages")
  void dropsInvalidMessagesBeforeValidation(GossipMessage message, DropReason reason) {
    router.command(new Configure("t", TopicConfig.signed().withMaxDataBytes(100)));
    router.command(new Configure("unsigned", TopicConfig.unsigned()));
    identifiedBy("no id", unused -> Bytes.EMPTY);
    identifiedBy("long id", unused -> Bytes.wrap(new byte[257]));
    identifiedBy(
        "bad function",
        unused -> {
          throw new IllegalStateException("as the test wants");
        });
    for (String topic : new String[] {"t", "unsigned", "no id", "long id", "bad function"}) {
      router.join(topic);
    }
    router.up(1).receive(1, rpcOf(message));
    assertThat(router.dropped(reason)).isEqualTo(1);
    assertThat(router.events(Validate.class)).isEmpty();
    assertThat(router.recipients()).isEmpty();
  }

  private void identifiedBy(String topic, MessageIdFunction function) {
    router.command(new Configure(topic, TopicConfig.signed().withMessageId(function)));
  }

  @Test
  void deliversAnUnsignedMessageWithoutValidatorAtOnce() {
    router.command(new Configure("t", TopicConfig.unsigned())).join("t").withPeers("t", 1, 3);
    router.receive(1, rpcOf(GossipMessage.unsigned("t", DATA)));
    assertThat(router.events(Validate.class)).isEmpty();
    assertThat(router.events(Delivered.class)).hasSize(1);
    assertThat(router.recipients()).containsExactly(peer(2), peer(3));
    router.receive(2, rpcOf(GossipMessage.unsigned("t", DATA)));
    assertThat(router.dropped(DropReason.DUPLICATE)).isEqualTo(1);
  }

  @Test
  void equalUnsignedPayloadsOfTwoTopicsAreTwoMessages() {
    for (String topic : new String[] {"t", "u"}) {
      router
          .command(new Configure(topic, TopicConfig.unsigned()))
          .join(topic)
          .withPeers(topic, 1, 2);
      router.receive(1, rpcOf(GossipMessage.unsigned(topic, DATA)));
      assertThat(router.events(Delivered.class)).hasSize(1);
    }
  }

  @Test
  void aValidatedTopicCallsTheValidator() {
    router.command(new Configure("t", TopicConfig.unsigned().withValidation(true))).join("t");
    router.withPeers("t", 1, 2);
    Validate validate = receiveForValidation(1, GossipMessage.unsigned("t", DATA));
    assertThat(validate.verifySignature()).isFalse();
    assertThat(validate.runValidator()).isTrue();
  }

  @Test
  void floodPublishesToEverySubscriber() {
    router.join("t").withPeers("t", 1, 20).up(21).publish(5, "t", DATA);
    Published published = router.events(Published.class).getFirst();
    assertThat(published.token()).isEqualTo(5);
    assertThat(published.result().topic()).isEqualTo("t");
    assertThat(published.result().sent()).hasSize(20).isEqualTo(router.recipients());
    Rpc rpc = router.sentTo(1).getFirst();
    assertThat(rpc).isSameAs(router.sentTo(20).getFirst());
    assertThat(rpc.priority()).isEqualTo(Priority.PUBLISH);
    GossipMessage message = rpc.messages().getFirst();
    assertThat(message.from()).isEqualTo(TestRouter.SELF.bytes());
    assertThat(message.data()).isEqualTo(DATA);
    assertThat(MessageIdFunction.ORIGIN.idOf(message)).isEqualTo(published.result().id());
    router.receive(3, rpcOf(message));
    assertThat(router.dropped(DropReason.OUR_OWN)).isEqualTo(1);
  }

  @Test
  void publishesToTheMeshWithoutFloodPublishing() {
    meshOnly.join("t").withPeers("t", 1, 20).publish(5, "t", DATA);
    assertThat(meshOnly.events(Published.class).getFirst().result().sent())
        .hasSize(4)
        .containsExactlyInAnyOrderElementsOf(meshOnly.gossipsub.meshOf("t"));
  }

  @Test
  void publishesToAStableFanoutWhenNotJoined() {
    meshOnly.withPeers("t", 1, 20).publish(1, "t", DATA);
    var first = meshOnly.events(Published.class).getFirst().result().sent();
    assertThat(first).hasSize(6);
    meshOnly.heartbeats(59).publish(2, "t", DATA);
    assertThat(meshOnly.events(Published.class).getFirst().result().sent()).isEqualTo(first);
    meshOnly.down(first.getFirst().bytes().beInt(34)).publish(3, "t", DATA);
    assertThat(meshOnly.events(Published.class).getFirst().result().sent())
        .hasSize(6)
        .doesNotContain(first.getFirst())
        .containsAll(first.subList(1, 6));
    meshOnly.join("t");
    assertThat(meshOnly.gossipsub.meshOf("t")).hasSize(6).containsAll(first.subList(1, 6));
  }

  @Test
  void anUnusedFanoutExpires() {
    meshOnly.withPeers("t", 1, 60).publish(1, "t", DATA);
    var first = meshOnly.events(Published.class).getFirst().result().sent();
    meshOnly.heartbeats(61).publish(2, "t", DATA);
    assertThat(meshOnly.events(Published.class).getFirst().result().sent()).isNotEqualTo(first);
  }

  @Test
  void withoutSubscribersDeliversLocallyAndCompletesAtOnce() {
    router.join("t").publish(5, "t", DATA);
    Published published = router.events(Published.class).getFirst();
    assertThat(published.token()).isEqualTo(5);
    assertThat(published.result().sent()).isEmpty();
    Delivered delivered = router.events(Delivered.class).getFirst();
    assertThat(delivered.from()).isEqualTo(TestRouter.SELF);
    assertThat(delivered.id()).isEqualTo(published.result().id());
    assertThat(router.recipients()).isEmpty();
  }

  @Test
  void sendsHeldMessagesInOrderToTheFirstSubscriber() {
    router.publish(5, "t", DATA).publish(6, "t", Bytes.utf8("second"));

    router.up(1).receive(1, sub("t"));

    assertThat(router.sentTo(1).stream().flatMap(rpc -> rpc.messages().stream()))
        .extracting(GossipMessage::data)
        .containsExactly(DATA, Bytes.utf8("second"));
    assertThat(router.events(Published.class)).as("already completed").isEmpty();
    assertThat(router.events(GossipsubEvent.TopicChanged.class))
        .containsExactly(new GossipsubEvent.TopicChanged("t", 1, 0));
    assertThat(router.up(2).receive(2, sub("t")).sentTo(2)).isEmpty();
  }

  /** Compares the CPU time of the fastest rounds, which a busy host does not inflate. */
  @Test
  void theCostOfAPublishDoesNotGrowWithTheHeldMessages() {
    TestRouter alone = TestRouter.with("limits.max-pending-bytes = 64MiB", "");
    cpuNanosToPublish(alone, "t", 50_000);
    long withFewHeld = Long.MAX_VALUE;
    long withManyHeld = Long.MAX_VALUE;

    for (int round = 0; round < 10; round++) {
      withFewHeld = Math.min(withFewHeld, cpuNanosToPublish(alone, "new " + round, 200));
      withManyHeld = Math.min(withManyHeld, cpuNanosToPublish(alone, "t", 200));
    }

    assertThat(alone.gossipsub.context.topics.get("t").held).hasSize(52_000);
    assertThat(withManyHeld).isLessThanOrEqualTo(5 * withFewHeld);
  }

  private static long cpuNanosToPublish(TestRouter router, String topic, int count) {
    ThreadMXBean threads = ManagementFactory.getThreadMXBean();
    long startNanos = threads.getCurrentThreadCpuTime();
    for (int token = 0; token < count; token++) {
      router.publish(token, topic, DATA);
    }
    return threads.getCurrentThreadCpuTime() - startNanos;
  }

  @Test
  void heldMessagesExpire() {
    router.publish(5, "t", DATA).heartbeats(11).up(1).receive(1, sub("t"));
    assertThat(router.sentTo(1)).isEmpty();
  }

  @Test
  void theFirstPublishWaitsForASubscriptionInTransit() {
    router.network.hasConnections = true;
    router.publish(5, "t", DATA);
    assertThat(router.events(Published.class)).isEmpty();
    assertThat(router.heartbeats().events(Published.class).getFirst().result().sent()).isEmpty();
    assertThat(router.publish(6, "t", DATA).events(Published.class)).hasSize(1);
  }

  @Test
  void theResultWaitsWhilePeersAreExpected() {
    router.command(new GossipsubCommand.ExpectPeers(true)).publish(5, "t", DATA);
    assertThat(router.events(Published.class)).isEmpty();
    router.up(1).receive(1, sub("t"));
    assertThat(router.events(Published.class).getFirst().result().sent()).hasSize(1);

    router.publish(6, "u", DATA);
    assertThat(router.events(Published.class)).isEmpty();
    router.command(new GossipsubCommand.ExpectPeers(false));
    assertThat(router.events(Published.class).getFirst().result().sent()).isEmpty();

    router.command(new GossipsubCommand.ExpectPeers(true)).publish(7, "v", DATA).heartbeats(10);
    assertThat(router.events(Published.class)).isEmpty();
    assertThat(router.heartbeats().events(Published.class).getFirst().token()).isEqualTo(7);
  }

  @Test
  void resendsAMessageWhosePeersDisconnected() {
    router.network.ackTimeoutMs = 60_000;
    router.join("t").withPeers("t", 1, 1).publish(5, "t", DATA);
    Bytes id = router.events(Delivered.class).getFirst().id();
    router.heartbeats(8); // the message cache has dropped it by now
    router.down(1).command(new SendCompleted(peer(1), id, SendOutcome.DISCONNECTED));
    router.handle(new In.Fired<>(GossipsubTimer.FLUSH));
    assertThat(router.events(Published.class).getFirst().result().sent()).isEmpty();
    assertThat(router.events(Delivered.class)).as("already delivered locally").isEmpty();
    router.up(2).receive(2, sub("t"));
    assertThat(router.sentTo(2).stream().flatMap(rpc -> rpc.messages().stream())).hasSize(1);
  }

  @Test
  void reportsFlushedOnlyAfterAFullSendQueueHasRoom() {
    router.withPeers("t", 1, 1).network.busy.add(peer(1));
    router.publish(1, "t", DATA).command(new GossipsubCommand.AwaitFlush());
    assertThat(router.effects).isEmpty();

    router.network.busy.clear();
    router.handle(new In.Fired<>(GossipsubTimer.FLUSH_RETRY));
    assertThat(router.messageRecipients()).containsExactly(1);
    assertThat(router.events(GossipsubEvent.Flushed.class)).hasSize(1);
  }

  @Test
  void ignoresFullSendQueuesWhenThePeerStops() {
    router.withPeers("t", 1, 1).network.busy.add(peer(1));
    router.publish(1, "t", DATA).command(new GossipsubCommand.FinishPublishing());
    assertThat(router.messageRecipients()).containsExactly(1);
  }

  @Test
  void sendsAtMostHalfAMebibytePerCheckForRoom() {
    GossipMessage large = GossipMessage.unsigned("t", Bytes.wrap(new byte[300_000]));
    GossipMessage larger = GossipMessage.unsigned("t", Bytes.wrap(new byte[600_000]));
    router.command(new Configure("t", TopicConfig.unsigned())).withPeers("t", 1, 1);
    assertThat(router.command(new Publish(1, List.of(large, larger))).sentTo(1)).hasSize(1);
    assertThat(router.handle(new In.Fired<>(GossipsubTimer.FLUSH)).sentTo(1)).hasSize(1);
  }

  @Test
  void doesNotReportAStoredBatchThatExpiresWithoutASubscriber() {
    var writer = new StreamWriter("t", router.author, new SplittableRandom(1));
    writer.add(new Batch.Entry(Bytes.EMPTY, DATA));
    GossipMessage batch = writer.seal(SignaturePolicy.STRICT_SIGN, false, 1);
    batch.markStored();
    router.command(new Publish(5, batch)).heartbeats(11);
    assertThat(router.events(GossipsubEvent.Unclaimed.class)).isEmpty();
  }

  @ParameterizedTest
  @CsvSource({"false, 0, 30", "true, 0, 20", "true, 3, 10"})
  void holdsFewerStoredBatchesForTheFirstSubscriber(boolean isStored, int otherMessages, int held) {
    for (int i = 0; i < otherMessages; i++) {
      router.publish(100 + i, "other", Bytes.wrap(new byte[600_000]));
    }
    var writer = new StreamWriter("t", router.author, new SplittableRandom(1));
    List<GossipMessage> batches = new ArrayList<>();
    for (int i = 0; i < 30; i++) {
      writer.add(new Batch.Entry(Bytes.EMPTY, Bytes.wrap(new byte[50_000])));
      batches.add(writer.seal(SignaturePolicy.STRICT_SIGN, false, 1));
      if (isStored) {
        batches.getLast().markStored();
      }
      router.command(new Publish(i, batches.getLast()));
    }

    router.withKaikuPeers("t", "", 1, 1);

    assertThat(router.sentTo(1).stream().flatMap(rpc -> rpc.messages().stream()))
        .containsExactlyElementsOf(batches.subList(30 - held, 30));
  }

  @Test
  void reportsAMessageThatExpiresWithoutASubscriber() {
    router.publish(5, "t", DATA).heartbeats(11);
    assertThat(router.events(GossipsubEvent.Unclaimed.class))
        .containsExactly(new GossipsubEvent.Unclaimed("t", 1));
  }

  @Test
  void rejectsAPublishThatIsEvictedWhileItWaitsForASubscriber() {
    TestRouter small = TestRouter.with("limits.max-pending-bytes = 1MiB", "");
    Bytes large = Bytes.wrap(new byte[600_000]);
    small.command(new GossipsubCommand.ExpectPeers(true)).publish(5, "t", large);

    small.publish(6, "t", large);

    assertThat(small.events(Published.class)).isEmpty();
    assertThat(small.events(PublishRejected.class))
        .extracting(PublishRejected::token)
        .containsExactly(5L);
  }

  @Test
  void rejectsAnInvalidPublishWithARemedy() {
    router.command(new Configure("t", TopicConfig.unsigned().withMaxDataBytes(10)));
    router.join("t").withPeers("t", 1, 1);
    router.publish(1, "t", Bytes.wrap(new byte[11]));
    assertThat(router.events(PublishRejected.class).getFirst().reason())
        .contains("11 bytes")
        .contains("max-data-bytes");
    router.publish(3, "t", DATA);
    assertThat(router.events(Published.class)).hasSize(1);
    router.publish(4, "t", DATA);
    assertThat(router.events(PublishRejected.class).getFirst().reason()).contains("same id");
    identifiedBy("no id", unused -> Bytes.EMPTY);
    router.withPeers("no id", 2, 2).publish(5, "no id", DATA);
    assertThat(router.events(PublishRejected.class).getFirst().reason()).contains("id function");
  }

  @Test
  void ignoresAnRpcFromADisconnectedPeer() {
    router.join("t").receive(1, graft("t"));
    assertThat(router.dropped(DropReason.UNKNOWN_PEER)).isEqualTo(1);
    assertThat(router.gossipsub.meshOf("t")).isEmpty();
  }
}
