package io.kaiku.kernel.text;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class PrintableTest {
  @ParameterizedTest
  @ValueSource(ints = {0, '\n', 0x1b, 0x7f, 0x9b, 0x200b, 0x2028, 0x2029, 0x202e, 0xd800, 0xe0041})
  void replacesEachControlWithOneCharacter(int control) {
    String text = "a" + Character.toString(control) + "b";

    assertThat(Printable.hasControls(text)).isTrue();
    assertThat(Printable.replaceControls(text, '?')).isEqualTo("a?b");
  }

  @Test
  void keepsOrdinaryTextAndUnassignedCodePoints() {
    String text = "Hämeenlinna 東京 " + Character.toString(0x1f600) + Character.toString(0x50000);

    assertThat(Printable.hasControls(text)).isFalse();
    assertThat(Printable.replaceControls(text, '?')).isEqualTo(text);
  }
}
