package io.kaiku.gossipsub.core.rpc;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.id.KeyType;
import io.kaiku.kernel.id.PeerId;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

class DeviceEventsTest {
  private static final Identity DEVICE = Identity.ed25519(Bytes.wrap(new byte[32]));
  private static final Bytes DATA = Bytes.utf8("21.5");
  private static final EventAttributes KEYED =
      new EventAttributes("boiler", "eu.heat", Map.of("unit", "C", "floor", "2"));

  private static GossipMessage sent(Identity device, EventAttributes attributes, long seqno)
      throws MalformedException {
    return GossipMessage.decode(
        MessageAuthor.of(device, seqno).createForServer("t", attributes, DATA).encoded());
  }

  private static Batch.Entry carried(Identity device, EventAttributes attributes)
      throws MalformedException {
    return DeviceEvents.carry(
        sent(device, attributes, 1), device.peerId(), Bytes.EMPTY, 3, "meter");
  }

  private static String idOf(Batch.Entry event) {
    return EventAttributes.decode(event.attributes()).headers().get(DeviceEvents.ID_HEADER);
  }

  @ParameterizedTest
  @EnumSource(KeyType.class)
  void aReaderRecognizesADeviceWithAnyKey(KeyType type) throws MalformedException {
    Identity device = Identity.generate(type, new SplittableRandom(7));
    var identified = new EventAttributes("", "", Map.of(DeviceEvents.ID_HEADER, "reading-1"));
    for (EventAttributes attributes : List.of(EventAttributes.NONE, KEYED, identified)) {
      Batch.Entry event = carried(device, attributes);

      assertThat(DeviceEvents.authorOf("t", event.attributes(), DATA)).isEqualTo(device.peerId());
      assertThat(EventAttributes.decode(event.attributes()).headers())
          .containsAllEntriesOf(attributes.headers());
    }
  }

  @Test
  void theProofFitsNoOtherEvent() throws MalformedException {
    Bytes encoded = carried(DEVICE, KEYED).attributes();
    EventAttributes real = EventAttributes.decode(encoded);
    Map<String, String> more = new HashMap<>(real.headers());
    more.put("approved", "yes");
    Map<String, String> other = new HashMap<>(real.headers());
    other.put(
        DeviceEvents.DEVICE_HEADER,
        Identity.generate(KeyType.ED25519, new SplittableRandom(1)).peerId().toString());

    assertThat(DeviceEvents.authorOf("u", encoded, DATA)).isNull();
    assertThat(DeviceEvents.authorOf("t", encoded, Bytes.utf8("99"))).isNull();
    assertThat(
            List.of(
                new EventAttributes("pump", real.subject(), real.headers()),
                new EventAttributes(real.key(), "", real.headers()),
                new EventAttributes(real.key(), real.subject(), more),
                new EventAttributes(real.key(), real.subject(), other)))
        .allMatch(forged -> DeviceEvents.authorOf("t", forged, DATA) == null);
  }

  @Test
  void damagedAttributesNeverGiveAnotherAuthorOrKey() throws MalformedException {
    Bytes encoded = carried(DEVICE, KEYED).attributes();
    var random = new SplittableRandom(1);
    int refused = 0;
    for (int round = 0; round < 1_000; round++) {
      byte[] damaged = encoded.toArray();
      damaged[random.nextInt(damaged.length)] ^= (byte) random.nextInt(1, 256);
      PeerId author = DeviceEvents.authorOf("t", Bytes.wrap(damaged), DATA);
      if (author == null) {
        refused++;
      } else {
        assertThat(author).isEqualTo(DEVICE.peerId());
        assertThat(EventAttributes.decode(Bytes.wrap(damaged)).key()).isEqualTo("boiler");
      }
    }
    assertThat(refused).isGreaterThan(700);
  }

  @Test
  void allAttemptsOfAnEventHaveOneId() throws MalformedException {
    Bytes id = Bytes.utf8("stable");
    Batch.Entry first = DeviceEvents.carry(sent(DEVICE, KEYED, 1), DEVICE.peerId(), id, 1, null);
    Batch.Entry second = DeviceEvents.carry(sent(DEVICE, KEYED, 9), DEVICE.peerId(), id, 2, null);
    Batch.Entry unrelated =
        DeviceEvents.carry(sent(DEVICE, KEYED, 9), DEVICE.peerId(), Bytes.EMPTY, 0, null);

    assertThat(idOf(first)).isEqualTo(idOf(second)).isNotEqualTo(idOf(unrelated));
    assertThat(idOf(carried(DEVICE, KEYED)))
        .isEqualTo(idOf(carried(DEVICE, KEYED)))
        .isNotEqualTo(idOf(unrelated));
  }

  @Test
  void aMessageThatReadersCouldNotVerifyIsNotCarried() {
    GossipMessage padded =
        GossipMessage.authored(DEVICE.peerId().bytes(), Bytes.wrap(new byte[8]), "t", DATA)
            .withUnknown(Bytes.fromHex("7801"));
    GossipMessage signed = padded.signed(DEVICE.sign(padded.signedBytes()), null);

    assertThat(new MessageVerifier().verify(signed)).isTrue();
    assertThatThrownBy(() -> DeviceEvents.carry(signed, DEVICE.peerId(), Bytes.EMPTY, 0, null))
        .hasMessageContaining("unknown fields");
  }

  @Test
  void aDeviceCannotSetTheHeadersOfARelay() {
    for (String name :
        List.of("kaiku-device", "kaiku-device-proof", "kaiku-acting-for", "kaiku-republished")) {
      assertThat(DeviceEvents.refusalOf(new EventAttributes("", "", Map.of(name, "x")).encode()))
          .contains("reserved");
    }
    assertThat(DeviceEvents.refusalOf(KEYED.encode())).isNull();
  }
}
