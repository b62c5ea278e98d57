package io.kaiku.gossipsub.core;

import static io.kaiku.gossipsub.core.TestRouter.peer;
import static io.kaiku.gossipsub.core.TestRouter.rpcOf;
import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.gossipsub.core.GossipsubCommand.ValidationResult;
import io.kaiku.gossipsub.core.GossipsubEvent.Delivered;
import io.kaiku.gossipsub.core.GossipsubEvent.Missed;
import io.kaiku.gossipsub.core.GossipsubEvent.Validate;
import io.kaiku.gossipsub.core.rpc.GossipMessage;
import io.kaiku.gossipsub.core.rpc.MessageAuthor;
import io.kaiku.gossipsub.core.rpc.SignaturePolicy;
import io.kaiku.kernel.bytes.Bytes;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Tests the delivery order and the reports of missed messages in a topic with a validator. The
 * first letter of each payload names its author.
 */
class ValidationReorderBufferTest {
  private static final int MAX_PENDING = 4;

  private final TestRouter router = TestRouter.with("", "").withPeers("t", 1, 2);
  private final Map<Character, MessageAuthor> authors = new HashMap<>();
  private final Map<String, GossipMessage> messages = new HashMap<>();
  private final Map<String, Long> tickets = new HashMap<>();
  private final List<String> delivered = new ArrayList<>();

  @BeforeEach
  void configure() {
    router.command(
        new GossipsubCommand.Configure(
            "t", TopicConfig.signed().withValidation(true).withMaxPending(MAX_PENDING)));
  }

  private void receive(int from, String... texts) {
    for (String text : texts) {
      MessageAuthor author =
          authors.computeIfAbsent(text.charAt(0), letter -> GossipsubNetwork.author(peer(letter)));
      GossipMessage message =
          messages.computeIfAbsent(
              text,
              first -> author.create("t", Bytes.utf8(text), SignaturePolicy.STRICT_SIGN, false));
      record(router.receive(from, rpcOf(message)));
    }
  }

  private void complete(ValidationResult result, String... texts) {
    for (String text : texts) {
      record(router.command(new GossipsubCommand.CompleteValidation(tickets.remove(text), result)));
    }
  }

  private void record(TestRouter stepped) {
    for (GossipsubEvent event : stepped.events(GossipsubEvent.class)) {
      switch (event) {
        case Validate request -> tickets.put(request.message().data().utf8(), request.ticket());
        case Delivered message -> delivered.add(message.message().data().utf8());
        case Missed missed -> delivered.add("missed " + missed.count());
        default -> {}
      }
    }
  }

  @Test
  void aSlowValidationDelaysOnlyItsOwnAuthor() {
    receive(1, "a1", "a2", "b1");

    complete(ValidationResult.ACCEPT, "a2", "b1");
    assertThat(delivered).containsExactly("b1");

    complete(ValidationResult.REJECT, "a1");
    assertThat(delivered).containsExactly("b1", "a2");
  }

  @Test
  void aValidationThatTimesOutIsMissedAndUnblocksLaterMessages() {
    receive(1, "a1", "a2");
    complete(ValidationResult.ACCEPT, "a2");

    record(router.heartbeats(30));

    assertThat(delivered).containsExactly("missed 1", "a2");
    assertThat(RouterFootprint.of(router.gossipsub).pending()).isZero();
  }

  @Test
  void aHungValidationIsAbandonedBeforeAcceptedMessagesOverflowTheQueue() {
    receive(1, "a0");
    for (int i = 1; i <= 6; i++) {
      receive(1, "a" + i);
      assertThat(tickets).containsKey("a" + i);
      complete(ValidationResult.ACCEPT, "a" + i);
    }
    complete(ValidationResult.ACCEPT, "a0");

    assertThat(delivered).containsExactly("missed 1", "a1", "a2", "a3", "a4", "a5", "a6");
  }

  @Test
  void aCopyOfADroppedMessageAbandonsAHungValidationLikeANewMessage() {
    receive(1, "a1", "a2", "a3", "a4", "a5", "a6");
    complete(ValidationResult.ACCEPT, "a4", "a3", "a2");

    receive(1, "a5");

    assertThat(delivered).containsExactly("missed 1", "a2", "a3", "a4", "missed 2");
  }

  @Test
  void aSlowValidationSurvivesAQueueThatOthersHaveFilled() {
    receive(1, "a1", "a2");
    complete(ValidationResult.ACCEPT, "a2");
    receive(2, "b1", "b2", "a3");

    complete(ValidationResult.ACCEPT, "a1");

    assertThat(delivered).containsExactly("a1", "a2", "missed 1");
  }

  @Test
  void forgeriesDoNotWaitBehindTheAuthorThatTheyName() {
    receive(1, "a1");
    receive(2, "a2");

    complete(ValidationResult.FORGED, "a2");

    assertThat(router.dropped(GossipsubEvent.DropReason.FORGED)).isEqualTo(1);
    assertThat(RouterFootprint.of(router.gossipsub).pending()).isEqualTo(1);
    complete(ValidationResult.ACCEPT, "a1");
    assertThat(delivered).containsExactly("a1");
  }

  @Test
  void aGapAfterARejectedMessageKeepsItsPosition() {
    receive(1, "a1", "a2", "a3", "a4", "a5");

    complete(ValidationResult.REJECT, "a4", "a2");
    complete(ValidationResult.ACCEPT, "a3", "a1");

    assertThat(delivered).containsExactly("a1", "a3", "missed 1");
  }

  @Test
  void countsADroppedMessageOnceAndNotAtAllIfACopyIsAdmitted() {
    receive(1, "a1", "a2", "a3", "a4", "a5", "a6");
    receive(2, "a5", "a6");
    complete(ValidationResult.ACCEPT, "a1");
    receive(2, "a6");

    complete(ValidationResult.ACCEPT, "a6", "a4", "a3", "a2");

    assertThat(delivered).containsExactly("a1", "a2", "a3", "a4", "missed 1", "a6");
  }

  @Test
  void reportsPendingAndLaterMessagesOnceAfterShutdown() {
    receive(1, "a1", "a2");
    complete(ValidationResult.ACCEPT, "a1");

    record(router.command(new GossipsubCommand.UnsubscribeAll()));
    receive(2, "a1", "a2", "a3");
    receive(1, "a3");

    assertThat(delivered).containsExactly("a1", "missed 1", "missed 1");
  }

  @ParameterizedTest
  @ValueSource(longs = {1, 2, 3, 4, 5})
  void everyMessageIsDeliveredOrMissedAtItsPosition(long seed) {
    var random = new SplittableRandom(seed);
    int count = 500;
    for (int sent = 0; sent < count || !tickets.isEmpty(); ) {
      if (sent < count && (tickets.isEmpty() || random.nextBoolean())) {
        receive(1, "a" + sent++);
      } else {
        List<String> pending = tickets.keySet().stream().sorted().toList();
        complete(ValidationResult.ACCEPT, pending.get(random.nextInt(pending.size())));
      }
    }

    int position = 0;
    for (String item : delivered) {
      if (item.startsWith("missed ")) {
        position += Integer.parseInt(item.substring("missed ".length()));
      } else {
        assertThat(item).isEqualTo("a" + position++);
      }
    }
    assertThat(position).isEqualTo(count);
  }
}
