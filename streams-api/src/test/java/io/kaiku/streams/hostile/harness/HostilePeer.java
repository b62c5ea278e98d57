package io.kaiku.streams.hostile.harness;

import io.kaiku.harness.Wait;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.id.KeyType;
import io.kaiku.kernel.id.PeerId;
import java.io.ByteArrayOutputStream;
import java.io.DataInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.security.SecureRandom;
import java.util.ArrayDeque;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.OptionalInt;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;

/**
 * A test peer that can send arbitrary frames on a Noise and Yamux connection. Its reader thread
 * responds like a correct peer unless the test disables that.
 */
public final class HostilePeer implements AutoCloseable {
  private static final int MAX_PLAIN = 65_519;

  /** Serves a substream that the victim has opened. */
  @FunctionalInterface
  public interface StreamHandler {
    void handle(HostileStream stream) throws IOException;
  }

  /**
   * How a connection ended.
   *
   * @param code the code of the GoAway frame, if one was received
   */
  public record End(OptionalInt code) {}

  /** The victim has closed the connection or the substream. */
  public static final class ClosedException extends RuntimeException {
    ClosedException(String reason) {
      super(reason);
    }
  }

  public final PeerId id;
  public final RawSocket wire;
  public final Collection<RawYamuxFrame> pongs = new ConcurrentLinkedQueue<>();
  private final Map<Integer, HostileStream> streams = new ConcurrentHashMap<>();
  private final Map<String, StreamHandler> handlers = new ConcurrentHashMap<>();
  private final AtomicInteger nextId;
  private final RawNoiseHandshake.CipherState sending;
  private final RawNoiseHandshake.CipherState receiving;
  private final CompletableFuture<End> ended = new CompletableFuture<>();
  private final AtomicInteger resets = new AtomicInteger();
  private volatile boolean reading = true;
  private volatile boolean dead;
  private volatile OptionalInt goAway = OptionalInt.empty();

  private HostilePeer(
      PeerId id, RawSocket wire, RawNoiseHandshake.CipherState[] ciphers, boolean dialed) {
    this.id = id;
    this.wire = wire;
    this.sending = ciphers[dialed ? 0 : 1];
    this.receiving = ciphers[dialed ? 1 : 0];
    this.nextId = new AtomicInteger(dialed ? 1 : 2);
  }

  /** Connects correctly, with a new identity. */
  public static HostilePeer dial(Multiaddr address) throws IOException {
    return dial(RawSocket.dial(address), identity());
  }

  public static HostilePeer dial(RawSocket wire, Identity identity) throws IOException {
    return dial(wire, identity, Map.of());
  }

  /** Connects with handlers that are installed before the first inbound substream. */
  public static HostilePeer dial(
      RawSocket wire, Identity identity, Map<String, StreamHandler> handlers) throws IOException {
    HostilePeer peer = secure(wire, identity);
    peer.handlers.putAll(handlers);
    peer.sendPlain(RawSocket.line(RawSocket.MULTISTREAM), RawSocket.line(RawSocket.YAMUX));
    DataInputStream plain = new DataInputStream(peer.new DecryptedInput());
    for (String expected : List.of(RawSocket.MULTISTREAM, RawSocket.YAMUX)) {
      String actual = RawSocket.readLine(plain);
      if (!actual.equals(expected)) {
        throw new IOException("expected " + expected + ", not " + actual);
      }
    }
    peer.begin(plain);
    return peer;
  }

  /** Performs only the security handshake. */
  public static HostilePeer secure(RawSocket wire, Identity identity) throws IOException {
    wire.negotiateNoise();
    RawNoiseHandshake noise = new RawNoiseHandshake();
    wire.writeMessage(noise.first());
    noise.readSecond(wire.readMessage());
    wire.writeMessage(noise.third(noise.payload(identity)));
    return new HostilePeer(identity.peerId(), wire, noise.split(), true);
  }

  public static Identity identity() {
    return Identity.generate(KeyType.ED25519, new SecureRandom());
  }

  /** Upgrades an inbound connection. */
  public static HostilePeer accept(RawSocket wire, Identity identity) throws IOException {
    wire.expect(RawSocket.MULTISTREAM);
    wire.expect(RawSocket.NOISE);
    wire.write(RawSocket.line(RawSocket.MULTISTREAM), RawSocket.line(RawSocket.NOISE));
    RawNoiseHandshake noise = new RawNoiseHandshake();
    noise.readFirst(wire.readMessage());
    wire.writeMessage(noise.second(noise.payload(identity)));
    noise.readThird(wire.readMessage());
    HostilePeer peer = new HostilePeer(identity.peerId(), wire, noise.split(), false);
    DataInputStream plain = new DataInputStream(peer.new DecryptedInput());
    RawSocket.readLine(plain);
    RawSocket.readLine(plain);
    peer.sendPlain(RawSocket.line(RawSocket.MULTISTREAM), RawSocket.line(RawSocket.YAMUX));
    peer.begin(plain);
    return peer;
  }

  /** Returns a handler that responds to identify with these messages. */
  public static Map<String, StreamHandler> identify(RawProtobuf... messages) {
    return Map.of(
        "/ipfs/id/1.0.0",
        stream -> {
          for (RawProtobuf message : messages) {
            stream.write(RawProtobuf.delimited(message.toArray()));
          }
          stream.finish();
        });
  }

  /** Opens a substream and negotiates its protocol. */
  public HostileStream open(String protocol) throws IOException {
    HostileStream stream = propose(protocol);
    for (String expected : List.of(RawSocket.MULTISTREAM, protocol)) {
      String actual = stream.readLine();
      if (!actual.equals(expected)) {
        throw new IOException("expected " + expected + ", not " + actual);
      }
    }
    return stream;
  }

  /** Opens a substream and proposes a protocol, without waiting for the response. */
  public HostileStream propose(String protocol) {
    byte[] proposal =
        RawNoiseHandshake.join(RawSocket.line(RawSocket.MULTISTREAM), RawSocket.line(protocol));
    HostileStream stream = substream();
    stream.granted(-proposal.length);
    send(RawYamuxFrame.data(RawYamuxFrame.SYN, stream.id, proposal));
    return stream;
  }

  /** Allocates a substream without sending a frame. */
  public HostileStream substream() {
    HostileStream stream = new HostileStream(this, nextId.getAndAdd(2));
    streams.put(stream.id, stream);
    return stream;
  }

  public void send(RawYamuxFrame... frames) {
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    for (RawYamuxFrame frame : frames) {
      out.writeBytes(frame.encoded());
    }
    try {
      sendPlain(out.toByteArray());
    } catch (IOException e) {
      throw new ClosedException("the connection: " + e);
    }
  }

  /** Sends encoded frames. Returns false if the victim has closed the connection. */
  public boolean flood(byte[] frames) {
    try {
      sendPlain(frames);
      return !isEnded();
    } catch (IOException closed) {
      return false;
    }
  }

  /** Stops reading from the socket, so that the TCP window closes. */
  public void stopReading() {
    reading = false;
  }

  /** Keeps reading, but stops responding, even to pings. */
  public void stopResponding() {
    dead = true;
  }

  public void resumeReading() {
    reading = true;
    synchronized (this) {
      notifyAll();
    }
  }

  /** Waits until the connection is closed. */
  public End awaitEnd() {
    return Wait.value(ended);
  }

  @Nullable End end() {
    return ended.getNow(null);
  }

  public boolean isEnded() {
    return ended.isDone();
  }

  /** Returns the number of this peer's substreams that the victim has reset. */
  public int resets() {
    return resets.get();
  }

  /** Completes a Yamux ping, which proves that the victim has processed all earlier frames. */
  public void awaitProcessed() {
    int value = nextId.get() ^ 0x5e771e;
    send(RawYamuxFrame.ping(RawYamuxFrame.SYN, value));
    Wait.until(
        "the ping is answered",
        () -> isEnded() || pongs.stream().anyMatch(pong -> pong.length() == value));
    if (isEnded()) {
      throw new ClosedException("the connection: " + end());
    }
    pongs.clear();
  }

  @Override
  public void close() {
    wire.close();
  }

  private synchronized void sendPlain(byte[]... parts) throws IOException {
    byte[] plain = RawNoiseHandshake.join(parts);
    ByteArrayOutputStream out = new ByteArrayOutputStream(plain.length + 64);
    for (int at = 0; at < plain.length; at += MAX_PLAIN) {
      byte[] sealed = sending.seal(plain, at, Math.min(MAX_PLAIN, plain.length - at));
      out.writeBytes(RawSocket.u16(sealed.length));
      out.writeBytes(sealed);
    }
    wire.write(out.toByteArray());
  }

  private void begin(DataInputStream plain) {
    Thread.ofVirtual().start(() -> read(plain));
  }

  private void read(DataInputStream plain) {
    try {
      while (true) {
        byte[] header = plain.readNBytes(RawYamuxFrame.SIZE);
        if (header.length < RawYamuxFrame.SIZE) {
          break;
        }
        java.nio.ByteBuffer fields = java.nio.ByteBuffer.wrap(header);
        int type = fields.getShort() & 0xff;
        int flags = fields.getShort();
        int id = fields.getInt();
        int length = fields.getInt();
        byte[] payload = type == RawYamuxFrame.DATA ? plain.readNBytes(length) : new byte[0];
        received(new RawYamuxFrame(0, type, flags, id, length, payload));
      }
    } catch (IOException | RuntimeException closed) {
      // Any failure ends the connection.
    }
    ended.complete(new End(goAway));
    streams.values().forEach(stream -> stream.ended(OptionalInt.empty()));
  }

  private void received(RawYamuxFrame frame) {
    if (dead) {
      return;
    }
    switch (frame.type()) {
      case RawYamuxFrame.PING -> {
        if (frame.has(RawYamuxFrame.SYN)) {
          send(RawYamuxFrame.ping(RawYamuxFrame.ACK, frame.length()));
        } else {
          pongs.add(frame);
        }
      }
      case RawYamuxFrame.GO_AWAY -> goAway = OptionalInt.of(frame.length());
      default -> receivedOnStream(frame);
    }
  }

  private void receivedOnStream(RawYamuxFrame frame) {
    if (frame.has(RawYamuxFrame.SYN)) {
      HostileStream stream = new HostileStream(this, frame.id());
      streams.put(frame.id(), stream);
      send(RawYamuxFrame.update(RawYamuxFrame.ACK, frame.id(), 0));
      Thread.ofVirtual().start(() -> serveInbound(stream));
    }
    if (frame.has(RawYamuxFrame.RST) && (frame.id() & 1) == (nextId.get() & 1)) {
      resets.incrementAndGet();
    }
    HostileStream stream = streams.get(frame.id());
    if (stream == null) {
      return;
    }
    if (frame.has(RawYamuxFrame.RST)) {
      streams.remove(frame.id());
      stream.ended(OptionalInt.of(frame.length()));
      return;
    }
    if (frame.type() == RawYamuxFrame.UPDATE) {
      stream.granted(Integer.toUnsignedLong(frame.length()));
    } else if (frame.length() > 0) {
      stream.received(frame.payload());
      send(RawYamuxFrame.update(0, frame.id(), frame.length()));
    }
    if (frame.has(RawYamuxFrame.FIN)) {
      stream.ended(OptionalInt.empty());
    }
  }

  private void serveInbound(HostileStream stream) {
    try {
      stream.readLine();
      stream.write(RawSocket.line(RawSocket.MULTISTREAM));
      while (true) {
        String protocol = stream.readLine();
        StreamHandler handler = handlers.get(protocol);
        if (handler != null) {
          stream.write(RawSocket.line(protocol));
          handler.handle(stream);
          return;
        }
        stream.write(RawSocket.line("na"));
      }
    } catch (IOException | RuntimeException closed) {
      // The victim has closed the substream.
    }
  }

  /** The decrypted bytes of the connection. */
  private final class DecryptedInput extends InputStream {
    private final ArrayDeque<byte[]> records = new ArrayDeque<>();
    private int at;

    @Override
    public int read() throws IOException {
      byte[] one = new byte[1];
      return read(one, 0, 1) < 0 ? -1 : one[0] & 0xff;
    }

    @Override
    public int read(byte[] into, int from, int maxBytes) throws IOException {
      while (maxBytes > 0 && records.isEmpty()) {
        awaitReading();
        byte[] plain = receiving.open(wire.readMessage());
        if (plain.length > 0) {
          records.add(plain);
          at = 0;
        }
      }
      if (maxBytes == 0) {
        return 0;
      }
      byte[] record = records.element();
      int size = Math.min(maxBytes, record.length - at);
      System.arraycopy(record, at, into, from, size);
      at += size;
      if (at == record.length) {
        records.remove();
      }
      return size;
    }

    private void awaitReading() throws IOException {
      synchronized (HostilePeer.this) {
        while (!reading) {
          try {
            HostilePeer.this.wait(50);
          } catch (InterruptedException e) {
            throw new IOException(e);
          }
        }
      }
    }
  }
}
