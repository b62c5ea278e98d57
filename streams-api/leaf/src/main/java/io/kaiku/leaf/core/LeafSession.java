package io.kaiku.leaf.core;

import io.kaiku.durable.core.rpc.Envelope;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.FrameDecoder;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.bytes.Varint;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.net.End;
import io.kaiku.kernel.net.Role;
import io.kaiku.uplink.core.UplinkResponse;
import io.kaiku.wire.WireException;
import io.kaiku.wire.multistream.MultistreamInitiator;
import io.kaiku.wire.multistream.MultistreamNegotiation;
import io.kaiku.wire.multistream.MultistreamResponder;
import io.kaiku.wire.yamux.ReceiveBudget;
import io.kaiku.wire.yamux.YamuxConfig;
import io.kaiku.wire.yamux.YamuxEvent;
import io.kaiku.wire.yamux.YamuxSession;
import io.kaiku.wire.yamux.YamuxStream;
import java.io.IOException;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * The substreams of one connection to an uplink server, as frames. A leaf opens at most one for the
 * uplink and one for durable topics, and accepts only the one on which a keeper responds. Frames
 * can be sent before the handshake has ended, and then travel with its last message. Not
 * thread-safe.
 *
 * <p>Input is decoded only as far as {@link #poll} needs, so one read cannot grow into many
 * objects.
 */
public final class LeafSession {
  /** The most plaintext in one {@link #transmit}. */
  private static final int MAX_TRANSMIT_BYTES = 16 << 10;

  /**
   * Windows do not grow. An uplink server opens a few substreams to find out what a leaf supports.
   */
  private static final YamuxConfig YAMUX =
      new YamuxConfig(
          YamuxConfig.Sending.defaults(),
          new YamuxConfig.Windows(YamuxConfig.INITIAL_WINDOW, 0),
          new YamuxConfig.Limits(32, 32, 8, 256, 4L * YamuxConfig.INITIAL_WINDOW));

  private static final Bytes ACKNOWLEDGEMENT = Bytes.wrap(new byte[1]);

  private final SecureLayer transport;
  private final YamuxSession yamux = new YamuxSession(Role.INITIATOR, YAMUX, new Unshared());
  private final Map<YamuxStream, FramedSubstream> substreams = new LinkedHashMap<>();
  private final Map<String, FramedSubstream> outbound = new LinkedHashMap<>();
  private @Nullable FramedSubstream fromKeeper;

  /** The substream whose decoder may hold further frames. */
  private @Nullable FramedSubstream decoding;

  /** Something that has arrived for a protocol. */
  public sealed interface Input {
    String protocol();
  }

  /** A frame, without its length prefix. */
  public record Frame(String protocol, Bytes content) implements Input {}

  /** The uplink server does not serve the protocol. */
  public record Unsupported(String protocol) implements Input {}

  /** The uplink server has ended the leaf's substream. The next frame to send opens another. */
  public record Reset(String protocol, String reason) implements Input {}

  /** One substream, with its negotiation and then its framing. */
  private static final class FramedSubstream {
    final YamuxStream stream;
    final String protocol;
    @Nullable MultistreamNegotiation negotiation;

    /** Null in a direction that carries no frames. */
    final @Nullable FrameDecoder frames;

    FramedSubstream(
        YamuxStream stream,
        String protocol,
        MultistreamNegotiation negotiation,
        @Nullable FrameDecoder frames) {
      this.stream = stream;
      this.protocol = protocol;
      this.negotiation = negotiation;
      this.frames = frames;
    }
  }

  /** A leaf's few sessions are bounded by their own limits. */
  private static final class Unshared implements ReceiveBudget {
    @Override
    public boolean reserve(long bytes, long held) {
      return true;
    }

    @Override
    public boolean reserveGrowth(long bytes, long held) {
      return false;
    }

    @Override
    public void release(long bytes) {}
  }

  /** Creates the session of a new connection. */
  public LeafSession(SecureLayer transport) {
    this.transport = transport;
  }

  /** Returns whether the uplink server has been authenticated. */
  public boolean isEstablished() {
    return transport.isEstablished();
  }

  /** Takes bytes from the socket. {@link #poll} must have returned null since the last call. */
  public void receive(Bytes chunk) throws IOException {
    transport.receive(chunk);
  }

  /** Returns the next bytes for the socket, which are empty if there are none. */
  public Bytes transmit(long nowMs) throws IOException {
    List<Bytes> plaintext = new ArrayList<>();
    if (transport.isEstablished() && yamux.wantsTransmit()) {
      var unused = yamux.transmit(MAX_TRANSMIT_BYTES, plaintext, nanos(nowMs));
    }
    return transport.transmit(plaintext);
  }

  /** Opens the substream of a protocol, unless it is open. */
  public void open(String protocol, long nowMs) throws IOException {
    if (outbound.containsKey(protocol)) {
      return;
    }
    YamuxStream stream = yamux.open(nanos(nowMs));
    if (stream == null) {
      throw new IOException("it accepts no more substreams on this connection");
    }
    var negotiation = new MultistreamInitiator(List.of(protocol));
    // A keeper responds on a substream of its own.
    FrameDecoder frames =
        protocol.equals(Envelope.PROTOCOL) ? null : new FrameDecoder(UplinkResponse.MAX_BYTES);
    outbound.put(
        protocol, begin(new FramedSubstream(stream, protocol, negotiation, frames), negotiation));
  }

  /**
   * Queues a frame. Returns false, and drops it, if too much is queued or the substream is over.
   */
  public boolean send(String protocol, Bytes frame) {
    FramedSubstream substream = outbound.get(protocol);
    return substream != null && write(substream, Varint.delimited(frame));
  }

  /** Resets the substream of a protocol, and discards what has arrived on it. */
  public void reset(String protocol) {
    drop(outbound.get(protocol), ErrorCode.NO_ERROR);
  }

  /** Ends the session, and queues a Go Away. */
  public void close() {
    yamux.close(ErrorCode.NO_ERROR, "the sync has ended");
  }

  /**
   * Returns the next input, or null if more bytes are needed.
   *
   * @throws IOException if the session has ended, or the uplink server has violated a protocol
   */
  public @Nullable Input poll(long nowMs) throws IOException {
    Input input = nextFrame();
    while (input == null) {
      YamuxEvent event = yamux.pollEvent();
      if (event != null) {
        input = onEvent(event, nowMs);
      } else {
        Bytes plaintext = transport.poll();
        if (plaintext == null) {
          return null;
        }
        yamux.receive(plaintext, nanos(nowMs));
      }
    }
    return input;
  }

  private @Nullable Input onEvent(YamuxEvent event, long nowMs) throws IOException {
    switch (event) {
      case YamuxEvent.Opened(YamuxStream stream) -> {
        stream.accept();
        var negotiation = new MultistreamResponder(Envelope.PROTOCOL::equals);
        var frames = new FrameDecoder(ReadGuard.MAX_FRAME_BYTES);
        var unused =
            begin(new FramedSubstream(stream, Envelope.PROTOCOL, negotiation, frames), negotiation);
      }
      case YamuxEvent.Received(YamuxStream stream, Bytes data) -> {
        stream.consumed(data.size(), nanos(nowMs));
        FramedSubstream substream = substreams.get(stream);
        return substream == null ? null : onData(substream, data);
      }
      case YamuxEvent.RemoteFinished(YamuxStream stream) -> {
        return onEnded(substreams.get(stream), "it closed the substream");
      }
      case YamuxEvent.Ended(YamuxStream stream, End end, boolean lost) when !lost -> {
        // An uplink server that cannot parse the early data as a proposal resets instead of sending
        // "na".
        Input input = onEnded(substreams.get(stream), end.sentence());
        return input != null && end.code().equals(ErrorCode.PROTOCOL_NEGOTIATION_FAILED)
            ? new Unsupported(input.protocol())
            : input;
      }
      case YamuxEvent.SessionEnded(End end) ->
          throw new IOException(
              end.by() == End.By.PEER && end.code().equals(ErrorCode.GATED)
                  ? "it refuses this leaf; add the leaf's PeerId to its members"
                  : "the connection has ended: " + end.sentence());
      default -> {}
    }
    return null;
  }

  private @Nullable Input onData(FramedSubstream substream, Bytes data) throws IOException {
    Bytes rest = data;
    if (substream.negotiation != null) {
      List<Bytes> replies = new ArrayList<>();
      MultistreamNegotiation.Selected selected;
      try {
        selected = substream.negotiation.receive(data, replies);
      } catch (WireException e) {
        boolean isOwn = isOutbound(substream);
        drop(substream, ErrorCode.PROTOCOL_NEGOTIATION_FAILED);
        return isOwn ? new Unsupported(substream.protocol) : null;
      }
      replies.forEach(reply -> write(substream, reply));
      if (selected == null) {
        return null;
      }
      substream.negotiation = null;
      rest = selected.rest();
    }
    if (substream.frames == null || rest.isEmpty()) {
      return null;
    }
    // A substream without data is only a probe. Otherwise it replaces the keeper's earlier one.
    if (!isOutbound(substream) && !substream.equals(fromKeeper)) {
      drop(fromKeeper, ErrorCode.SUPPLANTED);
      fromKeeper = substream;
    }
    substream.frames.feed(rest);
    decoding = substream;
    return nextFrame();
  }

  private @Nullable Frame nextFrame() throws IOException {
    FramedSubstream substream = decoding;
    if (substream == null || substream.frames == null) {
      return null;
    }
    try {
      for (Bytes frame = substream.frames.poll(); frame != null; frame = substream.frames.poll()) {
        if (!frame.isEmpty()) {
          return new Frame(substream.protocol, frame);
        }
        if (substream.equals(fromKeeper)) {
          var unused = write(substream, ACKNOWLEDGEMENT); // an empty frame requests it
        }
      }
    } catch (MalformedException e) {
      throw new IOException("it sent an invalid frame: " + e.getMessage(), e);
    }
    decoding = null;
    return null;
  }

  private @Nullable Input onEnded(@Nullable FramedSubstream substream, String reason) {
    if (substream == null) {
      return null;
    }
    boolean isOwn = isOutbound(substream);
    drop(substream, ErrorCode.NO_ERROR);
    return isOwn ? new Reset(substream.protocol, reason) : null;
  }

  private FramedSubstream begin(FramedSubstream substream, MultistreamNegotiation negotiation) {
    List<Bytes> lines = new ArrayList<>();
    negotiation.start(lines);
    lines.forEach(line -> write(substream, line));
    substreams.put(substream.stream, substream);
    return substream;
  }

  private boolean isOutbound(FramedSubstream substream) {
    return substream.equals(outbound.get(substream.protocol));
  }

  private void drop(@Nullable FramedSubstream substream, ErrorCode code) {
    if (substream != null) {
      substream.stream.reset(code);
      substreams.remove(substream.stream);
      outbound.remove(substream.protocol, substream);
      fromKeeper = substream.equals(fromKeeper) ? null : fromKeeper;
      decoding = substream.equals(decoding) ? null : decoding;
    }
  }

  private static boolean write(FramedSubstream substream, Bytes data) {
    boolean isWritable = substream.stream.isWritable();
    if (isWritable) {
      var unused = substream.stream.write(data);
    }
    return isWritable;
  }

  private static long nanos(long ms) {
    return ms * 1_000_000;
  }
}
