package io.kaiku.node.carrier;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.net.Substream;
import java.util.concurrent.Flow;
import java.util.function.Consumer;

/** Takes whatever comes on a substream, as it comes. */
record ChunkSubscriber(Consumer<Bytes> each) implements Flow.Subscriber<Bytes> {

  /** For the direction in which nothing may come: the first byte resets the substream. */
  static ChunkSubscriber none(Substream substream) {
    return new ChunkSubscriber(chunk -> substream.reset(ErrorCode.PROTOCOL_VIOLATION));
  }

  @Override
  public void onSubscribe(Flow.Subscription subscription) {
    subscription.request(Long.MAX_VALUE);
  }

  @Override
  public void onNext(Bytes chunk) {
    each.accept(chunk);
  }

  @Override
  public void onError(Throwable cause) {}

  @Override
  public void onComplete() {}
}
