package io.kaiku.durable.core.keeper;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.durable.core.rpc.DurableMessage.Ack;
import io.kaiku.durable.core.rpc.DurableMessage.Append;
import io.kaiku.durable.core.rpc.DurableMessage.Cursor;
import io.kaiku.durable.core.rpc.DurableMessage.Page;
import io.kaiku.durable.core.rpc.DurableMessage.Read;
import io.kaiku.durable.core.rpc.DurableMessage.Want;
import io.kaiku.durable.core.rpc.Mailbox;
import io.kaiku.durable.core.rpc.Manifest;
import io.kaiku.durable.core.rpc.Refusal;
import io.kaiku.gossipsub.core.ordering.StreamWriter;
import io.kaiku.gossipsub.core.rpc.Batch;
import io.kaiku.gossipsub.core.rpc.MessageAuthor;
import io.kaiku.gossipsub.core.rpc.SignaturePolicy;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.simkit.SimPeer;
import java.util.List;
import java.util.SplittableRandom;
import org.junit.jupiter.api.Test;

/** Tests which peers may use the streams of a postbox. */
class MailboxAccessTest {
  @Test
  void aMailboxServesItsOwnerAndTakesOnlyItsDeadLetters() {
    PeerId owner = SimPeer.numbered(1);
    PeerId stranger = SimPeer.numbered(2);
    for (String topic : List.of("notes.postbox", "notes.postbox.dead")) {
      var random = new SplittableRandom(1);
      var keeper = new HostFixture();
      keeper.start(
          topic,
          HostFixture.manifest(1, new Manifest.Retention(HostFixture.DAY_MS, 1 << 20, false)));
      var writer =
          new StreamWriter(
              topic,
              new MessageAuthor(
                  stranger.bytes(), Bytes.EMPTY, signed -> Bytes.utf8("signature"), 1),
              Mailbox.of(owner).newEpoch(random));
      writer.add(new Batch.Entry(Bytes.EMPTY, Bytes.utf8("hello")));
      Batch batch = writer.seal(SignaturePolicy.STRICT_SIGN, false, 1).validBatch();
      boolean isDead = topic.endsWith(".dead");

      var ack =
          (Ack)
              keeper.request(
                  stranger,
                  new Append(batch.stream().epoch(), 0, List.of(batch.message().encoded())));

      List<Want> wants =
          keeper.store.topic(topic).streams().stream()
              .map(stream -> new Want(stream, 1, 1))
              .toList();
      var read = new Read(1, 1, 0, false, Cursor.START, wants, 0, 0);
      assertThat(ack.refusal()).isEqualTo(isDead ? Refusal.DENIED : null);
      assertThat(((Page) keeper.request(owner, read)).batches()).hasSize(isDead ? 0 : 1);
      assertThat((Page) keeper.request(stranger, read))
          .matches(page -> page.batches().isEmpty() && page.changes().streams().isEmpty());
    }
  }
}
