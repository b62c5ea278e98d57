package io.kaiku.wire.multistream;

import static io.kaiku.wire.multistream.NegotiationDriver.HEADER;
import static io.kaiku.wire.multistream.NegotiationDriver.NA;
import static io.kaiku.wire.multistream.NegotiationDriver.line;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;
import static org.assertj.core.api.Assertions.catchThrowableOfType;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.wire.WireException;
import io.kaiku.wire.WireException.Fault;
import io.kaiku.wire.multistream.MultistreamNegotiation.Selected;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class MultistreamTest {
  private static final String ECHO = "/echo/1.0.0";
  private static final String PING = "/ipfs/ping/1.0.0";
  private static final Bytes DATA = Bytes.utf8("data of the protocol\n\u0000");

  @Test
  void lineIsVarintLengthTextAndNewline() {
    assertThat(MultistreamNegotiation.encode("na"))
        .isEqualTo(Bytes.fromHex("036e610a")); // from the specification
    assertThat(MultistreamNegotiation.encode("x".repeat(199))).isEqualTo(line("x".repeat(199)));
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 2, 5, 19, 20, 21, 1000})
  void responderEchoesASupportedProtocolAndReturnsTrailingBytes(int chunkSize)
      throws WireException {
    NegotiationDriver responder = new NegotiationDriver(new MultistreamResponder(ECHO::equals));

    Selected selected = responder.receive(Bytes.join(HEADER, line(ECHO), DATA), chunkSize);

    assertThat(selected).isEqualTo(new Selected(ECHO, DATA));
    assertThat(responder.takeSent()).isEqualTo(HEADER.concat(line(ECHO)));
  }

  @Test
  void responderRepliesToAHeaderWithoutAProposal() throws WireException {
    NegotiationDriver responder = new NegotiationDriver(new MultistreamResponder(ECHO::equals));
    assertThat(responder.takeSent()).isEqualTo(Bytes.EMPTY);
    assertThat(responder.receive(HEADER)).isNull();
    assertThat(responder.takeSent()).isEqualTo(HEADER);
    assertThat(responder.receive(line(ECHO))).isEqualTo(new Selected(ECHO, Bytes.EMPTY));
  }

  @Test
  void responderRejectsProposalsUntilOneIsSupported() throws WireException {
    NegotiationDriver responder = new NegotiationDriver(new MultistreamResponder(ECHO::equals));
    assertThat(responder.receive(Bytes.join(HEADER, line("/x"), line("na"), line(PING)))).isNull();
    assertThat(responder.takeSent()).isEqualTo(Bytes.join(HEADER, NA, NA, NA));
    assertThat(responder.receive(line(ECHO))).isNotNull();
  }

  @Test
  void simultaneousOpenIsNotAvailable() throws WireException {
    NegotiationDriver responder = new NegotiationDriver(new MultistreamResponder(ECHO::equals));
    responder.receive(Bytes.join(HEADER, line("/libp2p/simultaneous-connect"), line(ECHO)));
    assertThat(responder.takeSent()).isEqualTo(Bytes.join(HEADER, NA, line(ECHO)));
  }

  @Test
  void supportedProtocolsAreCheckedForEachProposal() throws WireException {
    StringBuilder supported = new StringBuilder();
    NegotiationDriver responder =
        new NegotiationDriver(new MultistreamResponder(p -> p.contentEquals(supported)));
    assertThat(responder.receive(HEADER.concat(line(ECHO)))).isNull();
    supported.append(ECHO);
    assertThat(responder.receive(line(ECHO))).isNotNull();
  }

  @Test
  void onlyTheFirstLsReceivesAnEmptyList() throws WireException {
    NegotiationDriver responder = new NegotiationDriver(new MultistreamResponder(ECHO::equals));
    responder.receive(Bytes.join(HEADER, line("ls"), line("ls")));

    assertThat(responder.takeSent()).isEqualTo(Bytes.join(HEADER, Bytes.fromHex("010a"), NA));
  }

  @Test
  void initiatorSendsOneProposalInitiallyAndOnePerRejection() throws WireException {
    NegotiationDriver initiator =
        new NegotiationDriver(new MultistreamInitiator(List.of("/a", "/b", "/c")));
    assertThat(initiator.takeSent()).isEqualTo(HEADER.concat(line("/a")));
    assertThat(initiator.receive(HEADER)).isNull();
    assertThat(initiator.takeSent()).isEqualTo(Bytes.EMPTY);
    assertThat(initiator.receive(NA)).isNull();
    assertThat(initiator.takeSent()).isEqualTo(line("/b"));
    assertThat(initiator.receive(line("/b").concat(DATA))).isEqualTo(new Selected("/b", DATA));
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 2, 5, 19, 20, 21, 1000})
  void initiatorReturnsTrailingBytes(int chunkSize) throws WireException {
    NegotiationDriver initiator = new NegotiationDriver(new MultistreamInitiator(List.of(ECHO)));
    assertThat(initiator.receive(Bytes.join(HEADER, line(ECHO), DATA), chunkSize))
        .isEqualTo(new Selected(ECHO, DATA));
  }

  /** Lazy negotiation, for a protocol that the remote peer is known to support. */
  @Test
  void dataMayFollowTheProposalAtOnce() throws WireException {
    NegotiationDriver initiator = new NegotiationDriver(new MultistreamInitiator(List.of(ECHO)));
    NegotiationDriver responder = new NegotiationDriver(new MultistreamResponder(ECHO::equals));
    assertThat(responder.receive(initiator.takeSent().concat(DATA)))
        .isEqualTo(new Selected(ECHO, DATA));
    assertThat(initiator.receive(responder.takeSent().concat(DATA)))
        .isEqualTo(new Selected(ECHO, DATA));
  }

  @Test
  void failsWithoutACommonProtocol() {
    NegotiationDriver initiator =
        new NegotiationDriver(new MultistreamInitiator(List.of("/a", "/b")));
    WireException failure = failure(initiator, Bytes.join(HEADER, NA, NA));
    assertThat(failure.fault()).isEqualTo(Fault.NO_COMMON_PROTOCOL);
    assertThat(failure.code()).isEqualTo(ErrorCode.PROTOCOL_NEGOTIATION_FAILED);
    assertThat(failure).hasMessageContaining("/a").hasMessageContaining("/b");
  }

  @Test
  void failsAfter32UnsupportedProposals() throws WireException {
    NegotiationDriver responder = new NegotiationDriver(new MultistreamResponder(ECHO::equals));
    responder.receive(HEADER);
    for (int i = 0; i < 32; i++) {
      assertThat(responder.receive(line("/unknown/" + i))).isNull();
    }
    assertThat(responder.takeSent().size()).isEqualTo(HEADER.size() + 32 * NA.size());
    WireException failure = failure(responder, line("/unknown/32"));
    assertThat(failure.fault()).isEqualTo(Fault.TOO_MANY_PROPOSALS);
    assertThat(responder.takeSent()).isEqualTo(Bytes.EMPTY);
  }

  @Test
  void the33rdProposalMayStillBeAccepted() throws WireException {
    NegotiationDriver responder = new NegotiationDriver(new MultistreamResponder(ECHO::equals));
    responder.receive(HEADER);
    for (int i = 0; i < 32; i++) {
      responder.receive(line("/unknown/" + i));
    }
    assertThat(responder.receive(line(ECHO))).isNotNull();
  }

  /** Each invalid line is tried in place of the header and after it, whole and byte by byte. */
  @ParameterizedTest
  @ValueSource(
      strings = {
        "80808080808080808080", // length of ten continuation bytes
        "ffffffffffffffffff7f", // length 2^63 and more
        "8108", // length 1,025
        "8000", // length 0, not in its shortest form
        "8300", // length 3, not in its shortest form
        "00", // length 0
        "010a", // nothing but the newline
        "036e6161", // no newline
        "046e0a610a", // newline inside
        "03c3280a", // not UTF-8
        "03eda00a", // half of a surrogate
        "03" + "2f2f" + "00", // NUL in place of the newline
      })
  void malformedLinesFail(String hex) {
    Bytes bad = Bytes.fromHex(hex);
    for (int chunkSize : new int[] {1, 3, 100}) {
      for (Bytes before : List.of(Bytes.EMPTY, HEADER)) {
        Bytes all = before.concat(bad);
        NegotiationDriver responder = new NegotiationDriver(new MultistreamResponder(p -> true));
        assertMalformed(
            catchThrowableOfType(WireException.class, () -> responder.receive(all, chunkSize)));
        NegotiationDriver initiator =
            new NegotiationDriver(new MultistreamInitiator(List.of(ECHO)));
        assertMalformed(
            catchThrowableOfType(WireException.class, () -> initiator.receive(all, chunkSize)));
      }
    }
  }

  @Test
  void aLineMayHave1024BytesAndNoMore() throws WireException {
    String longest = "/" + "x".repeat(1022);
    NegotiationDriver responder = new NegotiationDriver(new MultistreamResponder(longest::equals));
    assertThat(responder.receive(HEADER.concat(line(longest)))).isNotNull();

    NegotiationDriver other = new NegotiationDriver(new MultistreamResponder(p -> true));
    Bytes tooLong = line(longest + "x");
    // rejected as soon as the length is known
    assertMalformed(failure(other, HEADER.concat(tooLong.slice(0, 2))));
  }

  @Test
  void aProtocolMayBeOneByteLong() throws WireException {
    NegotiationDriver responder = new NegotiationDriver(new MultistreamResponder("x"::equals));
    assertThat(responder.receive(HEADER.concat(line("x"))))
        .isEqualTo(new Selected("x", Bytes.EMPTY));
  }

  @ParameterizedTest
  @ValueSource(strings = {"/multistream/2.0.0", "/multistream/1.0.0 ", "/noise", "na"})
  void anotherHeaderFails(String header) {
    assertMalformed(
        failure(new NegotiationDriver(new MultistreamResponder(p -> true)), line(header)));
    assertMalformed(
        failure(new NegotiationDriver(new MultistreamInitiator(List.of(ECHO))), line(header)));
  }

  @ParameterizedTest
  @ValueSource(strings = {PING, "ls", "/multistream/1.0.0", "/echo/1.0.1", "NA"})
  void aResponseOtherThanEchoOrNaFails(String response) {
    NegotiationDriver initiator = new NegotiationDriver(new MultistreamInitiator(List.of(ECHO)));
    assertMalformed(failure(initiator, HEADER.concat(line(response))));
  }

  @Test
  void errorMessageSanitizesRemoteText() {
    NegotiationDriver initiator = new NegotiationDriver(new MultistreamInitiator(List.of(ECHO)));
    String hostile = "\u001b[2J\r" + "é".repeat(300);
    WireException failure = failure(initiator, HEADER.concat(line(hostile)));
    assertThat(failure.getMessage())
        .doesNotContain("\u001b")
        .doesNotContain("\r")
        .contains("'?[2J?éé", "é…'");
    assertThat(failure.getMessage().length()).isLessThan(200);
  }

  @ParameterizedTest
  @ValueSource(strings = {"", "na", "ls", "/a\n", "/a\nb"})
  void rejectsInvalidProtocolIds(String id) {
    assertThatIllegalArgumentException().isThrownBy(() -> new MultistreamInitiator(List.of(id)));
  }

  @Test
  void rejectsOverlongIdsAndEmptyLists() {
    assertThatIllegalArgumentException()
        .isThrownBy(() -> new MultistreamInitiator(List.of("/".repeat(1024))));
    assertThatIllegalArgumentException().isThrownBy(() -> new MultistreamInitiator(List.of()));
  }

  private static WireException failure(NegotiationDriver driver, Bytes bytes) {
    return catchThrowableOfType(WireException.class, () -> driver.receive(bytes));
  }

  private static void assertMalformed(WireException failure) {
    assertThat(failure).isNotNull();
    assertThat(failure.fault()).isEqualTo(Fault.MALFORMED_NEGOTIATION);
    assertThat(failure.code()).isEqualTo(ErrorCode.PROTOCOL_VIOLATION);
  }
}
