package io.kaiku.swarm.peers;

import io.kaiku.kernel.text.Printable;

/**
 * Human-readable labels of a peer.
 *
 * @param name the name that the local user gave the peer, or empty
 * @param dataCentre the data centre from the peer's signed metadata, or empty if unknown
 */
public record PeerLabels(String name, String dataCentre) {
  /** Maximum length of a label, in characters. */
  public static final int MAX_LENGTH = 64;

  /** Empty labels. */
  public static final PeerLabels NONE = new PeerLabels("", "");

  /** Throws {@link IllegalArgumentException} if a label is too long or not printable. */
  public PeerLabels {
    check("name", name);
    check("data centre", dataCentre);
  }

  /**
   * Sanitises untrusted text for use as a label: removes unprintable characters, and truncates it
   * to {@link #MAX_LENGTH}.
   */
  public static String clean(String text) {
    return clean(text, MAX_LENGTH);
  }

  /**
   * Removes control characters, format characters and lone surrogates, and truncates the result to
   * {@code maxLength} characters.
   */
  public static String clean(String text, int maxLength) {
    StringBuilder kept = new StringBuilder(Math.min(text.length(), maxLength));
    for (int at = 0; at < text.length(); ) {
      int point = text.codePointAt(at);
      int size = Character.charCount(point);
      if (isPrintable(point)) {
        if (kept.length() + size > maxLength) {
          break;
        }
        kept.appendCodePoint(point);
      }
      at += size;
    }
    return kept.toString();
  }

  public PeerLabels withName(String newName) {
    return new PeerLabels(newName, dataCentre);
  }

  public PeerLabels withDataCentre(String newDataCentre) {
    return new PeerLabels(name, newDataCentre);
  }

  private static boolean isPrintable(int point) {
    return !Printable.isControl(point) && Character.isDefined(point);
  }

  private static void check(String what, String text) {
    String clean = clean(text);
    if (!text.equals(clean)) {
      throw new IllegalArgumentException(
          "a " + what + " must have at most 64 characters and no control characters: " + clean);
    }
  }
}
