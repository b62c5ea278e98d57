package io.kaiku.services.core;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.proto.ProtoLimits;
import io.kaiku.services.proto.Wire;
import java.util.Collections;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Messages survive the wire, and a mutated one is either rejected or harmless. */
class WireFuzzTest {
  private static final int ROUNDS = 5_000;

  private final SplittableRandom random = new SplittableRandom(1);

  private interface Decoder {
    void decode(Bytes encoded) throws MalformedException;
  }

  private void fuzz(Bytes valid, Decoder decoder) {
    int rejected = 0;
    for (int round = 0; round < ROUNDS; round++) {
      byte[] changed = valid.toArray();
      changed[random.nextInt(changed.length)] ^= (byte) random.nextInt(1, 256);
      try {
        decoder.decode(
            Bytes.wrap(
                changed,
                0,
                random.nextInt(8) == 0 ? random.nextInt(changed.length) : changed.length));
      } catch (MalformedException expected) {
        rejected++;
      }
    }
    assertThat(rejected).isBetween(ROUNDS / 50, ROUNDS - ROUNDS / 50);
  }

  @Test
  void callFrames() throws MalformedException {
    ProtoLimits limits = CallFrame.limits(1_024);
    var frame =
        new CallFrame(
            Map.of("tenant", "é"),
            new CallFrame.Call("reserve", 900, Map.of("a", "")),
            List.of(Bytes.utf8("one"), Bytes.EMPTY),
            true,
            new Status(5, "none", Map.of("sku", "7"), true),
            77,
            1_024);

    assertThat(CallFrame.decode(frame.encode(), limits)).isEqualTo(frame);
    assertThat(CallFrame.decode(Bytes.EMPTY, limits)).isEqualTo(CallFrame.ACCEPTED);
    assertThatThrownBy(
            () -> CallFrame.decode(CallFrame.of(Bytes.wrap(new byte[1_025])).encode(), limits))
        .isInstanceOf(MalformedException.class);
    fuzz(frame.encode(), encoded -> assertAgreesWithGeneratedCode(encoded, limits));
    var declaring = new CallFrame.Call("m", Long.MAX_VALUE, Map.of(), Bytes.utf8("types"), true);
    fuzz(
        new CallFrame(null, declaring, List.of(), false, Status.OK).encode(),
        encoded -> assertAgreesWithGeneratedCode(encoded, limits));
  }

  /** Both accept the same input, and the frame's own encoding is the generated one. */
  private static void assertAgreesWithGeneratedCode(Bytes encoded, ProtoLimits limits)
      throws MalformedException {
    Wire.Frame generated;
    try {
      generated = limits.parse(encoded, Wire.Frame.parser());
    } catch (MalformedException e) {
      assertThatThrownBy(() -> CallFrame.decode(encoded, limits))
          .isInstanceOf(MalformedException.class);
      throw e;
    }
    CallFrame frame = CallFrame.decode(encoded, limits);
    Wire.Frame again = limits.parse(frame.encode(), Wire.Frame.parser());
    assertThat(fieldsOf(again)).isEqualTo(fieldsOf(generated));
    assertThat(frame.encode()).isEqualTo(Bytes.wrap(again.toByteArray()));
  }

  private static List<Object> fieldsOf(Wire.Frame frame) {
    Wire.Call call = frame.getCall();
    Wire.Status status = frame.getStatus();
    return List.of(
        List.of(frame.hasContext(), frame.hasCall(), frame.hasStatus(), frame.getEnd()),
        List.of(frame.getMessagesList(), frame.getId(), frame.getMultiplexMessageBytes()),
        List.of(call.getMethod(), call.getTimeoutMs(), call.getDeclaration(), call.getLastResort()),
        List.of(status.getCode(), status.getDescription(), status.getNotTaken()),
        Stream.of(
                frame.getContext().getHeadersList(), call.getHeadersList(), status.getDetailsList())
            .flatMap(List::stream)
            .map(header -> header.getName().toLowerCase(Locale.ROOT) + "=" + header.getValue())
            .toList());
  }

  @Test
  void theLargestFrameThatAPeerSendsIsAccepted() throws MalformedException {
    Map<String, String> headers =
        IntStream.range(100, 100 + CallFrame.MAX_HEADERS)
            .boxed()
            .collect(
                Collectors.toMap(
                    String::valueOf,
                    i -> "v".repeat(CallFrame.MAX_HEADER_BYTES / CallFrame.MAX_HEADERS - 3)));
    List<Bytes> messages = Collections.nCopies(CallFrame.MAX_MESSAGES, Bytes.wrap(new byte[4]));
    ProtoLimits limits = CallFrame.limits(1_024);
    var request =
        new CallFrame(
            headers,
            new CallFrame.Call("m".repeat(128), Long.MAX_VALUE, headers),
            messages,
            true,
            null);
    var response = CallFrame.of(messages, new Status(3, "€".repeat(10_000), headers, false));

    assertThat(CallFrame.decode(request.encode(), limits)).isEqualTo(request);
    assertThat(CallFrame.decode(response.encode(), limits).messages()).isEqualTo(messages);
  }

  @Test
  void directoryMessages() throws MalformedException {
    ServiceOffer offer =
        ServiceOffer.sign(
            Identity.ed25519(Bytes.wrap(new byte[32])),
            7,
            "eu",
            List.of(Multiaddr.parse("/ip4/10.0.0.1/tcp/1")),
            Map.of("/a", 2),
            TopicFilter.EMPTY,
            TopicFilter.EMPTY);
    var message =
        new DirectoryMessage(
            List.of(
                new DirectoryMessage.LeasedOffer(offer.envelope(), 5),
                new DirectoryMessage.LeasedOffer(Bytes.EMPTY, Leases.MAX_MS)),
            "/a",
            0L,
            null,
            List.of(-1L, 7L),
            true);

    assertThat(ServiceOffer.open(offer.envelope())).isEqualTo(offer);
    assertThat(ServiceOffer.claimedVersion(offer.envelope()))
        .isEqualTo(new ServiceOffer.Version(offer.peer(), offer.seq()));
    fuzz(offer.envelope(), ServiceOffer::claimedVersion);
    assertThat(DirectoryMessage.decode(message.encode())).isEqualTo(message);
    fuzz(message.encode(), DirectoryMessage::decode);
  }
}
