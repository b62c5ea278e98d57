package io.kaiku.keepergroup;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.bytes.Varint;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.function.Consumer;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.thirdparty.com.google.protobuf.InvalidProtocolBufferException;

/**
 * A segment of Ratis's log: a header, and then entries with a varint length and a CRC-32C. Ratis's
 * own reader neither tells damage from I/O errors nor reports where the intact part ends.
 *
 * @param last the last index according to the name, or {@link Long#MAX_VALUE} if the segment is
 *     open
 */
record SegmentFile(Path path, long first, long last) {
  private static final Bytes HEADER = Bytes.utf8("RaftLog1");
  private static final Pattern NAME =
      Pattern.compile("log_(?:(\\d{1,18})-|inprogress_)(\\d{1,18})");

  /** Returns the segments of a directory in order. */
  static List<SegmentFile> list(Path directory) throws IOException {
    List<SegmentFile> segments = new ArrayList<>();
    for (Path path : LogVolume.list(directory)) {
      Matcher name = NAME.matcher(path.getFileName().toString());
      if (name.matches()) {
        long index = Long.parseLong(name.group(2));
        segments.add(
            name.group(1) == null
                ? new SegmentFile(path, index, Long.MAX_VALUE)
                : new SegmentFile(path, Long.parseLong(name.group(1)), index));
      }
    }
    segments.sort(Comparator.comparingLong(SegmentFile::first));
    return segments;
  }

  boolean isOpen() {
    return last == Long.MAX_VALUE;
  }

  /** Passes on the entries before the first flaw, and returns the part of the file up to it. */
  Bytes scan(Consumer<LogEntryProto> consumer) throws IOException {
    Bytes content = LogVolume.read(path);
    if (!content.startsWith(HEADER)) {
      return Bytes.EMPTY;
    }
    int at = HEADER.size();
    try {
      for (long index = first; index <= last && at < content.size(); index++) {
        long size = Varint.get(content, at);
        int start = at + Varint.size(size);
        if (size > content.size() - start - Integer.BYTES) {
          break;
        }
        int end = start + (int) size;
        if (!Checksums.isIntact(content.slice(at, end + Integer.BYTES))) {
          break;
        }
        LogEntryProto entry = RaftFrames.parse(LogEntryProto.parser(), content.slice(start, end));
        if (entry.getIndex() != index) {
          break;
        }
        consumer.accept(entry);
        at = end + Integer.BYTES;
      }
    } catch (MalformedException | InvalidProtocolBufferException e) {
      // The intact part ends here.
    }
    return content.slice(0, at);
  }
}
