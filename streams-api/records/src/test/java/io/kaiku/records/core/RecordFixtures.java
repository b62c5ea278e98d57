package io.kaiku.records.core;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.Identity;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;

/** Keys, grants and entries that are the same in every run. */
final class RecordFixtures {
  static final long MINUTE_MS = 60_000;
  static final long HOUR_MS = 60 * MINUTE_MS;
  static final long DAY_MS = 24 * HOUR_MS;

  /** The wall-clock time at which every test begins: 2030-01-01T00:00:00Z. */
  static final long START_MS = 1_893_456_000_000L;

  private static final Map<Integer, Identity> IDENTITIES = new ConcurrentHashMap<>();
  private static final Map<Bytes, SignedEntry> VERIFIED = new ConcurrentHashMap<>();

  static final Identity OWNER = identity(-1);
  static final String NAME = "record";
  static final RecordKey KEY = grant(0, OWNER).key();

  private RecordFixtures() {}

  static Identity identity(int number) {
    return IDENTITIES.computeIfAbsent(
        number,
        first -> Identity.ed25519(Bytes.wrap(ByteBuffer.allocate(32).putInt(number).array())));
  }

  /** Verifies each distinct entry once, however many simulated peers receive it. */
  static SignedEntry verify(Bytes encoded) throws MalformedException {
    SignedEntry entry = VERIFIED.get(encoded);
    if (entry == null) {
      entry = SignedEntry.decode(encoded);
      VERIFIED.put(encoded, entry);
    }
    return entry;
  }

  static SignedGrant grant(int slot, Identity writer) {
    return grant(NAME, slot, writer);
  }

  static SignedGrant grant(String name, int slot, Identity writer) {
    return grant(name, slot, writer, START_MS - 30 * DAY_MS, START_MS + 30 * DAY_MS);
  }

  static SignedGrant grant(String name, int slot, Identity writer, long fromMs, long untilMs) {
    try {
      return SignedGrant.sign(OWNER, name, slot, writer.peerId(), fromMs, untilMs);
    } catch (MalformedException e) {
      throw new AssertionError(e);
    }
  }

  /** Returns an entry that the owner has written. */
  static SignedEntry entry(String name, int slot, long timestampMs, String value) {
    return SignedEntry.sign(OWNER, grant(name, slot, OWNER), timestampMs, Bytes.utf8(value));
  }

  static List<String> valuesOf(List<SignedEntry> entries) {
    return entries.stream().map(entry -> entry.value().utf8()).toList();
  }
}
