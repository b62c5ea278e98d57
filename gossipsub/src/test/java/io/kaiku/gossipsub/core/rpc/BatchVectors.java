package io.kaiku.gossipsub.core.rpc;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.Identity;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/**
 * Batches as release 1.0.0 encodes and signs them. Keepers store these bytes, so they are fixed.
 */
class BatchVectors {
  private static final Identity AUTHOR = Identity.ed25519(Bytes.wrap(new byte[32]));
  private static final long START_MS = 1_800_000_000_000L;
  private static final Bytes EPOCH = Bytes.fromHex("e0e0e0e0e0e0e0e0e0e0e0e0e0e0e0e0");
  private static final Bytes FIRST =
      Bytes.fromHex(
          "0a260024080112203b6a27bcceb6a42d62a3a8d02a6f0d73653215771de243a63ac048a18b59da29"
              + "12560a10e0e0e0e0e0e0e0e0e0e0e0e0e0e0e0e010011880a0f1c2b1342000280032003a33000570"
              + "6c61696e260a096bc3a4756665722d31120b6f72646572732e706169641a0c0a0674656e616e7412"
              + "026575027b7d00001a08100000000000000122066f72646572732a40291451f6204ef57511717df8"
              + "883a3ebbd3bd2e2709c5c4b563a4a7db3c2568cb6b9d3eda2a242535849495d19d403d7b897b164f"
              + "98d10d3530a27534bd32e30b");
  private static final Bytes DIGEST_OF_FIRST =
      Bytes.fromHex("4ead246b7d3875470774e475f36af824d2cd906fc2e0ea9e49eee466f3a97ead");
  private static final Bytes LINK_TO_FIRST =
      Bytes.fromHex("f5ba6636405f8ea06a6fc4e3028408f8abd0670f1e89f0b0d4f3c27da6e11de1");
  private static final Bytes SECOND =
      Bytes.fromHex(
          "0a260024080112203b6a27bcceb6a42d62a3a8d02a6f0d73653215771de243a63ac048a18b59da29"
              + "124c0a10e0e0e0e0e0e0e0e0e0e0e0e0e0e0e0e0100418faa1f1c2b13420fa0128fa013220f5ba66"
              + "36405f8ea06a6fc4e3028408f8abd0670f1e89f0b0d4f3c27da6e11de13a070005706c61696e1a08"
              + "100000000000000722066f72646572732a40dd735c3bcc45134ab8258bc46348850a4c50099192d1"
              + "0336cb049c7e1bd122877d1850b61f06abce2b55297c03e5a3255552ac5ecbd930eed4ae6c4cda02"
              + "6a0f");
  private static final Bytes UNSIGNED =
      Bytes.fromHex(
          "0a260024080112203b6a27bcceb6a42d62a3a8d02a6f0d73653215771de243a63ac048a18b59da29"
              + "122c0a10e0e0e0e0e0e0e0e0e0e0e0e0e0e0e0e0100518e8a7f1c2b13420ee0528e80732003a0700"
              + "05706c61696e1a08100000000000000922066f7264657273");
  private static final Bytes PLAIN_COPY =
      Bytes.fromHex(
          "0a260024080112203b6a27bcceb6a42d62a3a8d02a6f0d73653215771de243a63ac048a18b59da29"
              + "12027b7d1a08100000000000000422066f72646572732a40cdce805b73fe59710b770712c1c97c49"
              + "87df1169496a3a421313bad2f1a0d1bb9f624bc5fc23ddc3161d0e05a6f5bf5a31a92fc81cca2302"
              + "a086f952766ff7033224080112203b6a27bcceb6a42d62a3a8d02a6f0d73653215771de243a63ac0"
              + "48a18b59da29");

  private static final EventAttributes ATTRIBUTES =
      new EventAttributes("käufer-1", "orders.paid", Map.of("tenant", "eu"));
  private static final List<Batch.Entry> EVENTS =
      List.of(
          new Batch.Entry(Bytes.EMPTY, Bytes.utf8("plain")),
          new Batch.Entry(ATTRIBUTES.encode(), Bytes.utf8("{}")),
          new Batch.Entry(Bytes.EMPTY, Bytes.EMPTY));

  private final MessageAuthor author = MessageAuthor.of(AUTHOR, 1L << 60);

  @Test
  void batchesAreEncodedAndSignedAsReleased() {
    assertThat(encode(header(1, 0, 0, Bytes.EMPTY), 3, SignaturePolicy.STRICT_SIGN))
        .isEqualTo(FIRST);
    assertThat(encode(header(4, 250, 0, LINK_TO_FIRST), 1, SignaturePolicy.STRICT_SIGN))
        .isEqualTo(SECOND);
    assertThat(encode(header(5, 1_000, 250, Bytes.EMPTY), 1, SignaturePolicy.HOP_BY_HOP))
        .isEqualTo(UNSIGNED);
  }

  @Test
  void releasedBatchesAreDecoded() throws MalformedException {
    Batch first = decode(FIRST);

    assertThat(first.stream()).isEqualTo(new StreamId("orders", AUTHOR.peerId(), EPOCH));
    assertThat(IntStream.range(0, first.count()).mapToObj(first::entry)).isEqualTo(EVENTS);
    assertThat(EventAttributes.decode(first.entry(1).attributes())).isEqualTo(ATTRIBUTES);
    assertThat(decode(SECOND).header()).isEqualTo(header(4, 250, 0, LINK_TO_FIRST));
    assertThat(decode(UNSIGNED).header()).isEqualTo(header(5, 1_000, 250, Bytes.EMPTY));
  }

  @Test
  void releasedSignaturesAndLinksAreValid() throws MalformedException {
    GossipMessage first = decode(FIRST).message();

    assertThat(first.signedBytes()).isEqualTo(Bytes.utf8("kaiku-batch:").concat(DIGEST_OF_FIRST));
    assertThat(AUTHOR.publicKey().verify(first.signedBytes(), first.signature())).isTrue();
    assertThat(first.link()).isEqualTo(LINK_TO_FIRST);
  }

  @Test
  void aPlainCopyKeepsItsSequenceNumberAndSignature() throws MalformedException {
    assertThat(author.createCopy(decode(FIRST), 1).encoded()).isEqualTo(PLAIN_COPY);
  }

  private Bytes encode(Batch.Header header, int events, SignaturePolicy policy) {
    return author.createBatch("orders", header, EVENTS.subList(0, events), policy, false).encoded();
  }

  private static Batch.Header header(long first, long ageMs, long previousAgeMs, Bytes link) {
    return new Batch.Header(
        EPOCH, first, START_MS + ageMs, START_MS + previousAgeMs, START_MS, link);
  }

  private static Batch decode(Bytes encoded) throws MalformedException {
    return GossipMessage.decodeBatch(encoded).batch();
  }
}
