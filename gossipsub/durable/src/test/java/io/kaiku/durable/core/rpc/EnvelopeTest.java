package io.kaiku.durable.core.rpc;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.durable.core.rpc.DurableMessage.Append;
import io.kaiku.durable.core.rpc.DurableMessage.Changes;
import io.kaiku.durable.core.rpc.DurableMessage.Cursor;
import io.kaiku.durable.core.rpc.DurableMessage.Page;
import io.kaiku.durable.core.rpc.DurableMessage.PagePart;
import io.kaiku.durable.core.rpc.DurableMessage.Refused;
import io.kaiku.durable.core.store.Batches;
import io.kaiku.durable.proto.Wire;
import io.kaiku.gossipsub.core.ordering.StreamWriter;
import io.kaiku.gossipsub.core.rpc.Batch;
import io.kaiku.gossipsub.core.rpc.MessageAuthor;
import io.kaiku.gossipsub.core.rpc.SignaturePolicy;
import io.kaiku.gossipsub.core.rpc.StreamId;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.proto.ProtoBytes;
import java.util.List;
import java.util.Objects;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class EnvelopeTest {
  private static final Changes NONE = new Changes(Cursor.START, true, 0, List.of(), null);

  private static List<Bytes> batches(int... sizes) {
    return IntStream.of(sizes).mapToObj(size -> Bytes.wrap(new byte[size])).toList();
  }

  private static Bytes batchOf(int publisher) {
    var author = MessageAuthor.of(Identity.ed25519(Batches.noise(publisher, 32)), 1L << 60);
    var writer = new StreamWriter("orders", author, Bytes.wrap(new byte[StreamId.EPOCH_BYTES]));
    writer.add(new Batch.Entry(Bytes.EMPTY, Bytes.utf8("event")));
    return writer.seal(SignaturePolicy.STRICT_SIGN, false, 1).encoded();
  }

  private static Envelope supplyOf(List<Bytes> batches, Integer... order) {
    var shipment = new Shipment(batches, List.of(), List.of(order));
    return new Envelope("orders", new DurableMessage.Supply(1, 2, shipment, null, null));
  }

  /** Returns the whole number of batches that each section has room for. */
  private static List<Integer> sectionsOf(Envelope envelope) {
    Bytes encoded = envelope.encode();
    List<Bytes> sections = Envelope.splitBetweenPublishers(encoded);
    assertThat(Bytes.join(sections.toArray(Bytes[]::new))).isEqualTo(encoded);
    return sections.stream().map(section -> section.size() / batchOf(1).size()).toList();
  }

  @Test
  void aSectionJoinsOnlyTheBatchesOfOnePublisher() {
    Bytes unknown = Bytes.wrap(new byte[batchOf(1).size()]);

    assertThat(
            sectionsOf(
                supplyOf(
                    List.of(batchOf(1), batchOf(1), batchOf(2), batchOf(1), unknown, unknown))))
        .containsExactly(2, 1, 1, 1, 1);
  }

  @Test
  void aShipmentThatIsSentByPublisherArrivesInTheOrderOfTheLog() throws MalformedException {
    Envelope supply = supplyOf(List.of(batchOf(1), batchOf(2), batchOf(2), batchOf(1)), 0, 3, 1, 2);

    assertThat(sectionsOf(supply)).containsExactly(2, 2);
    assertThat(Envelope.decode(supply.encode())).isEqualTo(supply);
  }

  @Test
  void theOrderOfAShipmentMustListEachRecordOnce() throws Exception {
    Wire.Envelope wire =
        Wire.Envelope.parseFrom(ProtoBytes.toByteString(supplyOf(batches(1, 2)).encode()));

    for (List<Integer> order :
        List.of(List.of(0), List.of(1, 1), List.of(0, 2), List.of(-1, 0), List.of(0, 1, 2))) {
      Bytes encoded =
          ProtoBytes.encode(
              wire.toBuilder().setSupply(wire.getSupply().toBuilder().addAllOrder(order)).build());
      assertThatThrownBy(() -> Envelope.decode(encoded)).isInstanceOf(MalformedException.class);
    }
  }

  @Test
  void aPageFollowsItsParts() {
    var page = new Envelope("orders", new Page(1, 2, NONE, batches(40, 60, 300, 10, 20), true));

    assertThat(page.split(100))
        .extracting(Envelope::message)
        .containsExactly(
            new PagePart(1, 2, batches(40, 60)),
            new PagePart(1, 2, batches(300)),
            new Page(1, 2, NONE, batches(10, 20), true));
    assertThat(page.split(430)).containsExactly(page);
  }

  @Test
  void aRefusalIsUnderstoodByEarlierAndLaterReleases() throws Exception {
    for (Refusal refusal : Refusal.values()) {
      var sent = new Envelope("orders", new Refused(1, 2, refusal));
      Wire.Envelope wire = Wire.Envelope.parseFrom(ProtoBytes.toByteString(sent.encode()));
      Bytes later = ProtoBytes.encode(wire.toBuilder().setSpecificRefusal(1_000).build());

      assertThat(Envelope.decode(sent.encode())).isEqualTo(sent);
      assertThat(wire.getRefusal()).as("a code of release 1.0.0").isBetween(1, 13);
      assertThat(Envelope.decode(later))
          .isEqualTo(new Envelope("orders", new Refused(1, 2, refusal.general())));
    }
  }

  @Test
  void aSmallBatchDoesNotRetainItsMessage() throws MalformedException {
    var append =
        new Envelope(
            "orders",
            new Append(Bytes.wrap(new byte[StreamId.EPOCH_BYTES]), 0, batches(100, 50_000)));
    Bytes encoded = append.encode();

    Envelope decoded = Objects.requireNonNull(Envelope.decode(encoded));

    assertThat(decoded).isEqualTo(append);
    assertThat(decoded.batches().getFirst().array()).hasSize(100);
    assertThat(decoded.batches().getLast().array()).isSameAs(encoded.array());
  }
}
