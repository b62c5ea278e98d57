package io.kaiku.node.carrier;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.net.Substream;
import io.kaiku.node.testing.PipedSubstream;
import io.kaiku.node.testing.StubConnection;
import java.lang.reflect.Proxy;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Flow;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

class FramedStreamTest {
  /** In a relay, two event loops call into each other's stream, so blocking here would deadlock. */
  @Test
  void callDoesNotBlockWhileAnotherThreadIsInACallback() {
    var connection = StubConnection.from(Identity.ed25519(Bytes.wrap(new byte[32])));
    var pipe = PipedSubstream.pair("/test", connection, connection);
    var stream = new FramedStream(pipe.ours(), 100);
    var read = new FramedStream(pipe.theirs(), 100).read();
    var hasEnded = new CompletableFuture<Boolean>();

    stream
        .outbound()
        .onSubscribe(
            new Flow.Subscription() {
              @Override
              public void request(long n) {
                Thread.ofPlatform()
                    .start(
                        () -> {
                          stream.outbound().onComplete();
                          hasEnded.complete(true);
                        });
                hasEnded.completeOnTimeout(false, 20, TimeUnit.SECONDS).join();
              }

              @Override
              public void cancel() {}
            });

    assertThat(hasEnded).isCompletedWithValue(true);
    assertThat(read).as("the end has arrived").isCompletedExceptionally();
  }

  /** A substream subscribes on its event loop, which is later if another thread has wrapped it. */
  @Test
  void rawBytesFlowIfTheyAreRequestedBeforeTheSubstreamHasSubscribed() {
    var connection = StubConnection.from(Identity.ed25519(Bytes.wrap(new byte[32])));
    var pipe = PipedSubstream.pair("/test", connection, connection);
    var loopRuns = new CompletableFuture<Boolean>();
    Flow.Publisher<Bytes> late =
        subscriber -> {
          var unused = loopRuns.thenRun(() -> pipe.ours().inbound().subscribe(subscriber));
        };
    var substream =
        (Substream)
            Proxy.newProxyInstance(
                Substream.class.getClassLoader(),
                new Class<?>[] {Substream.class},
                (proxy, method, arguments) ->
                    method.getName().equals("inbound")
                        ? late
                        : method.invoke(pipe.ours(), arguments));
    var onward = PipedSubstream.pair("/test", connection, connection);
    var read = new FramedStream(onward.theirs(), 100).read();

    new FramedStream(substream, 100).inbound().subscribe(onward.ours().outbound());
    loopRuns.complete(true);
    new FramedStream(pipe.theirs(), 100).write(Bytes.utf8("hello"));

    assertThat(read).isCompletedWithValue(Bytes.utf8("hello"));
  }
}
