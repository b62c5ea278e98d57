package io.kaiku.nat.relay.core;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.proto.ProtoBytes;
import io.kaiku.nat.proto.HopMessage;
import io.kaiku.nat.proto.RelayedPeer;
import io.kaiku.nat.proto.Reservation;
import io.kaiku.nat.proto.StopMessage;
import java.util.ArrayList;
import java.util.List;

/** A message of the hop or the stop protocol (libp2p specs: relay/circuit-v2.md). */
public sealed interface RelayMessage {
  /** The id of the protocol by which clients send requests to a relay. */
  String HOP = "/libp2p/circuit/relay/0.2.0/hop";

  /** The id of the protocol by which a relay connects to the destination of a circuit. */
  String STOP = "/libp2p/circuit/relay/0.2.0/stop";

  /** The maximum size of a message. */
  int MAX_BYTES = 4_096;

  /** Requests or renews a reservation. */
  record Reserve() implements RelayMessage {}

  /** Requests a circuit to a peer that has a reservation. */
  record HopConnect(PeerId destination) implements RelayMessage {}

  /** Requests that the destination accepts a circuit. */
  record StopConnect(PeerId source, CircuitLimit limit) implements RelayMessage {}

  /**
   * The successful response to {@link Reserve}.
   *
   * @param ttlSeconds the remaining lifetime; the wire format has the absolute expiry time
   * @param addresses the relay's own addresses
   * @param voucher signed by the relay; may be empty
   */
  record Reserved(long ttlSeconds, List<Multiaddr> addresses, Bytes voucher, CircuitLimit limit)
      implements RelayMessage {}

  /**
   * The successful response to {@link HopConnect} or {@link StopConnect}. All later bytes on the
   * stream belong to the circuit.
   *
   * @param streamId identifies the stop stream within the relay; it is not sent
   */
  record Connected(CircuitLimit limit, long streamId) implements RelayMessage {}

  /** The error response to any request. */
  record Refused(Status status) implements RelayMessage {}

  /**
   * Requests that the relay's stream handler responds to the source, and splices the source's
   * stream with that of the destination. The response is {@link CircuitClosed}. Neither message is
   * sent on the wire.
   *
   * @param requestId the id of the {@link HopConnect} request
   * @param streamId the id from {@link Connected}
   */
  record Splice(long requestId, long streamId, CircuitLimit limit) implements RelayMessage {}

  /**
   * The relay's admission hook has not admitted the circuit of a {@link StopConnect}. It is not
   * sent on the wire.
   */
  record NotAdmitted(Status status) implements RelayMessage {}

  /** Both streams of a circuit have ended. */
  record CircuitClosed() implements RelayMessage {}

  /** The error codes of the spec. */
  enum Status {
    RESERVATION_REFUSED(200),
    RESOURCE_LIMIT_EXCEEDED(201),
    PERMISSION_DENIED(202),
    CONNECTION_FAILED(203),
    NO_RESERVATION(204),
    MALFORMED_MESSAGE(400),
    UNEXPECTED_MESSAGE(401);

    private final int code;

    Status(int code) {
      this.code = code;
    }

    private static Status of(int code) {
      for (Status status : values()) {
        if (status.code == code) {
          return status;
        }
      }
      return UNEXPECTED_MESSAGE;
    }
  }

  /** Encodes this message for the hop protocol, given the current Unix time. */
  default Bytes encodeHop(long nowSeconds) {
    HopMessage.Builder message = HopMessage.newBuilder();
    switch (this) {
      case Reserve() -> message.setType(Schema.HOP_RESERVE);
      case HopConnect(PeerId destination) ->
          message.setType(Schema.HOP_CONNECT).setPeer(toProto(destination));
      case Reserved(long ttl, var addresses, Bytes voucher, CircuitLimit limit) -> {
        var reservation = Reservation.newBuilder().setExpire(nowSeconds + ttl);
        addresses.forEach(
            address -> reservation.addAddrs(ProtoBytes.toByteString(address.bytes())));
        if (!voucher.isEmpty()) {
          reservation.setVoucher(ProtoBytes.toByteString(voucher));
        }
        message.setType(Schema.HOP_STATUS).setStatus(Schema.OK).setReservation(reservation);
        limit.toProto().ifPresent(message::setLimit);
      }
      case Connected connected -> {
        message.setType(Schema.HOP_STATUS).setStatus(Schema.OK);
        connected.limit.toProto().ifPresent(message::setLimit);
      }
      case Refused(Status status) -> message.setType(Schema.HOP_STATUS).setStatus(status.code);
      default -> throw new IllegalStateException("not a hop message: " + this);
    }
    return ProtoBytes.encode(message.build());
  }

  /** Encodes this message for the stop protocol. */
  default Bytes encodeStop() {
    StopMessage.Builder message = StopMessage.newBuilder();
    switch (this) {
      case StopConnect(PeerId source, CircuitLimit limit) -> {
        message.setType(Schema.STOP_CONNECT).setPeer(toProto(source));
        limit.toProto().ifPresent(message::setLimit);
      }
      case Connected connected -> message.setType(Schema.STOP_STATUS).setStatus(Schema.OK);
      case Refused(Status status) -> message.setType(Schema.STOP_STATUS).setStatus(status.code);
      default -> throw new IllegalStateException("not a stop message: " + this);
    }
    return ProtoBytes.encode(message.build());
  }

  /** Decodes a message of the hop protocol, given the current Unix time. */
  static RelayMessage decodeHop(Bytes bytes, long nowSeconds) throws MalformedException {
    HopMessage message = RelayMessageLimits.HOP_MESSAGE.parse(bytes, HopMessage.parser());
    return switch (message.hasType() ? message.getType() : -1) {
      case Schema.HOP_RESERVE -> new Reserve();
      case Schema.HOP_CONNECT -> new HopConnect(fromProto(message.getPeer()));
      case Schema.HOP_STATUS -> {
        CircuitLimit limit = CircuitLimit.fromProto(message.getLimit());
        if (message.getStatus() != Schema.OK) {
          yield new Refused(Status.of(message.getStatus()));
        }
        if (!message.hasReservation()) {
          yield new Connected(limit, 0);
        }
        var reservation = message.getReservation();
        List<Multiaddr> addresses = new ArrayList<>();
        for (var address : reservation.getAddrsList()) {
          addresses.add(Multiaddr.fromBytes(ProtoBytes.fromByteString(address)));
        }
        Bytes voucher = ProtoBytes.fromByteString(reservation.getVoucher());
        yield new Reserved(reservation.getExpire() - nowSeconds, addresses, voucher, limit);
      }
      default -> throw new MalformedException("the hop message has no known type");
    };
  }

  /** Decodes a message of the stop protocol. */
  static RelayMessage decodeStop(Bytes bytes) throws MalformedException {
    StopMessage message = RelayMessageLimits.STOP_MESSAGE.parse(bytes, StopMessage.parser());
    CircuitLimit limit = CircuitLimit.fromProto(message.getLimit());
    return switch (message.hasType() ? message.getType() : -1) {
      case Schema.STOP_CONNECT -> new StopConnect(fromProto(message.getPeer()), limit);
      case Schema.STOP_STATUS ->
          message.getStatus() == Schema.OK
              ? new Connected(limit, 0)
              : new Refused(Status.of(message.getStatus()));
      default -> throw new MalformedException("the stop message has no known type");
    };
  }

  private static RelayedPeer toProto(PeerId peer) {
    return RelayedPeer.newBuilder().setId(ProtoBytes.toByteString(peer.bytes())).build();
  }

  private static PeerId fromProto(RelayedPeer peer) throws MalformedException {
    return PeerId.fromBytes(ProtoBytes.fromByteString(peer.getId()));
  }

  /** The enum values of the protobuf messages. */
  final class Schema {
    private static final int HOP_RESERVE = 0;
    private static final int HOP_CONNECT = 1;
    private static final int HOP_STATUS = 2;
    private static final int STOP_CONNECT = 0;
    private static final int STOP_STATUS = 1;
    private static final int OK = 100;

    private Schema() {}
  }
}
