package io.kaiku.gossipsub.core;

import static io.kaiku.gossipsub.core.TestRouter.SELF;
import static io.kaiku.gossipsub.core.TestRouter.graft;
import static io.kaiku.gossipsub.core.TestRouter.ihave;
import static io.kaiku.gossipsub.core.TestRouter.iwant;
import static io.kaiku.gossipsub.core.TestRouter.peer;
import static io.kaiku.gossipsub.core.TestRouter.rpcOf;
import static io.kaiku.gossipsub.core.TestRouter.signedBy;
import static io.kaiku.gossipsub.core.TestRouter.sub;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import io.kaiku.gossipsub.core.GossipsubCommand.Configure;
import io.kaiku.gossipsub.core.GossipsubEvent.DropReason;
import io.kaiku.gossipsub.core.GossipsubEvent.PublishRejected;
import io.kaiku.gossipsub.core.GossipsubEvent.Published;
import io.kaiku.gossipsub.core.GossipsubEvent.Validate;
import io.kaiku.gossipsub.core.rpc.Extension;
import io.kaiku.gossipsub.core.rpc.Rpc;
import io.kaiku.gossipsub.core.rpc.Rpc.SubOpts;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Test;

/** Peers 1 and 2 are subscribers of the topic "t", 3 is a publisher, 4 is neither. */
class TopicAccessTest {
  private static final TopicAccess ACCESS =
      new TopicAccess(Set.of(SELF, peer(3)), Set.of(SELF, peer(1), peer(2)));
  private static final TopicConfig CLOSED = TopicConfig.signed().withAccess(ACCESS);
  private static final Bytes DATA = Bytes.utf8("data");

  private final TestRouter router = new TestRouter(SpecDefaults.CONFIG);

  @Test
  void announcesARestrictedTopicOnlyToItsMembers() {
    router.command(new Configure("t", CLOSED)).up(1).up(3).up(4);

    router.join("t");
    assertThat(router.recipients()).containsOnly(peer(1), peer(3));
    router.up(2);
    assertThat(subscriptionsTo(2)).containsExactly(new SubOpts("t", true));
    router.down(4).up(4).heartbeats(2);
    assertThat(router.recipients()).doesNotContain(peer(4));
    router.receive(4, sub("t"));
    assertThat(router.sentTo(4)).isEmpty();
  }

  @Test
  void acceptsThePartsOfMessagesOnlyFromPublishers() {
    router.command(new Configure("t", CLOSED.withPartial(true))).join("t").up(1).up(3);
    var part =
        Rpc.ofExtensions(
            Rpc.Priority.FORWARD, List.of(new Extension.Partial("t", DATA, DATA, DATA)));

    assertThat(router.receive(1, part).events(GossipsubEvent.PartialReceived.class)).isEmpty();
    assertThat(router.receive(3, part).events(GossipsubEvent.PartialReceived.class)).hasSize(1);
  }

  @Test
  void releasedRulesStillProtectPendingMessagesUntilTheTopicExpires() {
    router.command(new Configure("t", CLOSED)).publish(1, "t", DATA);

    router.command(new GossipsubCommand.Release("t")).up(4).receive(4, sub("t"));

    assertThat(router.messageRecipients()).isEmpty();
    router.heartbeats(70);
    assertThat(router.gossipsub.context.topics.configOf("t")).isNotEqualTo(CLOSED);
  }

  @Test
  void theNextUseOfAReleasedTopicHasTheDefaultRules() {
    router.command(new Configure("t", CLOSED)).join("t");
    router.command(new GossipsubCommand.Unsubscribe(List.of("t")));

    router.command(new GossipsubCommand.Release("t")).join("t").withPeers("t", 4, 4);

    assertThat(router.gossipsub.peersOf("t")).containsExactly(peer(4));
  }

  @Test
  void announcesPublicTopicsToAllPeers() {
    router.command(new Configure("t", CLOSED)).join("t").join("open").up(4);

    assertThat(subscriptionsTo(4)).containsExactly(new SubOpts("open", true));
  }

  @Test
  void nonMembersAreNeitherSentMessagesNorGrafted() {
    router.command(new Configure("t", CLOSED)).withPeers("t", 1, 4).join("t");
    assertThat(router.gossipsub.meshOf("t")).containsExactlyInAnyOrder(peer(1), peer(2));
    assertThat(router.gossipsub.peersOf("t")).containsExactly(peer(1), peer(2));

    router.receive(4, graft("t"));
    assertThat(router.recipients()).isEmpty();
    assertThat(router.gossipsub.meshOf("t")).doesNotContain(peer(4));

    router.publish(1, "t", DATA);
    assertThat(router.recipients()).containsOnly(peer(1), peer(2));
    Published published = router.events(Published.class).getFirst();
    router.receive(4, iwant(List.of(published.result().id())));
    assertThat(router.recipients()).isEmpty();
    router.receive(1, iwant(List.of(published.result().id())));
    assertThat(router.sentTo(1)).hasSize(1);
    router.receive(4, ihave("t", TestRouter.ids(1)));
    assertThat(router.recipients()).isEmpty();
    router.heartbeats();
    assertThat(router.recipients()).doesNotContain(peer(3), peer(4));
  }

  @Test
  void dropsMessagesFromUnlistedPublishers() {
    router.command(new Configure("t", CLOSED)).withPeers("t", 1, 3).join("t");

    router.receive(1, rpcOf(signedBy(1, "t", "forbidden")));
    assertThat(router.dropped(DropReason.NO_PUBLISHER)).isEqualTo(1);
    assertThat(router.events(Validate.class)).isEmpty();
    router.receive(1, rpcOf(signedBy(3, "t", "allowed")));
    assertThat(router.events(Validate.class)).hasSize(1);
  }

  @Test
  void rejectsAPublishByAnUnlistedLocalPeer() {
    TopicAccess others = TopicAccess.OPEN.withPublishers(Set.of(peer(1)));
    router.command(new Configure("t", TopicConfig.signed().withAccess(others)));

    router.publish(1, "t", DATA);
    assertThat(router.events(PublishRejected.class).getFirst().reason())
        .contains("not among the publishers", SELF.toString());
  }

  @Test
  void aNewAllowListEvictsUnlistedPeers() {
    router.withPeers("t", 1, 4).join("t");
    assertThat(router.gossipsub.meshOf("t")).contains(peer(4));

    router.command(new Configure("t", CLOSED));
    assertThat(subscriptionsTo(4)).containsExactly(new SubOpts("t", false));
    assertThat(router.gossipsub.peersOf("t")).containsExactly(peer(1), peer(2));
    assertThat(router.gossipsub.meshOf("t")).doesNotContain(peer(3), peer(4));
    router.command(new Configure("t", CLOSED.withValidation(true)));
    assertThat(router.recipients()).isEmpty();
  }

  @Test
  void rejectsInvalidAllowLists() {
    Set<PeerId> empty = Set.of();
    assertThatIllegalArgumentException().isThrownBy(() -> TopicAccess.OPEN.withSubscribers(empty));
    assertThatIllegalArgumentException()
        .isThrownBy(() -> TopicConfig.unsigned().withAccess(ACCESS));
  }

  private List<SubOpts> subscriptionsTo(int peer) {
    return router.sentTo(peer).stream().map(Rpc::subscriptions).flatMap(List::stream).toList();
  }
}
