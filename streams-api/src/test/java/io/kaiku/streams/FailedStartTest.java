package io.kaiku.streams;

import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.harness.Wait;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

class FailedStartTest {
  /** The threads start while the settings are validated, and inherit the caller's group. */
  @Test
  void anInvalidSettingLeavesNoEventLoopOrActorThread() {
    var group = new ThreadGroup("failed start");
    PeerBuilder builder = Peer.builder().open().config("kaiku.streams.overlay = sometimes");

    var started =
        CompletableFuture.supplyAsync(
            builder::startBlocking, Thread.ofPlatform().group(group)::start);

    assertThatThrownBy(started::join).hasCauseInstanceOf(KaikuException.Misconfigured.class);
    Wait.until(
        "the threads have ended",
        () ->
            Thread.getAllStackTraces().keySet().stream()
                .filter(thread -> group.equals(thread.getThreadGroup()))
                .noneMatch(thread -> thread.getName().matches("kaiku-(epoll|nio|pekko).*")));
  }
}
