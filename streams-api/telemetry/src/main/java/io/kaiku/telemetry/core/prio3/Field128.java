package io.kaiku.telemetry.core.prio3;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import java.math.BigInteger;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * An immutable element of the prime field of order 2^128 - 28 * 2^64 + 1 (VDAF, section 6.1).
 *
 * <p>Elements are held in Montgomery form, in two unsigned limbs. Addition, subtraction,
 * multiplication and encoding have no branch or memory access that depends on a value, which rules
 * out {@link BigInteger}.
 */
public final class Field128 {
  /** The size of an encoded element. */
  public static final int BYTES = 16;

  /** The high limb of the modulus. Its low limb is 1. */
  private static final long MODULUS_HIGH = -28;

  static final BigInteger MODULUS = unsigned(MODULUS_HIGH, 1);

  /** Multiplying by these limbs converts into Montgomery form. */
  private static final Field128 R_SQUARED = limbs(BigInteger.ONE.shiftLeft(256).mod(MODULUS));

  /** Multiplying by these limbs converts out of Montgomery form. */
  private static final Field128 R_INVERSE = new Field128(0, 1);

  static final Field128 ZERO = new Field128(0, 0);
  static final Field128 ONE = of(1);

  private final long high;
  private final long low;

  private Field128(long high, long low) {
    this.high = high;
    this.low = low;
  }

  /** Returns the residue of a signed integer. */
  public static Field128 of(long value) {
    long sign = value >> 63;
    // The two's complement of a negative value, plus the modulus, wraps around to the residue.
    long low = value + (sign & 1);
    long high = sign + (sign & MODULUS_HIGH) + carry(value, sign & 1, low);
    return new Field128(high, low).times(R_SQUARED);
  }

  /** Returns the principal root of unity whose order is the given power of two. */
  static Field128 rootOfUnity(int order) {
    return of(7).power(MODULUS.subtract(BigInteger.ONE).divide(BigInteger.valueOf(order)));
  }

  public Field128 plus(Field128 other) {
    long sumLow = low + other.low;
    long sumHigh = high + other.high + carry(low, other.low, sumLow);
    return reduce(carry(high, other.high, sumHigh), sumHigh, sumLow);
  }

  Field128 minus(Field128 other) {
    long diffLow = low - other.low;
    long diffHigh = high - other.high - borrow(low, other.low, diffLow);
    long negative = borrow(high, other.high, diffHigh);
    long sumLow = diffLow + negative;
    return new Field128(
        diffHigh + (-negative & MODULUS_HIGH) + carry(diffLow, negative, sumLow), sumLow);
  }

  /** Multiplies by Montgomery's method, one limb of the other factor at a time. */
  Field128 times(Field128 other) {
    long sum0 = 0;
    long sum1 = 0;
    long sum2 = 0;
    for (int i = 0; i < 2; i++) {
      long limb = i == 0 ? other.low : other.high;
      long row0 = low * limb;
      long lowCarry = Math.unsignedMultiplyHigh(low, limb);
      long row1 = high * limb + lowCarry;
      long row2 = Math.unsignedMultiplyHigh(high, limb) + carry(high * limb, lowCarry, row1);

      // The sum is below twice the modulus, so adding the row cannot overflow three limbs.
      long t0 = sum0 + row0;
      long t1 = sum1 + row1 + carry(sum0, row0, t0);
      long t2 = sum2 + row2 + carry(sum1, row1, t1);

      // The modulus is 1 modulo 2^64, so adding -t0 times the modulus clears the lowest limb.
      long multiple1 = -t0 * MODULUS_HIGH;
      long multiple2 = Math.unsignedMultiplyHigh(-t0, MODULUS_HIGH);
      sum0 = t1 + multiple1 + carry(t0, -t0, 0);
      sum1 = t2 + multiple2 + carry(t1, multiple1, sum0);
      sum2 = carry(t2, multiple2, sum1);
    }
    return reduce(sum2, sum1, sum0);
  }

  /** Raises this element to a power. The time depends on the exponent, which must be public. */
  Field128 power(BigInteger exponent) {
    Field128 result = ONE;
    for (int bit = exponent.bitLength() - 1; bit >= 0; bit--) {
      result = result.times(result);
      if (exponent.testBit(bit)) {
        result = result.times(this);
      }
    }
    return result;
  }

  Field128 inverse() {
    return power(MODULUS.subtract(BigInteger.TWO));
  }

  /** Returns the integer of least magnitude with this residue. Only for public values. */
  public BigInteger toSigned() {
    Field128 plain = times(R_INVERSE);
    BigInteger value = unsigned(plain.high, plain.low);
    return value.compareTo(MODULUS.shiftRight(1)) > 0 ? value.subtract(MODULUS) : value;
  }

  /** Returns a vector of zeros. */
  public static Field128[] zeros(int length) {
    Field128[] vector = new Field128[length];
    Arrays.fill(vector, ZERO);
    return vector;
  }

  /** Adds two vectors of the same length. */
  public static Field128[] add(Field128[] left, Field128[] right) {
    Field128[] sum = new Field128[left.length];
    Arrays.setAll(sum, i -> left[i].plus(right[i]));
    return sum;
  }

  static Field128[] subtract(Field128[] left, Field128[] right) {
    Field128[] difference = new Field128[left.length];
    Arrays.setAll(difference, i -> left[i].minus(right[i]));
    return difference;
  }

  static Field128 dotProduct(Field128[] left, Field128[] right) {
    Field128 sum = ZERO;
    for (int i = 0; i < left.length; i++) {
      sum = sum.plus(left[i].times(right[i]));
    }
    return sum;
  }

  /** Encodes each element in little-endian order. */
  public static Bytes encode(Field128... vector) {
    ByteBuffer out = ByteBuffer.allocate(vector.length * BYTES).order(ByteOrder.LITTLE_ENDIAN);
    for (Field128 element : vector) {
      Field128 plain = element.times(R_INVERSE);
      out.putLong(plain.low).putLong(plain.high);
    }
    return Bytes.wrap(out.array());
  }

  /** Decodes a vector of exactly the given length. */
  public static Field128[] decode(Bytes encoded, int length) throws MalformedException {
    if (encoded.size() != length * BYTES) {
      throw new MalformedException(
          "expected " + length + " field elements, but got " + encoded.size() + " bytes");
    }
    Field128[] vector = new Field128[length];
    for (int i = 0; i < length; i++) {
      Field128 element = decodeAt(encoded, i * BYTES);
      if (element == null) {
        throw new MalformedException("a field element is not less than the modulus");
      }
      vector[i] = element;
    }
    return vector;
  }

  /** Decodes one element, or returns null if it is not less than the modulus. */
  static @Nullable Field128 decodeAt(Bytes encoded, int offset) {
    long low = Long.reverseBytes(encoded.beLong(offset));
    long high = Long.reverseBytes(encoded.beLong(offset + Long.BYTES));
    long isLess = borrow(high, MODULUS_HIGH, high - MODULUS_HIGH - borrow(low, 1, low - 1));
    return isLess == 1 ? new Field128(high, low).times(R_SQUARED) : null;
  }

  @Override
  public boolean equals(@Nullable Object other) {
    return other instanceof Field128 that && ((high ^ that.high) | (low ^ that.low)) == 0;
  }

  @Override
  public int hashCode() {
    return Long.hashCode(high ^ low);
  }

  /** Reduces a value of 129 bits that is less than twice the modulus. */
  private static Field128 reduce(long top, long high, long low) {
    long diffLow = low - 1;
    long diffHigh = high - MODULUS_HIGH - borrow(low, 1, diffLow);
    long keep = -(borrow(high, MODULUS_HIGH, diffHigh) & ~top);
    return new Field128((high & keep) | (diffHigh & ~keep), (low & keep) | (diffLow & ~keep));
  }

  /** Returns the carry of an unsigned addition, whose sum may include an earlier carry. */
  private static long carry(long a, long b, long sum) {
    return ((a & b) | ((a | b) & ~sum)) >>> 63;
  }

  /** Returns the borrow of an unsigned subtraction, whose result may include an earlier borrow. */
  private static long borrow(long a, long b, long difference) {
    return ((~a & b) | (~(a ^ b) & difference)) >>> 63;
  }

  private static Field128 limbs(BigInteger value) {
    return new Field128(value.shiftRight(64).longValue(), value.longValue());
  }

  private static BigInteger unsigned(long high, long low) {
    return new BigInteger(1, ByteBuffer.allocate(BYTES).putLong(high).putLong(low).array());
  }
}
