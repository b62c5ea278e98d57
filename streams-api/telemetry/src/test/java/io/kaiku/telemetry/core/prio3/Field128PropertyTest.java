package io.kaiku.telemetry.core.prio3;

import static io.kaiku.telemetry.core.prio3.Field128.MODULUS;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import java.math.BigInteger;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Test;

/** Compares the field's arithmetic with {@link BigInteger}. */
class Field128PropertyTest {
  private static final long[] EDGE_LIMBS = {0, 1, 27, Long.MAX_VALUE, Long.MIN_VALUE, -29, -28, -1};

  @Test
  void theModulusIsThatOfTheDraft() {
    assertThat(MODULUS)
        .isEqualTo(BigInteger.valueOf(4611686018427387897L).shiftLeft(66).add(BigInteger.ONE));
  }

  @Test
  void arithmeticAgreesOnRandomValuesAndAtEveryCarry() throws MalformedException {
    List<BigInteger> values = new ArrayList<>();
    BigInteger inverseRadix = BigInteger.ONE.shiftLeft(128).modInverse(MODULUS);
    for (long high : EDGE_LIMBS) {
      for (long low : EDGE_LIMBS) {
        // The product has these limbs in Montgomery form, in which the carries occur.
        BigInteger limbs = unsigned(high).shiftLeft(64).add(unsigned(low));
        values.add(limbs.multiply(inverseRadix).mod(MODULUS));
      }
    }
    var random = new Random(1);
    while (values.size() < 100) {
      values.add(new BigInteger(128, random).mod(MODULUS));
    }
    for (BigInteger a : values) {
      Field128 x = element(a);
      for (BigInteger b : values) {
        Field128 y = element(b);
        assertThat(Field128.encode(x.plus(y), x.minus(y), x.times(y)))
            .isEqualTo(
                Bytes.join(
                    encoded(a.add(b).mod(MODULUS)),
                    encoded(a.subtract(b).mod(MODULUS)),
                    encoded(a.multiply(b).mod(MODULUS))));
      }
      assertThat(x.times(x.inverse())).isEqualTo(a.signum() == 0 ? Field128.ZERO : Field128.ONE);
    }
  }

  @Test
  void signedIntegersKeepTheirValue() {
    for (long value : EDGE_LIMBS) {
      assertThat(Field128.of(value).toSigned()).isEqualTo(BigInteger.valueOf(value));
    }
  }

  @Test
  void onlyCanonicalEncodingsAreAccepted() throws MalformedException {
    assertThat(element(MODULUS.subtract(BigInteger.ONE))).isEqualTo(Field128.of(-1));
    for (BigInteger excess : List.of(BigInteger.ZERO, BigInteger.ONE, unsigned(-1))) {
      assertThatThrownBy(() -> element(MODULUS.add(excess))).hasMessageContaining("modulus");
    }
    assertThatThrownBy(() -> Field128.decode(Bytes.wrap(new byte[17]), 1))
        .hasMessageContaining("17 bytes");
  }

  private static BigInteger unsigned(long limb) {
    return new BigInteger(Long.toUnsignedString(limb));
  }

  private static Field128 element(BigInteger value) throws MalformedException {
    return Field128.decode(encoded(value), 1)[0];
  }

  private static Bytes encoded(BigInteger value) {
    byte[] bytes = new byte[Field128.BYTES];
    for (int i = 0; i < bytes.length; i++) {
      bytes[i] = value.shiftRight(8 * i).byteValue();
    }
    return Bytes.wrap(bytes);
  }
}
