package io.kaiku.streams.codec;

import com.esotericsoftware.kryo.KryoException;
import com.esotericsoftware.kryo.io.Input;
import io.kaiku.kernel.bytes.Bytes;
import java.util.function.Supplier;

/**
 * A Kryo input that rejects an event whose arrays, strings and collections declare more elements
 * than the event has bytes. Each element takes at least one byte, and Kryo allocates the declared
 * number before it reads the first, so a few bytes could otherwise exhaust the heap.
 *
 * <p>Kryo reads every element count with {@link #readVarInt} or {@link #readVarIntFlag}. It also
 * uses them for numbers that are not counts: plain integers, which {@link #readInt} exempts, and
 * the IDs of classes and enum constants, which the caller must read inside {@link #uncounted}.
 */
final class BoundedKryoInput extends Input {
  private static final int SLACK = 1024;

  private long budget;
  private boolean uncounted;

  BoundedKryoInput(Bytes event) {
    super(event.array(), event.offset(), event.size());
    this.budget = (long) event.size() + SLACK;
  }

  /** Runs a read whose varints are not element counts, without charging them to the budget. */
  <R> R uncounted(Supplier<R> read) {
    boolean outer = uncounted;
    uncounted = true;
    try {
      return read.get();
    } finally {
      uncounted = outer;
    }
  }

  @Override
  public int readVarInt(boolean optimizePositive) {
    int value = super.readVarInt(optimizePositive);
    return optimizePositive ? spend(value) : value;
  }

  @Override
  public int readVarIntFlag(boolean optimizePositive) {
    return spend(super.readVarIntFlag(optimizePositive));
  }

  @Override
  public int readInt(boolean optimizePositive) {
    return uncounted(() -> super.readInt(optimizePositive));
  }

  private int spend(int declared) {
    if (!uncounted) {
      budget -= Integer.toUnsignedLong(declared);
    }
    if (budget < 0) {
      throw new KryoException("the event declares more elements than it has bytes");
    }
    return declared;
  }
}
