package io.kaiku.node.carrier;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.bytes.Varint;
import java.util.concurrent.Flow;

/**
 * Passes on the first length-prefixed frame of a stream, shortened to a maximum size, and discards
 * the rest. Each chunk yields exactly one chunk, which may be empty, so demand passes through.
 */
final class FrameTruncator implements Flow.Subscriber<Bytes> {
  private final int maxBytes;
  private final Flow.Subscriber<Bytes> downstream;

  /** The part of the length prefix that has arrived. */
  private Bytes prefix = Bytes.EMPTY;

  /** The number of bytes still to pass on, or -1 while the length prefix is incomplete. */
  private int remaining = -1;

  FrameTruncator(int maxBytes, Flow.Subscriber<Bytes> downstream) {
    this.maxBytes = maxBytes;
    this.downstream = downstream;
  }

  @Override
  public void onSubscribe(Flow.Subscription subscription) {
    downstream.onSubscribe(subscription);
  }

  @Override
  public void onNext(Bytes chunk) {
    downstream.onNext(remaining < 0 ? readPrefix(chunk) : take(chunk));
  }

  private Bytes readPrefix(Bytes chunk) {
    for (int i = 0; i < chunk.size(); i++) {
      if (chunk.at(i) >= 0 || prefix.size() + i == Varint.MAX_SIZE) {
        prefix = prefix.concat(chunk.slice(0, i + 1));
        try {
          remaining = (int) Math.min(Varint.get(prefix, 0), maxBytes);
          return Varint.encode(remaining).concat(take(chunk.slice(i + 1)));
        } catch (MalformedException e) {
          remaining = 0;
          return prefix; // the downstream frame decoder also rejects this prefix
        }
      }
    }
    prefix = prefix.concat(chunk);
    return Bytes.EMPTY;
  }

  private Bytes take(Bytes chunk) {
    Bytes taken = chunk.slice(0, Math.min(remaining, chunk.size()));
    remaining -= taken.size();
    return taken;
  }

  @Override
  public void onError(Throwable cause) {
    downstream.onError(cause);
  }

  @Override
  public void onComplete() {
    if (remaining < 0 && !prefix.isEmpty()) {
      downstream.onError(new MalformedException("the stream ended inside a length prefix"));
    } else {
      downstream.onComplete();
    }
  }
}
