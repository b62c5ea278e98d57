package io.kaiku.kernel.crypto;

import io.kaiku.kernel.bytes.Bytes;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.math.BigInteger;
import java.util.Random;
import java.util.random.RandomGenerator;
import org.bouncycastle.asn1.pkcs.RSAPrivateKey;

/** The parameters of a two-prime RSA key pair (RFC 8017, section 3.2). */
public record RsaKeyParameters(
    BigInteger modulus,
    BigInteger publicExponent,
    BigInteger privateExponent,
    BigInteger p,
    BigInteger q) {
  private static final BigInteger F4 = BigInteger.valueOf(65_537);

  /** Generates a key pair. Takes under a second for 2,048 bits, and up to minutes for 8,192. */
  public static RsaKeyParameters generate(int bits, RandomGenerator random) {
    Random primes = Random.from(random);
    while (true) {
      BigInteger p = BigInteger.probablePrime(bits / 2, primes);
      BigInteger q = BigInteger.probablePrime(bits / 2, primes);
      BigInteger totient = p.subtract(BigInteger.ONE).multiply(q.subtract(BigInteger.ONE));
      boolean primesFarApart = p.subtract(q).abs().bitLength() > bits / 2 - 100;
      if (primesFarApart
          && p.multiply(q).bitLength() == bits
          && totient.gcd(F4).equals(BigInteger.ONE)) {
        return new RsaKeyParameters(p.multiply(q), F4, F4.modInverse(totient), p, q);
      }
    }
  }

  /** Returns the CRT exponent of p. */
  public BigInteger dp() {
    return privateExponent.mod(p.subtract(BigInteger.ONE));
  }

  /** Returns the CRT exponent of q. */
  public BigInteger dq() {
    return privateExponent.mod(q.subtract(BigInteger.ONE));
  }

  /** Returns the CRT coefficient: the inverse of q modulo p. */
  public BigInteger qInverse() {
    return q.modInverse(p);
  }

  /** Returns whether the parameters form a valid key pair with the given CRT values. */
  public boolean agree(BigInteger dp, BigInteger dq, BigInteger qInverse) {
    BigInteger two = BigInteger.TWO;
    return p.compareTo(two) > 0
        && q.compareTo(two) > 0
        && p.multiply(q).equals(modulus)
        && isInverse(p)
        && isInverse(q)
        && p.gcd(q).equals(BigInteger.ONE)
        && dp.equals(dp())
        && dq.equals(dq())
        && qInverse.equals(qInverse());
  }

  /** Returns the private key as PKCS #1 DER (RFC 8017, appendix A.1.2). */
  public Bytes pkcs1() {
    try {
      return Bytes.wrap(
          new RSAPrivateKey(modulus, publicExponent, privateExponent, p, q, dp(), dq(), qInverse())
              .getEncoded());
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /** Omits the private parameters. */
  @Override
  public String toString() {
    return "RSA key of " + modulus.bitLength() + " bits";
  }

  private boolean isInverse(BigInteger prime) {
    BigInteger order = prime.subtract(BigInteger.ONE);
    return publicExponent.multiply(privateExponent).mod(order).equals(BigInteger.ONE.mod(order));
  }
}
