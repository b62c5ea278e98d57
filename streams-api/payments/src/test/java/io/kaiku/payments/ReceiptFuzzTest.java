package io.kaiku.payments;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.id.KeyType;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.payments.core.Terms;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.SplittableRandom;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class ReceiptFuzzTest {

  private static final Identity BUYER = Identity.generate(KeyType.ED25519, new SplittableRandom(1));
  private static final PeerId SELLER =
      Identity.generate(KeyType.ED25519, new SplittableRandom(2)).peerId();
  private static final Terms TERMS =
      new Terms(
          Bytes.fromHex("ab".repeat(16)),
          SELLER,
          "/weather/1.0.0",
          "credits",
          5,
          1_000,
          4_096,
          2_001);
  private static final SignedReceipt RECEIPT = SignedReceipt.sign(BUYER, TERMS);

  /** Stored receipts must stay readable. */
  private static final String STORED =
      "11 credits"
          + " CiQIARIgS7Z13k9jdqthc3Az1wFWDkQ0vh1nNlYq4puINbdjzSQaXgoQq6urq6urq6urq6urq6urqxImACQIARIgYil6mj826A86Ly4PzLuhCiKHjfGQf2TGdRnphgqHyUQaDi93ZWF0aGVyLzEuMC4wIgdjcmVkaXRzKAUw6Ac4gCBA0Q8qQIwS3CDtLAvh9Yqy0m250aImFlcZtpyCtbT-4ZAowZ2yS-Dcv_DvccOn_sOXUwGzuZ47h6YFOFpz225HtrUCBgY";

  @Test
  void theFormatIsPinned() {
    assertThat(RECEIPT.toString()).isEqualTo(STORED);
    assertThat(SignedReceipt.parse(STORED).terms).isEqualTo(TERMS);
  }

  private static Bytes mutate(Bytes original, Random random) {
    int at = random.nextInt(original.size());
    byte[] noise = new byte[random.nextInt(4)];
    random.nextBytes(noise);
    return Bytes.join(
        original.slice(0, at),
        Bytes.wrap(noise),
        original.slice(Math.min(original.size(), at + random.nextInt(3))));
  }

  @Test
  void noChangeYieldsAnotherReceipt() {
    var random = new Random(1);
    int refused = 0;
    for (int round = 0; round < 2_000; round++) {
      try {
        SignedReceipt parsed =
            round % 2 == 0
                ? SignedReceipt.open(mutate(RECEIPT.envelope.encoded(), random))
                : SignedReceipt.parse(mutate(Bytes.utf8(STORED), random).utf8());
        assertThat(List.of(parsed.terms, parsed.buyer())).containsExactly(TERMS, BUYER.peerId());
      } catch (MalformedException | IllegalArgumentException e) {
        refused++;
      }
    }
    assertThat(refused).isGreaterThan(1_500);
  }

  @Test
  void anyOfferIsRefusedOrHasAnAmount() {
    var random = new Random(2);
    int refused = 0;
    for (int round = 0; round < 20_000; round++) {
      try {
        assertThat(Terms.decode(mutate(TERMS.encode(), random)).amountOf(Long.MAX_VALUE))
            .isPositive();
      } catch (MalformedException e) {
        refused++;
      }
    }
    assertThat(refused).isBetween(5_000, 19_000);
  }

  @Test
  void aCrashWhileAReceiptIsStoredLeavesThePreviousOne(@TempDir Path directory) throws IOException {
    var files = new ReceiptFiles(directory);
    for (long units = 1; units <= 400; units++) {
      files.put("one", SignedReceipt.sign(BUYER, TERMS.withUnits(units)));
    }
    Path file = directory.resolve("open").resolve("one.receipts");
    Files.writeString(file, "11 cred", StandardOpenOption.APPEND);
    assertThat(files.read("one").units()).isEqualTo(400);

    assertThat(new ReceiptFiles(directory).read("one").units()).isEqualTo(400);
    assertThat(Files.readAllLines(file))
        .hasSizeLessThan(300)
        .allMatch(line -> SignedReceipt.parse(line).units() <= 400);
  }

  @ParameterizedTest
  @ValueSource(strings = {"RECEIPT", "\uFEFFRECEIPT", "\uFEFFRECEIPT\r\n", "\nRECEIPT \n\n"})
  void aFileThatAnEditorHasSavedKeepsItsReceipt(String form, @TempDir Path directory)
      throws IOException {
    Path closed =
        Files.writeString(directory.resolve("closed.receipts"), form.replace("RECEIPT", STORED));
    assertThat(new ReceiptFiles(directory).closedTotals()).isEqualTo(Map.of("credits", 11L));

    Files.writeString(closed, STORED.substring(1) + "\n");
    assertThatThrownBy(new ReceiptFiles(directory)::closedTotals)
        .hasMessageContainingAll("line 1", "its signed part is for 11 credits");
  }

  @ParameterizedTest
  @ValueSource(strings = {"closed.receipts", "open/one.receipts"})
  void aReceiptThatIsCutOffFailsTheStartAndStays(String name, @TempDir Path directory)
      throws IOException {
    Files.createDirectory(directory.resolve("open"));
    String cut = STORED.substring(0, STORED.length() - 40);
    Path file = Files.writeString(directory.resolve(name), cut);

    assertThatThrownBy(() -> new ReceiptFiles(directory))
        .hasMessageContaining("ends with an incomplete receipt");
    assertThat(file).hasContent(cut);
  }

  @Test
  void aCrashWhileASaleIsClosedCountsItOnce(@TempDir Path directory) throws IOException {
    var files = new ReceiptFiles(directory);
    files.put("one", RECEIPT);
    files.close("one", RECEIPT);
    files.put("one", RECEIPT);
    Files.writeString(
        directory.resolve("closed.receipts"), "11 cred\0\0", StandardOpenOption.APPEND);

    var reopened = new ReceiptFiles(directory);
    assertThat(reopened.openIds()).isEmpty();
    assertThat(reopened.closedTotals()).isEqualTo(Map.of("credits", 11L));
  }
}
