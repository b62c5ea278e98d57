package io.kaiku.app.receipts;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.app.cli.ExitCode;
import io.kaiku.app.testing.KaikuProcess;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class ReceiptsCommandTest {

  private static final String RECEIPT =
      "11 credits"
          + " CiQIARIgS7Z13k9jdqthc3Az1wFWDkQ0vh1nNlYq4puINbdjzSQaXgoQq6urq6urq6urq6urq6urqxImACQIARIgYil6mj826A86Ly4PzLuhCiKHjfGQf2TGdRnphgqHyUQaDi93ZWF0aGVyLzEuMC4wIgdjcmVkaXRzKAUw6Ac4gCBA0Q8qQIwS3CDtLAvh9Yqy0m250aImFlcZtpyCtbT-4ZAowZ2yS-Dcv_DvccOn_sOXUwGzuZ47h6YFOFpz225HtrUCBgY";

  @Test
  void aSaleCountsOnceAndAChangedReceiptNotAtAll(@TempDir Path directory) throws IOException {
    Files.writeString(
        directory.resolve("sent.receipts"), "\uFEFF" + RECEIPT + "\r\n\r\n" + RECEIPT);
    try (var valid = KaikuProcess.run("receipts", "verify", directory.toString())) {
      assertThat(valid.lines()).singleElement().asString().endsWith(" 11 credits (sales: 1)");
      assertThat(valid.exitCode()).isZero();
    }

    Files.writeString(
        directory.resolve("raised.receipts"),
        "9" + RECEIPT + "\n" + RECEIPT.replace("QIwS3", "QIwS4"));
    try (var changed = KaikuProcess.run("receipts", "verify", directory.toString())) {
      assertThat(changed.lines()).singleElement().asString().endsWith(" 11 credits (sales: 1)");
      assertThat(changed.stderr())
          .contains("raised.receipts, line 1: ", "raised.receipts, line 2: ", "not counted: 2");
      assertThat(changed.exitCode()).isEqualTo(ExitCode.FAILED);
    }
  }
}
