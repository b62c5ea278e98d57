package io.kaiku.streams.bus;

import static org.assertj.core.api.Assertions.assertThat;

import com.typesafe.config.ConfigUtil;
import io.kaiku.harness.Wait;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.testing.TestBuses;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import org.apache.pekko.actor.ActorRef;
import org.apache.pekko.actor.typed.javadsl.Adapter;
import org.apache.pekko.stream.WatchedActorTerminatedException;
import org.apache.pekko.stream.javadsl.Sink;
import org.apache.pekko.stream.javadsl.Source;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Waits for the real idle timeout of a postbox publisher. */
@Tag("long")
class PostboxIdleTest {
  @TempDir private Path directory;

  @Test
  void theActorOfARecipientEndsAndItsSuccessorContinuesTheStream() {
    try (var buses = new TestBuses()) {
      EventBus bus =
          buses.start(
              "eu",
              "durable.keep = [notes.postbox], node.data-folder = "
                  + ConfigUtil.quoteString(directory.toString()));
      Postbox<String> notes = bus.postbox("notes", Codec.utf8());
      List<String> received = new CopyOnWriteArrayList<>();
      Wait.value(notes.receive(message -> received.add(message.value())).ready());
      Wait.value(notes.send(bus.id(), "first"));
      ActorRef publisher =
          Wait.value(
              Adapter.toClassic(buses.system())
                  .actorSelection("/system/kaiku-" + bus.id() + "-*/durable_topics/publisher-*")
                  .resolveOne(Duration.ofMinutes(1)));

      assertThat(Source.never().watch(publisher).runWith(Sink.ignore(), buses.system()))
          .failsWithin(Duration.ofMinutes(2))
          .withThrowableThat()
          .withCauseInstanceOf(WatchedActorTerminatedException.class);

      assertThat(Wait.value(notes.send(bus.id(), "second")).sequence()).isEqualTo(2);
      Wait.until("both have arrived", () -> received.equals(List.of("first", "second")));
    }
  }
}
