package io.kaiku.kernel.id;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import java.nio.ByteBuffer;
import java.nio.CharBuffer;
import java.nio.charset.StandardCharsets;
import java.text.Normalizer;
import java.util.Arrays;
import java.util.random.RandomGenerator;
import java.util.regex.Pattern;
import org.bouncycastle.crypto.InvalidCipherTextException;
import org.bouncycastle.crypto.generators.SCrypt;
import org.bouncycastle.crypto.modes.ChaCha20Poly1305;
import org.bouncycastle.crypto.params.AEADParameters;
import org.bouncycastle.crypto.params.KeyParameter;
import org.jspecify.annotations.Nullable;

/**
 * Encodes and decodes private key files.
 *
 * <p>A plain file contains the protobuf form of the key, as other libp2p implementations write it.
 * An encrypted file has this layout:
 *
 * <pre>
 *  8 bytes  "KAIKUKEY"
 *  1        version, currently 1
 *  3        the scrypt parameters log2 N, r and p (RFC 7914)
 * 16        salt
 * 12        nonce
 * rest      the protobuf form, encrypted with ChaCha20-Poly1305 (RFC 8439);
 *           all preceding bytes are the associated data
 * </pre>
 *
 * <p>The password is normalized to NFC and encoded as UTF-8. The header is untrusted until the file
 * has been decrypted, so the scrypt parameters are limited: N is at least 2<sup>10</sup>, r is 8 to
 * 32, memory is at most 256 MiB, and p times the memory is at most 1 GiB.
 */
public final class KeyFiles {
  private static final Bytes MAGIC = Bytes.utf8("KAIKUKEY");
  private static final int VERSION = 1;
  private static final int SALT_SIZE = 16;
  private static final int NONCE_SIZE = 12;
  private static final int TAG_SIZE = 16;
  private static final int SALT_AT = MAGIC.size() + 4;
  private static final int NONCE_AT = SALT_AT + SALT_SIZE;
  private static final int BODY_AT = NONCE_AT + NONCE_SIZE;
  private static final Pattern WITHOUT_SPACES = Pattern.compile("(?sU)\\S(.*\\S)?");
  private static final int MAX_SIZE = BODY_AT + KeyCodec.MAX_SIZE + TAG_SIZE;

  private KeyFiles() {}

  /** Returns whether the file has the encrypted layout of this class. */
  public static boolean isEncrypted(Bytes file) {
    return file.startsWith(MAGIC);
  }

  /**
   * Reads a plain or encrypted file of this class, or a private key from OpenSSL or OpenSSH.
   *
   * @param password null if none was given; ignored if the file is not encrypted
   * @throws MalformedException if the file holds no usable key, or the password is wrong or missing
   */
  public static Identity decode(Bytes file, char @Nullable [] password) throws MalformedException {
    try {
      return decodeAnyFormat(file, password);
    } catch (MalformedException e) {
      if (password != null && opensWithoutSpaces(file, password)) {
        throw new MalformedException(
            "the password starts or ends with spaces that the key's password lacks; remove them",
            e);
      }
      throw e;
    }
  }

  private static boolean opensWithoutSpaces(Bytes file, char[] password) {
    var word = WITHOUT_SPACES.matcher(CharBuffer.wrap(password));
    if (!word.find() || word.end() - word.start() == password.length) {
      return false;
    }
    char[] trimmed = Arrays.copyOfRange(password, word.start(), word.end());
    try {
      var unused = decodeAnyFormat(file, trimmed);
      return true;
    } catch (MalformedException e) {
      return false;
    } finally {
      Arrays.fill(trimmed, '\0');
    }
  }

  private static Identity decodeAnyFormat(Bytes file, char @Nullable [] password)
      throws MalformedException {
    if (isEncrypted(file)) {
      return decodeEncrypted(file, required(password));
    }
    return KeyCodec.matches(file) ? Identity.decode(file) : KeyImport.decode(file, password);
  }

  static char[] required(char @Nullable [] password) throws MalformedException {
    if (password == null) {
      throw new MalformedException("it is encrypted; give its password");
    }
    return password;
  }

  /**
   * Encrypts a private key. The key derivation uses 32 MiB of memory and three scrypt passes, and
   * takes a few tenths of a second.
   *
   * @param random a cryptographically strong generator; use a seeded one only in tests
   */
  public static Bytes encodeEncrypted(Identity identity, char[] password, RandomGenerator random) {
    return encodeEncrypted(identity, password, Cost.DEFAULT, random);
  }

  static Bytes encodeEncrypted(
      Identity identity, char[] password, Cost cost, RandomGenerator random) {
    byte[] saltAndNonce = new byte[SALT_SIZE + NONCE_SIZE];
    random.nextBytes(saltAndNonce);
    Bytes header =
        MAGIC.concat(
            Bytes.wrap(new byte[] {VERSION, (byte) cost.log2N, (byte) cost.r, (byte) cost.p}),
            Bytes.wrap(saltAndNonce));
    try {
      return header.concat(crypt(true, header, identity.encoded(), cost, password));
    } catch (InvalidCipherTextException e) {
      throw new IllegalStateException("encryption cannot fail", e);
    }
  }

  /**
   * Decrypts an encrypted key file.
   *
   * @throws MalformedException if the file is invalid, its scrypt parameters exceed the limits, or
   *     the password is wrong
   */
  public static Identity decodeEncrypted(Bytes file, char[] password) throws MalformedException {
    if (!isEncrypted(file) || file.size() < BODY_AT + TAG_SIZE || file.size() > MAX_SIZE) {
      throw new MalformedException("not an encrypted key file");
    }
    int version = file.unsignedAt(MAGIC.size());
    if (version != VERSION) {
      throw new MalformedException(
          "encrypted key file has version " + version + "; only version 1 is supported");
    }
    Cost cost =
        Cost.of(
            file.unsignedAt(MAGIC.size() + 1),
            file.unsignedAt(MAGIC.size() + 2),
            file.unsignedAt(MAGIC.size() + 3));
    try {
      return Identity.decode(
          crypt(false, file.slice(0, BODY_AT), file.slice(BODY_AT), cost, password));
    } catch (InvalidCipherTextException e) {
      throw new MalformedException("the password is wrong, or the key file is damaged", e);
    }
  }

  private static Bytes crypt(boolean encrypt, Bytes header, Bytes body, Cost cost, char[] password)
      throws InvalidCipherTextException {
    byte[] key = cost.derive(password, header.slice(SALT_AT, NONCE_AT).toArray());
    ChaCha20Poly1305 cipher = new ChaCha20Poly1305();
    cipher.init(
        encrypt,
        new AEADParameters(
            new KeyParameter(key),
            8 * TAG_SIZE,
            header.slice(NONCE_AT).toArray(),
            header.toArray()));
    Arrays.fill(key, (byte) 0);
    byte[] out = new byte[cipher.getOutputSize(body.size())];
    int size = cipher.processBytes(body.array(), body.offset(), body.size(), out, 0);
    cipher.doFinal(out, size);
    return Bytes.wrap(out);
  }

  /** The scrypt parameters: p passes over 128 × N × r bytes of memory. */
  record Cost(int log2N, int r, int p) {
    static final Cost DEFAULT = new Cost(15, 8, 3);

    private static final int MIN_LOG2_N = 10;
    private static final int MAX_LOG2_N = 18; // reaches MAX_MEMORY at MIN_R
    private static final int MIN_R = 8;
    private static final int MAX_R = 32;
    private static final long MAX_MEMORY = 256L << 20;
    private static final long MAX_WORK = 1L << 30;

    static Cost of(int log2N, int r, int p) throws MalformedException {
      boolean isInRange =
          log2N >= MIN_LOG2_N && log2N <= MAX_LOG2_N && r >= MIN_R && r <= MAX_R && p >= 1;
      long memory = isInRange ? (128L * r) << log2N : MAX_WORK;
      if (memory > MAX_MEMORY || memory * p > MAX_WORK) {
        throw new MalformedException(
            "encrypted key file has unsupported scrypt parameters N=2^"
                + log2N
                + ", r="
                + r
                + ", p="
                + p
                + "; the limits are N >= 2^10, r = 8 to 32, 256 MiB of memory and 1 GiB of work");
      }
      return new Cost(log2N, r, p);
    }

    byte[] derive(char[] password, byte[] salt) {
      String normalized = Normalizer.normalize(CharBuffer.wrap(password), Normalizer.Form.NFC);
      ByteBuffer encoded = StandardCharsets.UTF_8.encode(normalized);
      byte[] secret = new byte[encoded.remaining()];
      encoded.get(secret);
      byte[] key = SCrypt.generate(secret, salt, 1 << log2N, r, p, 32);
      Arrays.fill(secret, (byte) 0);
      return key;
    }
  }
}
