package io.kaiku.gossipsub.actor;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigFactory;
import io.kaiku.gossipsub.actor.DeliveryPipeline.Credit;
import io.kaiku.gossipsub.core.GossipsubCommand.ValidationResult;
import io.kaiku.gossipsub.core.GossipsubEvent.Delivered;
import io.kaiku.gossipsub.core.GossipsubEvent.Validate;
import io.kaiku.gossipsub.core.TopicConfig;
import io.kaiku.gossipsub.core.rpc.GossipMessage;
import io.kaiku.gossipsub.core.rpc.MessageAuthor;
import io.kaiku.gossipsub.core.rpc.MessageIdFunction;
import io.kaiku.gossipsub.core.rpc.SignaturePolicy;
import io.kaiku.kernel.access.Authorizer;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.Identity;
import io.kaiku.node.protocol.Tools;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.stream.LongStream;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;

/**
 * Tests the early dropping of duplicates, and signature verification. {@link EventValidationTest}
 * covers validators.
 */
class DeliveryPipelineTest {
  private static final Identity AUTHOR = Identity.ed25519(Bytes.wrap(new byte[32]));
  private static final long THROWING_TICKET = 13;

  private final Deque<Runnable> tasks = new ArrayDeque<>();
  private final List<String> results = new ArrayList<>();
  private final MessageAuthor author = MessageAuthor.of(AUTHOR, 1);
  private final Tools tools = new ManualPeerServices().tools();
  private final PubSub pubSub =
      new PubSub(
          GossipsubSettings.load(), AUTHOR, () -> Authorizer.LISTS_ONLY, tools, Runnable::run);

  @AutoClose
  private final RouterMetrics metrics =
      new RouterMetrics(AUTHOR.peerId(), tools, pubSub.counters(), pubSub.duplicates);

  private final DeliveryPipeline pipeline =
      new DeliveryPipeline(pubSub, tools, metrics, tasks::add, this::onResult);

  private boolean creditReturned;
  private final Credit credit = new Credit(() -> creditReturned = true);

  private void onResult(ValidationResult result, long ticket) {
    if (ticket == THROWING_TICKET) {
      throw new IllegalStateException("on purpose");
    }
    results.add(ticket + " " + result);
  }

  private GossipMessage signed() {
    return author.create("t", Bytes.utf8("text"), SignaturePolicy.STRICT_SIGN, false);
  }

  private void validate(long ticket, GossipMessage message) {
    pipeline.validate(
        new Validate(ticket, Bytes.EMPTY, message, AUTHOR.peerId(), true, false), credit);
  }

  private void runTasks() {
    for (Runnable task = tasks.poll(); task != null; task = tasks.poll()) {
      task.run();
    }
  }

  @Test
  void dropsOnlyCopiesOfMessagesDeliveredInTheSameTopic() {
    var message = GossipMessage.unsigned("t", Bytes.utf8("same"));
    List.of("t", "u").forEach(topic -> pipeline.configure(topic, TopicConfig.unsigned(), true));
    assertThat(pipeline.dropIfDuplicate(message)).isFalse();

    pipeline.deliver(
        new Delivered(message.id(MessageIdFunction.CONTENT), message, AUTHOR.peerId()), false);
    assertThat(pipeline.dropIfDuplicate(message)).isTrue();
    assertThat(pipeline.dropIfDuplicate(GossipMessage.unsigned("u", message.data()))).isFalse();

    Config p3 = ConfigFactory.parseString("score.mesh-deliveries.threshold = 1");
    pipeline.configure("t", pubSub.settings().applyOverrides(TopicConfig.unsigned(), p3), true);
    assertThat(pipeline.dropIfDuplicate(message)).as("copies count for P3").isFalse();
    assertThat(pubSub.duplicates()).isEqualTo(1);
  }

  @Test
  void verifiesAnAuthorInOrderAndYieldsAfterEachBatch() {
    LongStream.range(100, 140).forEach(ticket -> validate(ticket, signed()));
    assertThat(tasks).hasSize(1);
    tasks.remove().run();
    assertThat(results).hasSize(16);
    assertThat(tasks).hasSize(1);

    runTasks();
    assertThat(results)
        .isEqualTo(LongStream.range(100, 140).mapToObj(ticket -> ticket + " ACCEPT").toList());
    validate(140, signed());
    runTasks();
    assertThat(results).hasSize(41);
  }

  @Test
  void reportsAnInvalidSignatureAsForged() {
    validate(1, GossipMessage.unsigned("t", Bytes.utf8("unsigned")));
    validate(2, signed());
    runTasks();
    assertThat(results).containsExactlyInAnyOrder("1 FORGED", "2 ACCEPT");
  }

  @Test
  void returnsTheCreditAfterTheLastSignature() {
    LongStream.range(100, 120).forEach(ticket -> validate(ticket, signed()));
    credit.release();
    tasks.remove().run();
    assertThat(creditReturned).isFalse();
    runTasks();
    assertThat(creditReturned).isTrue();
  }

  @Test
  void anExceptionDoesNotStopTheLane() {
    validate(THROWING_TICKET, signed());
    validate(14, signed());
    assertThatThrownBy(this::runTasks).hasMessage("on purpose");
    runTasks();
    assertThat(results).containsExactly("14 ACCEPT");
  }

  @Test
  void verifiesNothingAfterClose() {
    validate(1, signed());
    pipeline.close();
    runTasks();
    assertThat(results).isEmpty();
  }
}
