package io.kaiku.nat.relay.core;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.proto.ProtoBytes;
import io.kaiku.kernel.proto.ProtoLimits;
import io.kaiku.nat.proto.HopMessage;
import io.kaiku.nat.proto.RelayedPeer;
import io.kaiku.nat.proto.Reservation;
import io.kaiku.nat.proto.StopMessage;
import java.util.ArrayList;
import java.util.List;

/** What relays and their users say to one another (libp2p specs: relay/circuit-v2.md). */
public sealed interface RelayMessage {
  /** What relays serve. */
  String HOP = "/libp2p/circuit/relay/0.2.0/hop";

  /** What those serve that relays lead to. */
  String STOP = "/libp2p/circuit/relay/0.2.0/stop";

  /** The longest message, in bytes. */
  int MAX_BYTES = 4_096;

  /** To a relay: lead others to me. */
  record Reserve() implements RelayMessage {}

  /** To a relay: lead me to this peer. */
  record Connect(PeerId target) implements RelayMessage {}

  /** From a relay: this peer wants to talk to you. */
  record Call(PeerId from, CircuitLimit limit) implements RelayMessage {}

  /**
   * The answer to {@link Reserve}.
   *
   * @param ttlSeconds after which it ends; on the wire stands when
   * @param addresses of the relay
   * @param voucher signed by the relay; may be empty
   * @param limit of each circuit
   */
  record Reserved(long ttlSeconds, List<Multiaddr> addresses, Bytes voucher, CircuitLimit limit)
      implements RelayMessage {}

  /**
   * The answer to {@link Connect} and {@link Call}: what follows comes from the other peer.
   *
   * @param way names the substream to the one who was called, inside the relay
   */
  record Joined(CircuitLimit limit, long way) implements RelayMessage {}

  /** The answer to any question that is not granted. */
  record Refused(Status status) implements RelayMessage {}

  /**
   * Tell who has asked that it is led to the other, and do so; nothing of this is on the wire. The
   * answer is {@link Ended}.
   *
   * @param question the {@link Connect} that it began with
   * @param way of {@link Joined}
   */
  record Join(long question, long way, CircuitLimit limit) implements RelayMessage {}

  /** A circuit is over. */
  record Ended() implements RelayMessage {}

  /** Why not. */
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

  /**
   * As {@link #HOP} has it.
   *
   * @param nowSeconds since 1970
   */
  default Bytes hop(long nowSeconds) {
    HopMessage.Builder message = HopMessage.newBuilder();
    switch (this) {
      case Reserve() -> message.setType(0);
      case Connect(PeerId target) -> message.setType(1).setPeer(protoOf(target));
      case Reserved(long ttl, var addresses, Bytes voucher, CircuitLimit limit) -> {
        var reservation = Reservation.newBuilder().setExpire(nowSeconds + ttl);
        addresses.forEach(each -> reservation.addAddrs(ProtoBytes.toByteString(each.bytes())));
        if (!voucher.isEmpty()) {
          reservation.setVoucher(ProtoBytes.toByteString(voucher));
        }
        message.setType(2).setStatus(Codes.OK).setReservation(reservation);
        limit.proto().ifPresent(message::setLimit);
      }
      case Joined(CircuitLimit limit, long way) -> {
        message.setType(2).setStatus(Codes.OK);
        limit.proto().ifPresent(message::setLimit);
      }
      case Refused(Status status) -> message.setType(2).setStatus(status.code);
      default -> throw new IllegalStateException("another protocol has " + this);
    }
    return ProtoBytes.encode(message.build());
  }

  /** As {@link #STOP} has it. */
  default Bytes stop() {
    StopMessage.Builder message = StopMessage.newBuilder();
    switch (this) {
      case Call(PeerId from, CircuitLimit limit) -> {
        message.setType(0).setPeer(protoOf(from));
        limit.proto().ifPresent(message::setLimit);
      }
      case Joined joined -> message.setType(1).setStatus(Codes.OK);
      case Refused(Status status) -> message.setType(1).setStatus(status.code);
      default -> throw new IllegalStateException("another protocol has " + this);
    }
    return ProtoBytes.encode(message.build());
  }

  /**
   * Reads a message of {@link #HOP}.
   *
   * @param nowSeconds since 1970
   */
  static RelayMessage ofHop(Bytes bytes, long nowSeconds) throws MalformedException {
    HopMessage message = Codes.HOP.parse(bytes, HopMessage.parser());
    return switch (message.hasType() ? message.getType() : -1) {
      case 0 -> new Reserve();
      case 1 -> new Connect(peerOf(message.getPeer()));
      case 2 -> {
        CircuitLimit limit = CircuitLimit.of(message.hasLimit(), message.getLimit());
        if (message.getStatus() != Codes.OK) {
          yield new Refused(Status.of(message.getStatus()));
        }
        if (!message.hasReservation()) {
          yield new Joined(limit, 0);
        }
        var reservation = message.getReservation();
        List<Multiaddr> addresses = new ArrayList<>();
        for (var address : reservation.getAddrsList()) {
          addresses.add(Multiaddr.fromBytes(ProtoBytes.fromByteString(address)));
        }
        Bytes voucher = ProtoBytes.fromByteString(reservation.getVoucher());
        yield new Reserved(reservation.getExpire() - nowSeconds, addresses, voucher, limit);
      }
      default -> throw new MalformedException("a message to a relay of an unknown type");
    };
  }

  /** Reads a message of {@link #STOP}. */
  static RelayMessage ofStop(Bytes bytes) throws MalformedException {
    StopMessage message = Codes.STOP.parse(bytes, StopMessage.parser());
    CircuitLimit limit = CircuitLimit.of(message.hasLimit(), message.getLimit());
    return switch (message.hasType() ? message.getType() : -1) {
      case 0 -> new Call(peerOf(message.getPeer()), limit);
      case 1 ->
          message.getStatus() == Codes.OK
              ? new Joined(limit, 0)
              : new Refused(Status.of(message.getStatus()));
      default -> throw new MalformedException("a message from a relay of an unknown type");
    };
  }

  private static RelayedPeer protoOf(PeerId peer) {
    return RelayedPeer.newBuilder().setId(ProtoBytes.toByteString(peer.bytes())).build();
  }

  private static PeerId peerOf(RelayedPeer peer) throws MalformedException {
    return PeerId.fromBytes(ProtoBytes.fromByteString(peer.getId()));
  }

  /** What the messages consist of. */
  final class Codes {
    static final int OK = 100;

    private static final int MAX_ADDRESSES = 64;

    private static final ProtoLimits PEER =
        ProtoLimits.message("Peer")
            .maxBytes(MAX_BYTES)
            .bytes(1, 128)
            .repeatedBytes(2, MAX_ADDRESSES, Multiaddr.MAX_SIZE)
            .build();

    private static final ProtoLimits LIMIT =
        ProtoLimits.message("Limit").maxBytes(64).scalar(1).scalar(2).build();

    static final ProtoLimits HOP =
        ProtoLimits.message("HopMessage")
            .maxBytes(MAX_BYTES)
            .scalar(1)
            .nested(2, PEER)
            .nested(
                3,
                ProtoLimits.message("Reservation")
                    .maxBytes(MAX_BYTES)
                    .scalar(1)
                    .repeatedBytes(2, MAX_ADDRESSES, Multiaddr.MAX_SIZE)
                    .bytes(3, MAX_BYTES)
                    .build())
            .nested(4, LIMIT)
            .scalar(5)
            .build();

    static final ProtoLimits STOP =
        ProtoLimits.message("StopMessage")
            .maxBytes(MAX_BYTES)
            .scalar(1)
            .nested(2, PEER)
            .nested(3, LIMIT)
            .scalar(4)
            .build();

    private Codes() {}
  }
}
