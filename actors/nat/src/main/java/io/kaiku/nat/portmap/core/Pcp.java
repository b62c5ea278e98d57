package io.kaiku.nat.portmap.core;

import io.kaiku.kernel.addr.Component;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.addr.Protocol;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.nat.portmap.core.PortMapper.Lease;
import io.kaiku.reach.mapping.PortMappings.Inside;
import java.net.InetAddress;
import java.nio.ByteBuffer;

/**
 * The IPv4 codec of PCP (RFC 6887, sections 7 and 11) and of its predecessor NAT-PMP (RFC 6886,
 * section 3). A request with a lifetime of 0 seconds deletes a mapping.
 */
public final class Pcp {
  /** The server port of both protocols. */
  public static final int PORT = 5351;

  /** The NAT-PMP request for the external address. */
  public static final Bytes PMP_ADDRESS_REQUEST = Bytes.fromHex("0000");

  private static final int RESPONSE_BIT = 128;
  private static final int MAP_BYTES = 60;
  private static final Bytes IP4_MAPPED_PREFIX = Bytes.fromHex("00000000000000000000ffff");

  private Pcp() {}

  /** Encodes a PCP MAP request. Changing the mapping later requires the same 12-byte nonce. */
  public static Bytes encodeMap(
      InetAddress self, Bytes nonce, Inside port, int externalPort, int seconds) {
    ByteBuffer out = ByteBuffer.allocate(MAP_BYTES).putInt(0x02010000).putInt(seconds);
    out.put(IP4_MAPPED_PREFIX.asByteBuffer()).put(self.getAddress()).put(nonce.asByteBuffer());
    out.putInt((port.transport() == Protocol.TCP ? 6 : 17) << 24);
    out.putShort((short) port.port())
        .putShort((short) externalPort)
        .put(IP4_MAPPED_PREFIX.asByteBuffer());
    return Bytes.wrap(out.array());
  }

  /** Decodes the response to a PCP MAP request. */
  public static Lease decodeMap(Bytes request, Bytes response, Inside port)
      throws MalformedException {
    checkHeader(request, response, MAP_BYTES);
    if (!response.slice(24, 42).equals(request.slice(24, 42))) {
      throw new MalformedException("the response is for another mapping");
    }
    return lease(response.slice(56, 60), port, response.beU16(42), response.beU32(4));
  }

  /** Encodes a NAT-PMP mapping request. */
  public static Bytes encodePmpMap(Inside port, int externalPort, int seconds) {
    ByteBuffer out =
        ByteBuffer.allocate(12).putInt((port.transport() == Protocol.TCP ? 2 : 1) << 16);
    out.putShort((short) port.port())
        .putShort((short) (seconds == 0 ? 0 : externalPort))
        .putInt(seconds);
    return Bytes.wrap(out.array());
  }

  /** Decodes the responses to a NAT-PMP mapping request and to {@link #PMP_ADDRESS_REQUEST}. */
  public static Lease decodePmpMap(
      Bytes request, Bytes response, Bytes addressResponse, Inside port) throws MalformedException {
    checkHeader(PMP_ADDRESS_REQUEST, addressResponse, 12);
    checkHeader(request, response, 16);
    if (response.beU16(8) != port.port()) {
      throw new MalformedException("the response is for another mapping");
    }
    return lease(addressResponse.slice(8, 12), port, response.beU16(10), response.beU32(12));
  }

  /** Checks the version, the opcode and the result code, which both protocols place alike. */
  private static void checkHeader(Bytes request, Bytes response, int minSize)
      throws MalformedException {
    if (response.size() >= 4 && response.at(3) != 0) {
      throw new MalformedException("the router refused with result code " + response.unsignedAt(3));
    }
    if (response.size() < minSize || response.beU16(0) != request.beU16(0) + RESPONSE_BIT) {
      throw new MalformedException("the response is truncated or does not match the request");
    }
  }

  private static Lease lease(Bytes ip, Inside port, int externalPort, long seconds)
      throws MalformedException {
    return new Lease(
        Multiaddr.of(Component.of(Protocol.IP4, ip).ip(), port.transport(), externalPort), seconds);
  }
}
