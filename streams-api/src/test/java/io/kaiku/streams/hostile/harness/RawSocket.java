package io.kaiku.streams.hostile.harness;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.addr.Protocol;
import java.io.BufferedInputStream;
import java.io.DataInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.charset.StandardCharsets;

/** A blocking TCP socket to a peer, with helpers for multistream-select and Noise framing. */
public final class RawSocket implements AutoCloseable {
  public static final String MULTISTREAM = "/multistream/1.0.0";
  public static final String NOISE = "/noise";
  public static final String YAMUX = "/yamux/1.0.0";

  private static final int TIMEOUT_MS = 60_000;

  public final Socket socket;
  public final DataInputStream in;
  public final OutputStream out;

  public RawSocket(Socket socket) throws IOException {
    this.socket = socket;
    socket.setTcpNoDelay(true);
    socket.setSoTimeout(TIMEOUT_MS);
    in = new DataInputStream(new BufferedInputStream(socket.getInputStream()));
    out = socket.getOutputStream();
  }

  public static RawSocket dial(Multiaddr address) throws IOException {
    return dialFrom(null, address, 0);
  }

  /**
   * Connects from a given loopback address.
   *
   * @param receiveBuffer the socket's receive buffer in bytes, or 0 for the system default
   */
  public static RawSocket dialFrom(
      @org.jspecify.annotations.Nullable InetAddress source, Multiaddr address, int receiveBuffer)
      throws IOException {
    Socket socket = new Socket();
    if (receiveBuffer > 0) {
      socket.setReceiveBufferSize(receiveBuffer);
    }
    if (source != null) {
      socket.bind(new InetSocketAddress(source, 0));
    }
    socket.connect(socketOf(address), TIMEOUT_MS);
    return new RawSocket(socket);
  }

  public static InetSocketAddress socketOf(Multiaddr address) {
    return new InetSocketAddress(
        address.ip().orElseThrow(), address.port(Protocol.TCP).orElseThrow());
  }

  public RawSocket write(byte[]... parts) throws IOException {
    out.write(RawNoiseHandshake.join(parts));
    out.flush();
    return this;
  }

  /** Encodes a multistream-select line. */
  public static byte[] line(String text) {
    return RawProtobuf.delimited((text + "\n").getBytes(StandardCharsets.UTF_8));
  }

  public String readLine() throws IOException {
    return readLine(in);
  }

  public static String readLine(InputStream from) throws IOException {
    int size = 0;
    for (int shift = 0; ; shift += 7) {
      int next = from.read();
      if (next < 0) {
        throw new java.io.EOFException("end of stream before a line");
      }
      size |= (next & 0x7f) << shift;
      if (next < 0x80) {
        break;
      }
    }
    byte[] text = from.readNBytes(size);
    return new String(text, 0, Math.max(0, text.length - 1), StandardCharsets.UTF_8);
  }

  public byte[] readMessage() throws IOException {
    byte[] message = new byte[in.readUnsignedShort()];
    in.readFully(message);
    return message;
  }

  public RawSocket writeMessage(byte[] message) throws IOException {
    return write(u16(message.length), message);
  }

  public static byte[] u16(int value) {
    return new byte[] {(byte) (value >>> 8), (byte) value};
  }

  /** Negotiates Noise as the initiator. */
  public RawSocket negotiateNoise() throws IOException {
    write(line(MULTISTREAM), line(NOISE));
    expect(MULTISTREAM);
    expect(NOISE);
    return this;
  }

  public void expect(String expected) throws IOException {
    String actual = readLine();
    if (!actual.equals(expected)) {
      throw new IOException("expected " + expected + ", not " + actual);
    }
  }

  /** Reads until the peer closes the connection, and returns the bytes. */
  public byte[] readToEnd() throws IOException {
    try {
      return in.readAllBytes();
    } catch (java.net.SocketTimeoutException stillOpen) {
      throw new AssertionError("the peer did not close the connection", stillOpen);
    } catch (IOException reset) {
      return new byte[0];
    }
  }

  @Override
  public void close() {
    try {
      socket.close();
    } catch (IOException e) {
      throw new java.io.UncheckedIOException(e);
    }
  }
}
