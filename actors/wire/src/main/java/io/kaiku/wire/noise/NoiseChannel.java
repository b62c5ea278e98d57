package io.kaiku.wire.noise;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.wire.SecureChannel;
import io.kaiku.wire.WireException;
import io.kaiku.wire.WireException.Fault;
import io.netty.buffer.ByteBuf;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The Noise transport phase, which follows the handshake and exchanges encrypted messages of at
 * most 65,535 bytes (libp2p specs: noise, "Encryption and I/O").
 */
final class NoiseChannel implements SecureChannel {
  private static final int MAX_PLAINTEXT = NoiseFrameDecoder.MAX_MESSAGE - ChaChaPoly.TAG_SIZE;
  private static final int OVERHEAD = NoiseFrameDecoder.LENGTH_SIZE + ChaChaPoly.TAG_SIZE;

  private final CipherState sending;
  private final CipherState receiving;
  private final NoiseFrameDecoder frames = new NoiseFrameDecoder(Fault.MALFORMED_RECORD);
  private boolean broken;

  NoiseChannel(CipherState sending, CipherState receiving) {
    this.sending = sending;
    this.receiving = receiving;
  }

  @Override
  public int maxPlaintext() {
    return MAX_PLAINTEXT;
  }

  @Override
  public int sealedSize(int plaintext) {
    int messages = Math.ceilDiv(plaintext, MAX_PLAINTEXT);
    return Math.addExact(plaintext, messages * OVERHEAD);
  }

  @Override
  public void seal(List<Bytes> plaintext, ByteBuf target) throws WireException {
    requireUnbroken();
    PartsReader parts = new PartsReader(plaintext);
    target.ensureWritable(sealedSize(parts.remaining()));
    int end = target.writerIndex();
    try {
      while (parts.remaining() > 0) {
        int size = Math.min(parts.remaining(), MAX_PLAINTEXT);
        target.writeShort(size + ChaChaPoly.TAG_SIZE);
        parts.read(target, size);
        sending.seal(target, end + NoiseFrameDecoder.LENGTH_SIZE, size);
        end += size + OVERHEAD;
        target.writerIndex(end);
      }
    } catch (WireException e) {
      target.writerIndex(end);
      broken = true;
      throw e;
    }
  }

  @Override
  public @Nullable Bytes open(ByteBuf ciphertext, List<Bytes> out) throws WireException {
    requireUnbroken();
    try {
      byte[] message = frames.next(ciphertext, ChaChaPoly.TAG_SIZE, NoiseFrameDecoder.MAX_MESSAGE);
      if (message == null) {
        return null;
      }
      receiving.open(ChaChaPoly.NO_DATA, message);
      return Bytes.wrap(message, 0, message.length - ChaChaPoly.TAG_SIZE);
    } catch (WireException e) {
      broken = true;
      throw e;
    }
  }

  private void requireUnbroken() throws WireException {
    if (broken) {
      throw new WireException(
          Fault.FORGED_RECORD, "noise: the channel is unusable after an earlier failure");
    }
  }

  /** Reads a list of byte sequences as one continuous sequence. */
  private static final class PartsReader {
    private final List<Bytes> parts;
    private int part;
    private int at;
    private int remaining;

    PartsReader(List<Bytes> parts) {
      this.parts = parts;
      for (Bytes bytes : parts) {
        remaining = Math.addExact(remaining, bytes.size());
      }
    }

    int remaining() {
      return remaining;
    }

    /** Copies the next {@code size} bytes, which must be available. */
    void read(ByteBuf target, int size) {
      int left = size;
      while (left > 0) {
        Bytes source = parts.get(part);
        int count = Math.min(left, source.size() - at);
        target.writeBytes(source.array(), source.offset() + at, count);
        left -= count;
        at += count;
        if (at == source.size()) {
          part++;
          at = 0;
        }
      }
      remaining -= size;
    }
  }
}
