package io.kaiku.netty.testing;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.id.KeyType;
import io.kaiku.kernel.net.Role;
import io.kaiku.wire.WireException;
import io.kaiku.wire.noise.ChaChaPoly;
import io.kaiku.wire.noise.NoiseProtocol;
import io.kaiku.wire.upgrade.ConnectionUpgrade;
import io.kaiku.wire.upgrade.ConnectionUpgrade.Upgraded;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import java.io.ByteArrayOutputStream;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.SocketException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.SplittableRandom;

/**
 * A blocking test peer that sends raw bytes, or arbitrary Yamux frames after a normal handshake.
 */
public final class RawYamuxPeer implements AutoCloseable {
  /** Types and flags of Yamux frames. */
  public static final int DATA = 0;

  public static final int WINDOW_UPDATE = 1;
  public static final int PING = 2;
  public static final int GO_AWAY = 3;
  public static final int SYN = 1;
  public static final int ACK = 2;
  public static final int FIN = 4;
  public static final int RST = 8;

  private static final int LIMIT_MILLIS = 60_000;

  private final Socket socket;
  private final ByteArrayOutputStream unframed = new ByteArrayOutputStream();
  private final ByteBuf ciphertext = Unpooled.buffer();
  private Upgraded upgraded;

  /** A received Yamux frame. */
  public record Frame(int type, int flags, long stream, int length, Bytes payload) {}

  /** Wraps a connected socket. */
  public RawYamuxPeer(Socket socket) {
    this.socket = socket;
    try {
      socket.setSoTimeout(LIMIT_MILLIS);
      socket.setTcpNoDelay(true);
    } catch (SocketException e) {
      throw new UncheckedIOException(e);
    }
  }

  /** Connects to a loopback port. */
  public static RawYamuxPeer connect(int port) {
    try {
      Socket socket = new Socket();
      socket.connect(new InetSocketAddress(InetAddress.getLoopbackAddress(), port), LIMIT_MILLIS);
      return new RawYamuxPeer(socket);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /** Connects to a loopback port and performs a normal upgrade. */
  public static RawYamuxPeer upgraded(int port) {
    RawYamuxPeer peer = connect(port);
    peer.upgrade();
    return peer;
  }

  /** Sends bytes without encryption. */
  public void sendRaw(Bytes bytes) {
    try {
      socket.getOutputStream().write(bytes.toArray());
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /** Encrypts and sends bytes. */
  public void send(Bytes... plaintext) {
    try {
      ByteBuf sealed = Unpooled.buffer();
      upgraded.secured().channel().seal(List.of(plaintext), sealed);
      sendRaw(Bytes.copyOf(sealed.nioBuffer()));
    } catch (WireException e) {
      throw new IllegalStateException(e);
    }
  }

  /** Sends the same plaintext as several records in one write. */
  public void sendRecords(Bytes each, int times) {
    try {
      ByteBuf sealed = Unpooled.buffer();
      for (int i = 0; i < times; i++) {
        upgraded.secured().channel().seal(List.of(each), sealed);
      }
      sendRaw(Bytes.copyOf(sealed.nioBuffer()));
    } catch (WireException e) {
      throw new IllegalStateException(e);
    }
  }

  /** Encodes a Yamux frame of version 0. */
  public static Bytes frame(int type, int flags, int stream, int length, Bytes payload) {
    return frame(0, type, flags, stream, length).concat(payload);
  }

  /** Encodes a Yamux frame header. */
  public static Bytes frame(int version, int type, int flags, int stream, int length) {
    ByteBuffer header = ByteBuffer.allocate(12);
    header.put((byte) version).put((byte) type).putShort((short) flags);
    header.putInt(stream).putInt(length);
    return Bytes.wrap(header.array());
  }

  /** Encodes a multistream-select message. */
  public static Bytes line(String text) {
    Bytes content = Bytes.utf8(text + "\n");
    return Bytes.wrap(new byte[] {(byte) content.size()}).concat(content);
  }

  /** Returns the next frame, or null if the remote peer has closed the connection. */
  public Frame readFrame() {
    byte[] all = unframed.toByteArray();
    while (all.length < 12 || all.length < 12 + payloadSize(all)) {
      if (!decryptMore()) {
        return null;
      }
      all = unframed.toByteArray();
    }
    ByteBuffer header = ByteBuffer.wrap(all);
    int type = header.get(1);
    Frame frame =
        new Frame(
            type,
            header.getShort(2),
            Integer.toUnsignedLong(header.getInt(4)),
            header.getInt(8),
            Bytes.copyOf(all, 12, payloadSize(all)));
    unframed.reset();
    int end = 12 + payloadSize(all);
    unframed.write(all, end, all.length - end);
    return frame;
  }

  /** Returns the next frame of a type, skipping all other frames. */
  public Frame readFrame(int type) {
    Frame frame = readFrame();
    while (frame != null && frame.type() != type) {
      frame = readFrame();
    }
    if (frame == null) {
      throw new AssertionError("the remote peer closed before it sent a frame of type " + type);
    }
    return frame;
  }

  /**
   * Reads until the remote peer closes the connection, and returns the number of raw bytes read.
   */
  public long awaitClose() {
    long count = 0;
    try {
      InputStream in = socket.getInputStream();
      byte[] some = new byte[8192];
      for (int n = in.read(some); n >= 0; n = in.read(some)) {
        count += n;
      }
    } catch (SocketException reset) {
      return count;
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    return count;
  }

  @Override
  public void close() {
    try {
      socket.close();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /** Performs a normal upgrade as the initiator, regardless of which side dialed. */
  public void upgrade() {
    SplittableRandom random = new SplittableRandom(99);
    Identity identity = Identity.generate(KeyType.ED25519, random);
    NoiseProtocol noise = new NoiseProtocol(identity, "", new ChaChaPoly(), random);
    ConnectionUpgrade.Offer config =
        new ConnectionUpgrade.Offer(List.of(noise), List.of("/yamux/1.0.0"));
    ConnectionUpgrade upgrade = new ConnectionUpgrade(config, Role.INITIATOR, Optional.empty());
    try {
      List<Bytes> out = new ArrayList<>();
      upgrade.start(out);
      while (upgraded == null) {
        out.forEach(this::sendRaw);
        out.clear();
        read();
        upgraded = upgrade.receive(ciphertext, out);
      }
      out.forEach(this::sendRaw);
    } catch (WireException | IOException e) {
      throw new IllegalStateException(e);
    }
  }

  private boolean decryptMore() {
    try {
      Bytes plain = upgraded.secured().channel().open(ciphertext, new ArrayList<>());
      while (plain == null) {
        read();
        plain = upgraded.secured().channel().open(ciphertext, new ArrayList<>());
      }
      unframed.write(plain.toArray());
      return true;
    } catch (EOFException | SocketException closed) {
      return false;
    } catch (WireException | IOException e) {
      throw new IllegalStateException(e);
    }
  }

  private void read() throws IOException {
    byte[] some = new byte[8192];
    int n = socket.getInputStream().read(some);
    if (n < 0) {
      throw new EOFException();
    }
    ciphertext.discardReadBytes().writeBytes(some, 0, n);
  }

  private static int payloadSize(byte[] frame) {
    return frame[1] == DATA ? ByteBuffer.wrap(frame).getInt(8) : 0;
  }
}
