package io.kaiku.durable.core.store;

import io.kaiku.gossipsub.core.rpc.StreamId;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Objects;

/** Test data for stores. The sample store depends on these values, so they must not change. */
public final class Batches {
  private Batches() {}

  /** Returns a stream. Streams with a higher index, up to 255, sort later. */
  public static StreamId stream(String topic, int index) {
    try {
      PeerId author = PeerId.fromBytes(Bytes.fromHex("1220").concat(noise(index, 32)));
      return new StreamId(topic, author, Bytes.fromHex(String.format(Locale.ROOT, "%032x", index)));
    } catch (MalformedException e) {
      throw new AssertionError(e);
    }
  }

  /** Returns a batch whose body depends only on the arguments. */
  public static StoredBatch batch(StreamId stream, long first, int count, long timeMs, int bytes) {
    return new StoredBatch(
        stream, first, count, timeMs, noise(stream.epoch().beLong(8) << 32 ^ first, bytes));
  }

  /** Returns a batch of one event and 100 bytes, whose timestamp is ten times its number. */
  public static StoredBatch event(StreamId stream, long number) {
    return batch(stream, number, 1, 10 * number, 100);
  }

  /** Appends an {@link #event} for each number of a range. */
  public static void appendEvents(TopicStore topic, StreamId stream, long first, long last) {
    for (long number = first; number <= last; number++) {
      topic.append(event(stream, number));
    }
  }

  public static Bytes noise(long seed, int size) {
    byte[] bytes = new byte[size];
    long state = seed;
    for (int i = 0; i < size; i++) {
      state = state * 6364136223846793005L + 1442695040888963407L;
      bytes[i] = (byte) (state >> 56);
    }
    return Bytes.wrap(bytes);
  }

  /** Reads all that is held of a topic, which must be intact. */
  public static List<StoredBatch> readAll(TopicStore topic) {
    List<StoredBatch> batches = new ArrayList<>();
    for (StreamId stream : topic.streams()) {
      Ranges held = topic.held(stream);
      for (int i = 0; i < held.size(); i++) {
        for (long next = held.first(i); next <= held.last(i); next = batches.getLast().last() + 1) {
          batches.add(Objects.requireNonNull(topic.read(stream, next), "a batch that is held"));
        }
      }
    }
    return batches;
  }

  /** Runs the scrubber to the end of its pass, and returns the number of calls. */
  public static int scrubAll(TopicStore topic, long bytesPerCall) {
    int calls = 1;
    while (!topic.scrub(bytesPerCall)) {
      calls++;
    }
    return calls;
  }
}
