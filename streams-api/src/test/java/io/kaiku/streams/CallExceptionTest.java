package io.kaiku.streams;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class CallExceptionTest {
  @ParameterizedTest
  @ValueSource(chars = {'\n', 0x85, 0x2028, 0x2029})
  void aRemoteDescriptionCannotStartALineInTheMessage(char lineBreak) {
    String description = "sold out" + lineBreak + "ERROR forged";

    var failure = new CallException(CallException.Code.NOT_FOUND, description);

    assertThat(failure).hasMessageContaining("sold out ERROR forged");
    assertThat(failure.description()).isEqualTo(description);
  }
}
