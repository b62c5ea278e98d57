package io.kaiku.webrtc.core;

import io.kaiku.kernel.bytes.MalformedException;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.Arrays;
import java.util.BitSet;
import java.util.function.LongConsumer;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;

/**
 * Inspects and adjusts the packets of one association on their way to and from the SCTP library
 * (RFC 9260). It makes up for these properties of the library:
 *
 * <ul>
 *   <li>It advertises all of its buffer, and once that is full it also drops the chunk that would
 *       empty it, and advertises 4 GiB. The guard advertises a smaller window instead, from which
 *       it also subtracts the bytes that the application has not read.
 *   <li>It limits the bytes that await reassembly, but not the number of chunks or streams, and it
 *       queues FORWARD-TSN chunks without any limit.
 *   <li>It accepts stream reset requests only in sequence. Pion, which go-libp2p uses, has several
 *       outstanding and repeats none that was rejected, so one lost request would block all later
 *       ones. The guard renumbers them.
 *   <li>It does not send a heartbeat on demand.
 * </ul>
 */
final class SctpGuard {
  /** The largest receive window that is advertised. */
  static final int WINDOW = 1 << 20;

  /** The size of the library's receive buffer, of which it uses nine tenths. */
  static final int BUFFER = 2 * WINDOW;

  /** The largest message (libp2p specs: webrtc, "Multiplexing"). */
  static final int MAX_MESSAGE = 16 * 1024;

  /** The chunks that are accepted while more than one incomplete message is waiting. */
  static final int MAX_CHUNKS_AHEAD = 8_192;

  /** The streams for which the library may hold state. */
  static final int MAX_STREAMS = 8_192;

  /** The backlog above which data is dropped. Below it, probes of a closed window are accepted. */
  static final int MAX_BACKLOG = WINDOW + WINDOW / 2;

  /** The streams that are not charged to the memory budget, so that an idle connection is not. */
  static final int FREE_STREAMS = 64;

  private static final int USABLE_BUFFER = (int) (BUFFER * 0.9f);
  private static final int MAX_CONTROL_CHUNKS = 8;
  private static final int REMEMBERED_REQUESTS = 16;

  /** The heap that a waiting chunk may take in addition to its payload. */
  private static final int CHUNK_OVERHEAD = 256;

  /** The heap that the library's entries for one stream take. */
  private static final int STREAM_OVERHEAD = 512;

  private static final int HEADER = 12;
  private static final int CHECKSUM_AT = 8;

  /** The offset of the receive window in INIT, INIT ACK and SACK. */
  private static final int WINDOW_AT = 8;

  private static final int DATA_HEADER = 16;
  private static final int DATA = 0;
  private static final int INIT = 1;
  private static final int INIT_ACK = 2;
  private static final int SACK = 3;
  private static final int HEARTBEAT = 4;
  private static final int HEARTBEAT_ACK = 5;
  private static final int COOKIE_ACK = 11;
  private static final int I_DATA = 64;
  private static final int RE_CONFIG = 130;
  private static final int FORWARD_TSN = 192;
  private static final int I_FORWARD_TSN = 194;
  private static final int UNORDERED = 4;
  private static final int HEARTBEAT_SIZE = 16;
  private static final int HEARTBEAT_INFO = 1 << 16 | 12;
  private static final int RESET_REQUEST = 13;
  private static final int RESET_RESPONSE = 16;
  private static final int PERFORMED = 1;

  private final boolean initiator;
  private final LongConsumer onHeartbeatAck;
  private final BitSet streams = new BitSet();
  private final ArrayDeque<Integer> performedRequests = new ArrayDeque<>(0);
  private int streamCount;
  private boolean initAcked;
  private boolean connected;
  private int highestAcceptedTsn;

  /** The ports and the verification tag of outbound packets. */
  private long outboundHeader;

  private byte @Nullable [] lastSack;
  private boolean ackPending;
  private int advertised = WINDOW;

  /** The bytes that awaited reassembly at the last SACK. */
  private int held;

  /** An upper bound on the chunks among them that are smaller than their overhead. */
  private int smallChunks;

  /** The number of the next reset request, as the library expects it. */
  private int nextRequest;

  /** The original number of the reset request in the current packet. */
  private @Nullable Integer request;

  /**
   * Creates the guard of a new association.
   *
   * @param initiator whether the local side sends the INIT chunk
   * @param onHeartbeatAck receives the nonce of each heartbeat acknowledgement
   */
  SctpGuard(boolean initiator, LongConsumer onHeartbeatAck) {
    this.initiator = initiator;
    this.onHeartbeatAck = onHeartbeatAck;
  }

  void onConnected() {
    connected = true;
  }

  /**
   * Checks a received packet, and may modify it without correcting its checksum.
   *
   * @param backlog the bytes by which the window is reduced
   * @return whether the library may see the packet
   * @throws MalformedException if the association must be closed
   */
  boolean admit(byte[] packet, int backlog) throws MalformedException {
    ByteBuffer in = ByteBuffer.wrap(packet);
    int controlChunks = 0;
    request = null;
    for (int at = HEADER; at < packet.length; at = next(in, at)) {
      int size = size(in, at, packet.length);
      int type = packet[at] & 0xff;
      if (type != DATA && ++controlChunks > MAX_CONTROL_CHUNKS) {
        throw new MalformedException(
            "an SCTP packet has more than " + MAX_CONTROL_CHUNKS + " control chunks");
      }
      if ((type == DATA && backlog > MAX_BACKLOG) || !admitChunk(in, at, type, size)) {
        return false;
      }
    }
    if (request != null && !performedRequests.contains(request)) {
      nextRequest++;
    }
    return true;
  }

  /**
   * Adjusts a packet that the library sends.
   *
   * @param taken the bytes of messages that were taken from the library after it built the packet
   * @param backlog the bytes by which the window is reduced
   */
  void adjust(byte[] packet, int taken, int backlog) {
    ByteBuffer out = ByteBuffer.wrap(packet);
    outboundHeader = out.getLong(0);
    boolean modified = false;
    for (int at = HEADER; at < packet.length; at = next(out, at)) {
      switch (packet[at] & 0xff) {
        case INIT, INIT_ACK -> out.putInt(at + WINDOW_AT, WINDOW);
        case SACK -> {
          adjustSack(out, at, taken, backlog);
          lastSack = Arrays.copyOfRange(packet, at, next(out, at));
        }
        case RE_CONFIG -> restoreRequestNumber(out, at);
        default -> {
          continue;
        }
      }
      modified = true;
    }
    if (modified) {
      sign(packet);
    }
  }

  /** Returns a repetition of the last SACK if a narrow window has since widened, or else null. */
  byte @Nullable [] windowUpdate(int backlog) {
    if (lastSack == null
        || advertised >= WINDOW / 2
        || window(backlog) < advertised + 2 * MAX_MESSAGE) {
      return null;
    }
    advertised = window(backlog);
    ByteBuffer.wrap(lastSack).putInt(WINDOW_AT, advertised);
    return newPacket(lastSack);
  }

  /** Returns a packet with a heartbeat, whose acknowledgement repeats the nonce. */
  byte[] heartbeat(long nonce) {
    ByteBuffer chunk = ByteBuffer.allocate(HEARTBEAT_SIZE);
    chunk.putInt(HEARTBEAT << 24 | HEARTBEAT_SIZE).putInt(HEARTBEAT_INFO).putLong(nonce);
    return newPacket(chunk.array());
  }

  /** Returns whether all received data has been reassembled and acknowledged. */
  boolean isIdle() {
    return held == 0 && !ackPending;
  }

  /** Returns an estimate of the heap that the library holds for received chunks and streams. */
  long heldBytes() {
    return held
        + (long) smallChunks * CHUNK_OVERHEAD
        + (long) Math.max(0, streamCount - FREE_STREAMS) * STREAM_OVERHEAD;
  }

  /** Returns the number of streams for which the library holds state. */
  int streamCount() {
    return streamCount;
  }

  /** Records that the library holds state for a stream. */
  void addStream(int stream) {
    if (!streams.get(stream)) {
      streams.set(stream);
      streamCount++;
    }
  }

  void clearStreams() {
    streams.clear();
    streamCount = 0;
  }

  private boolean admitChunk(ByteBuffer in, int at, int type, int size) throws MalformedException {
    switch (type) {
      case DATA -> {
        return admitData(in, at, size);
      }
      case INIT, INIT_ACK -> {
        if (connected || initAcked || initiator != (type == INIT_ACK) || size < 20) {
          return false;
        }
        initAcked = initiator; // a repeated INIT gets a response with other numbers
        nextRequest = in.getInt(at + 16);
        highestAcceptedTsn = nextRequest + MAX_CHUNKS_AHEAD;
      }
      case COOKIE_ACK -> {
        return initiator && !connected; // the library would log a warning
      }
      case HEARTBEAT_ACK -> {
        if (size == HEARTBEAT_SIZE && in.getInt(at + 4) == HEARTBEAT_INFO) {
          onHeartbeatAck.accept(in.getLong(at + 8));
        }
      }
      case RE_CONFIG -> renumberRequest(in, at + 4, at + size);
      case I_DATA, FORWARD_TSN, I_FORWARD_TSN ->
          throw new MalformedException("SCTP chunks of type " + type + " were not negotiated");
      default -> {}
    }
    return true;
  }

  private boolean admitData(ByteBuffer in, int at, int size) throws MalformedException {
    if (size <= DATA_HEADER || (in.get(at + 1) & UNORDERED) != 0) {
      throw new MalformedException("an SCTP DATA chunk is empty or unordered");
    }
    if (in.getInt(at + 4) - highestAcceptedTsn > 0) {
      return false;
    }
    addStream(in.getChar(at + 8));
    if (streamCount > MAX_STREAMS) {
      throw new MalformedException("more than " + MAX_STREAMS + " SCTP streams are in use");
    }
    if (size - DATA_HEADER < CHUNK_OVERHEAD && smallChunks < BUFFER) {
      smallChunks++;
    }
    ackPending = true;
    return true;
  }

  /**
   * Gives a reset request the next number. A request that was already performed gets a number that
   * the library rejects, because its stream may be in use again.
   */
  private void renumberRequest(ByteBuffer in, int from, int to) throws MalformedException {
    for (int at = from; at < to; at = next(in, at)) {
      if (size(in, at, to) >= 16 && in.getChar(at) == RESET_REQUEST) {
        if (request != null) {
          throw new MalformedException("an SCTP packet has several stream reset requests");
        }
        request = in.getInt(at + 4);
        in.putInt(at + 4, performedRequests.contains(request) ? nextRequest + 1 : nextRequest);
      }
    }
  }

  private void restoreRequestNumber(ByteBuffer out, int at) {
    if (request == null || out.getChar(at + 4) != RESET_RESPONSE) {
      return;
    }
    out.putInt(at + 8, request);
    if (performedRequests.contains(request)) {
      out.putInt(at + 12, PERFORMED);
    } else if (out.getInt(at + 12) == PERFORMED) {
      performedRequests.add(request);
      if (performedRequests.size() > REMEMBERED_REQUESTS) {
        performedRequests.remove();
      }
    }
  }

  private void adjustSack(ByteBuffer out, int at, int taken, int backlog) {
    held = Math.max(0, USABLE_BUFFER - out.getInt(at + WINDOW_AT) - taken);
    smallChunks = Math.min(smallChunks, held);
    if (held <= MAX_MESSAGE) {
      // Otherwise the limit stays, until the remote peer has filled the gaps below it.
      highestAcceptedTsn = out.getInt(at + 4) + MAX_CHUNKS_AHEAD;
    }
    ackPending = false;
    advertised = window(backlog);
    out.putInt(at + WINDOW_AT, advertised);
  }

  private int window(int backlog) {
    return Math.max(0, WINDOW - held - backlog);
  }

  private byte[] newPacket(byte[] chunk) {
    byte[] packet = new byte[HEADER + chunk.length];
    ByteBuffer.wrap(packet).putLong(outboundHeader).put(HEADER, chunk);
    sign(packet);
    return packet;
  }

  private static void sign(byte[] packet) {
    ByteBuffer out = ByteBuffer.wrap(packet).putInt(CHECKSUM_AT, 0);
    CRC32C crc = new CRC32C();
    crc.update(packet);
    out.putInt(CHECKSUM_AT, Integer.reverseBytes((int) crc.getValue()));
  }

  /** Returns the size of the chunk or parameter at an index, which must end by {@code limit}. */
  private static int size(ByteBuffer in, int at, int limit) throws MalformedException {
    int size = at + 4 <= limit ? in.getChar(at + 2) : 0;
    if (size < 4 || at + size > limit) {
      throw new MalformedException("an SCTP chunk or parameter has a wrong length");
    }
    return size;
  }

  private static int next(ByteBuffer packet, int at) {
    return at + ((packet.getChar(at + 2) + 3) & ~3);
  }
}
