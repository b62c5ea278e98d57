package io.kaiku.node.carrier;

import com.github.luben.zstd.util.Native;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.bytes.Varint;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.node.carrier.core.CompressionLevel;
import io.kaiku.node.metrics.Counters;
import io.kaiku.node.metrics.MetricNames;
import io.kaiku.node.metrics.Metrics;
import io.kaiku.node.protocol.ProtocolContext;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import org.slf4j.LoggerFactory;

/**
 * Selects the frames of a {@link LinkCarrier} that are compressed, and counts their bytes. A frame
 * is compressed only as it is written, on the event loop, so queues and windows count the memory of
 * its original.
 */
final class LinkCompression<M> {
  /** The bit in each acknowledgement with which a receiver accepts compressed messages. */
  static final byte ACCEPTED = 1;

  private final CompressingCodec<M> codec;
  private final Counters before;
  private final Counters after;
  private final CompressionLevel level = new CompressionLevel(System.nanoTime());
  private @Nullable Shared last;

  /** Loads the native library on first use. */
  private static final class Library {
    static final boolean LOADED = load();

    private static boolean load() {
      try {
        Native.load();
        return true;
      } catch (LinkageError | RuntimeException e) {
        LoggerFactory.getLogger(LinkCarrier.class)
            .warn(
                "traffic between data centres is not compressed, because zstd-jni cannot be loaded;"
                    + " it must be on the class path, and needs a directory in ZstdTempFolder or"
                    + " java.io.tmpdir that is writable and not mounted noexec: {}",
                e.toString());
        return false;
      }
    }
  }

  /** The compressed form of a frame, which the links to several data centres share. */
  private final class Shared {
    final Bytes original;
    private final List<Bytes> sections;
    private @Nullable Bytes smallest;

    Shared(Bytes original, List<Bytes> sections) {
      this.original = original;
      this.sections = sections;
    }

    synchronized Bytes smallest() {
      if (smallest == null) {
        long startNanos = System.nanoTime();
        smallest =
            Objects.requireNonNullElse(ZstdFrames.compress(sections, level.current()), original);
        long endNanos = System.nanoTime();
        level.onCompressed(original.size(), endNanos - startNanos, endNanos);
      }
      return smallest;
    }
  }

  /** Yields the bytes to write for one frame on one link. Thread-safe. */
  @FunctionalInterface
  interface Encoding {
    Bytes write(boolean acceptsCompressed);
  }

  private LinkCompression(CompressingCodec<M> codec, ProtocolContext context) {
    this.codec = codec;
    this.before = counters(context, "before");
    this.after = counters(context, "after");
  }

  /** Returns the compression for a codec, or null if this peer neither sends nor accepts any. */
  static <M> @Nullable LinkCompression<M> of(LinkCodec<M> codec, ProtocolContext context) {
    return codec instanceof CompressingCodec<M> compressing
            && compressing.hasDataCentre()
            && Library.LOADED
        ? new LinkCompression<>(compressing, context)
        : null;
  }

  private static Counters counters(ProtocolContext context, String stage) {
    return Metrics.bytesBy(
        "remote_data_centre",
        MetricNames.COMPRESSION,
        Map.of(
            "peer",
            Metrics.peerTag(context.localPeer()),
            "module",
            context.name(),
            "stage",
            stage));
  }

  /**
   * Returns how a frame is written to a peer, or null unless the peer is in another data centre.
   */
  @SuppressWarnings("ReferenceEquality") // A message for several peers is encoded once.
  @Nullable Encoding encodingOf(M message, Bytes framed, PeerId to) {
    String dataCentre = codec.remoteDataCentreOf(to);
    if (dataCentre == null) {
      return null;
    }
    if (last == null || last.original != framed) {
      last = new Shared(framed, codec.sectionsOf(message, withoutPrefix(framed)));
    }
    Shared frame = last;
    return acceptsCompressed -> {
      Bytes written = acceptsCompressed ? frame.smallest() : framed;
      before.count(dataCentre, framed.size());
      after.count(dataCentre, written.size());
      return written;
    };
  }

  private static Bytes withoutPrefix(Bytes framed) {
    try {
      return framed.slice(Varint.size(Varint.get(framed, 0)));
    } catch (MalformedException e) {
      throw new IllegalArgumentException("a frame has no length prefix", e);
    }
  }

  void close() {
    before.remove();
    after.remove();
  }
}
