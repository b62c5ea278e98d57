package io.kaiku.kademlia.core;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.bytes.Varint;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.id.KeyType;
import java.nio.ByteBuffer;
import java.time.Instant;
import java.util.Base64;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvFileSource;
import org.junit.jupiter.params.provider.CsvSource;

class IpnsValidatorTest {
  private static final long NOW_MS = Instant.parse("2026-01-01T00:00:00Z").toEpochMilli();
  private static final String IN_AN_HOUR = "2026-01-01T01:00:00Z";
  private static final String TOMORROW = "2026-01-02T00:00:00.000000001Z";
  private static final Identity OWNER = Identity.generate(KeyType.ED25519, new SplittableRandom(1));
  private static final Identity OTHER = Identity.generate(KeyType.ED25519, new SplittableRandom(2));
  private static final Bytes KEY = Bytes.utf8("/ipns/").concat(OWNER.peerId().bytes());
  private static final Bytes NULL = Bytes.fromHex("f6");

  private final ValidatorRegistry validators = new ValidatorRegistry(Map.of(), List.of());

  @ParameterizedTest(name = "{0}")
  @CsvFileSource(resources = "/ipns/vectors.csv")
  void agreesWithTheSpecification(String vector, String name, String base64) throws Exception {
    Bytes key = DhtKeyParser.peerKey("/ipns/" + name).orElseThrow();
    Bytes record = Bytes.wrap(Base64.getDecoder().decode(base64));
    String rejection =
        switch (vector) {
          case "v1" -> "no V2 signature";
          case "v1-v2-broken-v1-value" -> "differ from its signed data";
          case "v1-v2-broken-signature-v2" -> "is not signed by";
          default -> "";
        };

    if (rejection.isEmpty()) {
      assertThat(validators.check(key, record, NOW_MS)).isAfter("2100-01-01T00:00:00Z");
      assertThatThrownBy(() -> validators.check(KEY, record)).hasMessageContaining("IPNS record");
    } else {
      assertThatThrownBy(() -> validators.check(key, record)).hasMessageContaining(rejection);
    }
  }

  @Test
  void anEmbeddedKeyMustBeThatOfTheName() {
    Bytes forged =
        field(7, OTHER.publicKey().encoded()).concat(signed(OTHER, data(1, TOMORROW, NULL)));

    assertThatThrownBy(() -> validators.check(KEY, forged))
        .hasMessageContaining("is not that of " + OWNER.peerId());
  }

  @Test
  void theHighestSequenceWinsAndThenTheLatestExpiry() {
    List<Bytes> ascending =
        List.of(
            record(1, TOMORROW),
            record(2, IN_AN_HOUR),
            record(2, "2026-01-02T00:00:00Z"),
            record(2, TOMORROW),
            record(-1, IN_AN_HOUR));

    for (int i = 0; i < ascending.size(); i++) {
      for (int j = 0; j < ascending.size(); j++) {
        assertThat(validators.prefers(KEY, ascending.get(i), ascending.get(j))).isEqualTo(i > j);
      }
    }
  }

  @Test
  void anExpiredRecordIsNeitherServedNorStoredNorPreferred() throws MalformedException {
    var records = new RecordStore(validators, 10);
    Bytes shortLived = record(2, IN_AN_HOUR);
    Bytes older = record(1, TOMORROW);
    long expiryMs = NOW_MS + 3_600_000;
    records.put(KEY, shortLived, OWNER.peerId(), NOW_MS);

    assertThat(records.value(KEY, expiryMs - 1)).isEqualTo(shortLived);
    assertThat(records.value(KEY, expiryMs)).isNull();
    assertThatThrownBy(() -> records.put(KEY, shortLived, OWNER.peerId(), expiryMs))
        .hasMessage("the value expired at " + IN_AN_HOUR);
    records.put(KEY, older, OWNER.peerId(), expiryMs);
    assertThat(records.value(KEY, expiryMs)).isEqualTo(older);
  }

  @Test
  void aRecordMayHaveTenKibibytes() throws MalformedException {
    int padding = 1_000 + 10_240 - padded(1_000).size();

    assertThat(padded(padding).size()).isEqualTo(10_240);
    validators.check(KEY, padded(padding));
    assertThatThrownBy(() -> validators.check(KEY, padded(padding + 1)))
        .hasMessageContaining("at most 10240 bytes");
  }

  @Test
  void unknownFieldsAreSkippedHoweverDeeplyTheyAreNested() throws MalformedException {
    String mixed = "a1 6161 84 20 f5 fb3ff0000000000000 d82a 4100".replace(" ", "");

    validators.check(KEY, signed(OWNER, data(1, TOMORROW, Bytes.fromHex(mixed))));
    validators.check(
        KEY, signed(OWNER, data(1, TOMORROW, Bytes.fromHex("81".repeat(9_000) + "00"))));
  }

  @ParameterizedTest
  @CsvSource({
    "80,                 is not a map",
    "a0,                 no byte string named Value",
    "a000,               trailing bytes",
    "a2616100616100,     unique texts",
    "a10000,             unique texts",
    "bf616100ff,         indefinite",
    "bbffffffffffffffff, truncated",
    "a161615bffffffffffffffff, truncated"
  })
  void signedDataThatIsNotAnIpnsDocumentIsRejected(String hex, String reason) {
    assertThatThrownBy(() -> validators.check(KEY, signed(OWNER, Bytes.fromHex(hex))))
        .hasMessageContaining(reason);
  }

  @Test
  void aValidityThatIsNotATimeIsRejected() {
    assertThatThrownBy(() -> validators.check(KEY, record(1, "tomorrow")))
        .hasMessageContaining("RFC 3339");
  }

  @Test
  void anApplicationKeepsItsOwnIpnsNamespace() throws MalformedException {
    new ValidatorRegistry(Map.of(), List.of("ipns"))
        .check(Bytes.utf8("/ipns/name"), Bytes.utf8("text"));

    assertThatThrownBy(() -> validators.check(Bytes.utf8("/ipns/name"), Bytes.utf8("text")))
        .isInstanceOf(MalformedException.class);
  }

  /** Half of the mutations are signed afterwards, so that they reach the CBOR parser. */
  @Test
  void mutatedRecordsAreValidOrMalformed() {
    var validator = new IpnsValidator();
    Bytes original = record(1, TOMORROW);
    int rejected = 0;
    for (int seed = 0; seed < 600; seed++) {
      var random = new SplittableRandom(seed);
      Bytes mutated =
          seed % 2 == 0
              ? mutate(original, random)
              : signed(OWNER, mutate(data(1, TOMORROW, NULL), random));
      try {
        validator.check(KEY, mutated);
        assertThat(validator.isBetter(KEY, mutated, original))
            .as("seed %d", seed)
            .isNotEqualTo(validator.isBetter(KEY, original, mutated));
      } catch (MalformedException e) {
        rejected++;
      } catch (RuntimeException e) {
        throw new AssertionError("seed " + seed, e);
      }
    }
    assertThat(rejected).isBetween(300, 599);
  }

  private static Bytes mutate(Bytes original, SplittableRandom random) {
    byte[] bytes = original.toArray();
    bytes[random.nextInt(bytes.length)] ^= (byte) random.nextInt(1, 256);
    return Bytes.wrap(
        bytes, 0, random.nextInt(8) == 0 ? random.nextInt(bytes.length) : bytes.length);
  }

  private static Bytes padded(int size) {
    return signed(OWNER, data(1, TOMORROW, string(2, Bytes.wrap(new byte[size]))));
  }

  private static Bytes record(long sequence, String validity) {
    return signed(OWNER, data(sequence, validity, NULL));
  }

  private static Bytes signed(Identity signer, Bytes data) {
    return field(8, signer.sign(Bytes.utf8("ipns-signature:").concat(data))).concat(field(9, data));
  }

  private static Bytes field(int number, Bytes value) {
    return Varint.encode((long) number << 3 | 2).concat(Varint.delimited(value));
  }

  private static Bytes data(long sequence, String validity, Bytes extension) {
    return Bytes.join(
        head(5, 6),
        entry("_x", extension),
        entry("TTL", head(0, 0)),
        entry("Value", string(2, Bytes.utf8("/ipfs/bafkqaaa"))),
        entry("Sequence", head(0, sequence)),
        entry("Validity", string(2, Bytes.utf8(validity))),
        entry("ValidityType", head(0, 0)));
  }

  private static Bytes entry(String key, Bytes value) {
    return string(3, Bytes.utf8(key)).concat(value);
  }

  private static Bytes string(int majorType, Bytes content) {
    return head(majorType, content.size()).concat(content);
  }

  private static Bytes head(int majorType, long argument) {
    return argument >= 0 && argument < 24
        ? Bytes.wrap(new byte[] {(byte) (majorType << 5 | (int) argument)})
        : Bytes.wrap(
            ByteBuffer.allocate(9).put((byte) (majorType << 5 | 27)).putLong(argument).array());
  }
}
