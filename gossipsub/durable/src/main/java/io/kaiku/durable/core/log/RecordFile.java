package io.kaiku.durable.core.log;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.disk.Disk;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;

/**
 * A file of checksummed records, which is the format of every file of a store but the reserve.
 *
 * <pre>
 * record = header CRC (4) | 0xCB | metadata size (1) | body size (4) | body CRC (4) | metadata | body
 * </pre>
 *
 * <p>The header CRC covers all from 0xCB to the end of the metadata. Each CRC32C starts with one
 * half of the file's salt and the position of the record. So neither a forged record nor the copy
 * of a real one is valid inside a body, and a scan can search for the next record byte by byte.
 */
record RecordFile(Disk disk, String path, long salt) {
  private static final int PREFIX_BYTES = 14;
  private static final int MAX_HEADER_BYTES = PREFIX_BYTES + 255;
  private static final int MAX_BODY_BYTES = 16 << 20;
  private static final int SCAN_BYTES = 256 << 10;

  /** The size up to which copying a body costs less than a second write. */
  private static final int MAX_COPIED_BYTES = 32 << 10;

  private static final byte MAGIC = (byte) 0xCB;

  /** An intact record. Its bytes may be slices of a much larger array. */
  record Entry(long position, Bytes encoded) {
    Bytes metadata() {
      return encoded.slice(PREFIX_BYTES, headerSize(encoded, 0));
    }

    Bytes body() {
      return encoded.slice(headerSize(encoded, 0));
    }

    long end() {
      return position + encoded.size();
    }
  }

  /** Receives the intact records of a scan. */
  interface Visitor {
    void visit(Entry entry) throws IOException;
  }

  /** Returns a record that is valid at one position of this file. */
  Bytes encode(long position, Bytes metadata, Bytes body) {
    return header(position, metadata, body).concat(body);
  }

  private static int sizeOf(Bytes[] parts) {
    int size = 0;
    for (Bytes part : parts) {
      size += part.size();
    }
    return size;
  }

  /** Returns the start of a record that is valid at one position of this file. */
  Bytes header(long position, Bytes metadata, Bytes... body) {
    int header = PREFIX_BYTES + metadata.size();
    var out = ByteBuffer.allocate(header);
    out.putInt(0).put(MAGIC).put((byte) metadata.size()).putInt(sizeOf(body));
    out.putInt(crc((int) salt, position, body));
    out.put(metadata.asByteBuffer());
    out.putInt(0, crc((int) (salt >> 32), position, Bytes.wrap(out.array(), 4, header - 4)));
    return Bytes.wrap(out.array());
  }

  /**
   * Writes a record at the end of the file, and returns its size. If the disk is full, it leaves no
   * trace.
   */
  int append(long end, Bytes metadata, Bytes... body) throws IOException {
    Bytes header = header(end, metadata, body);
    List<Bytes> parts = new ArrayList<>(List.of(header));
    parts.addAll(List.of(body));
    appendParts(end, parts);
    return header.size() + sizeOf(body);
  }

  /** Writes the headers and the bodies of some records, as {@link #append} does. */
  void appendParts(long end, List<Bytes> parts) throws IOException {
    Bytes last = parts.getLast();
    try {
      if (last.size() <= MAX_COPIED_BYTES) {
        disk.write(path, end, Bytes.join(parts.toArray(Bytes[]::new)));
      } else {
        Bytes start = Bytes.join(parts.subList(0, parts.size() - 1).toArray(Bytes[]::new));
        disk.write(path, end, start);
        disk.write(path, end + start.size(), last);
      }
    } catch (Disk.Full full) {
      if (disk.size(path) > end) {
        // Without the sync, a crash could complete the refused record with zeros or later bytes.
        disk.truncate(path, end);
        disk.sync(path);
      }
      throw full;
    }
  }

  /** Returns the record of a known size at a position, or null if it is damaged. */
  @Nullable Entry read(long position, int size) throws IOException {
    return check(disk.read(path, position, size), position, size);
  }

  /** Returns the record of a known size that was read at a position, or null if it is damaged. */
  @Nullable Entry check(Bytes data, long position, int size) {
    return sizeAt(data, 0, position) == size && data.size() == size ? intact(position, data) : null;
  }

  /** Returns the record at a position, or null if it is damaged or the file does not exist. */
  @Nullable Entry read(long position) throws IOException {
    long available = disk.size(path) - position;
    int size =
        available <= 0 ? -1 : sizeAt(disk.read(path, position, MAX_HEADER_BYTES), 0, position);
    return size < 0 || size > available ? null : read(position, size);
  }

  /** Returns the size of the record at a position, or -1 if it is damaged. */
  int verify(long position) throws IOException {
    int size = sizeAt(disk.read(path, position, MAX_HEADER_BYTES), 0, position);
    return size < 0 || read(position, size) == null ? -1 : size;
  }

  /**
   * Visits all intact records, skipping damage, and returns the end of the last.
   *
   * @param damaged receives the metadata of each record of which only the header is intact
   */
  long scan(Visitor visitor, Consumer<Bytes> damaged) throws IOException {
    long fileSize = disk.size(path);
    Bytes window = Bytes.EMPTY;
    long start = 0;
    long end = 0;
    long position = 0;
    while (position + PREFIX_BYTES <= fileSize) {
      if (Math.min(fileSize, position + MAX_HEADER_BYTES) > start + window.size()) {
        start = position;
        window = readFully(start, SCAN_BYTES, fileSize);
      }
      int size = sizeAt(window, (int) (position - start), position);
      if (size < 0) {
        position++;
        continue;
      }
      if (Math.min(fileSize, position + size) > start + window.size()) {
        start = position;
        window = readFully(start, size + SCAN_BYTES, fileSize);
      }
      int at = (int) (position - start);
      Bytes data = window.slice(at, Math.min(window.size(), at + size));
      Entry entry = data.size() == size ? intact(position, data) : null;
      if (entry == null) {
        damaged.accept(new Entry(position, data).metadata());
        position++;
      } else {
        visitor.visit(entry);
        position = entry.end();
        end = position;
      }
    }
    return end;
  }

  /**
   * Scans a file that may have unsynced writes, makes its intact records durable, and cuts off what
   * follows them. Each record is written again, because after a failed sync the operating system
   * may serve data from its cache that it will never write.
   */
  long recover(Reserve reserve, Visitor visitor, Consumer<Bytes> damaged) throws IOException {
    long end =
        scan(
            entry -> {
              // A copy-on-write file system needs space even to overwrite.
              reserve.use(() -> disk.write(path, entry.position(), entry.encoded()));
              visitor.visit(entry);
            },
            damaged);
    disk.truncate(path, end);
    disk.sync(path);
    return end;
  }

  private Bytes readFully(long position, int limit, long fileSize) throws IOException {
    int length = (int) Math.min(limit, fileSize - position);
    Bytes data = disk.read(path, position, length);
    if (data.size() < length) {
      throw new IOException(path + " was truncated while it was being read");
    }
    return data;
  }

  /** Returns the size of the record whose header is at an index, or -1 if there is no header. */
  private int sizeAt(Bytes data, int index, long position) {
    if (data.size() - index < PREFIX_BYTES || data.at(index + 4) != MAGIC) {
      return -1;
    }
    int header = headerSize(data, index);
    int body = data.beInt(index + 6);
    boolean valid =
        body >= 0
            && body <= MAX_BODY_BYTES
            && header <= data.size() - index
            && data.beInt(index)
                == crc((int) (salt >> 32), position, data.slice(index + 4, index + header));
    return valid ? header + body : -1;
  }

  private @Nullable Entry intact(long position, Bytes data) {
    var entry = new Entry(position, data);
    return data.beInt(10) == crc((int) salt, position, entry.body()) ? entry : null;
  }

  private static int headerSize(Bytes data, int index) {
    return PREFIX_BYTES + data.unsignedAt(index + 5);
  }

  private static int crc(int salt, long position, Bytes... parts) {
    var crc = new CRC32C();
    crc.update(ByteBuffer.allocate(12).putInt(salt).putLong(position).array());
    for (Bytes part : parts) {
      crc.update(part.array(), part.offset(), part.size());
    }
    return (int) crc.getValue();
  }
}
