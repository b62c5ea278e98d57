package io.kaiku.webrtc.core;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.Varint;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/** A dialer that writes SCTP chunks by hand, so that it can break every rule. */
final class ScriptedPeer {
  static final int DATA = 0;
  static final int SACK = 3;
  static final int RE_CONFIG = 130;
  static final int FORWARD_TSN = 192;
  static final int WHOLE = 3;
  static final int DCEP = 50;
  static final int BINARY = 53;
  static final int FIRST_TSN = -100;
  static final Bytes OPEN = Bytes.fromHex("030001000000000000000000");

  final RecordingSession victim;
  final Bytes cookie;
  long nowNanos;
  int tsn = FIRST_TSN;
  int tag;

  private final Map<Integer, Integer> ssn = new HashMap<>();

  /** Connects to a new session, which has not authenticated it yet. */
  ScriptedPeer(long budget) {
    victim = new RecordingSession(false, budget, () -> nowNanos);
    send(init());
    Bytes initAck = take(2).getFirst();
    tag = initAck.beInt(4);
    int at = 20;
    while (initAck.beU16(at) != 7) {
      at += (initAck.beU16(at + 2) + 3) & ~3;
    }
    cookie = initAck.slice(at + 4, at + initAck.beU16(at + 2));
    send(chunk(10, 0, cookie));
    victim.packets.clear();
  }

  static ScriptedPeer authenticated() {
    ScriptedPeer peer = new ScriptedPeer(128 << 20);
    peer.victim.session.onAuthenticated();
    return peer;
  }

  static Bytes init() {
    Bytes supportsResets = Bytes.fromHex("8008000582000000");
    return chunk(1, 0, ints(7, 1 << 20, -1, FIRST_TSN).concat(supportsResets));
  }

  static Bytes chunk(int type, int flags, Bytes value) {
    ByteBuffer out = ByteBuffer.allocate((value.size() + 7) & ~3);
    out.put((byte) type).put((byte) flags).putShort((short) (4 + value.size()));
    return Bytes.wrap(out.put(value.asByteBuffer()).array());
  }

  static Bytes data(int tsn, int stream, int ssn, int flags, int protocol, Bytes payload) {
    return chunk(DATA, flags, ints(tsn, stream << 16 | (ssn & 0xffff), protocol).concat(payload));
  }

  static Bytes resetRequest(int number, int lastTsn, int stream) {
    Bytes request = ints(13 << 16 | 18, number, 0, lastTsn, stream << 16);
    return chunk(RE_CONFIG, 0, request.slice(0, 18));
  }

  static Bytes ints(int... values) {
    ByteBuffer out = ByteBuffer.allocate(4 * values.length);
    out.asIntBuffer().put(values);
    return Bytes.wrap(out.array());
  }

  static Bytes frame(String hex) {
    return Varint.delimited(Bytes.fromHex(hex));
  }

  Bytes packet(Bytes... chunks) {
    return ints(5000 << 16 | 5000, tag, 0).concat(chunks);
  }

  void send(Bytes... chunks) {
    victim.session.receive(packet(chunks).toArray(), nowNanos);
    victim.session.flush(nowNanos);
  }

  /** Returns the next message of a stream, as one chunk. */
  Bytes next(int stream, int protocol, Bytes payload) {
    return data(tsn++, stream, ssn.merge(stream, 1, Integer::sum) - 1, WHOLE, protocol, payload);
  }

  void message(int stream, Bytes payload) {
    send(next(stream, BINARY, payload));
  }

  /** Opens a channel, and returns the victim's side of it, or null if it was refused. */
  RecordingStream open(int stream) {
    ssn.remove(stream);
    send(next(stream, DCEP, OPEN));
    return victim.inbound.poll();
  }

  /** Acknowledges the data that the victim has sent, and returns the payloads. */
  List<Bytes> acknowledge() {
    List<Bytes> sent = take(DATA);
    if (!sent.isEmpty()) {
      send(chunk(SACK, 0, ints(sent.getLast().beInt(4), 1 << 20, 0)));
    }
    return sent.stream().map(chunk -> chunk.slice(16)).toList();
  }

  /** Removes the victim's packets, and returns their chunks of one type. */
  List<Bytes> take(int type) {
    List<Bytes> chunks = new ArrayList<>();
    for (byte[] sent = victim.packets.poll(); sent != null; sent = victim.packets.poll()) {
      Bytes packet = Bytes.wrap(sent);
      for (int at = 12; at < packet.size(); at += (packet.beU16(at + 2) + 3) & ~3) {
        if (packet.unsignedAt(at) == type) {
          chunks.add(packet.slice(at, at + packet.beU16(at + 2)));
        }
      }
    }
    return chunks;
  }
}
