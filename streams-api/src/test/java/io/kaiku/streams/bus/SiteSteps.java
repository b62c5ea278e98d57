package io.kaiku.streams.bus;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.border.core.BorderStatus;
import io.kaiku.harness.Wait;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.node.swarm.Swarm;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.testing.TestBuses;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import org.apache.pekko.stream.javadsl.Sink;
import org.apache.pekko.stream.javadsl.Source;
import org.apache.pekko.util.ByteString;

/** The steps that the tests of border nodes share. */
final class SiteSteps {
  static final String BORDER = "kaiku.border.enabled = on\n";
  private static final String ECHO = "/echo/1.0.0";

  private SiteSteps() {}

  static Multiaddr addressOf(EventBus bus) {
    return bus.peer()
        .runtime()
        .handle()
        .self()
        .listenAddresses()
        .getFirst()
        .withPeerId(bus.peer().id());
  }

  static Swarm swarmOf(EventBus bus) {
    return bus.peer().runtime().handle().swarm();
  }

  static BorderStatus statusOf(EventBus bus) {
    return bus.peer().runtime().borderStatus();
  }

  static void awaitLinks(EventBus bus, int count) {
    Wait.until(
        count + " links to border nodes",
        () -> statusOf(bus).links().stream().filter(BorderStatus.Link::isUp).count() == count);
  }

  static void awaitPath(EventBus from, String site, String... via) {
    var path = new BorderStatus.SitePath(site, List.of(via));
    Wait.until(path.toString(), () -> statusOf(from).paths().contains(path));
  }

  static void serve(EventBus bus) {
    var unused =
        bus.requests("shout", Codec.utf8(), Codec.utf8()).respond(request -> request.value() + "!");
    var unusedEcho =
        bus.peer().accept(stream -> stream.publisherInPlace().subscribe(stream.subscriber()), ECHO);
  }

  /** Calls without a deadline of its own, since it waits behind a flood on a busy machine. */
  static String call(EventBus from, String text) {
    return Wait.value(
        from.requests("shout", Codec.utf8(), Codec.utf8()).request(text, Wait.TIMEOUT));
  }

  /** Repeats a call until the provider has become known. */
  static void awaitCall(EventBus from) {
    var shout = from.requests("shout", Codec.utf8(), Codec.utf8());
    Wait.until(
        "a call succeeds",
        () -> Wait.value(shout.request("a").handle((reply, failure) -> "a!".equals(reply))));
  }

  /** Echoes a sequence of bytes until a flag is cleared, checks them, and returns their number. */
  static CompletionStage<Long> echoWhile(
      EventBus from, EventBus to, AtomicBoolean flag, int bytesPerSecond, TestBuses buses) {
    byte[] block = new byte[251 * 64];
    IntStream.range(0, block.length).forEach(i -> block[i] = (byte) (i % 251));
    var sent = new AtomicInteger();
    return Source.repeat(ByteString.fromArray(block))
        .throttle(bytesPerSecond, Duration.ofSeconds(1), ByteString::size)
        .takeWhile(chunk -> flag.get() && sent.incrementAndGet() > 0)
        .via(Wait.value(from.peer().open(to.peer().id(), ECHO)).flow())
        .runWith(
            Sink.fold(
                0L,
                (Long offset, ByteString chunk) -> {
                  assertThat(chunk.head()).isEqualTo((byte) (offset % 251));
                  return offset + chunk.size();
                }),
            buses.system())
        .thenApply(
            bytes -> {
              assertThat(bytes).isEqualTo((long) sent.get() * block.length);
              return bytes;
            });
  }
}
