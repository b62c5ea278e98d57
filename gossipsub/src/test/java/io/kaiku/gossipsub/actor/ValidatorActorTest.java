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
  private final Map<String, CompletableFuture<ValidationResult>> judging =
      new ConcurrentHashMap<>();
  private final TestProbe<String> verdicts = kit.createTestProbe();
  private final TestProbe<String> begun = kit.createTestProbe();
  private final ActorRef<ValidatorActor.Request> judge =
      kit.spawn(ValidatorActor.create(2, manual.tools(), Runnable::run));

  @AfterEach
  void stop() {
    kit.shutdownTestKit();
  }

  private void judge(String text) {
    judge(
        text,
        message -> {
          judging.put(text, new CompletableFuture<>());
          begun.ref().tell(text);
          return judging.get(text);
        });
  }

  private void judge(String text, PubSub.TopicValidator validator) {
    GossipMessage written = GossipMessage.unsigned("t", Bytes.utf8(text));
    Validate message = new Validate(1, Bytes.utf8(text), written, PEER, false, true);
    judge.tell(
        new ValidatorActor.ValidateMessage(
            message, validator, verdict -> verdicts.ref().tell(text + " " + verdict)));
  }

  private void expectBegun(String... texts) {
    for (String text : texts) {
      begun.expectMessage(text);
    }
  }

  @Test
  void soManyAreJudgedAtATimeAndTheOthersInOrder() {
    List.of("a", "b", "c", "d").forEach(this::judge);
    expectBegun("a", "b");
    judging.get("b").complete(ValidationResult.REJECT);
    expectBegun("c");
    judging.get("a").complete(ValidationResult.ACCEPT);
    expectBegun("d");
    judging.get("d").complete(ValidationResult.IGNORE);

    verdicts.expectMessage("b REJECT");
    verdicts.expectMessage("a ACCEPT");
    verdicts.expectMessage("d IGNORE");
  }

  @Test
  void aValidatorThatFailsIgnores() {
    judge(
        "thrown",
        message -> {
          throw new IllegalStateException("on purpose");
        });
    verdicts.expectMessage("thrown IGNORE");
    judge(
        "error",
        message -> {
          throw new AssertionError("on purpose");
        });
    verdicts.expectMessage("error IGNORE");
    judge("failed", message -> CompletableFuture.failedStage(new IllegalStateException("too")));
    verdicts.expectMessage("failed IGNORE");
    judge("null", message -> CompletableFuture.completedStage(null));
    verdicts.expectMessage("null IGNORE");
    assertThat(manual.counts()).containsEntry("validator.failed", 4L);
  }

  @Test
  void whatHangsLosesItsPlaceAndWhatWaitedTooLongIsDropped() {
    List.of("a", "b", "c", "waiting").forEach(this::judge);
    expectBegun("a", "b");
    judging.get("b").complete(ValidationResult.REJECT);
    verdicts.expectMessage("b REJECT");
    expectBegun("c"); // so all have been taken before the clock moves
    manual.advanceTo(20_000);
    judge("d");
    judge("settled", message -> CompletableFuture.completedStage(ValidationResult.ACCEPT));
    manual.advanceTo(ValidatorActor.TIMEOUT_MS);
    time.timePasses(Duration.ofMillis(ValidatorActor.TIMEOUT_MS));
    expectBegun("d");
    verdicts.expectMessage("settled ACCEPT");
    assertThat(manual.counts()).containsEntry("validator.late", 3L);

    judging.get("a").complete(ValidationResult.ACCEPT);
    judging.get("d").complete(ValidationResult.ACCEPT);
    verdicts.expectMessage("d ACCEPT");
  }
}
