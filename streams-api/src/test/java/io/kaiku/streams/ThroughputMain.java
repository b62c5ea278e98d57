package io.kaiku.streams;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.streams.testing.Poll;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Flow;
import org.apache.pekko.actor.typed.ActorSystem;
import org.apache.pekko.actor.typed.javadsl.Behaviors;
import org.apache.pekko.stream.javadsl.Sink;
import org.apache.pekko.stream.javadsl.Source;
import org.apache.pekko.util.ByteString;

/**
 * A benchmark of one substream between two peers on loopback, through {@link
 * java.util.concurrent.Flow} and through Pekko Streams. It prints the median of five runs in
 * Gbit/s.
 */
public final class ThroughputMain {
  private static final int CHUNK = 64 * 1024;

  private ThroughputMain() {}

  /** Runs the benchmark. The optional argument is the size of a run in MiB, 512 by default. */
  public static void main(String[] args) {
    long bytes = (args.length == 0 ? 512 : Long.parseLong(args[0])) << 20;
    ActorSystem<Void> system = ActorSystem.create(Behaviors.empty(), "throughput");
    try (Peer alice = Peer.builder().system(system).listen("127.0.0.1:0").startBlocking();
        Peer bob = Peer.builder().system(system).listen("127.0.0.1:0").startBlocking()) {
      Poll.done(alice.connect(bob.addresses().getFirst()));
      for (String api : List.of("flow", "pekko", "flow", "pekko")) {
        List<Double> rates = new ArrayList<>();
        for (int i = 0; i < 5; i++) {
          rates.add(gbps(alice, bob, api, bytes));
        }
        Collections.sort(rates);
        System.out.printf(Locale.ROOT, "%s %.2f Gbit/s%n", api, rates.get(2));
      }
    }
    system.terminate();
  }

  private static double gbps(Peer alice, Peer bob, String api, long bytes) {
    CompletableFuture<Long> received = new CompletableFuture<>();
    String protocol = "/throughput/" + api;
    var registration =
        bob.accept(
            substream -> {
              if (api.equals("flow")) {
                substream.publisher().subscribe(new Counting(received));
              } else {
                var counted =
                    Source.<ByteString>maybe()
                        .via(substream.flow())
                        .runFold(0L, (sum, chunk) -> sum + chunk.size(), alice.system());
                var unused = counted.thenAccept(received::complete);
              }
            },
            protocol);
    PeerSubstream substream = Poll.done(alice.open(bob.id(), protocol));
    long start = System.nanoTime();
    if (api.equals("flow")) {
      substream.subscriber().onSubscribe(new Sending(substream.subscriber(), bytes));
    } else {
      Source.repeat(ByteString.fromArrayUnsafe(new byte[CHUNK]))
          .take(bytes / CHUNK)
          .via(substream.flow())
          .runWith(Sink.ignore(), alice.system());
    }
    long receivedBytes = Poll.done(received);
    double seconds = (System.nanoTime() - start) / 1e9;
    registration.close();
    substream.reset(io.kaiku.kernel.error.ErrorCode.NO_ERROR);
    return receivedBytes * 8 / 1e9 / seconds;
  }

  private static final class Sending implements Flow.Subscription {
    private final Flow.Subscriber<Bytes> subscriber;
    private final Bytes chunk = Bytes.wrap(new byte[CHUNK]);
    private long remaining;

    Sending(Flow.Subscriber<Bytes> subscriber, long bytes) {
      this.subscriber = subscriber;
      this.remaining = bytes;
    }

    @Override
    public void request(long n) {
      for (long i = 0; i < n && remaining > 0; i++) {
        remaining -= CHUNK;
        subscriber.onNext(chunk);
        if (remaining <= 0) {
          subscriber.onComplete();
        }
      }
    }

    @Override
    public void cancel() {
      remaining = 0;
    }
  }

  private static final class Counting implements Flow.Subscriber<Bytes> {
    private final CompletableFuture<Long> all;
    private long sum;

    Counting(CompletableFuture<Long> all) {
      this.all = all;
    }

    @Override
    public void onSubscribe(Flow.Subscription subscription) {
      subscription.request(Long.MAX_VALUE);
    }

    @Override
    public void onNext(Bytes chunk) {
      sum += chunk.size();
    }

    @Override
    public void onError(Throwable cause) {
      all.completeExceptionally(cause);
    }

    @Override
    public void onComplete() {
      all.complete(sum);
    }
  }
}
