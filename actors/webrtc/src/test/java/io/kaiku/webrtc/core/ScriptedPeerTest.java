package io.kaiku.webrtc.core;

import static io.kaiku.webrtc.core.ScriptedPeer.BINARY;
import static io.kaiku.webrtc.core.ScriptedPeer.DATA;
import static io.kaiku.webrtc.core.ScriptedPeer.DCEP;
import static io.kaiku.webrtc.core.ScriptedPeer.FIRST_TSN;
import static io.kaiku.webrtc.core.ScriptedPeer.FORWARD_TSN;
import static io.kaiku.webrtc.core.ScriptedPeer.OPEN;
import static io.kaiku.webrtc.core.ScriptedPeer.RE_CONFIG;
import static io.kaiku.webrtc.core.ScriptedPeer.SACK;
import static io.kaiku.webrtc.core.ScriptedPeer.WHOLE;
import static io.kaiku.webrtc.core.ScriptedPeer.chunk;
import static io.kaiku.webrtc.core.ScriptedPeer.data;
import static io.kaiku.webrtc.core.ScriptedPeer.frame;
import static io.kaiku.webrtc.core.ScriptedPeer.ints;
import static io.kaiku.webrtc.core.ScriptedPeer.resetRequest;
import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.Varint;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.net.End;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.function.IntFunction;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/** A session against the habits of go-libp2p, and against a hostile peer. */
class ScriptedPeerTest {
  private static final Bytes ONE_BYTE = Bytes.fromHex("01");
  private static final Bytes HELLO = frame("120568656c6c6f");
  private static final Bytes FIN = frame("0800");
  private static final Bytes STOP_SENDING = frame("08011800");
  private static final Bytes FIN_ACK = frame("0803");
  private static final Bytes INCOMPLETE_FRAME =
      Varint.encode(16_384).concat(Bytes.wrap(new byte[16_000]));

  private final ScriptedPeer peer = ScriptedPeer.authenticated();

  @Test
  void framesNeedNotCoincideWithMessages() {
    RecordingStream stream = peer.open(2);

    peer.message(2, HELLO.slice(0, 1));
    peer.message(2, HELLO.slice(1).concat(HELLO, FIN));

    assertThat(stream.hasReceived(Bytes.utf8("hellohello")) && stream.finished).isTrue();
  }

  /** rust-libp2p cannot read that flag. */
  @Test
  void aFinIsAcknowledgedAfterOurOwnUntilThePeerHasShownThatItKnowsTheFlag() {
    RecordingStream first = peer.open(2);
    peer.open(4);
    peer.acknowledge();
    peer.message(2, FIN);
    peer.message(4, FIN);
    assertThat(peer.acknowledge()).isEmpty();

    first.close();
    peer.victim.session.flush(0);
    assertThat(peer.acknowledge()).containsExactly(FIN, FIN_ACK);

    peer.message(2, FIN_ACK);
    assertThat(peer.acknowledge()).containsExactly(FIN_ACK);
  }

  @Test
  void theLengthPrefixOfALongFrameIsAMessageOfItsOwn() {
    RecordingStream stream = peer.open(2);
    peer.acknowledge();

    stream.write(Bytes.wrap(new byte[5_000]));
    peer.victim.session.flush(0);

    assertThat(peer.acknowledge().getFirst()).isEqualTo(Varint.encode(5_003));
  }

  /** This is what {@code Close} sends in go-libp2p. */
  @Test
  void dataBeforeFinAndStopSendingRemainsValid() {
    RecordingStream stream = peer.open(2);
    stream.reading = false;

    peer.message(2, HELLO.concat(FIN, STOP_SENDING));

    assertThat(stream.stopped && stream.dataValid).isTrue();
    assertThat(stream.end.finished()).isFalse();
  }

  @Test
  void theChannelIsClosedOnlyAfterFinAckOrItsTimeout() {
    for (int id : new int[] {2, 4}) {
      peer.open(id).close();
      peer.message(id, FIN);
    }
    peer.acknowledge();
    assertThat(peer.take(RE_CONFIG)).isEmpty();

    peer.message(2, FIN_ACK);
    Bytes first = peer.take(RE_CONFIG).getFirst();
    peer.send(chunk(RE_CONFIG, 0, ints(16 << 16 | 12, first.beInt(8), 1)));
    peer.nowNanos += 11 * SessionPair.SECOND;
    peer.victim.session.flush(peer.nowNanos);

    assertThat(first.slice(20)).isEqualTo(Bytes.fromHex("0002"));
    assertThat(peer.take(RE_CONFIG).getFirst().slice(20)).isEqualTo(Bytes.fromHex("0004"));
  }

  @Test
  void aChannelThatIsClosedWithoutFinIsReset() {
    RecordingStream stream = peer.open(2);

    peer.send(resetRequest(FIRST_TSN, peer.tsn - 1, 2));

    assertThat(stream.end.by()).isEqualTo(End.By.PEER);
    assertThat(stream.dataValid).isFalse();
  }

  @Test
  void resetRequestsMayOvertakeEachOther() {
    RecordingStream first = peer.open(2);
    RecordingStream second = peer.open(4);

    assertPerformed(FIRST_TSN + 1, 4);
    assertPerformed(FIRST_TSN, 2);

    assertThat(List.of(first.end.by(), second.end.by())).containsOnly(End.By.PEER);
  }

  @Test
  void aRepeatedResetRequestDoesNotCloseTheNextChannelWithItsId() {
    peer.open(2);
    peer.acknowledge();
    assertPerformed(FIRST_TSN, 2);
    RecordingStream next = peer.open(2);

    assertPerformed(FIRST_TSN, 2);
    peer.message(2, HELLO);

    assertThat(next.end).isNull();
    assertThat(next.received).isEqualTo(5);
  }

  @Test
  void aResetRequestFitsIntoAPacket() {
    for (int id = 2; id <= 1_600; id += 2) {
      peer.open(id).stream.reset(ErrorCode.GATED);
      peer.acknowledge();
    }
    peer.nowNanos += SessionPair.SECOND;
    peer.victim.session.flush(peer.nowNanos);
    Bytes first = peer.take(RE_CONFIG).getFirst();

    peer.send(chunk(RE_CONFIG, 0, ints(16 << 16 | 12, first.beInt(8), 1)));

    assertThat(peer.take(RE_CONFIG).getLast().size()).isBetween(100, 1_000);
  }

  @Test
  void aMalformedFrameResetsOnlyItsSubstream() {
    List<Bytes> malformed =
        List.of(Varint.encode(16_385), frame("12ff"), frame("0a0100"), FIN.concat(HELLO));
    int id = 0;
    for (Bytes message : malformed) {
      id += 2;
      RecordingStream stream = peer.open(id);

      peer.message(id, message);

      assertThat(stream.end.code()).isEqualTo(ErrorCode.PROTOCOL_VIOLATION);
    }
    assertThat(peer.victim.end).isNull();
  }

  @Test
  void substreamsBeyondTheLimitAndUnreliableOnesAreRefused() {
    peer.send(peer.next(4_000, DCEP, Bytes.fromHex("030101000000000100000000")));
    assertThat(peer.victim.inbound).isEmpty();

    for (int i = 1; i <= 1_001; i++) {
      assertThat(peer.open(2 * i) != null).isEqualTo(i <= 1_000);
    }

    assertThat(peer.victim.incidents)
        .hasSize(2)
        .allMatch(i -> i.startsWith("muxer.refused_substream"));
  }

  @Test
  void substreamsWaitForTheAuthentication() {
    ScriptedPeer early = new ScriptedPeer(1 << 20);
    assertThat(early.open(2)).isNull();
    early.message(2, HELLO);

    early.victim.session.onAuthenticated();

    assertThat(early.victim.inbound.remove().received).isEqualTo(5);
  }

  @Test
  void aFloodBeforeTheAuthenticationClosesTheConnection() {
    ScriptedPeer early = new ScriptedPeer(1 << 20);

    IntStream.rangeClosed(1, 33).forEach(i -> early.open(2 * i));

    assertViolation(early, "before the authentication");
  }

  @Test
  void largeMessagesBeforeTheAuthenticationCloseTheConnection() {
    ScriptedPeer early = new ScriptedPeer(1 << 20);

    IntStream.range(0, 5).forEach(i -> early.message(2, Bytes.wrap(new byte[16_000])));

    assertViolation(early, "before the authentication");
  }

  @Test
  void violationsCloseTheConnection() {
    Bytes heartbeat = chunk(4, 0, ints(1 << 16 | 8, 0));
    assertViolation("not negotiated", chunk(FORWARD_TSN, 0, ints(FIRST_TSN + 5)));
    assertViolation("unordered", data(FIRST_TSN, 2, 0, WHOLE | 4, DCEP, OPEN));
    assertViolation("empty", data(FIRST_TSN, 2, 0, WHOLE, DCEP, Bytes.EMPTY));
    assertViolation("wrong length", ints(4 << 24 | 200));
    assertViolation("control chunks", Collections.nCopies(9, heartbeat).toArray(Bytes[]::new));
    assertViolation("not the remote peer's", data(FIRST_TSN, 1, 0, WHOLE, DCEP, OPEN));
    assertViolation("is in use", data(FIRST_TSN, 0, 0, WHOLE, DCEP, OPEN));
    assertViolation("OPEN has", data(FIRST_TSN, 2, 0, WHOLE, DCEP, OPEN.concat(ONE_BYTE)));
    assertViolation("several", resetRequest(1, 0, 2), resetRequest(2, 0, 4));
    assertViolation(
        "all SCTP streams", chunk(RE_CONFIG, 0, ints(13 << 16 | 16, 1, 0, FIRST_TSN - 1)));
    assertViolation(
        "exceeds the limit", data(FIRST_TSN, 2, 0, WHOLE, BINARY, Bytes.wrap(new byte[16_385])));
  }

  @Test
  void aForgedCookieCannotRestartTheAssociation() {
    byte[] forged = peer.cookie.toArray();
    forged[8] ^= 1; // the dialer's verification tag

    peer.send(chunk(10, 0, Bytes.wrap(forged)));

    assertViolation(peer, "restarted");
  }

  /** Each chunk takes far more heap than the one byte that the library counts for it. */
  @Test
  void chunksThatNeverCompleteAreLimitedInNumber() {
    flood(peer, 40_000, i -> data(FIRST_TSN + i, 2, 1, 2, BINARY, ONE_BYTE));

    int accepted = peer.take(SACK).getLast().beInt(4) - FIRST_TSN + 1;
    assertThat(accepted).isBetween(16_000, SctpGuard.MAX_MESSAGE + SctpGuard.MAX_CHUNKS_AHEAD);
    assertThat(peer.victim.memory.used()).isGreaterThan(200L * accepted);
  }

  @Test
  void chunksThatExhaustTheMemoryBudgetCloseTheConnection() {
    ScriptedPeer hostile = new ScriptedPeer(1 << 20);

    flood(hostile, 10_000, i -> data(FIRST_TSN + i, 2, 1, 2, BINARY, ONE_BYTE));

    assertThat(hostile.victim.end.code()).isEqualTo(ErrorCode.RESOURCE_LIMIT_EXCEEDED);
    assertThat(hostile.victim.memory.used()).isZero();
  }

  /** Finished substreams do not count against the window, so only the budget limits them. */
  @Test
  void unreadDataThatExhaustsTheMemoryBudgetResetsItsSubstream() {
    ScriptedPeer hostile = new ScriptedPeer(1 << 20);
    hostile.victim.session.onAuthenticated();
    Bytes frame = Varint.delimited(Bytes.fromHex("12904e").concat(Bytes.wrap(new byte[10_000])));
    RecordingStream stream;
    int id = 0;

    do {
      id += 2;
      stream = hostile.open(id);
      stream.reading = false;
      hostile.message(id, frame.concat(FIN));
    } while (stream.end == null);

    assertThat(stream.end.code()).isEqualTo(ErrorCode.RESOURCE_LIMIT_EXCEEDED);
    assertThat(id / 2).isBetween(40, 60);
    assertThat(hostile.victim.end).isNull();
  }

  @Test
  void incompleteFramesThatExhaustTheMemoryBudgetResetTheirSubstreams() {
    ScriptedPeer hostile = new ScriptedPeer(1 << 20);
    hostile.victim.session.onAuthenticated();
    List<RecordingStream> streams = new ArrayList<>();

    for (int id = 2; id <= 200; id += 2) {
      streams.add(hostile.open(id));
      hostile.message(id, INCOMPLETE_FRAME);
    }

    assertThat(streams.stream().filter(stream -> stream.end == null)).hasSizeBetween(16, 64);
    assertThat(streams.getLast().end.code()).isEqualTo(ErrorCode.RESOURCE_LIMIT_EXCEEDED);
    assertThat(hostile.victim.end).isNull();
  }

  /** The channels remain, because their RESET frames are never acknowledged. */
  @Test
  void incompleteFramesAreReleasedWhenTheirSubstreamsAreReset() {
    for (int id = 2; id <= 100; id += 2) {
      RecordingStream stream = peer.open(id);
      peer.message(id, INCOMPLETE_FRAME);
      stream.stream.reset(ErrorCode.GATED);
    }

    assertThat(peer.victim.memory.used()).isLessThan(10L * INCOMPLETE_FRAME.size());
  }

  @Test
  void streamsThatAreNeverResetAreLimitedInNumber() {
    flood(peer, 8_200, i -> data(FIRST_TSN + i, 1 + i, 0, WHOLE, BINARY, ONE_BYTE));

    assertViolation(peer, "more than 8192 SCTP streams");
  }

  @Test
  void aSenderThatIgnoresTheWindowIsIgnored() {
    RecordingStream stream = peer.open(2);
    stream.reading = false;
    Bytes frame = Varint.delimited(Bytes.fromHex("12e807").concat(Bytes.wrap(new byte[1_000])));

    IntStream.range(0, 4_000).forEach(i -> peer.message(2, frame));

    int limit = DataChannelSession.FREE_UNREAD_BYTES + SctpGuard.MAX_BACKLOG;
    assertThat(stream.unread).isBetween(limit, limit + 1_000);
    assertThat(peer.take(SACK).getLast().beInt(8)).as("the window").isZero();
    stream.read(stream.unread);
    peer.victim.session.flush(0);
    assertThat(peer.take(SACK).getLast().beInt(8)).isEqualTo(SctpGuard.WINDOW);
  }

  /** The library keeps a chunk until it is acknowledged cumulatively. */
  @Test
  void selectiveAcknowledgementsDoNotMakeTheSenderBufferMore() {
    RecordingStream stream = peer.open(2);
    int first = peer.take(DATA).getFirst().beInt(4);
    stream.write(Bytes.wrap(new byte[8 << 20]));
    int highest = first;

    for (int i = 0; i < 1_000; i++) {
      Bytes gap = highest == first ? ints(0) : ints(1 << 16, 2 << 16 | (highest - first + 1));
      peer.send(chunk(SACK, 0, ints(first - 1, Integer.MAX_VALUE).concat(gap)));
      for (Bytes chunk : peer.take(DATA)) {
        highest = first + Math.max(highest - first, chunk.beInt(4) - first);
      }
    }

    assertThat(highest - first).isBetween(800, 1_100);
  }

  private void assertPerformed(int number, int stream) {
    peer.send(resetRequest(number, peer.tsn - 1, stream));
    assertThat(peer.take(RE_CONFIG).getFirst().slice(4)).isEqualTo(ints(16 << 16 | 12, number, 1));
  }

  private static void flood(ScriptedPeer peer, int count, IntFunction<Bytes> chunk) {
    for (int i = 0; i < count; i += 50) {
      peer.send(IntStream.range(i, i + 50).mapToObj(chunk).toArray(Bytes[]::new));
    }
  }

  private static void assertViolation(String detail, Bytes... chunks) {
    ScriptedPeer hostile = ScriptedPeer.authenticated();
    hostile.send(chunks);
    assertViolation(hostile, detail);
  }

  private static void assertViolation(ScriptedPeer hostile, String detail) {
    assertThat(hostile.victim.incidents)
        .singleElement()
        .asString()
        .startsWith("connection.muxer_violation")
        .contains(detail);
    assertThat(hostile.victim.closed).isTrue();
    assertThat(hostile.victim.memory.used()).isZero();
  }
}
