package io.kaiku.leaf.core;

import io.kaiku.gossipsub.core.rpc.EventAttributes;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.disk.Disk;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.TreeMap;
import java.util.random.RandomGenerator;
import java.util.regex.Pattern;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;

/**
 * The unconfirmed events of a leaf, each in a file that is named after its number. Thread-safe.
 *
 * <pre>
 * file = CRC32C of the rest (4) | version (1) | size of the topic (2) | size of the key (2) | ID (12) | topic | key | payload
 * </pre>
 *
 * <p>Version 1 has neither a key nor an ID.
 *
 * <p>A file gets its name only after it is synced, so a wrong checksum is damage and never a torn
 * write. Removals are synced in groups: a power cut can repeat a few events, but cannot lose one.
 */
public final class OutboxStore {
  /**
   * The most bytes of a payload and its key. With its signature, it fits the default limit of an
   * uplink.
   */
  public static final int MAX_PAYLOAD_BYTES = 63 << 10;

  /** The most bytes in the name of a topic, which is the default limit of gossipsub. */
  public static final int MAX_TOPIC_BYTES = 512;

  /** The unit in which a file system allocates space, and in which the limit is counted. */
  public static final int BLOCK_BYTES = 4 << 10;

  private static final String DIRECTORY = "outbox";
  private static final String TEMPORARY = DIRECTORY + "/new";
  private static final Pattern NUMBER = Pattern.compile("[1-9][0-9]{0,17}");
  private static final byte VERSION = 2;
  private static final int ID_BYTES = 12;
  private static final int FIRST_HEADER_BYTES = 7;
  private static final int HEADER_BYTES = FIRST_HEADER_BYTES + 2 + ID_BYTES;
  private static final int MAX_UNSYNCED_REMOVALS = 32;
  private static final int MAX_FILE_BYTES = HEADER_BYTES + MAX_TOPIC_BYTES + MAX_PAYLOAD_BYTES;

  private final Disk disk;
  private final long limitBytes;
  private final RandomGenerator random;

  /** With their numbers, it identifies the events of version 1 until the next start. */
  private final long salt;

  /** The space that each event takes, by its number. */
  private final NavigableMap<Long, Long> sizes = new TreeMap<>();

  private long usedBytes;
  private long lastNumber;
  private int unsyncedRemovals;

  /**
   * A stored event.
   *
   * @param id random, because a directory that is restored from an image would repeat its numbers
   */
  public record Entry(String topic, String key, Bytes id, Bytes payload) {}

  /** Opens the outbox on a disk. It keeps all stored events, even if they exceed the limit. */
  public OutboxStore(Disk disk, long limitBytes, RandomGenerator random) throws IOException {
    this.random = random;
    this.salt = random.nextLong();
    this.disk = disk;
    this.limitBytes = limitBytes;
    if (!disk.list("").contains(DIRECTORY)) {
      disk.createDirectory(DIRECTORY);
    }
    disk.syncDirectory("");
    for (String name : disk.list(DIRECTORY)) {
      if (NUMBER.matcher(name).matches()) {
        register(Long.parseLong(name), disk.size(DIRECTORY + "/" + name));
      }
    }
  }

  /**
   * Stores an event, which survives a power cut once this method has returned.
   *
   * @throws IllegalArgumentException if the topic, the key or the payload exceeds its limit
   * @throws IOException if the outbox is full or the disk fails
   */
  public synchronized void add(String topic, String key, Bytes payload) throws IOException {
    Bytes content = encode(topic, key, payload);
    if (usedBytes + spaceFor(content.size()) > limitBytes) {
      throw new IOException(
          "the outbox is full with "
              + sizes.size()
              + " events, so this one is not stored; sync the leaf, or raise its outboxLimit");
    }
    // The number is used up by a failure too, which may leave its file behind.
    long number = ++lastNumber;
    disk.delete(TEMPORARY);
    disk.create(TEMPORARY);
    disk.write(TEMPORARY, 0, content);
    disk.sync(TEMPORARY);
    disk.rename(TEMPORARY, pathOf(number));
    register(number, content.size());
    disk.syncDirectory(DIRECTORY);
  }

  /** Returns the number of events. */
  public synchronized int size() {
    return sizes.size();
  }

  /** Returns a number that no stored event exceeds, and that all later events will. */
  public synchronized long lastNumber() {
    return lastNumber;
  }

  /** Returns the lowest number of an event above a number, or {@link Long#MAX_VALUE}. */
  public synchronized long next(long after) {
    return Objects.requireNonNullElse(sizes.higherKey(after), Long.MAX_VALUE);
  }

  /** Returns an event, or null if its file is damaged or has been deleted. */
  public synchronized @Nullable Entry read(long number) throws IOException {
    long size = disk.size(pathOf(number));
    if (size < FIRST_HEADER_BYTES || size > MAX_FILE_BYTES) {
      return null;
    }
    Bytes content = disk.read(pathOf(number), 0, (int) size);
    if (content.size() != size || content.beInt(0) != checksum(content.slice(Integer.BYTES))) {
      return null;
    }
    int topicBytes = content.beU16(5);
    if (content.at(4) == 1) {
      Bytes id =
          Bytes.wrap(ByteBuffer.allocate(2 * Long.BYTES).putLong(salt).putLong(number).array());
      return entryOf(content.slice(FIRST_HEADER_BYTES), topicBytes, 0, id);
    } else if (content.at(4) != VERSION) {
      throw new IOException(disk + "/" + pathOf(number) + " was written by a later release");
    }
    return size < HEADER_BYTES
        ? null
        : entryOf(
            content.slice(HEADER_BYTES),
            topicBytes,
            content.beU16(FIRST_HEADER_BYTES),
            content.slice(HEADER_BYTES - ID_BYTES, HEADER_BYTES));
  }

  private static @Nullable Entry entryOf(Bytes body, int topicBytes, int keyBytes, Bytes id) {
    int payloadAt = topicBytes + keyBytes;
    return payloadAt > body.size()
        ? null
        : new Entry(
            body.slice(0, topicBytes).utf8(),
            body.slice(topicBytes, payloadAt).utf8(),
            id,
            body.slice(payloadAt));
  }

  /** Deletes an event. */
  public synchronized void remove(long number) throws IOException {
    disk.delete(pathOf(number));
    usedBytes -= Objects.requireNonNullElse(sizes.remove(number), 0L);
    if (++unsyncedRemovals >= MAX_UNSYNCED_REMOVALS) {
      syncRemovals();
    }
  }

  /** Makes the removals survive a power cut. */
  public synchronized void syncRemovals() throws IOException {
    if (unsyncedRemovals > 0) {
      disk.syncDirectory(DIRECTORY);
      unsyncedRemovals = 0;
    }
  }

  private void register(long number, long fileBytes) {
    sizes.put(number, spaceFor(fileBytes));
    usedBytes += spaceFor(fileBytes);
    lastNumber = Math.max(lastNumber, number);
  }

  private static long spaceFor(long fileBytes) {
    return Math.max(1, Math.ceilDiv(fileBytes, BLOCK_BYTES)) * BLOCK_BYTES;
  }

  private static String pathOf(long number) {
    return DIRECTORY + "/" + number;
  }

  private Bytes encode(String topic, String key, Bytes payload) {
    Bytes keyBytes = Bytes.utf8(key);
    Bytes name = Bytes.utf8(topic);
    if (name.isEmpty() || name.size() > MAX_TOPIC_BYTES) {
      throw new IllegalArgumentException(
          "the name of a topic must have 1 to " + MAX_TOPIC_BYTES + " bytes, not " + name.size());
    }
    if (keyBytes.size() > EventAttributes.MAX_KEY_BYTES) {
      throw new IllegalArgumentException(
          "a key may have " + EventAttributes.MAX_KEY_BYTES + " bytes, not " + keyBytes.size());
    }
    int bytes = keyBytes.size() + payload.size();
    if (bytes > MAX_PAYLOAD_BYTES) {
      throw new IllegalArgumentException(
          (key.isEmpty() ? "the payload has " : "the key and the payload have ")
              + bytes
              + " bytes, but a leaf allows "
              + MAX_PAYLOAD_BYTES
              + ": split it");
    }
    byte[] id = new byte[ID_BYTES];
    random.nextBytes(id);
    var file = ByteBuffer.allocate(HEADER_BYTES + name.size() + bytes);
    file.putInt(0)
        .put(VERSION)
        .putShort((short) name.size())
        .putShort((short) keyBytes.size())
        .put(id);
    file.put(name.asByteBuffer()).put(keyBytes.asByteBuffer()).put(payload.asByteBuffer());
    file.putInt(0, checksum(Bytes.wrap(file.array()).slice(Integer.BYTES)));
    return Bytes.wrap(file.array());
  }

  private static int checksum(Bytes data) {
    var crc = new CRC32C();
    crc.update(data.array(), data.offset(), data.size());
    return (int) crc.getValue();
  }
}
