package io.kaiku.kernel.crypto;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.Random;
import org.junit.jupiter.api.Test;

class RsaKeyParametersTest {
  @Test
  void rsaParametersToStringOmitsTheSecret() {
    RsaKeyParameters numbers = RsaKeyParameters.generate(2048, new Random(1));
    assertThat(numbers).hasToString("RSA key of 2048 bits");
    assertThat(numbers.agree(numbers.dp(), numbers.dq(), numbers.qInverse())).isTrue();
  }
}
