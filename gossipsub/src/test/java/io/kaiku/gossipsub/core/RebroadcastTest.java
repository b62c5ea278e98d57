package io.kaiku.gossipsub.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.gossipsub.core.rpc.GossipMessage;
import io.kaiku.kernel.bytes.Bytes;
import org.junit.jupiter.api.Test;

/** The router publishes the messages of another author. */
class RebroadcastTest {
  private static final int DEVICE = 9;

  @Test
  void aRepeatedMessageIsSentAgainButDeliveredOnce() {
    TestRouter router = TestRouter.with("", "").withPeers("t", 1, 2);
    GossipMessage message = TestRouter.signedBy(DEVICE, "t", "reading");

    router.command(new GossipsubCommand.Publish(1, message));
    assertThat(router.messageRecipients()).containsExactly(1, 2);
    assertThat(router.events(GossipsubEvent.Delivered.class))
        .extracting(GossipsubEvent.Delivered::from)
        .containsExactly(TestRouter.peer(DEVICE));

    router.command(new GossipsubCommand.Publish(2, message));
    assertThat(router.messageRecipients()).containsExactly(1, 2);
    assertThat(router.events(GossipsubEvent.Delivered.class)).isEmpty();
  }

  @Test
  void otherAuthorsCannotMakeTheRouterUseUnboundedTopics() {
    TestRouter router = TestRouter.with("limits.peer.max-topics = 2", "");
    int rejected = 0;
    for (int i = 1; i <= 10; i++) {
      rejected +=
          router
              .command(
                  new GossipsubCommand.Publish(i, TestRouter.signedBy(DEVICE, "topic " + i, "")))
              .events(GossipsubEvent.PublishRejected.class)
              .size();
    }

    assertThat(rejected).isEqualTo(7);
    assertThat(router.publish(11, "own", Bytes.EMPTY).events(GossipsubEvent.Published.class))
        .hasSize(1);
  }
}
