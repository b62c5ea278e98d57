package io.kaiku.streams.hostile;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.harness.Wait;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.hostile.harness.HardeningFixture;
import io.kaiku.streams.hostile.harness.HostilePeer;
import io.kaiku.streams.hostile.harness.HostileStream;
import io.kaiku.streams.hostile.harness.KamonCounters;
import io.kaiku.streams.hostile.harness.RawNoiseHandshake;
import io.kaiku.streams.hostile.harness.RawSocket;
import io.kaiku.streams.hostile.harness.RawYamuxFrame;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.util.Arrays;
import java.util.HexFormat;
import org.assertj.core.api.Assertions;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Isolated;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Multistream-select against a hostile peer, before and after the connection is secured. */
@Tag("system")
@Isolated("reads the memory use or the incident counters of the process")
class MultistreamHardeningTest {
  private static final int NEGOTIATION = (int) ErrorCode.PROTOCOL_NEGOTIATION_FAILED.value();

  @AutoClose private static HardeningFixture fixture;

  @BeforeAll
  static void start() {
    fixture = HardeningFixture.start(HardeningFixture.NO_TIMEOUTS + "kaiku.netty.prefer-tls = off");
  }

  /**
   * The lines have an impossible length, are empty, lack or contain a newline, or are not UTF-8.
   */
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
  void malformedLineClosesTheConnection(String hex) throws IOException {
    KamonCounters counters = fixture.newCounters();
    try (RawSocket wire = RawSocket.dial(fixture.address())) {
      wire.write(RawSocket.line(RawSocket.MULTISTREAM), HexFormat.of().parseHex(hex));
      wire.readToEnd();
    }
    counters.awaitIncrement("upgrade.malformed_negotiation");
    fixture.during(fixture::assertAcceptsNewPeer);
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
  void malformedLineResetsTheSubstream(String hex) throws IOException {
    KamonCounters counters = fixture.newCounters();
    try (HostilePeer attacker = fixture.connectAttacker()) {
      HostileStream stream = attacker.substream();
      byte[] line = HexFormat.of().parseHex(hex);
      attacker.send(
          RawYamuxFrame.data(
              RawYamuxFrame.SYN,
              stream.id,
              RawNoiseHandshake.join(RawSocket.line(RawSocket.MULTISTREAM), line)));
      assertThat(stream.awaitReset()).isEqualTo(NEGOTIATION);
      HardeningFixture.assertPingWorks(attacker);
    }
    counters.awaitIncrement("substream.malformed_negotiation");
  }

  @Test
  void wrongHeaderClosesTheConnection() throws IOException {
    KamonCounters counters = fixture.newCounters();
    try (RawSocket wire = RawSocket.dial(fixture.address())) {
      wire.write(RawSocket.line("/multistream/0.1.0"), RawSocket.line(RawSocket.NOISE));
      wire.readToEnd();
    }
    try (RawSocket wire = RawSocket.dial(fixture.address())) {
      wire.write(
          "GET / HTTP/1.1\r\nHost: a.name.of.such.a.length.that.it.fills.the.line.example\r\nAccept: */*\r\n\r\n"
              .getBytes(java.nio.charset.StandardCharsets.UTF_8));
      wire.readToEnd();
    }
    counters.awaitIncrements("upgrade.malformed_negotiation", 2);
  }

  /** Tests single connections. {@link ConnectionHardeningTest} tests a thousand. */
  @Test
  void slowConnectionNegotiationTimesOut() throws IOException {
    try (HardeningFixture shortTimeout =
        HardeningFixture.start(
            HardeningFixture.NO_TIMEOUTS + "kaiku.netty.timeouts.upgrade = 3s")) {
      KamonCounters counters = shortTimeout.newCounters();
      try (RawSocket silent = RawSocket.dial(shortTimeout.address());
          RawSocket dripping = RawSocket.dial(shortTimeout.address())) {
        shortTimeout.during(
            () -> {
              Thread drip =
                  Thread.ofVirtual()
                      .start(
                          () -> {
                            try {
                              for (byte one : RawSocket.line(RawSocket.MULTISTREAM)) {
                                dripping.write(new byte[] {one});
                                Wait.until("a short pause has passed", new Countdown(20));
                              }
                            } catch (IOException closed) {
                              // Expected: the victim has closed the connection.
                            }
                          });
              silent.readToEnd();
              dripping.readToEnd();
              drip.join();
            });
      }
      counters.awaitIncrements("upgrade.timeout", 2);
      shortTimeout.assertAcceptsNewPeer();
    }
  }

  /** The attacker opens substreams and never completes a proposal. */
  @Test
  void slowSubstreamNegotiationTimesOut() throws IOException {
    try (HardeningFixture shortTimeout =
        HardeningFixture.start(
            HardeningFixture.NO_TIMEOUTS + "kaiku.netty.timeouts.negotiation = 2s")) {
      KamonCounters counters = shortTimeout.newCounters();
      try (HostilePeer attacker = shortTimeout.connectAttacker()) {
        HostileStream[] streams = new HostileStream[100];
        for (int i = 0; i < streams.length; i++) {
          streams[i] = attacker.substream();
          attacker.send(
              RawYamuxFrame.data(
                  RawYamuxFrame.SYN,
                  streams[i].id,
                  Arrays.copyOf(RawSocket.line(RawSocket.MULTISTREAM), 3)));
        }
        for (HostileStream stream : streams) {
          assertThat(stream.awaitReset()).isEqualTo(NEGOTIATION);
        }
        HardeningFixture.assertPingWorks(attacker);
      }
      counters.awaitIncrements("substream.negotiation_timeout", 100);
    }
  }

  @Test
  void proposalsOnASubstreamAreBounded() throws IOException {
    KamonCounters counters = fixture.newCounters();
    try (HostilePeer attacker = fixture.connectAttacker()) {
      HostileStream stream = attacker.substream();
      ByteArrayOutputStream proposals = new ByteArrayOutputStream();
      proposals.writeBytes(RawSocket.line(RawSocket.MULTISTREAM));
      for (int i = 0; i < 10_000; i++) {
        proposals.writeBytes(RawSocket.line("/unknown/" + i));
      }
      byte[] all = proposals.toByteArray();
      attacker.send(RawYamuxFrame.data(RawYamuxFrame.SYN, stream.id, Arrays.copyOf(all, 100)));
      stream.write(Arrays.copyOfRange(all, 100, all.length));
      assertThat(stream.awaitReset()).isEqualTo(NEGOTIATION);
      HardeningFixture.assertPingWorks(attacker);
    }
    counters.awaitIncrement("substream.too_many_proposals");
    counters.awaitIncrements("substream.unknown_protocol", 32);
    assertThat(counters.since("substream.unknown_protocol")).isLessThan(100);
  }

  /** Before the handshake, each proposal names a security protocol. */
  @Test
  void proposalsOnAConnectionAreBounded() throws IOException {
    KamonCounters counters = fixture.newCounters();
    try (RawSocket wire = RawSocket.dial(fixture.address())) {
      wire.write(RawSocket.line(RawSocket.MULTISTREAM));
      try {
        for (int i = 0; i < 10_000; i++) {
          wire.write(RawSocket.line("/tls/" + i));
        }
      } catch (IOException closed) {
        // Expected: the victim has closed the connection.
      }
      wire.readToEnd();
    }
    counters.awaitIncrement("upgrade.too_many_proposals");
  }

  /** The obsolete {@code ls} request counts as a proposal. */
  @Test
  void lsRequestsAreBounded() throws IOException {
    try (HostilePeer attacker = fixture.connectAttacker()) {
      HostileStream stream = attacker.substream();
      attacker.send(
          RawYamuxFrame.data(RawYamuxFrame.SYN, stream.id, RawSocket.line(RawSocket.MULTISTREAM)));
      byte[] many = new byte[4 * 2_000];
      byte[] ls = RawSocket.line("ls");
      for (int at = 0; at < many.length; at += ls.length) {
        System.arraycopy(ls, 0, many, at, ls.length);
      }
      stream.write(many);
      assertThat(stream.awaitReset()).isEqualTo(NEGOTIATION);
      HardeningFixture.assertPingWorks(attacker);
    }
  }

  /** A peer that supports no security protocol receives no application data in clear. */
  @Test
  void dialFailsWithoutACommonSecurityProtocol() throws Exception {
    KamonCounters counters = fixture.newCounters();
    try (ServerSocket listening = new ServerSocket(0, 8, InetAddress.getLoopbackAddress())) {
      var dial = fixture.victim.connect("/ip4/127.0.0.1/tcp/" + listening.getLocalPort());
      try (RawSocket wire = new RawSocket(listening.accept())) {
        wire.expect(RawSocket.MULTISTREAM);
        wire.expect(RawSocket.NOISE);
        wire.write(RawSocket.line(RawSocket.MULTISTREAM), RawSocket.line("na"));
        byte[] rest = wire.readToEnd();
        // Only the first Noise message, which is sent together with the proposal.
        assertThat(rest.length).isLessThanOrEqualTo(2 + 32);
      }
      listening.accept().close(); // The second attempt proposes the other protocols.
      Assertions.assertThatThrownBy(() -> Wait.value(dial))
          .cause()
          .isInstanceOf(KaikuException.Unreachable.class);
    }
    counters.awaitIncrement("upgrade.no_common_protocol");
  }

  /** The connection stays open. */
  @Test
  void openFailsIfEveryProposalIsRejected() throws Exception {
    KamonCounters counters = fixture.newCounters();
    try (HostilePeer attacker = fixture.connectAttacker()) {
      var opened = fixture.victim.open(attacker.id, "/hostile/a", "/hostile/b");
      Assertions.assertThatThrownBy(() -> Wait.value(opened))
          .cause()
          .isInstanceOf(KaikuException.SubstreamFailed.class);
      HardeningFixture.assertPingWorks(attacker);
    }
    counters.awaitIncrement("connection.opened.INBOUND");
  }

  /** A condition that becomes true after a number of polls. */
  private static final class Countdown implements java.util.function.BooleanSupplier {
    private int left;

    Countdown(int polls) {
      left = polls;
    }

    @Override
    public boolean getAsBoolean() {
      return left-- <= 0;
    }
  }
}
