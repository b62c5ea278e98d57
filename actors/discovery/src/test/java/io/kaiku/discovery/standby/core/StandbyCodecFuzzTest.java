package io.kaiku.discovery.standby.core;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.discovery.standby.proto.AdvertPayload;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.id.KeyType;
import io.kaiku.kernel.proto.ProtoBytes;
import io.kaiku.kernel.record.SignedEnvelope;
import io.kaiku.simkit.SeedRunner;
import java.security.SecureRandom;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.SplittableRandom;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/** Tests the encoding of adverts and messages with valid, extreme and corrupted input. */
class StandbyCodecFuzzTest {
  private static final Identity KEY = Identity.generate(KeyType.ED25519, new SecureRandom());
  private static final String DOMAIN = "kaiku-standby-advert";
  private static final Advert ADVERT = draining(List.of(Multiaddr.of("/ip4/192.0.2.1/tcp/4001")));

  private static Advert draining(List<Multiaddr> addresses) {
    var successors = Collections.nCopies(5, new Advert.Successor(KEY.peerId(), addresses));
    return new Advert(
        KEY.peerId(), "shop", StandbyRole.RELAY, RoleState.DRAINING, 7, addresses, successors);
  }

  @Test
  void theLargestAdvertsFitIntoAMessage() throws MalformedException {
    String name = String.join(".", Collections.nCopies(4, "a".repeat(62)));
    Advert largest =
        draining(
            IntStream.range(1, 50)
                .mapToObj(port -> Multiaddr.of("/dns4/" + name + "/tcp/" + port))
                .toList());
    var item = new StandbyMessage.Item(largest.seal(KEY), 0xFFFF_FFFFL);
    var message = new StandbyMessage(Collections.nCopies(StandbyMessage.MAX_ITEMS, item), false);

    assertThat(Advert.open(item.envelope())).isEqualTo(largest);
    assertThat(StandbyMessage.decode(message.encoded())).isEqualTo(message);
    assertThat(StandbyMessage.decode(StandbyMessage.BUSY.encoded()).isBusy()).isTrue();
  }

  @Test
  void tooManyAdvertsAndUnknownRolesAreRejected() {
    var item = new StandbyMessage.Item(ADVERT.seal(KEY), 0);
    var message =
        new StandbyMessage(Collections.nCopies(StandbyMessage.MAX_ITEMS + 1, item), false);
    Bytes payload = ProtoBytes.encode(AdvertPayload.newBuilder().setRole(9).setState(2).build());

    assertThatThrownBy(() -> StandbyMessage.decode(message.encoded()))
        .isInstanceOf(MalformedException.class);
    assertThatThrownBy(() -> Advert.open(sealed(payload))).hasMessageContaining("unknown role 9");
  }

  @Test
  void aCorruptedMessageNeverYieldsAnotherAdvert() {
    Bytes valid =
        new StandbyMessage(List.of(new StandbyMessage.Item(ADVERT.seal(KEY), 5)), false).encoded();
    SeedRunner.each(
        200,
        seed -> {
          try {
            for (var item : StandbyMessage.decode(corrupted(valid, seed)).items()) {
              assertThat(Advert.open(item.envelope())).isEqualTo(ADVERT);
            }
          } catch (MalformedException e) {
            assertThat(e).message().isNotBlank();
          }
        });
  }

  @Test
  void aCorruptedPayloadWithAValidSignatureIsRejectedOrSurvivesARoundTrip()
      throws MalformedException {
    Bytes payload = SignedEnvelope.open(ADVERT.seal(KEY), DOMAIN).payload();
    SeedRunner.each(
        100,
        seed -> {
          Advert opened;
          try {
            opened = Advert.open(sealed(corrupted(payload, seed)));
          } catch (MalformedException e) {
            assertThat(e).message().isNotBlank();
            return;
          }
          assertThat(Advert.open(opened.seal(KEY))).isEqualTo(opened);
        });
  }

  private static Bytes sealed(Bytes payload) {
    return SignedEnvelope.seal(KEY, DOMAIN, Bytes.utf8("kaiku/standby"), payload).encoded();
  }

  private static Bytes corrupted(Bytes valid, long seed) {
    var random = new SplittableRandom(seed);
    byte[] bytes = valid.toArray();
    bytes[random.nextInt(bytes.length)] = (byte) random.nextInt();
    return Bytes.wrap(
        random.nextInt(4) == 0 ? Arrays.copyOf(bytes, random.nextInt(bytes.length)) : bytes);
  }
}
