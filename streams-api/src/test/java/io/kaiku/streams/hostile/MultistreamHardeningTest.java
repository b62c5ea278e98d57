package io.kaiku.streams.hostile;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.hostile.bad.HardeningFixture;
import io.kaiku.streams.hostile.bad.HostilePeer;
import io.kaiku.streams.hostile.bad.HostileStream;
import io.kaiku.streams.hostile.bad.KamonCounters;
import io.kaiku.streams.hostile.bad.RawNoiseHandshake;
import io.kaiku.streams.hostile.bad.RawSocket;
import io.kaiku.streams.hostile.bad.RawYamuxFrame;
import io.kaiku.streams.testing.Poll;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.util.Arrays;
import java.util.HexFormat;
import org.assertj.core.api.Assertions;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Isolated;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Cases MS: multistream-select, before and after the connection is secured. */
@Tag("system")
@Isolated("reads the memory use or the incident counters of the process")
class MultistreamHardeningTest {
  private static final int VIOLATION = (int) ErrorCode.PROTOCOL_VIOLATION.value();
  private static final int NEGOTIATION = (int) ErrorCode.PROTOCOL_NEGOTIATION_FAILED.value();

  private static HardeningFixture scene;

  @BeforeAll
  static void start() {
    scene = HardeningFixture.start(HardeningFixture.NO_TIMEOUTS);
  }

  @AfterAll
  static void stop() {
    scene.close();
  }

  /** MS1, MS2: impossible lengths, empty lines, no newline, newlines inside, no UTF-8. */
  @ParameterizedTest
  @ValueSource(
      strings = {
        "ffffffffffffffffffff01",
        "8180808080808080808001",
        "8110",
        "ffffffff7f",
        "00",
        "8000",
        "0461626364",
        "05610a62630a",
        "04fffefd0a",
        "010a",
      })
  void ms1LinesThatCannotBeCloseTheConnection(String hex) throws IOException {
    KamonCounters counted = scene.counting();
    try (RawSocket wire = RawSocket.dial(scene.address())) {
      wire.write(RawSocket.line(RawSocket.MULTISTREAM), HexFormat.of().parseHex(hex));
      wire.readToEnd();
    }
    counted.rose("upgrade.malformed_negotiation");
    scene.during(scene::welcomes);
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "ffffffffffffffffffff01",
        "8110",
        "00",
        "0461626364",
        "05610a62630a",
        "04fffefd0a",
      })
  void ms2LinesThatCannotBeResetTheSubstream(String hex) throws IOException {
    KamonCounters counted = scene.counting();
    try (HostilePeer bad = scene.intruder()) {
      HostileStream stream = bad.substream();
      byte[] line = HexFormat.of().parseHex(hex);
      bad.send(
          RawYamuxFrame.data(
              RawYamuxFrame.SYN,
              stream.id,
              RawNoiseHandshake.join(RawSocket.line(RawSocket.MULTISTREAM), line)));
      assertThat(stream.awaitReset()).isEqualTo(VIOLATION);
      HardeningFixture.pings(bad);
    }
    counted.rose("substream.malformed_negotiation");
  }

  @Test
  void ms2AnotherHeaderClosesTheConnection() throws IOException {
    KamonCounters counted = scene.counting();
    try (RawSocket wire = RawSocket.dial(scene.address())) {
      wire.write(RawSocket.line("/multistream/0.1.0"), RawSocket.line(RawSocket.NOISE));
      wire.readToEnd();
    }
    try (RawSocket wire = RawSocket.dial(scene.address())) {
      wire.write(
          "GET / HTTP/1.1\r\nHost: a.name.of.such.a.length.that.it.fills.the.line.example\r\nAccept: */*\r\n\r\n"
              .getBytes(java.nio.charset.StandardCharsets.UTF_8));
      wire.readToEnd();
    }
    counted.roseBy("upgrade.malformed_negotiation", 2);
  }

  /** MS3 of one connection; of thousands, see ConnectionsHostileTest. */
  @Test
  void ms3WhoDripsIsClosedAtTheDeadline() throws IOException {
    try (HardeningFixture timed =
        HardeningFixture.start(
            HardeningFixture.NO_TIMEOUTS + "kaiku.netty.deadlines.upgrade = 3s")) {
      KamonCounters counted = timed.counting();
      try (RawSocket silent = RawSocket.dial(timed.address());
          RawSocket dripping = RawSocket.dial(timed.address())) {
        timed.during(
            () -> {
              Thread drip =
                  Thread.ofVirtual()
                      .start(
                          () -> {
                            try {
                              for (byte one : RawSocket.line(RawSocket.MULTISTREAM)) {
                                dripping.write(new byte[] {one});
                                Poll.until("a while", new Countdown(20));
                              }
                            } catch (IOException closed) {
                              // As it must be.
                            }
                          });
              silent.readToEnd();
              dripping.readToEnd();
              drip.join();
            });
      }
      counted.roseBy("upgrade.timeout", 2);
      timed.welcomes();
    }
  }

  /** A substream on which nothing is proposed. */
  @Test
  void ms3WhoDripsOnSubstreamsLosesThem() throws IOException {
    try (HardeningFixture timed =
        HardeningFixture.start(
            HardeningFixture.NO_TIMEOUTS + "kaiku.netty.deadlines.negotiation = 2s")) {
      KamonCounters counted = timed.counting();
      try (HostilePeer bad = timed.intruder()) {
        HostileStream[] streams = new HostileStream[100];
        for (int i = 0; i < streams.length; i++) {
          streams[i] = bad.substream();
          bad.send(
              RawYamuxFrame.data(
                  RawYamuxFrame.SYN,
                  streams[i].id,
                  Arrays.copyOf(RawSocket.line(RawSocket.MULTISTREAM), 3)));
        }
        for (HostileStream stream : streams) {
          assertThat(stream.awaitReset()).isEqualTo(NEGOTIATION);
        }
        HardeningFixture.pings(bad);
      }
      counted.roseBy("substream.negotiation_timeout", 100);
    }
  }

  @Test
  void ms4ProposalsOfOneSubstreamAreBounded() throws IOException {
    KamonCounters counted = scene.counting();
    try (HostilePeer bad = scene.intruder()) {
      HostileStream stream = bad.substream();
      ByteArrayOutputStream proposals = new ByteArrayOutputStream();
      proposals.writeBytes(RawSocket.line(RawSocket.MULTISTREAM));
      for (int i = 0; i < 10_000; i++) {
        proposals.writeBytes(RawSocket.line("/unknown/" + i));
      }
      byte[] all = proposals.toByteArray();
      bad.send(RawYamuxFrame.data(RawYamuxFrame.SYN, stream.id, Arrays.copyOf(all, 100)));
      stream.write(Arrays.copyOfRange(all, 100, all.length));
      assertThat(stream.awaitReset()).isEqualTo(NEGOTIATION);
      HardeningFixture.pings(bad);
    }
    counted.rose("substream.too_many_proposals");
    counted.roseBy("substream.unknown_protocol", 32);
    assertThat(counted.since("substream.unknown_protocol")).isLessThan(100);
  }

  /** The same before the handshake, where each proposal is of a security protocol. */
  @Test
  void ms4ProposalsOfOneConnectionAreBounded() throws IOException {
    KamonCounters counted = scene.counting();
    try (RawSocket wire = RawSocket.dial(scene.address())) {
      wire.write(RawSocket.line(RawSocket.MULTISTREAM));
      try {
        for (int i = 0; i < 10_000; i++) {
          wire.write(RawSocket.line("/tls/" + i));
        }
      } catch (IOException closed) {
        // As it must be.
      }
      wire.readToEnd();
    }
    counted.rose("upgrade.too_many_proposals");
  }

  /** `ls` is of the old days; what it costs is bounded as a proposal is. */
  @Test
  void ms4ListsAreBounded() throws IOException {
    try (HostilePeer bad = scene.intruder()) {
      HostileStream stream = bad.substream();
      bad.send(
          RawYamuxFrame.data(RawYamuxFrame.SYN, stream.id, RawSocket.line(RawSocket.MULTISTREAM)));
      byte[] many = new byte[4 * 2_000];
      byte[] ls = RawSocket.line("ls");
      for (int at = 0; at < many.length; at += ls.length) {
        System.arraycopy(ls, 0, many, at, ls.length);
      }
      stream.write(many);
      assertThat(stream.awaitReset()).isEqualTo(NEGOTIATION);
      HardeningFixture.pings(bad);
    }
  }

  /** MS6: one that knows no security protocol gets none of our bytes in clear. */
  @Test
  void ms6NoSecurityIsNoConnection() throws Exception {
    KamonCounters counted = scene.counting();
    try (ServerSocket listening = new ServerSocket(0, 8, InetAddress.getLoopbackAddress())) {
      var dial = scene.victim.connect("/ip4/127.0.0.1/tcp/" + listening.getLocalPort());
      try (RawSocket wire = new RawSocket(listening.accept())) {
        wire.expect(RawSocket.MULTISTREAM);
        wire.expect(RawSocket.NOISE);
        wire.write(RawSocket.line(RawSocket.MULTISTREAM), RawSocket.line("na"));
        byte[] rest = wire.readToEnd();
        // Message 1 of Noise, which rides with the proposal, and nothing after it.
        assertThat(rest.length).isLessThanOrEqualTo(2 + 32);
      }
      listening.accept().close(); // the second attempt, which proposes the other protocols
      Assertions.assertThatThrownBy(() -> Poll.done(dial))
          .cause()
          .isInstanceOf(KaikuException.Unreachable.class);
    }
    counted.rose("upgrade.no_common_protocol");
  }

  /** A peer that takes no proposal keeps its connection. */
  @Test
  void ms6NaToEveryProposalIsAFailure() throws Exception {
    KamonCounters counted = scene.counting();
    try (HostilePeer bad = scene.intruder()) {
      var opened = scene.victim.open(bad.id, "/hostile/a", "/hostile/b");
      Assertions.assertThatThrownBy(() -> Poll.done(opened))
          .cause()
          .isInstanceOf(KaikuException.SubstreamFailed.class);
      HardeningFixture.pings(bad);
    }
    counted.rose("connection.opened.INBOUND");
  }

  /** True after so many looks. */
  private static final class Countdown implements java.util.function.BooleanSupplier {
    private int left;

    Countdown(int looks) {
      left = looks;
    }

    @Override
    public boolean getAsBoolean() {
      return left-- <= 0;
    }
  }
}
