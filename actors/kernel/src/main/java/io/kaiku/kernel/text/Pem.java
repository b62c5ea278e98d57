package io.kaiku.kernel.text;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.error.Causes;
import java.io.IOException;
import java.io.StringReader;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import org.bouncycastle.util.encoders.DecoderException;
import org.bouncycastle.util.io.pem.PemObject;
import org.bouncycastle.util.io.pem.PemReader;

/**
 * One block of a PEM file (RFC 7468).
 *
 * @param label the text after {@code BEGIN}, such as {@code CERTIFICATE}
 * @param hasHeaders whether it has RFC 1421 headers, which OpenSSL's legacy encryption uses
 */
public record Pem(String label, boolean hasHeaders, Bytes content) {
  /** Returns all blocks of a file. Text around the blocks and indentation are ignored. */
  public static List<Pem> parse(Bytes file) throws MalformedException {
    var blocks = new ArrayList<Pem>();
    try (var reader = new PemReader(new StringReader(normalize(file)))) {
      for (PemObject next = reader.readPemObject(); next != null; next = reader.readPemObject()) {
        blocks.add(
            new Pem(next.getType(), !next.getHeaders().isEmpty(), Bytes.wrap(next.getContent())));
      }
    } catch (IOException | DecoderException e) {
      throw new MalformedException("it is not valid PEM: " + Causes.describe(e), e);
    }
    return blocks;
  }

  /**
   * Puts each boundary on a line of its own. Line breaks are lost when files without a final one
   * are concatenated, or when a block passes through an environment variable.
   */
  private static String normalize(Bytes file) throws IOException {
    try (var reader = TextReader.of(file)) {
      return reader.remainingText().replaceAll("-----(BEGIN|END) [A-Z0-9 ]+-----", "\n$0\n");
    }
  }

  /** Returns the text of a block without headers. */
  public static String format(String label, Bytes content) {
    return "-----BEGIN "
        + label
        + "-----\n"
        + Base64.getMimeEncoder(64, new byte[] {'\n'}).encodeToString(content.toArray())
        + "\n-----END "
        + label
        + "-----\n";
  }

  /** Omits the content, which may be a private key. */
  @Override
  public String toString() {
    return "PEM block " + label;
  }
}
