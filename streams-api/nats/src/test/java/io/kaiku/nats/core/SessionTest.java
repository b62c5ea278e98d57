package io.kaiku.nats.core;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.simkit.SeedRunner;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.SplittableRandom;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class SessionTest {
  private final Server server = new Server();
  private final Session session = server.session;

  private static final class Server implements Session.Host {
    final Session session = new Session(this, 0);
    final ByteBuf output = Unpooled.buffer();
    final List<Command.Publish> published = new ArrayList<>();
    final List<Session.Interest> interests = new ArrayList<>();
    Runnable onCommand = () -> {};
    int closes;

    @Override
    public ByteBuf output() {
      return output;
    }

    @Override
    public void authenticate(String options) {
      if (!options.contains("slow")) {
        session.admit(new Session.Options(options.contains("verbose"), false, true, false));
      }
    }

    @Override
    public void publish(Command.Publish message) {
      published.add(message);
      onCommand.run();
    }

    @Override
    public void subscribe(Session.Interest interest) {
      interests.add(interest);
      onCommand.run();
    }

    @Override
    public void unsubscribe(Session.Interest interest) {
      assertThat(interests.remove(interest)).isTrue();
    }

    @Override
    public void close() {
      closes++;
    }

    String takeOutput() {
      return output.readCharSequence(output.readableBytes(), UTF_8).toString();
    }
  }

  private String send(String text) {
    session.onInput(Unpooled.copiedBuffer(text, UTF_8));
    return server.takeOutput();
  }

  @Test
  void aPongWaitsForTheEffectsOfEarlierCommands() {
    server.onCommand = session::beginEffect;

    assertThat(send("CONNECT {verbose}\r\nSUB a 1\r\nPING\r\nPUB a 0\r\n\r\n"))
        .isEqualTo("+OK\r\n+OK\r\n");
    assertThat(session.wantsInput()).isFalse();
    session.endEffect();

    assertThat(server.takeOutput()).isEqualTo("PONG\r\n+OK\r\n");
    assertThat(server.published).hasSize(1);
  }

  @Test
  void noCommandRunsBeforeTheClientIsAdmitted() {
    send("CONNECT {slow}\r\nPUB a 0\r\n\r\nSUB a 1\r\n");
    session.tick(Session.CONNECT_TIMEOUT_MS);

    assertThat(server.takeOutput()).isEqualTo("-ERR 'Authentication Timeout'\r\n");
    assertThat(server.published).isEmpty();
    assertThat(server.closes).isOne();
  }

  @Test
  void aSubscriptionEndsAtItsLimitAndOmitsHeadersForAClientWithout() {
    send("SUB a 7\r\nUNSUB 7 2\r\n");
    Session.Interest interest = server.interests.getFirst();
    var message = new ClientMessage("a", "b", Bytes.utf8("NATS/1.0\r\n\r\n"), Bytes.utf8("hi"));

    assertThat(Stream.generate(() -> session.deliver(interest, message)).limit(3))
        .containsExactly(true, true, false);
    assertThat(server.takeOutput()).isEqualTo("MSG a 7 b 2\r\nhi\r\n".repeat(2));
    assertThat(server.interests).isEmpty();
  }

  @Test
  void aSilentClientIsPingedAndThenClosedUnlessItIsHeld() {
    send("CONNECT {}\r\n");
    session.tick(0);
    session.tick(Session.PING_MS);
    assertThat(server.takeOutput()).isEqualTo("PING\r\n");

    session.hold();
    session.tick(2 * Session.PING_MS);
    session.release();
    assertThat(server.closes).isZero();

    session.tick(3 * Session.PING_MS);
    session.tick(4 * Session.PING_MS);
    assertThat(server.takeOutput()).isEqualTo("PING\r\n-ERR 'Stale Connection'\r\n");
  }

  @Test
  void anInvalidOrExcessSubscriptionKeepsTheConnection() {
    assertThat(send("SUB a..b 0\r\n"))
        .startsWith("-ERR 'Permissions Violation for Subscription to \"a..b\"");
    IntStream.rangeClosed(1, Session.MAX_SUBSCRIPTIONS)
        .forEach(sid -> send("SUB a " + sid + "\r\n"));

    assertThat(send("SUB a more\r\nPING\r\n")).contains("at most 4096").endsWith("PONG\r\n");
  }

  @Test
  void everyCommandRunsOnceAndInOrderWhateverTheDelays() {
    SeedRunner.each(
        500,
        seed -> {
          var random = new SplittableRandom(seed);
          var script = ProtocolParserPropertyTest.randomScript(random);
          var host = new Server();
          List<Runnable> open = new ArrayList<>();
          host.onCommand =
              () -> {
                if (random.nextBoolean()) {
                  host.session.hold();
                  open.add(host.session::release);
                } else {
                  host.session.beginEffect();
                  open.add(host.session::endEffect);
                }
              };
          ByteBuf bytes = script.bytes();
          while (bytes.isReadable()) {
            host.session.onInput(
                bytes.readSlice(Math.min(bytes.readableBytes(), 1 + random.nextInt(300))));
            host.session.onInputPaused();
            if (!open.isEmpty() && random.nextBoolean()) {
              open.remove(random.nextInt(open.size())).run();
            }
          }
          host.session.onInputEnded();
          while (!open.isEmpty()) {
            open.removeLast().run();
          }

          assertThat(host.published)
              .isEqualTo(
                  script.commands().stream().filter(Command.Publish.class::isInstance).toList());
          assertThat(host.takeOutput())
              .isEqualTo(
                  "PONG\r\n".repeat(Collections.frequency(script.commands(), new Command.Ping())));
          assertThat(host.interests).isEmpty();
          assertThat(host.closes).isOne();
        });
  }
}
