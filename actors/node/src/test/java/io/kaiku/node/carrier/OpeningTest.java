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

class OpeningTest {
  /** In a relay the thread that is kept here would wait for the other one: a deadlock. */
  @Test
  void nobodyWaitsForAThreadThatIsCallingOut() {
    var way = StubConnection.from(Identity.ed25519(Bytes.wrap(new byte[32])));
    var pipe = PipedSubstream.pair("/test", way, way);
    var opening = new Opening(pipe.ours(), 100);
    var heard = new Opening(pipe.theirs(), 100).hear();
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
