package io.kaiku.uplink.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.simkit.SeedRunner;
import io.kaiku.uplink.core.UplinkResponse.Close;
import io.kaiku.uplink.core.UplinkResponse.Result;
import io.kaiku.uplink.core.UplinkResponse.Status;
import io.kaiku.uplink.core.UplinkServer.Command;
import io.kaiku.uplink.core.UplinkServer.Completed;
import io.kaiku.uplink.core.UplinkServer.Copied;
import io.kaiku.uplink.core.UplinkServer.Decided;
import io.kaiku.uplink.core.UplinkServer.Ended;
import io.kaiku.uplink.core.UplinkServer.Event;
import io.kaiku.uplink.core.UplinkServer.Opened;
import io.kaiku.uplink.core.UplinkServer.Pace;
import io.kaiku.uplink.core.UplinkServer.Paced;
import io.kaiku.uplink.core.UplinkServer.Publish;
import io.kaiku.uplink.core.UplinkServer.Queued;
import io.kaiku.uplink.core.UplinkServer.Received;
import io.kaiku.uplink.core.UplinkServer.Released;
import io.kaiku.uplink.core.UplinkServer.Respond;
import io.kaiku.uplink.core.UplinkServer.Terminate;
import io.kaiku.uplink.core.UplinkServer.Timer;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.SplittableRandom;
import org.junit.jupiter.api.Test;

class UplinkServerTest {
  private static final Bytes MESSAGE = Bytes.utf8("message");

  private final Driver<Command, Timer, Event> server = new Driver<>(new UplinkServer(100));

  @Test
  void theFirstAcknowledgementConfirms() {
    publishOne();
    assertThat(server.command(new Copied(1, 1, true))).containsExactly(result(Status.CONFIRMED));
    assertThat(server.command(new Completed(1, 1, Status.CONFIRMED, ""))).isEmpty();
  }

  @Test
  void aWrittenCopyConfirmsOnlyWhenNoAcknowledgementIsAwaited() {
    publishOne();
    assertThat(server.command(new Copied(1, 1, false))).isEmpty();
    assertThat(server.command(new Completed(1, 1, null, "")))
        .containsExactly(result(Status.CONFIRMED));
  }

  @Test
  void aMessageInASendQueueIsNotConfirmed() {
    publishOne();
    assertThat(server.command(new Completed(1, 1, null, ""))).isEmpty();
    assertThat(server.advance(UplinkServer.RESULT_TIMEOUT_MS))
        .singleElement()
        .asString()
        .contains("UNCONFIRMED");
  }

  @Test
  void aMessageThatTimedOutIsNotPublished() {
    open();
    server.command(new Received(1, MESSAGE));
    assertThat(server.advance(UplinkServer.RESULT_TIMEOUT_MS))
        .singleElement()
        .asString()
        .contains("rate limit");
    assertThat(server.command(new Paced(1))).isEmpty();
  }

  @Test
  void anExpiredGrantEndsTheUplinkAfterThePublishedMessages() {
    publishOne();
    server.command(new Received(1, MESSAGE));
    assertThat(server.command(new Terminate(1, "used up"))).isEmpty();
    assertThat(server.command(new Completed(1, 1, Status.CONFIRMED, "")))
        .containsExactly(
            result(Status.CONFIRMED),
            new Respond(1, new Close(false, "used up"), 0),
            new Released(1));
  }

  @Test
  void anUplinkIsHeldUntilItsAdmissionHasEnded() {
    server.command(new Opened(1));
    assertThat(server.command(new Ended(1))).isEmpty();
    assertThat(server.command(new Decided(1, null))).containsExactly(new Released(1));
  }

  @Test
  void randomInterleavingsKeepTheOrderAndAnswerEachMessageOnce() {
    SeedRunner.each(300, seed -> new Chaos(seed).run());
  }

  /** Performs the server's requests in random order, and after random delays. */
  private static final class Chaos {
    final SplittableRandom random;
    final Driver<Command, Timer, Event> server = new Driver<>(new UplinkServer(100));
    final List<Command> due = new ArrayList<>();
    final Set<Long> answered = new HashSet<>();
    long lastPublished;
    int publishing;
    boolean released;

    Chaos(long seed) {
      this.random = new SplittableRandom(seed);
    }

    void run() {
      apply(new Opened(1));
      apply(new Decided(1, null));
      int received = 0;
      for (int i = 0; i < 200; i++) {
        int choice = random.nextInt(10);
        if (choice < 2) {
          received++;
          apply(new Received(1, MESSAGE));
        } else if (choice == 2) {
          observe(server.advance(random.nextLong(4_000)));
        } else {
          performOne();
        }
      }
      if (random.nextBoolean()) {
        observe(server.advance(UplinkServer.RESULT_TIMEOUT_MS));
        assertThat(answered).hasSize(received);
      }
      apply(random.nextBoolean() ? new Ended(1) : new Terminate(1, ""));
      while (!due.isEmpty()) {
        performOne();
      }
      observe(server.advance(UplinkServer.RESULT_TIMEOUT_MS));
      assertThat(released).isTrue();
    }

    void performOne() {
      if (!due.isEmpty()) {
        apply(due.remove(random.nextInt(due.size())));
      }
    }

    void apply(Command command) {
      publishing -= command instanceof Completed ? 1 : 0;
      observe(server.command(command));
    }

    void observe(List<Event> events) {
      for (Event event : events) {
        assertThat(released).isFalse();
        switch (event) {
          case Pace pace -> due.add(new Paced(1));
          case Publish(long uplink, long number, Bytes message) -> {
            assertThat(number).isGreaterThan(lastPublished).isNotIn(answered);
            assertThat(due).doesNotContain(new Queued(1));
            lastPublished = number;
            publishing++;
            due.add(new Queued(1));
            due.add(
                new Completed(1, number, random.nextBoolean() ? null : Status.NO_SUBSCRIBERS, ""));
            if (random.nextBoolean()) {
              due.add(new Copied(1, number, random.nextBoolean()));
            }
          }
          case Respond(long uplink, Result result, int bytes) ->
              assertThat(answered.add(result.number())).isTrue();
          case Respond other -> {}
          case Released last -> {
            assertThat(publishing).isZero();
            released = true;
          }
        }
      }
    }
  }

  private void open() {
    server.command(new Opened(1));
    server.command(new Decided(1, null));
  }

  private void publishOne() {
    open();
    assertThat(server.command(new Received(1, MESSAGE)))
        .containsExactly(new Pace(1, MESSAGE.size()));
    assertThat(server.command(new Paced(1))).containsExactly(new Publish(1, 1, MESSAGE));
    server.command(new Queued(1));
  }

  private static Respond result(Status status) {
    return new Respond(1, new Result(1, status, ""), MESSAGE.size());
  }
}
