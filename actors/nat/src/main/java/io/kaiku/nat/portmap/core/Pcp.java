package io.kaiku.nat.portmap.core;

import io.kaiku.kernel.addr.Component;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.addr.Protocol;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.reach.mapping.PortMappings.Inside;
import io.kaiku.reach.mapping.PortMappings.Lease;
import java.net.InetAddress;
import java.nio.ByteBuffer;

/**
 * The packets of PCP (RFC 6887, 7 and 11) and of its forerunner NAT-PMP (RFC 6886, 3), for IPv4. A
 * lease of 0 seconds ends a mapping.
 */
public final class Pcp {
  /** Where routers take both. */
  public static final int PORT = 5351;

  /** Asks NAT-PMP for the outside address. */
  public static final Bytes PMP_ADDRESS = Bytes.fromHex("0000");

  private static final int RESPONSE = 128;
  private static final int MAP_BYTES = 60;
  private static final Bytes IP4_IN_IP6 = Bytes.fromHex("00000000000000000000ffff");

  private Pcp() {}

  /** Asks PCP for a mapping; only who knows the nonce of 12 bytes can change it later. */
  public static Bytes map(InetAddress self, Bytes nonce, Inside port, int outside, int seconds) {
    ByteBuffer out = ByteBuffer.allocate(MAP_BYTES).putInt(0x02010000).putInt(seconds);
    out.put(IP4_IN_IP6.asByteBuffer()).put(self.getAddress()).put(nonce.asByteBuffer());
    out.putInt((port.transport() == Protocol.TCP ? 6 : 17) << 24);
    out.putShort((short) port.port()).putShort((short) outside).put(IP4_IN_IP6.asByteBuffer());
    return Bytes.wrap(out.array());
  }

  /** Reads the answer to that question. */
  public static Lease mapped(Bytes question, Bytes answer, Inside port) throws MalformedException {
    check(question, answer, MAP_BYTES);
    if (!answer.slice(24, 42).equals(question.slice(24, 42))) {
      throw new MalformedException("it answers for another mapping");
    }
    return lease(answer.slice(56, 60), port, answer.beU16(42), answer.beU32(4));
  }

  /** Asks NAT-PMP for a mapping. */
  public static Bytes pmpMap(Inside port, int outside, int seconds) {
    ByteBuffer out =
        ByteBuffer.allocate(12).putInt((port.transport() == Protocol.TCP ? 2 : 1) << 16);
    out.putShort((short) port.port())
        .putShort((short) (seconds == 0 ? 0 : outside))
        .putInt(seconds);
    return Bytes.wrap(out.array());
  }

  /** Reads the answer to that question, together with that to {@link #PMP_ADDRESS}. */
  public static Lease pmpMapped(Bytes question, Bytes answer, Bytes address, Inside port)
      throws MalformedException {
    check(PMP_ADDRESS, address, 12);
    check(question, answer, 16);
    if (answer.beU16(8) != port.port()) {
      throw new MalformedException("it answers for another mapping");
    }
    return lease(address.slice(8, 12), port, answer.beU16(10), answer.beU32(12));
  }

  /** Both begin with their version and operation, and have the result in the fourth byte. */
  private static void check(Bytes question, Bytes answer, int size) throws MalformedException {
    if (answer.size() >= 4 && answer.at(3) != 0) {
      throw new MalformedException("it refuses with code " + answer.unsignedAt(3));
    }
    if (answer.size() < size || answer.beU16(0) != question.beU16(0) + RESPONSE) {
      throw new MalformedException("it answers something else");
    }
  }

  private static Lease lease(Bytes ip, Inside port, int outside, long seconds)
      throws MalformedException {
    return new Lease(
        Multiaddr.of(Component.of(Protocol.IP4, ip).ip(), port.transport(), outside), seconds);
  }
}
