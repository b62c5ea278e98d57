package io.kaiku.wire.pnet;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.error.Causes;
import io.kaiku.kernel.text.TextReader;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * The 32-byte pre-shared key (PSK) of a private network (libp2p specs: pnet, "Interface"). Its file
 * format is the {@code swarm.key} format of other libp2p implementations.
 *
 * <pre>{@code
 * Files.writeString(path, NetworkKey.generate(new SecureRandom()).encoded());
 * List<NetworkKey> keys = NetworkKey.parse(Files.readString(path));
 * }</pre>
 *
 * <p>Instances are immutable. {@link #toString} does not reveal the key.
 */
public final class NetworkKey {
  /**
   * The maximum number of keys in a file. It is limited because a listener tries each key on every
   * inbound connection.
   */
  public static final int MAX_KEYS = 8;

  private static final String VERSION = "/key/swarm/psk/1.0.0/";
  private static final String BASE16 = "/base16/";
  private static final String BASE64 = "/base64/";
  private static final String BINARY = "/bin/";
  private static final int SIZE = 32;

  private final Bytes secret;

  private NetworkKey(Bytes secret) {
    this.secret = secret;
  }

  /**
   * Generates a key.
   *
   * @param random a cryptographically strong generator; use a seeded one only in tests
   */
  public static NetworkKey generate(RandomGenerator random) {
    byte[] secret = new byte[SIZE];
    random.nextBytes(secret);
    return new NetworkKey(Bytes.wrap(secret));
  }

  /** Parses the text of a key file; see {@link #parse(Bytes)}. */
  public static List<NetworkKey> parse(String text) throws MalformedException {
    return parse(Bytes.utf8(text));
  }

  /**
   * Parses a file with one or more consecutive keys, each in one of the encodings {@code /base16/},
   * {@code /base64/} and {@code /bin/}. Blank lines and comments are skipped.
   *
   * @return the keys in file order
   * @throws MalformedException if a key is invalid, or the file has no keys or more than {@link
   *     #MAX_KEYS}
   */
  public static List<NetworkKey> parse(Bytes file) throws MalformedException {
    if (isPeerKey(file)) {
      throw malformed("it contains the private key of a peer");
    }
    List<NetworkKey> keys = new ArrayList<>();
    try (TextReader reader = TextReader.of(file)) {
      for (var header = reader.nextEntry(); header != null; header = reader.nextEntry()) {
        if (!header.textBeforeComment().equals(VERSION)) {
          throw malformed("line " + header.number() + " is not " + VERSION);
        }
        keys.add(new NetworkKey(readSecret(reader)));
      }
    } catch (IOException e) {
      throw new MalformedException(Causes.reason(e), e);
    }
    if (keys.isEmpty() || keys.size() > MAX_KEYS) {
      throw new MalformedException(
          "the file must contain 1 to " + MAX_KEYS + " keys, not " + keys.size());
    }
    return List.copyOf(keys);
  }

  private static Bytes readSecret(TextReader reader) throws IOException, MalformedException {
    TextReader.Line line = requireEntry(reader);
    String encoding = line.textBeforeComment();
    Bytes secret =
        switch (encoding) {
          case BASE16, BASE64 -> decode(encoding, requireEntry(reader));
          case BINARY -> reader.nextBytes(SIZE);
          default ->
              throw malformed(
                  "line " + line.number() + " is not " + BASE16 + ", " + BASE64 + " or " + BINARY);
        };
    if (secret.size() != SIZE) {
      throw malformed("the key after line " + line.number() + " has " + secret.size() + " bytes");
    }
    return secret;
  }

  private static Bytes decode(String encoding, TextReader.Line line) throws MalformedException {
    String digits = line.textBeforeComment();
    try {
      return encoding.equals(BASE16)
          ? Bytes.fromHex(digits)
          : Bytes.wrap(Base64.getDecoder().decode(digits));
    } catch (IllegalArgumentException quotesASecret) {
      throw malformed("line " + line.number() + " is not valid " + encoding);
    }
  }

  private static TextReader.Line requireEntry(TextReader reader)
      throws IOException, MalformedException {
    TextReader.Line line = reader.nextEntry();
    if (line == null) {
      throw malformed("the file ends inside a key");
    }
    return line;
  }

  /** Recognizes the field tags of libp2p's protobuf encoding of a key: its type, then its data. */
  private static boolean isPeerKey(Bytes file) {
    return file.size() > 2 && file.at(0) == 0x08 && file.at(2) == 0x12;
  }

  private static MalformedException malformed(String problem) {
    return new MalformedException(
        problem
            + " (a network key has three lines: "
            + VERSION
            + ", an encoding such as "
            + BASE16
            + ", and "
            + SIZE
            + " bytes in that encoding)");
  }

  /** Returns the contents of a key file for this key, in base16. The result must be kept secret. */
  public String encoded() {
    return VERSION + "\n" + BASE16 + "\n" + secret.hex() + "\n";
  }

  byte[] secret() {
    return secret.toArray();
  }

  @Override
  public boolean equals(@Nullable Object other) {
    return other instanceof NetworkKey key && secret.equals(key.secret);
  }

  @Override
  public int hashCode() {
    return secret.hashCode();
  }

  /** Returns a fixed text that does not reveal the key. */
  @Override
  public String toString() {
    return "network key";
  }
}
