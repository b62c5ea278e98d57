package io.kaiku.leaf.core;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.disk.Disk;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.TreeMap;
import java.util.regex.Pattern;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;

/**
 * The unconfirmed events of a leaf, each in a file that is named after its number. Thread-safe.
 *
 * <pre>
 * file = CRC32C of the rest (4) | version (1) | size of the topic (2) | topic | payload
 * </pre>
 *
 * <p>A file gets its name only after it is synced, so a wrong checksum is damage and never a torn
 * write. Removals are not synced: a power cut can repeat an event, but cannot lose one.
 */
public final class OutboxStore {
  /** The most bytes of a payload. With its signature, it fits the default limit of an uplink. */
  public static final int MAX_PAYLOAD_BYTES = 63 << 10;

  /** The most bytes in the name of a topic, which is the default limit of gossipsub. */
  public static final int MAX_TOPIC_BYTES = 512;

  /** The unit in which a file system allocates space, and in which the limit is counted. */
  public static final int BLOCK_BYTES = 4 << 10;

  private static final String DIRECTORY = "outbox";
  private static final String TEMPORARY = DIRECTORY + "/new";
  private static final Pattern NUMBER = Pattern.compile("[1-9][0-9]{0,17}");
  private static final byte VERSION = 1;
  private static final int HEADER_BYTES = 7;
  private static final int MAX_FILE_BYTES = HEADER_BYTES + MAX_TOPIC_BYTES + MAX_PAYLOAD_BYTES;

  private final Disk disk;
  private final long limitBytes;

  /** The space that each event takes, by its number. */
  private final NavigableMap<Long, Long> sizes = new TreeMap<>();

  private long usedBytes;
  private long lastNumber;

  /** A stored event. */
  public record Entry(String topic, Bytes payload) {}

  /** Opens the outbox on a disk. It keeps all stored events, even if they exceed the limit. */
  public OutboxStore(Disk disk, long limitBytes) throws IOException {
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
   * @throws IllegalArgumentException if the topic or the payload exceeds its limit
   * @throws IOException if the outbox is full or the disk fails
   */
  public synchronized void add(String topic, Bytes payload) throws IOException {
    Bytes content = encode(topic, payload);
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
    if (size < HEADER_BYTES || size > MAX_FILE_BYTES) {
      return null;
    }
    Bytes content = disk.read(pathOf(number), 0, (int) size);
    if (content.size() != size || content.beInt(0) != checksum(content.slice(Integer.BYTES))) {
      return null;
    }
    if (content.at(4) != VERSION) {
      throw new IOException(disk + "/" + pathOf(number) + " was written by a later release");
    }
    int payloadAt = HEADER_BYTES + content.beU16(5);
    return payloadAt > size
        ? null
        : new Entry(content.slice(HEADER_BYTES, payloadAt).utf8(), content.slice(payloadAt));
  }

  /** Deletes an event. */
  public synchronized void remove(long number) throws IOException {
    disk.delete(pathOf(number));
    usedBytes -= Objects.requireNonNullElse(sizes.remove(number), 0L);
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

  private static Bytes encode(String topic, Bytes payload) {
    Bytes name = Bytes.utf8(topic);
    if (name.isEmpty() || name.size() > MAX_TOPIC_BYTES) {
      throw new IllegalArgumentException(
          "the name of a topic must have 1 to " + MAX_TOPIC_BYTES + " bytes, not " + name.size());
    }
    if (payload.size() > MAX_PAYLOAD_BYTES) {
      throw new IllegalArgumentException(
          "the payload has "
              + payload.size()
              + " bytes, but a leaf allows "
              + MAX_PAYLOAD_BYTES
              + ": split it");
    }
    var file = ByteBuffer.allocate(HEADER_BYTES + name.size() + payload.size());
    file.putInt(0).put(VERSION).putShort((short) name.size());
    file.put(name.asByteBuffer()).put(payload.asByteBuffer());
    file.putInt(0, checksum(Bytes.wrap(file.array()).slice(Integer.BYTES)));
    return Bytes.wrap(file.array());
  }

  private static int checksum(Bytes data) {
    var crc = new CRC32C();
    crc.update(data.array(), data.offset(), data.size());
    return (int) crc.getValue();
  }
}
