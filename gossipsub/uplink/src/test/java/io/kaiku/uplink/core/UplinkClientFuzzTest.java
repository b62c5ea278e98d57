package io.kaiku.uplink.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.simkit.SeedRunner;
import io.kaiku.uplink.core.UplinkClient.Accepted;
import io.kaiku.uplink.core.UplinkClient.Closed;
import io.kaiku.uplink.core.UplinkClient.Command;
import io.kaiku.uplink.core.UplinkClient.Ended;
import io.kaiku.uplink.core.UplinkClient.Event;
import io.kaiku.uplink.core.UplinkClient.FailedOver;
import io.kaiku.uplink.core.UplinkClient.Finished;
import io.kaiku.uplink.core.UplinkClient.Open;
import io.kaiku.uplink.core.UplinkClient.Publish;
import io.kaiku.uplink.core.UplinkClient.Responded;
import io.kaiku.uplink.core.UplinkClient.Send;
import io.kaiku.uplink.core.UplinkClient.Timer;
import io.kaiku.uplink.core.UplinkResponse.Status;
import java.util.Collections;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;

/** Servers that answer at random, out of order, wrongly or not at all. */
class UplinkClientFuzzTest {
  private static final int WINDOW_BYTES = 300;

  @Test
  void everyPublishHasOneResultAndNoUplinkCarriesAMessageTwice() {
    SeedRunner.each(
        200,
        seed -> {
          var chaos = new Chaos(seed);
          for (int i = 0; i < 500; i++) {
            chaos.step();
          }
          chaos.observe(chaos.client.advance(120_000));
          assertThat(chaos.unfinished).isEmpty();
        });
  }

  private static final class Uplink {
    final Set<Bytes> carried = new HashSet<>();
    final TreeMap<Long, Bytes> unanswered = new TreeMap<>();
    boolean accepted;
  }

  private static final class Chaos {
    final SplittableRandom random;
    final Driver<Command, Timer, Event> client;
    final Map<Integer, Uplink> open = new HashMap<>();
    final Map<Long, Bytes> unfinished = new HashMap<>();
    final Set<Bytes> confirmed = new HashSet<>();
    final int servers;
    long lastToken;

    Chaos(long seed) {
      this.random = new SplittableRandom(seed);
      this.servers = 1 + random.nextInt(3);
      this.client =
          new Driver<>(
              new UplinkClient(
                  Collections.nCopies(servers, "relay"),
                  new UplinkClient.Config(2_000, 4_000, 30_000, WINDOW_BYTES),
                  random.split()));
    }

    void step() {
      int server = random.nextInt(servers);
      Uplink uplink = open.get(server);
      int choice = random.nextInt(100);
      if (choice < 30) {
        Bytes message = Bytes.utf8(++lastToken + " ".repeat(random.nextInt(400)));
        unfinished.put(lastToken, message);
        observe(
            client.command(
                new Publish(
                    lastToken, new UplinkFrame(message, lastToken % 5 == 0, Bytes.EMPTY, 0))));
      } else if (choice < 45 || uplink == null) {
        observe(client.advance(random.nextLong(choice == 30 ? 40_000 : 1_500)));
      } else if (choice < 48) {
        observe(client.command(new Ended(server, choice == 45, "")));
      } else if (choice == 48) {
        respond(
            server,
            random.nextBoolean()
                ? new UplinkResponse.Close(random.nextBoolean(), "")
                : new UplinkResponse.Result(0, Status.CONFIRMED, ""));
      } else if (!uplink.accepted) {
        uplink.accepted = true;
        respond(server, new UplinkResponse.Accept(390));
      } else if (!uplink.unanswered.isEmpty()) {
        var answered =
            random.nextBoolean()
                ? uplink.unanswered.pollFirstEntry()
                : uplink.unanswered.pollLastEntry();
        Status status =
            random.nextBoolean()
                ? Status.CONFIRMED
                : List.of(Status.values()).get(random.nextInt(4));
        if (status == Status.CONFIRMED) {
          confirmed.add(answered.getValue());
        }
        respond(server, new UplinkResponse.Result(answered.getKey(), status, ""));
      }
    }

    void respond(int server, UplinkResponse response) {
      observe(client.command(new Responded(server, response)));
    }

    void observe(List<Event> events) {
      for (Event event : events) {
        switch (event) {
          case Open(int server) -> assertThat(open.put(server, new Uplink())).isNull();
          case Closed(int server, String reason) -> assertThat(open.remove(server)).isNotNull();
          case Send(int server, long token, UplinkFrame frame) -> {
            assertThat(frame.hasAttributes()).isEqualTo(token % 5 == 0);
            onSend(Objects.requireNonNull(open.get(server)), frame.message());
          }
          case Finished finished -> {
            Bytes message =
                Objects.requireNonNull(unfinished.remove(finished.token()), "a second result");
            assertThat(finished.status() != Status.CONFIRMED || confirmed.contains(message))
                .isTrue();
          }
          case Accepted accepted -> {}
          case FailedOver(int from, int to) -> assertThat(to).isNotEqualTo(from);
        }
      }
    }

    void onSend(Uplink uplink, Bytes message) {
      assertThat(uplink.accepted).isTrue();
      assertThat(unfinished.containsValue(message)).isTrue();
      assertThat(uplink.carried.add(message)).isTrue();
      uplink.unanswered.put((long) uplink.carried.size(), message);
      assertThat(uplink.unanswered.values().stream().mapToInt(Bytes::size).sum())
          .isLessThanOrEqualTo(Math.max(WINDOW_BYTES, message.size()));
    }
  }
}
