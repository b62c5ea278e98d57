package io.kaiku.streams.bus;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.harness.Jvm;
import io.kaiku.harness.Wait;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.testing.TestBuses;
import java.io.IOException;
import java.lang.ProcessBuilder.Redirect;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** A subscriber process that is frozen, as by SIGSTOP, a debugger or a full disk. */
@Tag("system")
class FrozenPeerTest {
  private static final int EVENTS = 500;

  /** The subscriber process, which runs until its input is closed or it is killed. */
  static final class SubscriberMain {
    private SubscriberMain() {}

    public static void main(String[] seed) throws IOException {
      EventBus bus =
          EventBus.builder().network("test").listen("127.0.0.1:0").seeds(seed).startBlocking();
      bus.topic("t", Codec.utf8()).subscribe(event -> {});
      int end = System.in.read();
      assert end < 0;
      bus.close();
    }
  }

  @Test
  void frozenPeerDoesNotDelayThePublisherAndIsNotListedAsReceived() throws Exception {
    Set<String> received = ConcurrentHashMap.newKeySet();
    Process frozen = null;
    try (EventBus publisher = bus();
        EventBus healthy = bus(TestBuses.hostAndPort(publisher))) {
      healthy.topic("t", Codec.utf8()).subscribe(event -> received.add(event.value()));
      frozen = startSubscriber(TestBuses.hostAndPort(publisher));
      EventTopic<String> topic = publisher.topic("t", Codec.utf8());
      Wait.value(topic.ready(2, Wait.TIMEOUT));
      Wait.until(
          "both peers acknowledge",
          () -> Wait.value(topic.publish("hello")).received().size() == 2);

      signal("STOP", frozen);

      Wait.until(
          "the frozen peer stops acknowledging",
          () -> Wait.value(topic.publish("silence")).received().size() == 1);
      for (int i = 0; i < EVENTS; i++) {
        Published published = Wait.value(topic.publish("event " + i));
        assertThat(published.received()).containsExactly(healthy.id());
        assertThat(published.sent()).hasSize(1).doesNotContain(healthy.id());
      }
      Wait.until("the healthy peer has all events", () -> received.size() == EVENTS + 2);
      signal("CONT", frozen);
      Wait.until(
          "the thawed peer acknowledges again",
          () -> Wait.value(topic.publish("back")).received().size() == 2);
    } finally {
      if (frozen != null) {
        frozen.destroyForcibly();
      }
    }
  }

  private static EventBus bus(String... seeds) {
    // The first publish after the freeze waits this long; the healthy peer never takes as long.
    return EventBus.builder()
        .network("test")
        .listen("127.0.0.1:0")
        .seeds(seeds)
        .config("kaiku.gossipsub.publish.min-ack-timeout = 5s")
        .startBlocking();
  }

  private static Process startSubscriber(String seed) throws IOException {
    return new ProcessBuilder(
            Jvm.command(List.of("-Xmx128m", "-XX:TieredStopAtLevel=1"), SubscriberMain.class, seed))
        .redirectError(Redirect.INHERIT)
        .start();
  }

  private static void signal(String name, Process process) throws Exception {
    assertThat(new ProcessBuilder("kill", "-" + name, "" + process.pid()).start().waitFor())
        .isZero();
  }
}
