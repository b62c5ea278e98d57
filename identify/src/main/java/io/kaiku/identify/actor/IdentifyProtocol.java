package io.kaiku.identify.actor;

import io.kaiku.identify.core.Identify;
import io.kaiku.identify.core.IdentifyReader;
import io.kaiku.identify.core.IdentifyRpc;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.net.Connection;
import io.kaiku.node.carrier.FramedStream;
import io.kaiku.node.carrier.Requests;
import io.kaiku.node.carrier.Requests.Frames;
import io.kaiku.node.protocol.Alarms;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletionStage;

/**
 * The wire format of the two identify protocols. Opening an {@code /ipfs/id} stream is the request,
 * and the message is the response. On an {@code /ipfs/id/push} stream the message is the request. A
 * message may be split into several frames.
 */
enum IdentifyProtocol implements Requests.Protocol<IdentifyRpc> {
  QUERY(Identify.ID),
  PUSH(Identify.PUSH);

  private static final Frames MESSAGE =
      new Frames(
          IdentifyReader.MAX_MESSAGES,
          IdentifyReader.MAX_MESSAGE_BYTES,
          IdentifyReader.MAX_TOTAL_BYTES,
          true);

  private final String id;

  IdentifyProtocol(String id) {
    this.id = id;
  }

  @Override
  public String id() {
    return id;
  }

  @Override
  public Frames question() {
    return this == QUERY ? Frames.NONE : MESSAGE;
  }

  @Override
  public Frames answer(IdentifyRpc request) {
    return this == QUERY ? MESSAGE : Frames.NONE;
  }

  @Override
  public boolean asks(IdentifyRpc request) {
    return request instanceof IdentifyRpc.Who == (this == QUERY);
  }

  @Override
  public boolean spokenByAll() {
    return this == QUERY;
  }

  @Override
  public List<Bytes> encode(IdentifyRpc message) {
    return message instanceof IdentifyRpc.Outgoing(Bytes encoded) ? List.of(encoded) : List.of();
  }

  @Override
  public IdentifyRpc readQuestion(Connection connection, List<Bytes> frames)
      throws MalformedException {
    return this == QUERY
        ? new IdentifyRpc.Who(connection.remoteAddress())
        : decode(connection, frames);
  }

  @Override
  public IdentifyRpc readAnswer(Connection connection, List<Bytes> frames)
      throws MalformedException {
    if (this == PUSH) {
      return new IdentifyRpc.PushAck();
    }
    if (frames.isEmpty()) {
      throw new MalformedException("the stream ended without an identify message");
    }
    return decode(connection, frames);
  }

  /**
   * Sends an identify request on one connection, without involving the {@link Identify} state
   * machine. Returns the local address that the remote peer observes, or an empty address if it
   * reports none.
   */
  static CompletionStage<Multiaddr> requestObservedAddress(
      Connection connection, Alarms alarms, long timeoutMs) {
    return connection
        .openKnown(Identify.ID)
        .thenCompose(
            substream -> {
              var stream = new FramedStream(substream, IdentifyReader.MAX_MESSAGE_BYTES);
              var unused = stream.deadline(alarms, timeoutMs);
              stream.closeWrite();
              return stream
                  .read(IdentifyProtocol::decodeObservedAddress)
                  .whenComplete((observed, cause) -> stream.reset(ErrorCode.NO_ERROR));
            });
  }

  private static Multiaddr decodeObservedAddress(Bytes message) throws MalformedException {
    IdentifyReader reader = new IdentifyReader();
    reader.add(message);
    return Objects.requireNonNullElse(reader.result().observedAddress(), Multiaddr.EMPTY)
        .withoutPeerId();
  }

  private static IdentifyRpc decode(Connection connection, List<Bytes> frames)
      throws MalformedException {
    IdentifyReader reader = new IdentifyReader();
    for (Bytes frame : frames) {
      reader.add(frame);
    }
    return new IdentifyRpc.Incoming(connection.id(), reader.result(), reader.dropped() > 0);
  }
}
