package io.kaiku.kernel.bytes;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.function.IntSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Splits a byte stream into frames with a varint length prefix, the framing that libp2p protocols
 * use for protobuf messages.
 *
 * <p>A length above the limit is rejected before any of the frame is buffered. The buffer grows
 * with the bytes received, not with the declared length. A frame that lies within one chunk is
 * returned as a slice of that chunk. The decoder cannot be used after a {@link MalformedException}.
 * Not thread-safe.
 */
public final class FrameDecoder {
  private static final int FIRST_ALLOCATION = 4096;

  private final IntSupplier maxFrame;
  private Bytes chunk = Bytes.EMPTY;
  private long length;
  private int lengthBytes;
  private boolean lengthKnown;
  private byte[] partial = Bytes.EMPTY.array();
  private int partialSize;

  /**
   * The start of the current frame, ahead of {@link #partial}: large chunks, which are copied only
   * once.
   */
  private final List<Bytes> pieces = new ArrayList<>(0);

  private int piecesSize;

  /**
   * Creates a decoder with a fixed limit.
   *
   * @param maxFrame the largest frame in bytes, without its length prefix
   */
  public FrameDecoder(int maxFrame) {
    if (maxFrame < 0) {
      throw new IllegalArgumentException("maxFrame must not be negative: " + maxFrame);
    }
    this.maxFrame = () -> maxFrame;
  }

  /**
   * Creates a decoder whose limit may change.
   *
   * @param maxFrame the largest frame in bytes, read whenever a length prefix is decoded
   */
  public FrameDecoder(IntSupplier maxFrame) {
    this.maxFrame = maxFrame;
  }

  /**
   * Adds the next chunk of the stream. Call {@link #poll} until it returns null before adding
   * another; otherwise the remaining bytes must be copied.
   */
  public void feed(Bytes next) {
    chunk = chunk.isEmpty() ? next : chunk.concat(next);
  }

  /** Returns the next complete frame, or null if more bytes are needed. */
  public @Nullable Bytes poll() throws MalformedException {
    if (!lengthKnown && !readLength()) {
      return null;
    }
    int missing = (int) length - piecesSize - partialSize;
    if (missing == length && chunk.size() >= missing) {
      return completeFrame(take(missing));
    }
    Bytes part = take(Math.min(missing, chunk.size()));
    boolean last = part.size() == missing;
    // A chunk is retained only if that wastes no more memory than the growth of the buffer does.
    boolean large = part.size() >= FIRST_ALLOCATION && part.size() >= part.array().length / 2;
    if (large || (last && !pieces.isEmpty())) {
      retain(part);
      return last ? completeFrame(Bytes.join(pieces.toArray(Bytes[]::new))) : null;
    }
    buffer(part);
    return last ? completeFrame(Bytes.wrap(partial, 0, partialSize)) : null;
  }

  /**
   * Returns whether a partial frame has been received. Meaningful only after {@link #poll} has
   * returned null.
   */
  public boolean isMidFrame() {
    return lengthBytes > 0 || !chunk.isEmpty();
  }

  /**
   * Removes and returns the bytes that have not been decoded, for the next reader of the stream.
   */
  public Bytes takeRest() {
    return take(chunk.size());
  }

  private boolean readLength() throws MalformedException {
    for (int i = 0; i < chunk.size(); i++) {
      byte b = chunk.at(i);
      if (lengthBytes == Varint.MAX_SIZE) {
        throw new MalformedException("length prefix is longer than " + Varint.MAX_SIZE + " bytes");
      }
      if (b == 0 && lengthBytes > 0) {
        throw new MalformedException("length prefix is not in its shortest form");
      }
      length |= (b & 0x7fL) << (7 * lengthBytes++);
      int limit = maxFrame.getAsInt();
      if (length > limit) {
        throw new MalformedException(
            "frame of at least " + length + " bytes exceeds the limit of " + limit);
      }
      if (b >= 0) {
        lengthKnown = true;
        take(i + 1);
        return true;
      }
    }
    take(chunk.size());
    return false;
  }

  private Bytes take(int size) {
    Bytes taken = chunk.slice(0, size);
    chunk = chunk.slice(size);
    return taken;
  }

  private void retain(Bytes part) {
    if (partialSize > 0) {
      pieces.add(Bytes.wrap(partial, 0, partialSize).compact());
      piecesSize += partialSize;
      partial = Bytes.EMPTY.array();
      partialSize = 0;
    }
    pieces.add(part);
    piecesSize += part.size();
  }

  private void buffer(Bytes part) {
    int needed = partialSize + part.size();
    if (needed > partial.length) {
      long grown = Math.max(needed, Math.max(FIRST_ALLOCATION, 2L * partial.length));
      partial = Arrays.copyOf(partial, (int) Math.min(grown, length - piecesSize));
    }
    part.copyTo(partial, partialSize);
    partialSize = needed;
  }

  private Bytes completeFrame(Bytes frame) {
    length = 0;
    lengthBytes = 0;
    lengthKnown = false;
    pieces.clear();
    piecesSize = 0;
    partial = Bytes.EMPTY.array();
    partialSize = 0;
    return frame;
  }
}
