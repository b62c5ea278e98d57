package io.kaiku.keepergroup;

import io.kaiku.durable.core.group.GroupLog.Snapshot;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.zip.CRC32C;
import java.util.zip.CheckedInputStream;
import java.util.zip.CheckedOutputStream;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.server.protocol.TermIndex;

/**
 * A snapshot on disk: its index, the length and bytes of a configuration entry, the tables, and a
 * CRC-32C of all that.
 *
 * @param configuration the last one up to the index. Every term begins with one, so it also has the
 *     snapshot's term.
 */
record SnapshotFile(Path path, long index, LogEntryProto configuration, int tablesBytes) {
  private static final int FIXED_BYTES = Long.BYTES + 2 * Integer.BYTES;

  static SnapshotFile write(Path path, Snapshot snapshot, LogEntryProto configuration)
      throws IOException {
    var crc = new CRC32C();
    try (var out =
        new DataOutputStream(new CheckedOutputStream(Files.newOutputStream(path), crc))) {
      out.writeLong(snapshot.index());
      out.writeInt(configuration.getSerializedSize());
      configuration.writeTo(out);
      LogVolume.write(out, snapshot.tables());
      out.writeInt((int) crc.getValue());
    }
    return new SnapshotFile(path, snapshot.index(), configuration, snapshot.tables().size());
  }

  /** Checks a file without holding its tables in memory. */
  static SnapshotFile verify(Path path) throws IOException {
    long size = Files.size(path);
    var crc = new CRC32C();
    try (var in = new DataInputStream(new CheckedInputStream(Files.newInputStream(path), crc))) {
      for (long left = size - Integer.BYTES; left > 0; left -= LogVolume.CHUNK_BYTES) {
        LogVolume.read(in, (int) Math.min(left, LogVolume.CHUNK_BYTES));
      }
      if (size < FIXED_BYTES || (int) crc.getValue() != in.readInt()) {
        throw new DamagedLogException(path, "has a wrong checksum");
      }
    }
    try (var in = new DataInputStream(Files.newInputStream(path))) {
      long index = in.readLong();
      byte[] configuration = in.readNBytes(in.readInt());
      return new SnapshotFile(
          path,
          index,
          LogEntryProto.parseFrom(configuration),
          Math.toIntExact(size - FIXED_BYTES - configuration.length));
    }
  }

  TermIndex termIndex() {
    return TermIndex.valueOf(configuration.getTerm(), index);
  }

  Snapshot load() throws IOException {
    try (InputStream in = Files.newInputStream(path)) {
      in.skipNBytes(Files.size(path) - Integer.BYTES - tablesBytes);
      return new Snapshot(index, LogVolume.read(in, tablesBytes));
    }
  }
}
