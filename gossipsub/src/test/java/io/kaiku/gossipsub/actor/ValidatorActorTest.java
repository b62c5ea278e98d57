package io.kaiku.gossipsub.actor;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.gossipsub.core.GossipsubCommand.ValidationResult;
import io.kaiku.gossipsub.core.GossipsubEvent.Validate;
import io.kaiku.gossipsub.core.rpc.GossipMessage;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.id.PeerId;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import org.apache.pekko.actor.testkit.typed.javadsl.ActorTestKit;
import org.apache.pekko.actor.testkit.typed.javadsl.ManualTime;
import org.apache.pekko.actor.testkit.typed.javadsl.TestProbe;
import org.apache.pekko.actor.typed.ActorRef;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

class ValidatorActorTest {
  private static final PeerId PEER = Identity.ed25519(Bytes.wrap(new byte[32])).peerId();

  private final ActorTestKit kit = ActorTestKit.create(ManualTime.config());
  private final ManualTime time = ManualTime.get(kit.system());
  private final ManualPeerServices manual = new ManualPeerServices();
  private final Map<String, CompletableFuture<ValidationResult>> running =
      new ConcurrentHashMap<>();
  private final TestProbe<String> results = kit.createTestProbe();
  private final TestProbe<String> started = kit.createTestProbe();
  private final ActorRef<ValidatorActor.Request> actor =
      kit.spawn(ValidatorActor.create(2, manual.tools(), Runnable::run));

  @AfterEach
  void stop() {
    kit.shutdownTestKit();
  }

  private void validate(String text) {
    validate(
        text,
        message -> {
          running.put(text, new CompletableFuture<>());
          started.ref().tell(text);
          return running.get(text);
        });
  }

  private void validate(String text, PubSub.TopicValidator validator) {
    GossipMessage written = GossipMessage.unsigned("t", Bytes.utf8(text));
    Validate message = new Validate(1, Bytes.utf8(text), written, PEER, false, true);
    actor.tell(
        new ValidatorActor.ValidateMessage(
            message, validator, result -> results.ref().tell(text + " " + result)));
  }

  private void expectStarted(String... texts) {
    for (String text : texts) {
      started.expectMessage(text);
    }
  }

  @Test
  void limitsConcurrencyAndStartsWaitingCallsInOrder() {
    List.of("a", "b", "c", "d").forEach(this::validate);
    expectStarted("a", "b");
    running.get("b").complete(ValidationResult.REJECT);
    expectStarted("c");
    running.get("a").complete(ValidationResult.ACCEPT);
    expectStarted("d");
    running.get("d").complete(ValidationResult.IGNORE);

    results.expectMessage("b REJECT");
    results.expectMessage("a ACCEPT");
    results.expectMessage("d IGNORE");
  }

  @Test
  void treatsAFailureAsIgnore() {
    validate(
        "thrown",
        message -> {
          throw new IllegalStateException("on purpose");
        });
    results.expectMessage("thrown IGNORE");
    validate(
        "error",
        message -> {
          throw new AssertionError("on purpose");
        });
    results.expectMessage("error IGNORE");
    validate("failed", message -> CompletableFuture.failedStage(new IllegalStateException("too")));
    results.expectMessage("failed IGNORE");
    validate("null", message -> CompletableFuture.completedStage(null));
    results.expectMessage("null IGNORE");
    assertThat(manual.counts()).containsEntry("validator.failed", 4L);
  }

  @Test
  void timeoutFreesSlotsAndDropsWaitingMessages() {
    List.of("a", "b", "c", "waiting").forEach(this::validate);
    expectStarted("a", "b");
    running.get("b").complete(ValidationResult.REJECT);
    results.expectMessage("b REJECT");
    expectStarted("c"); // all messages are queued before the clock advances
    manual.advanceTo(20_000);
    validate("d");
    validate("settled", message -> CompletableFuture.completedStage(ValidationResult.ACCEPT));
    manual.advanceTo(ValidatorActor.TIMEOUT_MS);
    time.timePasses(Duration.ofMillis(ValidatorActor.TIMEOUT_MS));
    expectStarted("d");
    results.expectMessage("settled ACCEPT");
    assertThat(manual.counts()).containsEntry("validator.late", 3L);

    running.get("a").complete(ValidationResult.ACCEPT);
    running.get("d").complete(ValidationResult.ACCEPT);
    results.expectMessage("d ACCEPT");
  }
}
