package io.kaiku.gossipsub.actor;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.gossipsub.core.GossipsubCommand.SendOutcome;
import io.kaiku.gossipsub.core.GossipsubEvent.PublishLost;
import io.kaiku.kernel.access.Authorizer;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.Identity;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** The behaviour of {@link PubSub} while no router is running. */
class PubSubTest {
  private final ManualPeerServices services = new ManualPeerServices();
  private final PubSub pubSub =
      new PubSub(
          GossipsubSettings.load(),
          Identity.ed25519(Bytes.wrap(new byte[32])),
          () -> Authorizer.LISTS_ONLY,
          services.tools(),
          Runnable::run);

  @ParameterizedTest
  @CsvSource({"OVERFLOW, overflowed", "EXPIRED, expired", "DISCONNECTED, stopping"})
  void countsALostMessageOnceAndReportsTheCause(SendOutcome cause, String reason) {
    var result = pubSub.publish("t", Bytes.EMPTY, 0).toCompletableFuture();

    pubSub.completePublish(new PublishLost(1, cause));
    pubSub.completePublish(new PublishLost(1, cause));

    assertThat(result.exceptionNow()).hasMessageContaining(reason);
    assertThat(services.counts()).containsEntry("publish.lost", 1L);
  }

  @Test
  void terminationFailsUnsentPublishesAndCompletesSubscribers() {
    var sink = CollectingSink.ofAll();
    pubSub.join("t", sink);
    var result = pubSub.publish("t", Bytes.EMPTY, 0).toCompletableFuture();

    pubSub.terminate();
    pubSub.terminate();

    assertThat(result.exceptionNow()).isInstanceOf(PublishException.Stopping.class);
    assertThat(services.counts()).containsEntry("close.unsent", 1L);
    assertThat(sink.isComplete()).isTrue();
  }
}
