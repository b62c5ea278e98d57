package io.kaiku.durable.core.rpc;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.durable.core.rpc.DurableMessage.Append;
import io.kaiku.durable.core.rpc.DurableMessage.Changes;
import io.kaiku.durable.core.rpc.DurableMessage.Cursor;
import io.kaiku.durable.core.rpc.DurableMessage.Page;
import io.kaiku.durable.core.rpc.DurableMessage.PagePart;
import io.kaiku.durable.core.rpc.DurableMessage.Refused;
import io.kaiku.durable.proto.Wire;
import io.kaiku.gossipsub.core.rpc.StreamId;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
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
