package io.kaiku.gossipsub.core.rpc;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.gossipsub.core.ordering.StreamWriter;
import io.kaiku.gossipsub.core.rpc.StreamControl.Fetch;
import io.kaiku.gossipsub.core.rpc.StreamControl.Head;
import io.kaiku.gossipsub.core.rpc.StreamControl.Heads;
import io.kaiku.gossipsub.core.rpc.StreamControl.PlainSubscriber;
import io.kaiku.gossipsub.core.rpc.StreamControl.Repair;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.bytes.Varint;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.id.KeyType;
import java.security.SecureRandom;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** The wire format of event streams: round trips, signatures and malformed input. */
class BatchFuzzTest {

  private static final Identity ALICE = Identity.ed25519(Bytes.wrap(new byte[32]));

  private final SplittableRandom random = new SplittableRandom(1);
  private final MessageAuthor author = MessageAuthor.of(ALICE, 1L << 60);
  private final StreamWriter writer = new StreamWriter("t", author, random);
  private final MessageVerifier verifier = new MessageVerifier();
  private final RpcCodec codec = new RpcCodec(1 << 20);
  private long nowMs = 1_800_000_000_000L;

  private Bytes bytes(int size) {
    byte[] bytes = new byte[size];
    random.nextBytes(bytes);
    return Bytes.wrap(bytes);
  }

  private Batch.Entry entry() {
    var attributes =
        random.nextBoolean()
            ? EventAttributes.NONE
            : new EventAttributes("k" + random.nextInt(), "a.b", Map.of("h", "é"));
    return new Batch.Entry(attributes.encode(), bytes(random.nextInt(3) * random.nextInt(100)));
  }

  private GossipMessage seal(List<Batch.Entry> entries) {
    entries.forEach(writer::add);
    return writer.seal(
        SignaturePolicy.STRICT_SIGN, random.nextInt(10) == 0, nowMs += random.nextInt(-5, 20));
  }

  private GossipMessage seal() {
    return seal(List.of(entry(), entry()));
  }

  private Bytes mutate(Bytes original) {
    byte[] changed = original.toArray();
    changed[random.nextInt(changed.length)] ^= (byte) random.nextInt(1, 256);
    return Bytes.wrap(
        changed, 0, random.nextInt(8) == 0 ? random.nextInt(changed.length) : changed.length);
  }

  @Test
  void batchesSurviveTheWireWithDenseNumbersAndDistinctIds() throws MalformedException {
    long next = 1;
    long seqno = 0;
    long timeMs = 0;
    for (int round = 0; round < 100; round++) {
      List<Batch.Entry> entries =
          Stream.generate(this::entry).limit(random.nextInt(1, 50)).toList();
      GossipMessage sent = seal(entries);

      Batch batch =
          codec.decode(Rpc.ofMessages(List.of(sent)).encoded()).messages().getFirst().batch();

      assertThat(IntStream.range(0, batch.count()).mapToObj(batch::entry)).isEqualTo(entries);
      assertThat(batch.message().isBatch()).isTrue();
      assertThat(batch.first()).isEqualTo(next);
      assertThat(batch.header().timeMs()).isGreaterThanOrEqualTo(timeMs);
      assertThat(batch.seqnoOf(0))
          .isEven()
          .isGreaterThan(seqno)
          .isGreaterThan(batch.stream().seqnoFloor());
      next = batch.last() + 1;
      seqno = batch.seqnoOf(batch.count() - 1);
      timeMs = batch.header().timeMs();
    }
  }

  @ParameterizedTest
  @EnumSource(KeyType.class)
  void aLargeBatchIsFramedInPlaceOnceAndEveryFrameStaysIntact(KeyType type)
      throws MalformedException {
    var signer = MessageAuthor.of(Identity.generate(type, new SecureRandom()), 1L << 60);
    var stream = new StreamWriter("t", signer, random);
    var event = new Batch.Entry(Bytes.EMPTY, bytes(100_000));
    stream.add(event);
    GossipMessage sent = stream.seal(SignaturePolicy.STRICT_SIGN, false, nowMs);
    List<Rpc> rpcs =
        Stream.of(8, 40)
            .map(
                size ->
                    Rpc.ofMessage(
                        sent, Bytes.EMPTY, Rpc.Priority.PUBLISH, new Extension.Served(bytes(size))))
            .toList();

    assertThat(rpcs.getFirst().framed().array()).isSameAs(sent.encoded().array());
    assertThat(rpcs.getLast().framed().array()).isNotSameAs(sent.encoded().array());
    for (Rpc rpc : rpcs) {
      assertThat(rpc.framed()).isEqualTo(Varint.delimited(rpc.encoded()));
      Rpc received = codec.decode(rpc.encoded());
      assertThat(received.served()).isEqualTo(rpc.served());
      assertThat(received.messages().getFirst().batch().entry(0)).isEqualTo(event);
      assertThat(verifier.verify(received.messages().getFirst())).isTrue();
    }
  }

  @Test
  void aCopyIsAnOrdinarySignedMessageAndABatchIsNot() throws MalformedException {
    GossipMessage batch = seal();
    GossipMessage copy = author.createCopy(batch.batch(), 1);

    assertThat(verifier.verify(GossipMessage.decode(copy.encoded()))).isTrue();
    assertThat(copy.data()).isEqualTo(batch.batch().entry(1).payload());
    assertThat(copy.mayBeCopy()).isTrue();
    assertThat(verifier.verify(GossipMessage.decodeBatch(batch.encoded()))).isTrue();
    assertThat(verifier.verify(GossipMessage.decode(batch.encoded()))).isFalse();
    assertThat(verifier.verify(GossipMessage.decodeBatch(copy.encoded()))).isFalse();
  }

  @Test
  void aRunNeedsOneSignatureCheckAndAnyChangeIsDetected() {
    List<Batch> run = Stream.generate(this::seal).limit(5).map(GossipMessage::validBatch).toList();
    List<GossipMessage> checked = new ArrayList<>();
    assertThat(Batch.areAuthentic(run, message -> checked.add(message) && verifier.verify(message)))
        .isTrue();
    assertThat(checked).hasSize(1);

    int wellFormed = 0;
    for (int round = 0; round < 500; round++) {
      List<Batch> forged = new ArrayList<>(run);
      int index = random.nextInt(run.size());
      try {
        forged.set(
            index, GossipMessage.decodeBatch(mutate(run.get(index).message().encoded())).batch());
      } catch (MalformedException expected) {
        continue;
      }
      wellFormed++;
      assertThat(Batch.areAuthentic(forged, verifier::verify)).isFalse();
    }
    assertThat(wellFormed).isGreaterThan(200);
  }

  @Test
  void aMutatedBatchIsRejectedOrCanBeReadCompletely() {
    Bytes original = seal(Stream.generate(this::entry).limit(6).toList()).encoded();
    int rejected = 0;
    for (int round = 0; round < 10_000; round++) {
      try {
        Batch batch = GossipMessage.decodeBatch(mutate(original)).batch();
        int total = 0;
        for (int i = 0; i < batch.count(); i++) {
          total += batch.entry(i).size();
          assertThat(EventAttributes.decode(batch.entry(i).attributes()).headers().size())
              .isLessThanOrEqualTo(EventAttributes.MAX_HEADERS);
        }
        assertThat(total).isEqualTo(batch.totalEventBytes());
      } catch (MalformedException expected) {
        rejected++;
      }
    }
    assertThat(rejected).isBetween(500, 9_500);
  }

  @Test
  void aPaddedBatchIsRejected() {
    var header = new Batch.Header(bytes(StreamId.EPOCH_BYTES), 1, 0, 0, 0, bytes(1_000));
    GossipMessage padded =
        author.createBatch("t", header, List.of(entry()), SignaturePolicy.STRICT_SIGN, false);

    assertThatThrownBy(padded::batch).hasMessageContaining("padded");
  }

  @Test
  void aBatchHasALimitedNumberOfEvents() {
    var empty = new Batch.Entry(Bytes.EMPTY, Bytes.EMPTY);
    assertThat(seal(Collections.nCopies(Batch.MAX_EVENTS, empty)).validBatch().count())
        .isEqualTo(Batch.MAX_EVENTS);

    assertThatThrownBy(seal(Collections.nCopies(Batch.MAX_EVENTS + 1, empty))::batch)
        .isInstanceOf(MalformedException.class);
  }

  @Test
  void controlMessagesSurviveTheWireAndMutationsOnlyFailToDecode() throws MalformedException {
    GossipMessage batch = seal();
    StreamId stream = batch.batch().stream();
    List<Extension> messages =
        List.of(
            new StreamControl.Digests(
                "t",
                List.of(
                    new StreamControl.SlotDigest(3_600_000_000L, Long.MIN_VALUE),
                    new StreamControl.SlotDigest(0, -1)),
                true),
            new StreamControl.Mismatch("t", List.of(new StreamControl.SlotDigest(1, 2)), false),
            new Heads(
                "t",
                List.of(new Head(stream, 7, 300), new Head(stream, Batch.MAX_NUMBER, 0)),
                true),
            new Fetch(stream, 3, 9, nowMs, 1 << 20, 7),
            new Repair(stream, 3, 9, true, List.of(batch.encoded()), 5),
            new PlainSubscriber("t", ALICE.peerId(), 30_000, 12));
    Bytes encoded = Rpc.ofExtensions(Rpc.Priority.CONTROL, messages).encoded();
    assertThat(codec.decode(encoded).extensions()).isEqualTo(messages);

    int rejected = 0;
    for (int round = 0; round < 5_000; round++) {
      try {
        assertThat(codec.decode(mutate(encoded)).extensions().size())
            .isLessThanOrEqualTo(messages.size());
      } catch (MalformedException expected) {
        rejected++;
      }
    }
    assertThat(rejected).isBetween(250, 4_750);
  }
}
