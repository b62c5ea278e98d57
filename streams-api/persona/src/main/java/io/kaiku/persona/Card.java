package io.kaiku.persona;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.text.TextReader;
import io.kaiku.persona.core.SignedCard;
import io.kaiku.streams.KaikuException;
import java.nio.file.Path;
import java.time.Instant;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * What a persona has signed about itself, and all that a caller needs to know. A card holds no
 * address of the persona. Its signature is always valid, but it may have expired. Immutable.
 */
public final class Card {
  private final SignedCard signed;

  Card(SignedCard signed) {
    this.signed = signed;
  }

  /**
   * Decodes and verifies the result of {@link #text}. Blank lines and {@code #} comments are
   * skipped.
   *
   * @throws KaikuException.Misconfigured if the text is not a valid card
   */
  public static Card parse(String text) {
    try {
      return new Card(SignedCard.parse(TextReader.onlyEntry(text)));
    } catch (MalformedException e) {
      throw new KaikuException.Misconfigured(
          "card", "the card is invalid: " + e.getMessage(), "get a new copy from its owner", e);
    }
  }

  /**
   * Reads a file with one card, which may also have blank lines and comments that start with {@code
   * #}.
   *
   * @throws KaikuException.Misconfigured if the file is unreadable, or does not hold exactly one
   *     valid card
   */
  public static Card read(Path file) {
    List<Card> cards = CardFile.read(file).cards();
    if (cards.size() != 1) {
      throw new KaikuException.Misconfigured(
          "card", file + " has " + cards.size() + " cards", "use a file with one card");
    }
    return cards.getFirst();
  }

  /** Returns the ID of the persona, which is derived from its public key. No peer has this ID. */
  public PeerId persona() {
    return signed.id();
  }

  /** Returns the name. The persona has chosen it, so it proves nothing and need not be unique. */
  public String name() {
    return signed.content().name();
  }

  /** Returns what the persona wants to be called for, in its own words. */
  public List<String> purposes() {
    return signed.content().purposes();
  }

  /** Returns the {@linkplain Channel#name names} of the channels on which it takes calls. */
  public List<String> channels() {
    return signed.content().channels();
  }

  /** Returns the circuit addresses of its door. */
  public List<Multiaddr> doors() {
    return signed.content().doors();
  }

  /** Returns when the card was signed. */
  public Instant issued() {
    return Instant.ofEpochMilli(signed.content().issuedMs());
  }

  /** Returns the time from which the card cannot be used for a call. */
  public Instant expires() {
    return Instant.ofEpochMilli(signed.content().expiresMs());
  }

  /** Returns the card as one word of ASCII, which is also the content of a card file. */
  public String text() {
    return signed.text();
  }

  SignedCard signed() {
    return signed;
  }

  @Override
  public boolean equals(@Nullable Object other) {
    return other instanceof Card that && signed.encoded().equals(that.signed.encoded());
  }

  @Override
  public int hashCode() {
    return signed.encoded().hashCode();
  }

  @Override
  public String toString() {
    return name() + " (" + persona() + ")";
  }
}
