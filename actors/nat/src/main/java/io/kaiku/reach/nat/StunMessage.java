package io.kaiku.reach.nat;

import io.kaiku.kernel.addr.Component;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.addr.Protocol;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import java.nio.ByteBuffer;
import java.util.Optional;
import java.util.random.RandomGenerator;

/**
 * A STUN Binding request or success response (RFC 8489, sections 5 and 14; RFC 5780, section 7).
 */
public sealed interface StunMessage {
  /** The size of a transaction id. */
  int ID_BYTES = 12;

  /** Returns a random transaction id. It is unguessable only if the generator is secure. */
  static Bytes newId(RandomGenerator random) {
    byte[] id = new byte[ID_BYTES];
    random.nextBytes(id);
    return Bytes.wrap(id);
  }

  /** Returns the transaction id. */
  Bytes id();

  /**
   * A Binding request, which asks the server for the sender's external address.
   *
   * @param otherHost whether the server must respond from its alternate address (CHANGE-REQUEST)
   * @param otherPort whether the server must respond from its alternate port (CHANGE-REQUEST)
   * @param responsePort the port to respond to (RESPONSE-PORT), or 0 for the source port
   */
  record Request(Bytes id, boolean otherHost, boolean otherPort, int responsePort)
      implements StunMessage {
    /** Creates a request without attributes. */
    public Request(Bytes id) {
      this(id, false, false, 0);
    }
  }

  /**
   * A Binding success response.
   *
   * @param mapped the external address of the request's sender (XOR-MAPPED-ADDRESS)
   * @param other the server's alternate address and port, if it has them (OTHER-ADDRESS)
   */
  record Response(Bytes id, Multiaddr mapped, Optional<Multiaddr> other) implements StunMessage {}

  /** Returns the wire encoding. */
  default Bytes encoded() {
    return Wire.encode(this);
  }

  /**
   * Decodes a packet, ignoring the attributes of a request. Returns empty for any other packet
   * rather than throwing, because UDP ports often receive unrelated traffic.
   */
  static Optional<StunMessage> read(Bytes packet) {
    try {
      return Optional.of(Wire.decode(packet));
    } catch (MalformedException notStun) {
      return Optional.empty();
    }
  }

  /** The codec behind {@link #encoded} and {@link #read}. It has no public members. */
  final class Wire {
    private static final int HEADER = 20;
    private static final int COOKIE = 0x2112A442;
    private static final short REQUEST = 0x0001;
    private static final short SUCCESS = 0x0101;
    private static final short CHANGE_REQUEST = 0x0003;
    private static final short XOR_MAPPED_ADDRESS = 0x0020;
    private static final short RESPONSE_PORT = 0x0027;
    private static final short OTHER_ADDRESS = (short) 0x802C;
    private static final Bytes NO_MASK = Bytes.wrap(new byte[16]);

    private Wire() {}

    private static Bytes encode(StunMessage message) {
      ByteBuffer out = ByteBuffer.allocate(HEADER + 48);
      out.putShort(message instanceof Request ? REQUEST : SUCCESS).putShort((short) 0);
      out.putInt(COOKIE).put(message.id().asByteBuffer());
      switch (message) {
        case Request(var id, boolean host, boolean port, int responsePort) -> {
          if (host || port) {
            out.putShort(CHANGE_REQUEST)
                .putShort((short) 4)
                .putInt((host ? 4 : 0) | (port ? 2 : 0));
          }
          if (responsePort != 0) {
            out.putShort(RESPONSE_PORT).putShort((short) 4).putInt(responsePort << 16);
          }
        }
        case Response(var id, Multiaddr mapped, var other) -> {
          write(out.putShort(XOR_MAPPED_ADDRESS), mapped, Bytes.wrap(out.array(), 4, 16));
          other.ifPresent(address -> write(out.putShort(OTHER_ADDRESS), address, NO_MASK));
        }
      }
      out.putShort(2, (short) (out.position() - HEADER));
      return Bytes.wrap(out.array(), 0, out.position());
    }

    private static void write(ByteBuffer out, Multiaddr address, Bytes mask) {
      byte[] ip = address.ip().orElseThrow().getAddress();
      out.putShort((short) (4 + ip.length)).putShort((short) (ip.length == 4 ? 1 : 2));
      out.putShort((short) (address.port(Protocol.UDP).orElseThrow() ^ mask.beU16(0)));
      out.put(masked(ip, mask));
    }

    private static StunMessage decode(Bytes packet) throws MalformedException {
      if (packet.size() < HEADER
          || packet.beInt(4) != COOKIE
          || packet.beU16(2) != packet.size() - HEADER) {
        throw new MalformedException("the packet is not a STUN message");
      }
      Bytes id = packet.slice(8, HEADER).compact();
      if (packet.beU16(0) == REQUEST) {
        return new Request(id);
      }
      Optional<Multiaddr> mapped = address(packet, XOR_MAPPED_ADDRESS, packet.slice(4, HEADER));
      if (packet.beU16(0) != SUCCESS || mapped.isEmpty()) {
        throw new MalformedException("the packet is not a STUN success response with an address");
      }
      return new Response(id, mapped.get(), address(packet, OTHER_ADDRESS, NO_MASK));
    }

    /** Decodes the first address attribute of a type. Attribute values are padded to four bytes. */
    private static Optional<Multiaddr> address(Bytes packet, short type, Bytes mask)
        throws MalformedException {
      for (int at = HEADER; at + 4 <= packet.size(); at += 4 + (packet.beU16(at + 2) + 3) / 4 * 4) {
        if ((short) packet.beU16(at) == type) {
          int size = packet.beU16(at + 2);
          if ((size != 8 && size != 20) || at + 4 + size > packet.size()) {
            throw new MalformedException("a STUN address has " + size + " bytes or is truncated");
          }
          Bytes ip = Bytes.wrap(masked(packet.slice(at + 8, at + 4 + size).toArray(), mask));
          Component host = Component.of(size == 8 ? Protocol.IP4 : Protocol.IP6, ip);
          return Optional.of(
              Multiaddr.of(host.ip(), Protocol.UDP, packet.beU16(at + 6) ^ mask.beU16(0)));
        }
      }
      return Optional.empty();
    }

    private static byte[] masked(byte[] ip, Bytes mask) {
      for (int i = 0; i < ip.length; i++) {
        ip[i] ^= mask.at(i);
      }
      return ip;
    }
  }
}
