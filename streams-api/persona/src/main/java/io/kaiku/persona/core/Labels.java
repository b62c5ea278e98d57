package io.kaiku.persona.core;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.text.Printable;

/** Checks the texts in cards, offers and requests, which end up in terminals, logs and files. */
public final class Labels {
  /** The maximum size of a name, a purpose, a service or the name of a channel, in UTF-8 bytes. */
  public static final int MAX_BYTES = 64;

  private Labels() {}

  /** Returns a label that is not blank and {@linkplain #checkText valid}. */
  public static String check(String what, String label) throws MalformedException {
    if (label.isBlank()) {
      throw new MalformedException(what + " is empty");
    }
    return checkText(what, label, MAX_BYTES);
  }

  /** Returns a text that is one line, has no control or format character, and is not too long. */
  public static String checkText(String what, String text, int maxBytes) throws MalformedException {
    if (Bytes.utf8(text).size() > maxBytes) {
      throw new MalformedException(what + " has more than " + maxBytes + " bytes");
    }
    if (Printable.hasControls(text)) {
      throw new MalformedException(what + " contains a control character");
    }
    return text;
  }
}
