package io.kaiku.app.command;

import static org.assertj.core.api.Assertions.assertThatThrownBy;

import org.junit.jupiter.api.Test;
import picocli.CommandLine;

/** Invalid metadata is rejected before a command starts its peer. */
class MetadataOptionsTest {

  @Test
  void pubNamesTheFaultyOption() {
    assertThatThrownBy(pub("--event-key", "k".repeat(1_025))::call)
        .hasMessageContainingAll("the limit is 1024", "(--event-key)");
    assertThatThrownBy(pub("--header", "tenant: acme")::call).hasMessageContaining("NAME=VALUE");
    assertThatThrownBy(pub("--subject", "eu.*")::call).hasMessageContaining("has a wildcard");
  }

  @Test
  void unsignedTopicsHaveNoMetadata() {
    var sub =
        CommandLine.populateCommand(
            new SubscribeCommand(), "t", "--subject", "eu.*", "--signature-policy=NoSign");

    assertThatThrownBy(sub::call).hasMessageContaining("unsigned events have no key");
    assertThatThrownBy(pub("--header=a=b", "--signature-policy=nosign")::call)
        .hasMessageContaining("unsigned events have no key");
  }

  private static PublishCommand pub(String first, String second) {
    return CommandLine.populateCommand(new PublishCommand(), "t", first, second);
  }
}
