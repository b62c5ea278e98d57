package io.kaiku.streams.hostile.bad;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.id.KeyType;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.streams.testing.Poll;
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
 * A peer that can do anything on an encrypted and multiplexed connection. A thread of its own reads
 * what comes and answers as an honest peer would, unless it is told otherwise.
 */
public final class HostilePeer implements AutoCloseable {
  private static final int MAX_PLAIN = 65_519;

  /** What a bad peer does on a substream that the other side has opened for a protocol. */
  @FunctionalInterface
  public interface Answer {
    void to(HostileStream stream) throws IOException;
  }

  /**
   * How a connection ended.
   *
   * @param code of the go-away, if there was one
   */
  public record End(OptionalInt code) {}

  /** The other side ended the connection or the substream meanwhile. */
  public static final class GoneException extends RuntimeException {
    GoneException(String why) {
      super(why);
    }
  }

  public final PeerId id;
  public final RawSocket wire;
  public final Collection<RawYamuxFrame> pongs = new ConcurrentLinkedQueue<>();
  private final Map<Integer, HostileStream> streams = new ConcurrentHashMap<>();
  private final Map<String, Answer> answers = new ConcurrentHashMap<>();
  private final AtomicInteger nextId;
  private final RawNoiseHandshake.Direction sending;
  private final RawNoiseHandshake.Direction receiving;
  private final CompletableFuture<End> ended = new CompletableFuture<>();
  private final AtomicInteger resets = new AtomicInteger();
  private volatile boolean reading = true;
  private volatile boolean dead;
  private volatile OptionalInt goAway = OptionalInt.empty();

  private HostilePeer(
      PeerId id, RawSocket wire, RawNoiseHandshake.Direction[] ciphers, boolean dialed) {
    this.id = id;
    this.wire = wire;
    this.sending = ciphers[dialed ? 0 : 1];
    this.receiving = ciphers[dialed ? 1 : 0];
    this.nextId = new AtomicInteger(dialed ? 1 : 2);
  }

  /** Connects like an honest peer, with a fresh identity. */
  public static HostilePeer dial(Multiaddr address) throws IOException {
    return dial(RawSocket.dial(address), identity());
  }

  public static HostilePeer dial(RawSocket wire, Identity identity) throws IOException {
    return dial(wire, identity, Map.of());
  }

  /** Connects, and knows the answers from the first moment. */
  public static HostilePeer dial(RawSocket wire, Identity identity, Map<String, Answer> answers)
      throws IOException {
    HostilePeer peer = secure(wire, identity);
    peer.answers.putAll(answers);
    peer.sendPlain(RawSocket.line(RawSocket.MULTISTREAM), RawSocket.line(RawSocket.YAMUX));
    DataInputStream plain = new DataInputStream(peer.new Plain());
    for (String expected : List.of(RawSocket.MULTISTREAM, RawSocket.YAMUX)) {
      String got = RawSocket.readLine(plain);
      if (!got.equals(expected)) {
        throw new IOException("expected " + expected + ", not " + got);
      }
    }
    peer.begin(plain);
    return peer;
  }

  /** Connects as far as the end of the security handshake. */
  public static HostilePeer secure(RawSocket wire, Identity identity) throws IOException {
    wire.agreeOnNoise();
    RawNoiseHandshake xx = new RawNoiseHandshake();
    wire.writeMessage(xx.first());
    xx.readSecond(wire.readMessage());
    wire.writeMessage(xx.third(xx.payload(identity)));
    return new HostilePeer(identity.peerId(), wire, xx.split(), true);
  }

  public static Identity identity() {
    return Identity.generate(KeyType.ED25519, new SecureRandom());
  }

  /** Answers a dial. */
  public static HostilePeer accept(RawSocket wire, Identity identity) throws IOException {
    wire.expect(RawSocket.MULTISTREAM);
    wire.expect(RawSocket.NOISE);
    wire.write(RawSocket.line(RawSocket.MULTISTREAM), RawSocket.line(RawSocket.NOISE));
    RawNoiseHandshake xx = new RawNoiseHandshake();
    xx.readFirst(wire.readMessage());
    wire.writeMessage(xx.second(xx.payload(identity)));
    xx.readThird(wire.readMessage());
    HostilePeer peer = new HostilePeer(identity.peerId(), wire, xx.split(), false);
    DataInputStream plain = new DataInputStream(peer.new Plain());
    RawSocket.readLine(plain);
    RawSocket.readLine(plain);
    peer.sendPlain(RawSocket.line(RawSocket.MULTISTREAM), RawSocket.line(RawSocket.YAMUX));
    peer.begin(plain);
    return peer;
  }

  /** What it does when the other side opens a substream of this protocol; others get {@code na}. */
  public HostilePeer answering(String protocol, Answer answer) {
    answers.put(protocol, answer);
    return this;
  }

  /** The answer to identify that consists of these messages. */
  public static Map<String, Answer> identify(RawProtobuf... messages) {
    return Map.of(
        "/ipfs/id/1.0.0",
        stream -> {
          for (RawProtobuf message : messages) {
            stream.write(RawProtobuf.delimited(message.toArray()));
          }
          stream.finish();
        });
  }

  /** Opens a substream and agrees on its protocol. */
  public HostileStream open(String protocol) throws IOException {
    HostileStream stream = propose(protocol);
    for (String expected : List.of(RawSocket.MULTISTREAM, protocol)) {
      String got = stream.readLine();
      if (!got.equals(expected)) {
        throw new IOException("expected " + expected + ", not " + got);
      }
    }
    return stream;
  }

  /** Opens a substream with a proposal, and does not wait for the answer. */
  public HostileStream propose(String protocol) {
    byte[] proposal =
        RawNoiseHandshake.join(RawSocket.line(RawSocket.MULTISTREAM), RawSocket.line(protocol));
    HostileStream stream = substream();
    stream.granted(-proposal.length);
    send(RawYamuxFrame.data(RawYamuxFrame.SYN, stream.id, proposal));
    return stream;
  }

  /** A substream of which the other side has not heard yet. */
  public HostileStream substream() {
    HostileStream stream = new HostileStream(this, nextId.getAndAdd(2));
    streams.put(stream.id, stream);
    return stream;
  }

  public void forget(HostileStream stream) {
    streams.remove(stream.id);
  }

  public void send(RawYamuxFrame... frames) {
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    for (RawYamuxFrame frame : frames) {
      out.writeBytes(frame.encoded());
    }
    try {
      sendPlain(out.toByteArray());
    } catch (IOException e) {
      throw new GoneException("the connection: " + e);
    }
  }

  /** Sends frames that are encoded already; false once the other side has closed. */
  public boolean flood(byte[] frames) {
    try {
      sendPlain(frames);
      return !isEnded();
    } catch (IOException closed) {
      return false;
    }
  }

  /** Takes nothing from the socket any more, so that its window closes. */
  public void stopReading() {
    reading = false;
  }

  /** Reads, and answers nothing, not even pings. */
  public void playDead() {
    dead = true;
  }

  public void readOn() {
    reading = true;
    synchronized (this) {
      notifyAll();
    }
  }

  /** How the connection ends, which it must. */
  public End awaitEnd() {
    return Poll.done(ended);
  }

  @Nullable End end() {
    return ended.getNow(null);
  }

  public boolean isEnded() {
    return ended.isDone();
  }

  /** Substreams of ours that the other side has reset. */
  public int resets() {
    return resets.get();
  }

  /** A ping of Yamux and back: everything before it was judged. */
  public void settle() {
    int value = nextId.get() ^ 0x5e771e;
    send(RawYamuxFrame.ping(RawYamuxFrame.SYN, value));
    Poll.until(
        "the ping is answered",
        () -> isEnded() || pongs.stream().anyMatch(pong -> pong.length() == value));
    if (isEnded()) {
      throw new GoneException("the connection: " + end());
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
      // The end of the connection, however it comes.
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
      Thread.ofVirtual().start(() -> answer(stream));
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

  private void answer(HostileStream stream) {
    try {
      stream.readLine();
      stream.write(RawSocket.line(RawSocket.MULTISTREAM));
      while (true) {
        String protocol = stream.readLine();
        Answer answer = answers.get(protocol);
        if (answer != null) {
          stream.write(RawSocket.line(protocol));
          answer.to(stream);
          return;
        }
        stream.write(RawSocket.line("na"));
      }
    } catch (IOException | RuntimeException over) {
      // The other side has seen enough of this substream.
    }
  }

  /** What was decrypted, as a stream. */
  private final class Plain extends InputStream {
    private final ArrayDeque<byte[]> records = new ArrayDeque<>();
    private int at;

    @Override
    public int read() throws IOException {
      byte[] one = new byte[1];
      return read(one, 0, 1) < 0 ? -1 : one[0] & 0xff;
    }

    @Override
    public int read(byte[] into, int from, int most) throws IOException {
      while (most > 0 && records.isEmpty()) {
        awaitReading();
        byte[] plain = receiving.open(wire.readMessage());
        if (plain.length > 0) {
          records.add(plain);
          at = 0;
        }
      }
      if (most == 0) {
        return 0;
      }
      byte[] record = records.element();
      int size = Math.min(most, record.length - at);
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
