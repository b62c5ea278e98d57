package io.kaiku.webrtc;

import io.kaiku.kernel.addr.Protocol;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.net.Listener;
import io.kaiku.netty.testing.UdpProxy;
import io.kaiku.webrtc.core.IceChecks;
import java.io.IOException;
import java.net.DatagramPacket;
import java.net.DatagramSocket;
import java.net.InetAddress;
import java.nio.ByteBuffer;

/** A UDP socket on loopback that sends hand-written packets to a listener. */
final class RawClient implements AutoCloseable {
  private static final Bytes CHECK = IceChecks.request(IceChecks.V1 + "raw");

  /** One cipher suite and no compression, then P-256, ECDSA with SHA-256, and no renegotiation. */
  private static final Bytes OFFER =
      Bytes.fromHex(
          "0002c02b0100" + "0015" + "000a000400020017" + "000d000400020403" + "ff01000100");

  private final DatagramSocket socket = UdpProxy.openSocket();

  RawClient(Listener listener) throws IOException {
    int port = listener.addresses().getFirst().port(Protocol.UDP).orElseThrow();
    socket.connect(InetAddress.getLoopbackAddress(), port);
    socket.setSoTimeout(60_000);
  }

  /** Returns a record with a minimal ClientHello. */
  static Bytes hello(Bytes cookie) {
    int size = 36 + cookie.size() + OFFER.size();
    long number = cookie.isEmpty() ? 0 : 1;
    ByteBuffer out = ByteBuffer.allocate(25 + size);
    out.put((byte) 22).putShort((short) 0xfefd).putLong(number).putShort((short) (12 + size));
    out.putInt(1 << 24 | size).putLong(number << 48 | size);
    out.putShort((short) 0xfefd).put(new byte[33]).put((byte) cookie.size());
    return Bytes.wrap(out.put(cookie.asByteBuffer()).put(OFFER.asByteBuffer()).array());
  }

  static Bytes cookieOf(Bytes helloVerifyRequest) {
    if (helloVerifyRequest.at(13) != 3) {
      throw new AssertionError("not a HelloVerifyRequest: " + helloVerifyRequest);
    }
    return helloVerifyRequest.slice(28);
  }

  /** Passes the cookie exchange, and leaves the handshake unfinished. */
  void startHandshake() throws IOException {
    send(hello(cookieOf(exchange(hello(Bytes.EMPTY)))));
    checkConnectivity();
  }

  /** Awaits the response to a check, and returns the number of packets that came before it. */
  int checkConnectivity() throws IOException {
    send(CHECK);
    int others = 0;
    while (receive().at(0) != 1) {
      others++;
    }
    return others;
  }

  Bytes exchange(Bytes request) throws IOException {
    send(request);
    return receive();
  }

  void send(Bytes packet) throws IOException {
    socket.send(new DatagramPacket(packet.array(), packet.offset(), packet.size()));
  }

  Bytes receive() throws IOException {
    DatagramPacket packet = new DatagramPacket(new byte[1_500], 1_500);
    socket.receive(packet);
    return Bytes.wrap(packet.getData(), 0, packet.getLength());
  }

  @Override
  public void close() {
    socket.close();
  }
}
