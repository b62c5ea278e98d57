package io.kaiku.webtransport;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.error.ErrorCode;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufUtil;
import io.netty.buffer.Unpooled;
import io.netty.channel.embedded.EmbeddedChannel;
import io.netty.channel.socket.ChannelInputShutdownEvent;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.SplittableRandom;
import org.junit.jupiter.api.Test;

/** Checks the parsers of stream headers, capsules and error codes, with input split at random. */
class ParsersFuzzTest {
  private static final int CASES = 3_000;

  @Test
  void varintsOfTheSpecification() {
    QuicVarint varint = new QuicVarint();
    ByteBuf in =
        Unpooled.wrappedBuffer(Bytes.fromHex("c2197c5eff14e88c9d7f3e7d7bbd254025").toArray());

    for (long expected : new long[] {151_288_809_941_952_652L, 494_878_333, 15_293, 37, 37}) {
      assertThat(varint.read(in)).isEqualTo(expected);
    }
    assertThat(varint.read(in)).isEqualTo(QuicVarint.INCOMPLETE);
  }

  @Test
  void errorCodesAvoidTheReservedOnesAndReturnUnchanged() {
    assertThat(Http3Profile.encodeReset(new ErrorCode(0))).isEqualTo(0x52e4a40fa8dbL);
    assertThat(Http3Profile.encodeReset(new ErrorCode(0xffffffffL))).isEqualTo(0x52e5ac983162L);
    assertThat(Http3Profile.decodeReset(0x10c)).isEqualTo(ErrorCode.NO_ERROR);
    SplittableRandom random = new SplittableRandom(1);
    for (int i = 0; i < CASES; i++) {
      ErrorCode code = new ErrorCode(i < 100 ? i : random.nextLong(1L << 32));
      long encoded = Http3Profile.encodeReset(code);

      assertThat((encoded - 0x21) % 0x1f).isNotZero();
      assertThat(Http3Profile.decodeReset(encoded)).isEqualTo(code);
    }
  }

  @Test
  void aCloseIsFoundAfterAnyUnknownCapsules() {
    for (int seed = 0; seed < CASES; seed++) {
      SplittableRandom random = new SplittableRandom(seed);
      ByteBuf stream = Unpooled.buffer();
      for (int i = random.nextInt(4); i > 0; i--) {
        byte[] value = randomBytes(random, 80);
        writeVarint(stream, 0x2844 + random.nextLong(1L << random.nextInt(1, 61)), random);
        writeVarint(stream, value.length, random);
        stream.writeBytes(value);
      }
      ErrorCode code = new ErrorCode(random.nextLong(1L << 32));
      stream.writeBytes(Capsules.close(code));

      assertThat(readCapsules(split(ByteBufUtil.getBytes(stream), random)))
          .as("seed %d", seed)
          .isEqualTo(code.toString());
    }
  }

  @Test
  void theOutcomeOfRandomCapsulesDoesNotDependOnTheSplit() {
    int malformed = 0;
    for (int seed = 0; seed < CASES; seed++) {
      SplittableRandom random = new SplittableRandom(seed);
      byte[] input =
          Bytes.fromHex(seed % 2 == 0 ? "6843" : "")
              .concat(Bytes.wrap(randomBytes(random, 40)))
              .toArray();
      String outcome = readCapsules(List.of(Unpooled.wrappedBuffer(input)));

      assertThat(readCapsules(split(input, random))).as("seed %d", seed).isEqualTo(outcome);
      malformed += outcome.equals("malformed") ? 1 : 0;
    }
    assertThat(malformed).isPositive();
  }

  @Test
  void exactlyTheBytesAfterAValidHeaderPass() {
    for (int seed = 0; seed < CASES; seed++) {
      SplittableRandom random = new SplittableRandom(seed);
      long signal = random.nextInt(4) == 0 ? random.nextLong(0x100) : 0x41;
      long session = random.nextInt(4) == 0 ? random.nextLong(8) : 0;
      byte[] data = randomBytes(random, 20);
      ByteBuf stream = Unpooled.buffer();
      writeVarint(stream, signal, random);
      writeVarint(stream, session, random);
      stream.writeBytes(data);

      EmbeddedChannel channel = new EmbeddedChannel(new StreamHeaderDecoder());
      split(ByteBufUtil.getBytes(stream), random).forEach(channel.pipeline()::fireChannelRead);

      ByteBuf passed = Unpooled.buffer();
      channel.inboundMessages().forEach(part -> passed.writeBytes((ByteBuf) part));
      if (signal == 0x41 && session == 0) {
        channel.checkException();
        assertThat(ByteBufUtil.getBytes(passed)).as("seed %d", seed).isEqualTo(data);
      } else {
        assertThatThrownBy(channel::checkException)
            .as("seed %d", seed)
            .isInstanceOf(IOException.class);
        assertThat(passed.readableBytes()).isZero();
      }
    }
  }

  @Test
  void aStreamMustNotEndWithinItsHeader() {
    EmbeddedChannel channel = new EmbeddedChannel(new StreamHeaderDecoder());
    channel.writeInbound(Unpooled.wrappedBuffer(new byte[] {0x40, 0x41}));

    channel.pipeline().fireUserEventTriggered(ChannelInputShutdownEvent.INSTANCE);

    assertThatThrownBy(channel::checkException).hasMessageContaining("within its header");
  }

  private static String readCapsules(List<ByteBuf> parts) {
    Capsules capsules = new Capsules();
    try {
      for (ByteBuf part : parts) {
        ErrorCode code = capsules.read(part);
        if (code != null) {
          return code.toString();
        }
      }
      return "open";
    } catch (MalformedException e) {
      return "malformed";
    }
  }

  /** Writes an integer in any length that can hold it. */
  private static void writeVarint(ByteBuf out, long value, SplittableRandom random) {
    int prefix = random.nextInt(4);
    while ((value >>> ((8 << prefix) - 2)) != 0) {
      prefix++;
    }
    long encoded = value | ((long) prefix << ((8 << prefix) - 2));
    for (int i = (1 << prefix) - 1; i >= 0; i--) {
      out.writeByte((int) (encoded >>> (8 * i)));
    }
  }

  private static byte[] randomBytes(SplittableRandom random, int maxSize) {
    byte[] bytes = new byte[random.nextInt(maxSize + 1)];
    random.nextBytes(bytes);
    return bytes;
  }

  private static List<ByteBuf> split(byte[] bytes, SplittableRandom random) {
    List<ByteBuf> parts = new ArrayList<>();
    int at = 0;
    while (at < bytes.length) {
      int size = Math.min(bytes.length - at, 1 + random.nextInt(6));
      parts.add(Unpooled.wrappedBuffer(bytes, at, size));
      at += size;
    }
    return parts;
  }
}
