package io.kaiku.streams.codec;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.fasterxml.jackson.annotation.JsonValue;
import com.fasterxml.jackson.core.type.TypeReference;
import io.kaiku.kernel.bytes.Bytes;
import java.io.IOException;
import java.net.InetAddress;
import java.nio.ByteBuffer;
import java.time.Instant;
import java.time.ZoneId;
import java.time.ZoneOffset;
import java.time.ZonedDateTime;
import java.util.EnumSet;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Checks that values arrive equal. The JSON in the cases for 1.0 is the output of Kaiku 1.0.0. */
class JsonRoundTripTest {
  private static final ZoneId HELSINKI = ZoneId.of("Europe/Helsinki");

  record Zone(ZoneId v) {}

  record Host(InetAddress v) {}

  record Buffer(ByteBuffer v) {}

  record Zones(Map<ZoneId, List<ZoneId>> v) {}

  record Flags(EnumSet<Signal> v) {}

  sealed interface Change {}

  record Placed(String id) implements Change {}

  record Cancelled(String id) implements Change {}

  enum Signal implements Change {
    A,
    B {}
  }

  non-sealed interface Open extends Change {}

  record Extension(String id) implements Open {}

  record Envelope<T>(T body, Placed cause) {}

  record Batch(List<Change> v) {}

  static Stream<Arguments> jdkValues() throws IOException {
    return Stream.of(
        Arguments.of(new Zone(HELSINKI), "'Europe/Helsinki'", "['ZoneRegion','Europe/Helsinki']"),
        Arguments.of(new Zone(ZoneOffset.ofHours(2)), "'+02:00'", "['ZoneOffset','+02:00']"),
        Arguments.of(
            new Host(InetAddress.getAllByName("127.0.0.1")[0]),
            "'127.0.0.1'",
            "['Inet4Address','127.0.0.1']"),
        Arguments.of(
            new Host(InetAddress.getAllByName("::1")[0]),
            "'0:0:0:0:0:0:0:1'",
            "['Inet6Address','0:0:0:0:0:0:0:1']"),
        Arguments.of(
            new Buffer(ByteBuffer.wrap(new byte[] {1})), "'AQ=='", "['HeapByteBuffer','AQ==']"),
        Arguments.of(
            new Zones(Map.of(HELSINKI, List.of(HELSINKI))),
            "{'Europe/Helsinki':['Europe/Helsinki']}",
            "{'Europe/Helsinki':[['ZoneRegion','Europe/Helsinki']]}"));
  }

  @ParameterizedTest
  @MethodSource("jdkValues")
  void sealedTypesOfTheJdkHaveTheirUsualFormAndAreReadInThatOfRelease1(
      Object value, String usual, String released) {
    assertThat(encode(value)).isEqualTo(json("{'v':" + usual + "}"));
    assertThat(Codec.json(value.getClass()).decode(encode(value))).isEqualTo(value);
    assertThat(Codec.json(value.getClass()).decode(json("{'v':" + released + "}")))
        .isEqualTo(value);
  }

  @Test
  void theFormsThatRelease1NeedsAreStillWritten() {
    assertThat(encode(new Flags(EnumSet.of(Signal.A)))).isEqualTo(json("{'v':['A']}"));
    assertThat(encode(new Batch(List.of(Signal.A, new Placed("1")))))
        .isEqualTo(json("{'v':[['Signal','A'],{'@type':'Placed','id':'1'}]}"));
    assertThat(encode(List.of(Signal.A, Signal.B))).isEqualTo(json("['A','B']"));
    assertThat(encode(new Placed("1"))).isEqualTo(json("{'id':'1'}"));
  }

  @ParameterizedTest
  @ValueSource(strings = {"{'v':['RegularEnumSet',['A','B']]}", "{'v':['A','B']}"})
  void anEnumSetIsReadInBothForms(String text) {
    assertThat(Codec.json(Flags.class).decode(json(text)).v()).containsExactly(Signal.A, Signal.B);
  }

  @Test
  void subtypesKeepTheirNamesExactlyWhereTheirTypeIsErased() {
    List<Change> changes = List.of(new Placed("1"), new Cancelled("1"), Signal.A, Signal.B);

    assertThat(Codec.json(new TypeReference<List<Change>>() {}).decode(encode(changes)))
        .isEqualTo(changes);
    assertThat(encode(new Envelope<>(new Cancelled("2"), new Placed("1"))))
        .isEqualTo(json("{'body':{'@type':'Cancelled','id':'2'},'cause':{'id':'1'}}"));
  }

  @Test
  void theCodecOfASubtypeRejectsAnotherSubtype() {
    Bytes cancelled = Codec.json(Change.class).encode(new Cancelled("1"));

    assertThatThrownBy(() -> Codec.json(Placed.class).decode(cancelled))
        .hasMessageContaining("its type is Cancelled");
  }

  record Line(Signal state) {}

  record Order(List<Line> lines) {}

  @Test
  void aFailureNamesTheFieldAndTheProblemInOneBoundedLine() {
    Codec<Order> codec = Codec.json(Order.class);

    assertThatThrownBy(() -> codec.decode(json("{'lines':[{},{'state':'NEW'}]}")))
        .hasMessageContainingAll("field lines[1].state: ", "\"NEW\"", "not one of the values");
    assertThatThrownBy(
            () -> codec.decode(json("{'lines':[{'state':'" + "x\\n".repeat(9_000) + "'}]}")))
        .message()
        .contains("lines[0].state")
        .doesNotContain("\n")
        .hasSizeLessThan(800);
  }

  record Meeting(ZonedDateTime at) {}

  record Job(Comparable<String> payload) {}

  sealed interface Id {}

  record Sku(@JsonValue String text) implements Id {}

  @Test
  void aTimeKeepsItsRegionAndIsAlsoReadWithoutOne() {
    var meeting = new Meeting(Instant.EPOCH.atZone(HELSINKI));
    Codec<Meeting> codec = Codec.json(Meeting.class);

    assertThat(codec.decode(codec.encode(meeting))).isEqualTo(meeting);
    assertThat(codec.decode(json("{'at':'1970-01-01T02:00:00+02:00'}")))
        .isEqualTo(new Meeting(meeting.at().withFixedOffsetZone()));
  }

  @Test
  void aValueThatCannotBeReadBackIsRefused() {
    Map.of(
            "field payload", new Job("a"),
            "cannot be read back", new Batch(List.of(new Extension("1"))),
            "lose its type", List.of(new Sku("tea")))
        .forEach(
            (cause, value) -> assertThatThrownBy(() -> encode(value)).hasMessageContaining(cause));
  }

  record Bill(String id, long cents) {}

  @ParameterizedTest
  @ValueSource(
      strings = {
        "{'id':'1','cents':19.99}",
        "{'id':'1','cents':null}",
        "{'id':'1','totalCents':1999}",
        "{'billId':'1','cents':1999}"
      })
  void anEventThatWouldChangeIsUnreadable(String text) {
    assertThatThrownBy(() -> Codec.json(Bill.class).decode(json(text)))
        .isInstanceOf(CodecException.class);
  }

  @SuppressWarnings("unchecked") // The codec is that of the value's class.
  private static Bytes encode(Object value) {
    return Codec.json((Class<Object>) value.getClass()).encode(value);
  }

  private static Bytes json(String text) {
    return Bytes.utf8(text.replace('\'', '"'));
  }
}
