package io.kaiku.node.carrier;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.Identity;
import io.kaiku.node.testing.PipedSubstream;
import io.kaiku.node.testing.StubConnection;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Flow;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

class FramedStreamTest {
  /** In a relay the thread that is kept here would wait for the other one: a deadlock. */
  @Test
  void nobodyWaitsForAThreadThatIsCallingOut() {
    var way = StubConnection.from(Identity.ed25519(Bytes.wrap(new byte[32])));
    var pipe = PipedSubstream.pair("/test", way, way);
    var opening = new FramedStream(pipe.ours(), 100);
    var heard = new FramedStream(pipe.theirs(), 100).read();
    var hasEnded = new CompletableFuture<Boolean>();

    opening
        .outbound()
        .onSubscribe(
            new Flow.Subscription() {
              @Override
              public void request(long n) {
                Thread.ofPlatform()
                    .start(
                        () -> {
                          opening.outbound().onComplete();
                          hasEnded.complete(true);
                        });
                hasEnded.completeOnTimeout(false, 20, TimeUnit.SECONDS).join();
              }

              @Override
              public void cancel() {}
            });

    assertThat(hasEnded).isCompletedWithValue(true);
    assertThat(heard).as("the end has arrived").isCompletedExceptionally();
  }
}
