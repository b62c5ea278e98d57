package io.kaiku.records.core;

import static io.kaiku.records.core.RecordFixtures.KEY;
import static io.kaiku.records.core.RecordFixtures.NAME;
import static io.kaiku.records.core.RecordFixtures.OWNER;
import static io.kaiku.records.core.RecordFixtures.START_MS;
import static io.kaiku.records.core.RecordFixtures.grant;
import static io.kaiku.records.core.RecordFixtures.identity;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.id.KeyType;
import java.util.List;
import java.util.SplittableRandom;
import org.junit.jupiter.api.Test;

/** What a hostile writer or owner can and cannot sign. */
class SignedEntryTest {
  private static final Identity WRITER = identity(1);
  private static final SignedGrant GRANT = grant(NAME, 7, WRITER, START_MS, START_MS + 10);
  private static final Bytes VALUE = Bytes.utf8("value");

  private static void assertRejected(Bytes encoded, String cause) {
    assertThatThrownBy(() -> SignedEntry.decode(encoded))
        .isInstanceOf(MalformedException.class)
        .hasMessageContaining(cause);
  }

  @Test
  void theLargestEntryFitsItsLimitAndSurvivesDecoding() throws Exception {
    long lastMs = SignedGrant.MAX_TIME_MS;
    var grant = grant("n".repeat(RecordKey.MAX_NAME_LENGTH), 255, WRITER, lastMs - 1, lastMs);
    var value = Bytes.wrap(new byte[SignedEntry.MAX_VALUE_BYTES]);
    var entry = SignedEntry.sign(WRITER, grant, lastMs - 1, value);

    assertThat(SignedEntry.decode(entry.encoded())).isEqualTo(entry);
  }

  @Test
  void rejectsTheGrantOfAnotherWriter() {
    assertRejected(SignedEntry.sign(identity(2), GRANT, START_MS, VALUE).encoded(), "writer");
  }

  @Test
  void rejectsATimestampOutsideTheGrant() {
    for (long timestampMs : List.of(START_MS - 1, START_MS + 10, -1L, Long.MAX_VALUE)) {
      assertRejected(SignedEntry.sign(WRITER, GRANT, timestampMs, VALUE).encoded(), "outside");
    }
  }

  @Test
  void rejectsAnOversizedValue() {
    var value = Bytes.wrap(new byte[SignedEntry.MAX_VALUE_BYTES + 1]);
    assertRejected(SignedEntry.sign(WRITER, GRANT, START_MS, value).encoded(), "limit of 1024");
  }

  @Test
  void rejectsACopyThatAThirdPartyHasPadded() {
    Bytes entry = SignedEntry.sign(WRITER, GRANT, START_MS, VALUE).encoded();
    assertRejected(entry.concat(Bytes.fromHex("7a0100")), "not canonical");
  }

  @Test
  void rejectsAGrantInPlaceOfAnEntry() {
    assertRejected(GRANT.encoded(), "domain kaiku-record-entry");
  }

  @Test
  void aGrantThatAWriterSignsItselfIsForAnotherRecord() throws Exception {
    var own = SignedGrant.sign(WRITER, NAME, 7, WRITER.peerId(), START_MS, START_MS + 10);
    var entry = SignedEntry.decode(SignedEntry.sign(WRITER, own, START_MS, VALUE).encoded());

    assertThat(entry.grant().key().hash()).isNotEqualTo(KEY.hash());
  }

  @Test
  void rejectsKeysOtherThanEd25519() {
    var other = Identity.generate(KeyType.SECP256K1, new SplittableRandom(1));

    assertThatThrownBy(() -> SignedGrant.sign(other, NAME, 0, WRITER.peerId(), 0, 1))
        .hasMessageContaining("Ed25519 keys, but the owner");
    assertThatThrownBy(() -> SignedGrant.sign(OWNER, NAME, 0, other.peerId(), 0, 1))
        .hasMessageContaining("Ed25519 keys, but the writer");
  }

  @Test
  void grantsOverlapOnlyForDifferentWritersOfOneSlotAtOneTime() {
    Identity other = identity(2);

    assertThat(GRANT.overlaps(grant(NAME, 7, other, START_MS + 9, START_MS + 20))).isTrue();
    assertThat(GRANT.overlaps(grant(NAME, 7, other, START_MS + 10, START_MS + 20))).isFalse();
    assertThat(GRANT.overlaps(grant(NAME, 7, other, START_MS - 9, START_MS))).isFalse();
    assertThat(GRANT.overlaps(grant(7, WRITER))).isFalse();
    assertThat(GRANT.overlaps(grant(8, other))).isFalse();
  }
}
