package io.kaiku.records;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.Identity;
import io.kaiku.simkit.SeedRunner;
import io.kaiku.streams.KaikuException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.List;
import java.util.SplittableRandom;
import java.util.function.Consumer;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Grants and record IDs as arguments, text and files. */
class RecordGrantTest {
  private static final Identity OWNER = Identity.ed25519(Bytes.wrap(new byte[32]));
  private static final Instant START = Instant.parse("2030-01-01T00:00:00Z");
  private static final Instant END = Instant.parse("2030-02-01T00:00:00.123Z");
  private static final RecordGrant GRANT = sign("shops/visitors", 255, START, END);

  private static RecordGrant sign(String name, int slot, Instant notBefore, Instant expires) {
    return RecordGrant.sign(OWNER, name, slot, OWNER.peerId(), notBefore, expires);
  }

  private static void assertRejected(ThrowingCallable call, String cause) {
    assertThatThrownBy(call)
        .isInstanceOf(KaikuException.Misconfigured.class)
        .hasMessageContaining(cause);
  }

  @Test
  void textPreservesEveryField() {
    RecordGrant parsed = RecordGrant.parse(GRANT.text() + "\n");

    assertThat(parsed).isEqualTo(GRANT).hasSameHashCodeAs(GRANT);
    assertThat(List.of(parsed.notBefore(), parsed.expires())).containsExactly(START, END);
    assertThat(parsed.slot()).isEqualTo(255);
    assertThat(parsed.record()).isEqualTo(RecordId.parse(OWNER.peerId() + "/shops/visitors"));
  }

  @Test
  void invalidArgumentsAreNamed() {
    assertRejected(() -> sign("a", 256, START, END), "the slots 0 to 255, not 256");
    assertRejected(() -> sign("a", -1, START, END), "the slots 0 to 255, not -1");
    assertRejected(() -> sign("a", 0, START, START), "must expire after it begins");
    assertRejected(() -> sign("a", 0, START, Instant.MAX), "1970 to 9999");
    assertRejected(() -> sign("a", 0, Instant.MIN, END), "1970 to 9999");
    for (String name : List.of("", "two words", "käse", "a\n", "n".repeat(129))) {
      assertRejected(() -> sign(name, 0, START, END), "1 to 128 ASCII letters");
    }
    assertRejected(() -> RecordId.parse("visitors"), "the owner's PeerId and a slash");
    assertRejected(() -> RecordId.parse("alice/visitors"), "its owner is not a PeerId");
  }

  @Test
  void readsOrdinaryFiles(@TempDir Path directory) throws Exception {
    String content = "\uFEFF# a comment\r\n\r\n  " + GRANT.text() + " # another\r\n";
    for (var charset : List.of(StandardCharsets.UTF_8, StandardCharsets.UTF_16LE)) {
      Path file = Files.writeString(directory.resolve("grant"), content, charset);
      assertThat(RecordGrant.read(file)).isEqualTo(GRANT);
    }
  }

  @Test
  void explainsUnusableFiles(@TempDir Path directory) {
    Path file = directory.resolve("grant");
    String text = GRANT.text();

    assertRejected(() -> RecordGrant.read(file), "cannot read " + file);
    assertRejected(() -> RecordGrant.read(Files.writeString(file, "# nothing")), "it is empty");
    assertRejected(() -> RecordGrant.read(Files.writeString(file, text + "\n" + text)), "further");
    assertRejected(
        () -> RecordGrant.read(Files.writeString(file, "{}")), "starts with kaiku-grant");
    assertRejected(() -> RecordGrant.parse(text.replace(":1:", ":2:")), "a newer release");
  }

  @Test
  void aMutatedGrantIsRejectedOrStillMeansTheSame() {
    fuzz(GRANT.text(), text -> assertThat(RecordGrant.parse(text)).isEqualTo(GRANT));
  }

  /** An ID has no signature, so a mutation can name another record. */
  @Test
  void aMutatedRecordIdIsRejectedOrReadAsWritten() {
    fuzz(GRANT.record().toString(), text -> assertThat(RecordId.parse(text)).hasToString(text));
  }

  private static void fuzz(String valid, Consumer<String> check) {
    SeedRunner.each(
        200,
        seed -> {
          var random = new SplittableRandom(seed);
          int at = random.nextInt(valid.length());
          String rest = random.nextInt(4) == 0 ? "" : valid.substring(at + random.nextInt(2));
          String mutated = valid.substring(0, at) + (char) random.nextInt(0x100) + rest;
          try {
            check.accept(mutated);
          } catch (KaikuException.Misconfigured e) {
            assertThat(e.remedy()).isNotBlank();
          }
        });
  }
}
