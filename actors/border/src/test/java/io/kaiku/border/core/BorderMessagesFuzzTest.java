package io.kaiku.border.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.Identity;
import java.util.List;
import java.util.SplittableRandom;
import org.junit.jupiter.api.Test;

/** Fuzzes the decoders of the messages of border nodes, which must reject corrupt input. */
class BorderMessagesFuzzTest {
  private interface Decoder {
    Object decode(Bytes packet) throws MalformedException;
  }

  @Test
  void corruptMessagesThrowOnlyMalformedException() throws MalformedException {
    List<Multiaddr> addresses = List.of(Multiaddr.of("/ip4/192.168.1.1/tcp/5000"));
    List<Hop> hops = List.of(hop("eu"), hop("us"));
    var route = new Route(hops, addresses, addresses);

    fuzz(
        new RouteAdvert(RouteAdvert.Kind.FIRST, List.of(route, route)).encode(),
        RouteAdvert::decode);
    fuzz(new CircuitPath(hops).encode(), CircuitPath::decode);
    fuzz(CircuitStatus.NO_LINK.encode(), CircuitStatus::decode);
    fuzz(new SocketOffer(Bytes.utf8("t".repeat(32)), 65_535).encode(), SocketOffer::decode);
  }

  private static Hop hop(String site) {
    return new Hop(Identity.ed25519(Bytes.utf8(site.repeat(16))).peerId(), site);
  }

  private static void fuzz(Bytes valid, Decoder decoder) throws MalformedException {
    assertThat(decoder.decode(valid)).isNotNull();
    SplittableRandom random = new SplittableRandom(1);
    int rejected = 0;
    for (int i = 0; i < 20_000; i++) {
      byte[] bytes = valid.toArray();
      random.ints(2, 0, bytes.length).forEach(at -> bytes[at] = (byte) random.nextInt());
      try {
        var unused =
            decoder.decode(
                Bytes.wrap(bytes, 0, i % 4 == 0 ? random.nextInt(bytes.length) : bytes.length));
      } catch (MalformedException expected) {
        rejected++;
      }
    }
    assertThat(rejected).isPositive();
  }
}
