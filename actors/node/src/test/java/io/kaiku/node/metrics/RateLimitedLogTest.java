package io.kaiku.node.metrics;

import static org.assertj.core.api.Assertions.assertThat;

import ch.qos.logback.classic.Level;
import io.kaiku.harness.CapturedLog;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.node.concurrent.AnchoredClock;
import io.kaiku.node.testing.Keys;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Isolated;
import org.slf4j.LoggerFactory;

@Isolated
class RateLimitedLogTest {
  private static final String LOGGER = "io.kaiku.test.remote";

  private static final PeerId ALICE = Keys.of(1).peerId();
  private static final PeerId BOB = Keys.of(2).peerId();

  private final AtomicLong nanos = new AtomicLong();
  @AutoClose private final CapturedLog lines = new CapturedLog(Level.INFO, LOGGER);
  private final RateLimitedLog log =
      new RateLimitedLog(LoggerFactory.getLogger(LOGGER), new AnchoredClock(0, nanos::get));

  @Test
  void writesOneLinePerEventAndPeerAndCountsTheSuppressed() {
    for (int i = 0; i < 10; i++) {
      log.note("link.malformed", ALICE, () -> "nonsense");
    }
    log.note("link.malformed", BOB, () -> "nonsense");
    log.note("other", ALICE, () -> "nonsense");
    assertThat(lines.events()).hasSize(3);

    nanos.addAndGet(60_000_000_000L);
    log.note("link.malformed", ALICE, () -> "again");

    assertThat(lines.events()).hasSize(4);
    assertThat(lines.events().getLast().getFormattedMessage())
        .isEqualTo(ALICE + ": again (and 9 more like this)");
  }

  /** Suppressed events are reported even if they stop before the next log line is due. */
  @Test
  void suppressedEventsAreSummarisedLater() {
    for (int i = 1; i <= 1_234; i++) {
      int attempt = i;
      log.note("gate.refused", ALICE, () -> "attempt " + attempt);
    }
    log.summarise();
    assertThat(lines.events()).hasSize(1);

    nanos.addAndGet(60_000_000_000L);
    log.summarise();
    log.summarise();

    assertThat(lines.events()).hasSize(2);
    assertThat(lines.events().getLast().getFormattedMessage())
        .isEqualTo(ALICE + ": attempt 1234 (and 1232 more like this)");
  }

  @Test
  void manyPeersTogetherWriteAtMostABurst() {
    for (int i = 1; i < 1_000; i++) {
      log.note("link.malformed", Keys.of(i).peerId(), () -> "nonsense");
    }

    assertThat(lines.events()).hasSize(200);
  }

  @Test
  void floodOfOneEventDoesNotHideAnother() {
    for (int i = 1; i <= 300; i++) {
      log.warn("connection.refused", Keys.of(i).peerId(), () -> "refused");
    }

    log.warn("gossipsub.slow_peer", BOB, () -> "events dropped");

    assertThat(lines.events().getLast().getFormattedMessage()).isEqualTo(BOB + ": events dropped");
  }

  @Test
  void eventsBeyondTheBurstAreCountedInOneSummary() {
    for (int i = 1; i <= 300; i++) {
      log.warn("connection.refused", Keys.of(i).peerId(), () -> "refused");
    }

    nanos.addAndGet(60_000_000_000L);
    log.summarise();
    log.summarise();

    assertThat(lines.events()).hasSize(201);
    assertThat(lines.events().getLast().getLevel()).isEqualTo(Level.WARN);
    assertThat(lines.events().getLast().getFormattedMessage())
        .isEqualTo("100 connection.refused events were not logged because of the rate limit");
  }

  @Test
  void remoteTextCannotForgeLines() {
    log.note("other", ALICE, () -> "harmless\nERROR all is lost" + "x".repeat(10_000));

    String line = lines.events().getFirst().getFormattedMessage();
    assertThat(line).doesNotContain("\n").hasSize((ALICE + ": ").length() + 512);
  }

  @Test
  void remoteTextCannotHideCharactersBeyondTheBasicPlane() {
    String invisibleTag = Character.toString(0xe0041);

    log.note("other", ALICE, () -> "a" + invisibleTag + "b");

    assertThat(lines.events().getFirst().getFormattedMessage()).endsWith(": a\ufffdb");
  }
}
