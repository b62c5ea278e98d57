package io.kaiku.gossipsub.actor;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.gossipsub.actor.DeliveryPipeline.Credit;
import io.kaiku.gossipsub.core.GossipsubEvent.Validate;
import io.kaiku.gossipsub.core.rpc.GossipMessage;
import io.kaiku.gossipsub.core.rpc.MessageAuthor;
import io.kaiku.gossipsub.core.rpc.SignaturePolicy;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.Identity;
import io.kaiku.node.protocol.Children;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.stream.LongStream;
import org.apache.pekko.actor.testkit.typed.javadsl.BehaviorTestKit;
import org.apache.pekko.actor.typed.javadsl.ActorContext;
import org.apache.pekko.actor.typed.javadsl.Behaviors;
import org.junit.jupiter.api.Test;

/** Signatures beside the router; validators are tried by {@link ValidatorActorTest}. */
class DeliveryPipelineTest {
  private static final Identity AUTHOR = Identity.ed25519(Bytes.wrap(new byte[32]));

  private final Deque<Runnable> tasks = new ArrayDeque<>();
  private final List<String> verdicts = new ArrayList<>();
  private final MessageAuthor author = MessageAuthor.of(AUTHOR, 1);
  private final DeliveryPipeline judging = judging();

  private boolean taken;
  private final Credit credit = new Credit(() -> taken = true);

  private DeliveryPipeline judging() {
    GossipsubSettings settings = GossipsubSettings.load();
    ManualPeerServices manual = new ManualPeerServices();
    List<ActorContext<Void>> router = new ArrayList<>();
    BehaviorTestKit.create(
        Behaviors.<Void>setup(
            actor -> {
              router.add(actor);
              return Behaviors.empty();
            }));
    return new DeliveryPipeline(
        settings,
        new PubSub(
            settings, Identity.ed25519(Bytes.wrap(new byte[32])), manual.tools(), Runnable::run),
        manual.tools(),
        tasks::add,
        new Children(router.getFirst(), 10),
        (verdict, ticket) -> {
          if (ticket == 13) {
            throw new IllegalStateException("on purpose");
          }
          verdicts.add(ticket + " " + verdict);
        });
  }

  private GossipMessage signed() {
    return author.create("t", Bytes.utf8("text"), SignaturePolicy.STRICT_SIGN, false);
  }

  private void judge(long ticket, GossipMessage message) {
    judging.judge(new Validate(ticket, Bytes.EMPTY, message, AUTHOR.peerId(), true, false), credit);
  }

  private void run() {
    for (Runnable task = tasks.poll(); task != null; task = tasks.poll()) {
      task.run();
    }
  }

  @Test
  void messagesOfOneAuthorStayInOrderAndMakeWayAfterABatch() {
    LongStream.range(100, 140).forEach(ticket -> judge(ticket, signed()));
    assertThat(tasks).hasSize(1);
    tasks.remove().run();
    assertThat(verdicts).hasSize(16);
    assertThat(tasks).hasSize(1);
    run();
    assertThat(verdicts)
        .isEqualTo(LongStream.range(100, 140).mapToObj(ticket -> ticket + " ACCEPT").toList());
    judge(140, signed());
    run();
    assertThat(verdicts).hasSize(41);
  }

  @Test
  void aSignatureThatDoesNotHoldIsToldAsSuch() {
    judge(1, GossipMessage.unsigned("t", Bytes.utf8("unsigned")));
    judge(2, signed());
    run();
    assertThat(verdicts).containsExactlyInAnyOrder("1 FORGED", "2 ACCEPT");
  }

  @Test
  void theSenderHasItsCreditBackWhenTheLastSignatureIsVerified() {
    LongStream.range(100, 120).forEach(ticket -> judge(ticket, signed()));
    credit.release();
    tasks.remove().run();
    assertThat(taken).isFalse();
    run();
    assertThat(taken).isTrue();
  }

  @Test
  void aVerdictThatNobodyCanTakeHoldsUpNoOther() {
    judge(13, signed());
    judge(14, signed());
    assertThatThrownBy(this::run).hasMessage("on purpose");
    run();
    assertThat(verdicts).containsExactly("14 ACCEPT");
  }

  @Test
  void nothingIsVerifiedForARouterThatEnded() {
    judge(1, signed());
    judging.close();
    run();
    assertThat(verdicts).isEmpty();
  }
}
