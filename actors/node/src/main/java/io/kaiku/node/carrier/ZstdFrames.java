package io.kaiku.node.carrier;

import com.github.luben.zstd.Zstd;
import com.github.luben.zstd.ZstdCompressCtx;
import com.github.luben.zstd.ZstdException;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.bytes.Varint;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.BitSet;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The compressed form of a message on a link: a zero byte, the original size as a varint, and one
 * Zstandard frame (RFC 8878) for each section. No state outlives a call.
 */
final class ZstdFrames {

  /** Smaller sections are mostly header and signature. */
  private static final int MIN_SECTION_BYTES = 512;

  /** The room for the length prefix, the zero byte and the original size. */
  private static final int HEADER_BYTES = 11;

  /**
   * The highest compression ratio, which bounds the work that a sender can cause with each byte. A
   * message that compresses better is padded.
   */
  private static final int MAX_RATIO = 64;

  private static final int SKIPPABLE_FRAME = 0x184d2a50;
  private static final int SKIPPABLE_HEADER_BYTES = 8;

  private static final int SAMPLE_BYTES = 256;

  /**
   * The number of distinct byte values from which a sample counts as random. Random data has 162 ±
   * 5, and text has fewer than 100.
   */
  private static final int RANDOM_FROM_VALUES = 145;

  private ZstdFrames() {}

  /** Returns the compressed message with its length prefix, or null if it would save too little. */
  static @Nullable Bytes compress(List<Bytes> sections, int level) {
    int size = 0;
    long bound = HEADER_BYTES;
    int promising = 0;
    for (Bytes section : sections) {
      size += section.size();
      bound += Zstd.compressBound(section.size());
      promising += section.size() < MIN_SECTION_BYTES || looksRandom(section) ? 0 : section.size();
    }
    if (promising <= size / 4) {
      return null;
    }
    byte[] target = new byte[Math.toIntExact(bound)];
    int end = HEADER_BYTES;
    // Each frame starts afresh, so the sections share only the compressor's memory.
    try (var compressor = new ZstdCompressCtx()) {
      compressor.setLevel(level);
      for (Bytes section : sections) {
        end +=
            compressor.compressByteArray(
                target,
                end,
                target.length - end,
                section.array(),
                section.offset(),
                section.size());
      }
    }
    if (end > size - size / 16) {
      return null;
    }
    end = pad(target, end, Math.ceilDiv(size, MAX_RATIO) - (end - HEADER_BYTES));
    int marker = HEADER_BYTES - Varint.size(size) - 1;
    int start = marker - Varint.size(end - marker);
    Varint.put(size, target, marker + 1);
    Varint.put(end - marker, target, start);
    return Bytes.wrap(target, start, end - start).compact();
  }

  private static int pad(byte[] target, int end, int bytes) {
    if (bytes <= 0) {
      return end;
    }
    ByteBuffer.wrap(target, end, target.length - end)
        .order(ByteOrder.LITTLE_ENDIAN)
        .putInt(SKIPPABLE_FRAME)
        .putInt(bytes)
        .put(new byte[bytes]);
    return end + SKIPPABLE_HEADER_BYTES + bytes;
  }

  /**
   * Recognises encrypted or compressed content from a sample, at a fraction of an attempt's cost.
   */
  private static boolean looksRandom(Bytes section) {
    var values = new BitSet(256);
    int stride = section.size() / SAMPLE_BYTES;
    for (int i = 0; i < SAMPLE_BYTES; i++) {
      // A constant stride could sample the same field of every event.
      values.set(section.at(i * stride + i * i % stride) & 0xff);
    }
    return values.cardinality() >= RANDOM_FROM_VALUES;
  }

  static boolean isCompressed(Bytes message) {
    return !message.isEmpty() && message.at(0) == 0;
  }

  /** Returns the size that a compressed message declares, without allocating anything. */
  static int originalSize(Bytes message, int maxBytes) throws MalformedException {
    long size = Varint.get(message, 1);
    long limit = Math.min(maxBytes, (long) MAX_RATIO * message.size());
    if (size < message.size() || size > limit) {
      throw new MalformedException(
          "a compressed message of "
              + message.size()
              + " bytes declares "
              + size
              + "; the limit is "
              + limit);
    }
    return (int) size;
  }

  /** Restores a message of its {@link #originalSize}, into one array without a separate window. */
  static Bytes decompress(Bytes message, int size) throws MalformedException {
    Bytes frames = message.slice(1 + Varint.size(size));
    byte[] target = new byte[size];
    try {
      if (Zstd.decompressByteArray(target, 0, size, frames.array(), frames.offset(), frames.size())
          != size) {
        throw new MalformedException("a compressed message is shorter than it declares");
      }
    } catch (ZstdException e) {
      throw new MalformedException("a compressed message is invalid: " + e.getMessage(), e);
    }
    return Bytes.wrap(target);
  }
}
