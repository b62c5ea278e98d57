package io.kaiku.node.carrier;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.net.Substream;
import java.util.concurrent.Flow;
import java.util.function.Consumer;

/** A subscriber with unbounded demand that passes each chunk of a substream to a consumer. */
record ChunkSubscriber(Consumer<Bytes> consumer) implements Flow.Subscriber<Bytes> {

  /** Returns a subscriber that treats any inbound byte as a protocol violation. */
  static ChunkSubscriber expectingNothing(Substream substream) {
    return new ChunkSubscriber(chunk -> substream.reset(ErrorCode.PROTOCOL_VIOLATION));
  }

  @Override
  public void onSubscribe(Flow.Subscription subscription) {
    subscription.request(Long.MAX_VALUE);
  }

  @Override
  public void onNext(Bytes chunk) {
    consumer.accept(chunk);
  }

  @Override
  public void onError(Throwable cause) {}

  @Override
  public void onComplete() {}
}
