package io.kaiku.nats.core;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowable;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.simkit.SeedRunner;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import java.util.ArrayList;
import java.util.List;
import java.util.SplittableRandom;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

class ProtocolParserPropertyTest {
  /** The bytes of some commands, and what they mean. */
  record Script(ByteBuf bytes, List<Command> commands) {
    void add(String text, Command meaning) {
      bytes.writeCharSequence(text, UTF_8);
      commands.add(meaning);
    }
  }

  static Script randomScript(SplittableRandom random) {
    var script = new Script(Unpooled.buffer(), new ArrayList<>());
    script.add("CONNECT {}\r\n", new Command.Connect(" {}"));
    for (int i = random.nextInt(40); i > 0; i--) {
      String subject = "orders.é" + random.nextInt(3);
      String sid = Integer.toString(random.nextInt(4));
      String extra = random.nextBoolean() ? "" : "extra";
      String body = "x\r\nPING\r\n".repeat(random.nextInt(50));
      String headers = "NATS/1.0\r\nA: b\r\n\r\n";
      String gap = random.nextBoolean() ? " " : " \t ";
      String start = gap + subject + gap + extra + gap;
      switch (random.nextInt(6)) {
        case 0 ->
            script.add(
                "pub" + start + body.length() + "\r\n" + body + "\r\n",
                new Command.Publish(subject, extra, Bytes.EMPTY, Bytes.utf8(body)));
        case 1 ->
            script.add(
                "HPUB"
                    + start
                    + headers.length()
                    + gap
                    + (headers + body).length()
                    + "\r\n"
                    + headers
                    + body
                    + "\r\n",
                new Command.Publish(subject, extra, Bytes.utf8(headers), Bytes.utf8(body)));
        case 2 ->
            script.add("SUB" + start + sid + "\n", new Command.Subscribe(subject, extra, sid));
        case 3 -> script.add("UNSUB " + sid + " 2\r\n", new Command.Unsubscribe(sid, 2));
        case 4 -> script.add("\r\nPing\r\n", new Command.Ping());
        default -> script.add("PONG\r\n", new Command.Pong());
      }
    }
    return script;
  }

  private static List<Command> parseInPieces(ByteBuf bytes, SplittableRandom random)
      throws MalformedException {
    var parser = new ProtocolParser();
    List<Command> parsed = new ArrayList<>();
    while (bytes.isReadable()) {
      parser.feed(bytes.readSlice(Math.min(bytes.readableBytes(), 1 + random.nextInt(200))));
      for (Command next = parser.next(); next != null; next = parser.next()) {
        parsed.add(next);
      }
      parser.trim();
    }
    return parsed;
  }

  private static String errorOf(String text) {
    return catchThrowable(
            () -> parseInPieces(Unpooled.copiedBuffer(text, UTF_8), new SplittableRandom(1)))
        .getMessage();
  }

  @Test
  void theCommandsDoNotDependOnHowTheInputIsCut() {
    SeedRunner.each(
        300,
        seed -> {
          var random = new SplittableRandom(seed);
          Script script = randomScript(random);
          List<Command> parsed = new ArrayList<>();

          assertThat(catchThrowable(() -> parsed.addAll(parseInPieces(script.bytes, random))))
              .isNull();
          assertThat(parsed).isEqualTo(script.commands);
        });
  }

  @Test
  void damagedInputIsParsedOrRefused() {
    var refused = new AtomicInteger();
    SeedRunner.each(
        2_000,
        seed -> {
          var random = new SplittableRandom(seed);
          ByteBuf bytes = randomScript(random).bytes;
          random
              .ints(1 + random.nextInt(5), 0, bytes.readableBytes())
              .forEach(
                  at ->
                      bytes.setByte(
                          at,
                          random.nextBoolean()
                              ? random.nextInt()
                              : "\r\n 9-".charAt(random.nextInt(5))));

          Throwable failure = catchThrowable(() -> parseInPieces(bytes, random));

          if (failure != null) {
            assertThat(failure).isInstanceOf(MalformedException.class);
            refused.incrementAndGet();
          }
        });
    assertThat(refused).hasPositiveValue();
  }

  @Test
  void damagedHeadersAreParsedOrRefused() {
    SeedRunner.each(
        1_000,
        seed -> {
          var random = new SplittableRandom(seed);
          byte[] bytes = "NATS/1.0 404 None\r\nName: value\r\nName: other\r\n\r\n".getBytes(UTF_8);
          random
              .ints(random.nextInt(3), 0, bytes.length)
              .forEach(at -> bytes[at] = (byte) random.nextInt());

          Throwable failure =
              catchThrowable(
                  () -> {
                    HeaderBlock block = HeaderBlock.parse(Bytes.wrap(bytes));
                    assertThat(HeaderBlock.parse(block.encode())).isEqualTo(block);
                  });

          assertThat(failure == null || failure instanceof MalformedException)
              .as("%s", failure)
              .isTrue();
        });
  }

  @Test
  void limitsAreEnforcedBeforeTheDataArrives() throws MalformedException {
    assertThat(errorOf("PUB a 1028097\r\n")).isEqualTo("Maximum Payload Violation");
    assertThat(errorOf("SUB " + "a".repeat(5_000))).isEqualTo("Maximum Control Line Exceeded");
    assertThat(errorOf("GET / HTTP/1.1\r\n")).isEqualTo("Unknown Protocol Operation");
    for (String text :
        List.of(
            "PUB a -1\r\n",
            "PUB a 99999999999999999999\r\n",
            "HPUB a 3 2\r\n",
            "PUB a 1\r\nxy\r\n",
            "SUB a\r\n")) {
      assertThat(errorOf(text)).as(text).isEqualTo("Parser Error");
    }

    var parser = new ProtocolParser();
    parser.feed(Unpooled.copiedBuffer("PUB a 1000000\r\n", UTF_8));
    assertThat(parser.next()).isNull();
    assertThat(parser.capacity()).isLessThan(100);
  }
}
