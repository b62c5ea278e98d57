package io.kaiku.gossipsub.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.gossipsub.core.GossipsubCommand.ValidationResult;
import io.kaiku.gossipsub.core.ordering.OrderingEvent.Deliver;
import io.kaiku.gossipsub.core.ordering.StreamWriter;
import io.kaiku.gossipsub.core.rpc.Batch;
import io.kaiku.gossipsub.core.rpc.EventAttributes;
import io.kaiku.gossipsub.core.rpc.GossipMessage;
import io.kaiku.gossipsub.core.rpc.MessageAuthor;
import io.kaiku.gossipsub.core.rpc.SignaturePolicy;
import io.kaiku.kernel.bytes.Bytes;
import java.util.Collections;
import java.util.SplittableRandom;
import org.junit.jupiter.api.Test;

class CopyBeforeBatchTest {

  @Test
  void theEventIsRepeatedOnlyForSubscribersThatFilterBySubject() {
    TestRouter router = TestRouter.with("", "").withKaikuPeers("t", "", 1, 1);
    MessageAuthor author = GossipsubNetwork.author(TestRouter.peer(9));
    var writer = new StreamWriter("t", author, new SplittableRandom(1));
    Bytes attributes = new EventAttributes("", "eu.placed", Collections.emptyMap()).encode();
    writer.add(new Batch.Entry(attributes, Bytes.utf8("first")));
    writer.add(new Batch.Entry(attributes, Bytes.utf8("second")));
    GossipMessage batch = writer.seal(SignaturePolicy.STRICT_SIGN, false, 0);

    router.receiveAndValidate(
        1, TestRouter.rpcOf(author.createCopy(batch.validBatch(), 0)), ValidationResult.ACCEPT);
    assertThat(router.events(GossipsubEvent.Delivered.class)).hasSize(1);
    router.receiveAndValidate(1, TestRouter.rpcOf(batch), ValidationResult.ACCEPT);

    assertThat(router.events(GossipsubEvent.Ordering.class))
        .map(ordering -> (Deliver) ordering.event())
        .map(events -> events.included() + " repeated=" + events.repeated())
        .containsExactly("{0} repeated=true", "{1} repeated=false");
  }
}
