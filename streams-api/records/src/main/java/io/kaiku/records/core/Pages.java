package io.kaiku.records.core;

import io.kaiku.kernel.bytes.Bytes;
import java.util.ArrayList;
import java.util.List;

/** Limits the entries in one message. A record of 256 full slots takes six or seven pages. */
final class Pages {
  static final int MAX_BYTES = 64 << 10;

  private Pages() {}

  /** Returns as many entries as fit, from an offset in 256ths of the list and wrapping around. */
  static List<Bytes> of(List<SignedEntry> entries, int offset) {
    List<Bytes> page = new ArrayList<>();
    int first = entries.size() * offset / SlotMap.SLOTS;
    int bytes = 0;
    for (int i = 0; i < entries.size(); i++) {
      Bytes encoded = entries.get((first + i) % entries.size()).encoded();
      bytes += encoded.size();
      if (bytes > MAX_BYTES) {
        break;
      }
      page.add(encoded);
    }
    return page;
  }

  /** Returns whether a page of this size may have had no room for a further entry. */
  static boolean isFull(int bytes) {
    return bytes > MAX_BYTES - SignedEntry.MAX_BYTES;
  }
}
