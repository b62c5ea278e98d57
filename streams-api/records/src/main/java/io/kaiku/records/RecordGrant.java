package io.kaiku.records;

import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.bytes.Multibase;
import io.kaiku.kernel.error.Causes;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.text.TextReader;
import io.kaiku.records.core.SignedGrant;
import io.kaiku.streams.KaikuException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import org.jspecify.annotations.Nullable;

/**
 * An owner's signed permission for one peer to write one slot of a record, for a period. A grant is
 * not secret, because it is useless without the writer's key. It cannot be revoked. Immutable.
 */
public final class RecordGrant {
  private static final String TEXT_PREFIX = "kaiku-grant:";
  private static final String TEXT_VERSION = "1:";
  private static final int MAX_FILE_BYTES = 64 << 10;

  final SignedGrant signed;

  RecordGrant(SignedGrant signed) {
    this.signed = signed;
  }

  /**
   * Signs a grant. This needs no running peer, so the owner's key can stay offline. Do not grant a
   * slot to two writers for the same time: they would overwrite each other.
   *
   * @param name see {@link RecordId#of}
   * @param slot 0 to 255
   * @throws KaikuException.Misconfigured if an argument is invalid, or a key is not Ed25519
   */
  public static RecordGrant sign(
      Identity owner, String name, int slot, PeerId writer, Instant notBefore, Instant expires) {
    try {
      return new RecordGrant(
          SignedGrant.sign(owner, name, slot, writer, millis(notBefore), millis(expires)));
    } catch (MalformedException e) {
      throw new KaikuException.Misconfigured(
          "grant", "cannot sign the grant: " + e.getMessage(), "correct the argument");
    }
  }

  /** Converts without overflow; a time out of range stays out of range. */
  private static long millis(Instant time) {
    return Math.clamp(time.getEpochSecond(), -1, SignedGrant.MAX_TIME_MS) * 1_000
        + time.getNano() / 1_000_000;
  }

  /**
   * Decodes and verifies the result of {@link #text}, or the output of {@code kaiku records grant}.
   * Blank lines and {@code #} comments are skipped. The grant may have expired.
   *
   * @throws KaikuException.Misconfigured if the text is not a valid grant
   */
  public static RecordGrant parse(String text) {
    try {
      return decode(TextReader.onlyEntry(text));
    } catch (MalformedException e) {
      throw invalid("the text", e);
    }
  }

  /**
   * Reads a file with the {@link #text} of one grant, and any blank lines and {@code #} comments.
   * Blocks.
   *
   * @throws KaikuException.Misconfigured if the file is unreadable or has not exactly one grant
   */
  public static RecordGrant read(Path file) {
    try (TextReader reader = TextReader.of(Files.newInputStream(file), MAX_FILE_BYTES)) {
      return decode(reader.onlyEntry());
    } catch (MalformedException e) {
      throw invalid(file.toString(), e);
    } catch (IOException e) {
      throw new KaikuException.Misconfigured(
          "grant", "cannot read " + file + ": " + Causes.reason(e), "check the file", e);
    }
  }

  private static RecordGrant decode(String text) throws MalformedException {
    if (!text.startsWith(TEXT_PREFIX)) {
      throw new MalformedException("a grant starts with " + TEXT_PREFIX);
    }
    if (!text.startsWith(TEXT_VERSION, TEXT_PREFIX.length())) {
      throw new MalformedException("its format needs a newer release of Kaiku");
    }
    String digits = text.substring(TEXT_PREFIX.length() + TEXT_VERSION.length());
    return new RecordGrant(SignedGrant.decode(Multibase.BASE64_URL.decodeDigits(digits)));
  }

  private static KaikuException invalid(String what, MalformedException cause) {
    return new KaikuException.Misconfigured(
        "grant",
        what + " is not a valid grant: " + cause.getMessage(),
        "copy one complete grant from the owner",
        cause);
  }

  /** Returns the grant as one word of ASCII, to pass to the writer. */
  public String text() {
    return TEXT_PREFIX + TEXT_VERSION + Multibase.BASE64_URL.digits(signed.encoded());
  }

  /** Returns the record, which includes the owner. */
  public RecordId record() {
    return new RecordId(signed.key());
  }

  /** Returns the slot, from 0 to 255. */
  public int slot() {
    return signed.slot();
  }

  /** Returns the peer that may write the slot. */
  public PeerId writer() {
    return signed.writer();
  }

  /** Returns the start of the period. */
  public Instant notBefore() {
    return Instant.ofEpochMilli(signed.notBeforeMs());
  }

  /** Returns the exclusive end of the period, at which the grant of a successor may start. */
  public Instant expires() {
    return Instant.ofEpochMilli(signed.expiresMs());
  }

  @Override
  public boolean equals(@Nullable Object other) {
    return other instanceof RecordGrant that && signed.equals(that.signed);
  }

  @Override
  public int hashCode() {
    return signed.hashCode();
  }

  @Override
  public String toString() {
    return signed.slotId() + " for " + writer() + ", from " + notBefore() + " until " + expires();
  }
}
