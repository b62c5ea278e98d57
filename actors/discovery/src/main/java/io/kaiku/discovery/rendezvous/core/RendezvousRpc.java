package io.kaiku.discovery.rendezvous.core;

import io.kaiku.discovery.rendezvous.proto.RendezvousMessage;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.proto.ProtoBytes;
import io.kaiku.kernel.record.SignedEnvelope;
import io.kaiku.kernel.record.SignedRecord;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * The messages of {@code /rendezvous/1.0.0} and their codec (libp2p specs, rendezvous/README.md).
 */
public sealed interface RendezvousRpc {
  /** The maximum size of a namespace in bytes. */
  int MAX_NAMESPACE = 255;

  /** The maximum size of a cookie: a sequence number and a namespace, as in rust-libp2p. */
  int MAX_COOKIE = Long.BYTES + MAX_NAMESPACE;

  /** The maximum size of a request. */
  int MAX_REQUEST_BYTES = SignedEnvelope.MAX_SIZE + 1_024;

  /** The maximum size of a response, as in rust-libp2p. */
  int MAX_RESPONSE_BYTES = 1 << 20;

  /** The maximum number of registrations in one response. */
  int MAX_REGISTRATIONS = 1_000;

  /**
   * A request to register, or one registration in a {@link DiscoverResponse}.
   *
   * @param record the encoded signed peer record
   * @param verified the decoded record, if the message was received and its signature is valid
   * @param ttlSeconds the requested or remaining TTL; 0 requests the server's default
   */
  record Register(String namespace, Bytes record, Optional<SignedRecord> verified, long ttlSeconds)
      implements RendezvousRpc {}

  /** The status of a registration and, on success, the granted TTL. */
  record RegisterResponse(Status status, long ttlSeconds) implements RendezvousRpc {}

  /** A request to remove a registration. It has no response. */
  record Unregister(String namespace) implements RendezvousRpc {}

  /**
   * A request for registrations.
   *
   * @param namespace the namespace to list, or empty for all
   * @param limit the maximum number of registrations; 0 leaves it to the server
   * @param cookie the cookie of the previous response, to receive only newer registrations; may be
   *     empty
   */
  record Discover(String namespace, long limit, Bytes cookie) implements RendezvousRpc {}

  /** One page of registrations, and the cookie for the next request. */
  record DiscoverResponse(Status status, List<Register> registrations, Bytes cookie)
      implements RendezvousRpc {}

  /** The absence of a response: the stream is closed without a message. */
  record NoResponse() implements RendezvousRpc {}

  /** The status code of a response. */
  enum Status {
    OK(0),
    INVALID_NAMESPACE(100),
    INVALID_SIGNED_PEER_RECORD(101),
    INVALID_TTL(102),
    INVALID_COOKIE(103),
    NOT_AUTHORIZED(200),
    INTERNAL_ERROR(300),
    UNAVAILABLE(400);

    private final int code;

    Status(int code) {
      this.code = code;
    }

    /** Returns the status with this code, or INTERNAL_ERROR if the code is unknown. */
    private static Status of(int code) {
      for (Status status : values()) {
        if (status.code == code) {
          return status;
        }
      }
      return INTERNAL_ERROR;
    }
  }

  /** Encodes the message. */
  default Bytes encoded() {
    RendezvousMessage.Builder message = RendezvousMessage.newBuilder();
    switch (this) {
      case Register register -> message.setType(0).setRegister(toProto(register));
      case RegisterResponse(Status status, long ttlSeconds) ->
          message
              .setType(1)
              .setRegisterResponse(
                  RendezvousMessage.RegisterResponse.newBuilder()
                      .setStatus(status.code)
                      .setTtl(ttlSeconds));
      case Unregister(String namespace) ->
          message
              .setType(2)
              .setUnregister(RendezvousMessage.Unregister.newBuilder().setNs(namespace));
      case Discover(String namespace, long limit, Bytes cookie) -> {
        RendezvousMessage.Discover.Builder discover = RendezvousMessage.Discover.newBuilder();
        if (!namespace.isEmpty()) {
          discover.setNs(namespace);
        }
        if (limit > 0) {
          discover.setLimit(limit);
        }
        if (!cookie.isEmpty()) {
          discover.setCookie(ProtoBytes.toByteString(cookie));
        }
        message.setType(3).setDiscover(discover);
      }
      case DiscoverResponse(Status status, var registrations, Bytes cookie) ->
          message
              .setType(4)
              .setDiscoverResponse(
                  RendezvousMessage.DiscoverResponse.newBuilder()
                      .setStatus(status.code)
                      .setCookie(ProtoBytes.toByteString(cookie))
                      .addAllRegistrations(
                          registrations.stream().map(RendezvousRpc::toProto).toList()));
      case NoResponse() -> throw new IllegalStateException("NoResponse has no wire format");
    }
    return ProtoBytes.encode(message.build());
  }

  private static RendezvousMessage.Register toProto(Register register) {
    RendezvousMessage.Register.Builder message =
        RendezvousMessage.Register.newBuilder()
            .setNs(register.namespace())
            .setSignedPeerRecord(ProtoBytes.toByteString(register.record()));
    return register.ttlSeconds() != 0
        ? message.setTtl(register.ttlSeconds()).build()
        : message.build();
  }

  /**
   * Decodes a message and verifies the signature of each record in it.
   *
   * @param maxRecords the number of registrations to keep from a response, which bounds the
   *     signature checks
   */
  static RendezvousRpc decode(Bytes bytes, int maxRecords) throws MalformedException {
    RendezvousMessage message =
        RendezvousLimits.RENDEZVOUS_MESSAGE.parse(bytes, RendezvousMessage.parser());
    int type = message.hasType() ? message.getType() : -1;
    return switch (type) {
      case 0 -> fromProto(message.getRegister());
      case 1 -> {
        var response = message.getRegisterResponse();
        yield new RegisterResponse(Status.of(response.getStatus()), response.getTtl());
      }
      case 2 -> new Unregister(message.getUnregister().getNs());
      case 3 -> {
        var discover = message.getDiscover();
        Bytes cookie = ProtoBytes.fromByteString(discover.getCookie());
        yield new Discover(discover.getNs(), discover.getLimit(), cookie);
      }
      case 4 -> {
        var response = message.getDiscoverResponse();
        List<Register> registrations = new ArrayList<>();
        for (var registration : response.getRegistrationsList()) {
          if (registrations.size() < maxRecords) {
            registrations.add(fromProto(registration));
          }
        }
        Bytes cookie = ProtoBytes.fromByteString(response.getCookie());
        yield new DiscoverResponse(Status.of(response.getStatus()), registrations, cookie);
      }
      default -> throw new MalformedException("unknown rendezvous message type " + type);
    };
  }

  private static Register fromProto(RendezvousMessage.Register register) {
    Bytes record = ProtoBytes.fromByteString(register.getSignedPeerRecord());
    Optional<SignedRecord> verified = Optional.empty();
    try {
      verified = Optional.of(SignedRecord.open(record));
    } catch (MalformedException e) {
      // An invalid record leaves `verified` empty. A server then responds with
      // INVALID_SIGNED_PEER_RECORD, and a client skips the registration.
    }
    return new Register(register.getNs(), record, verified, register.getTtl());
  }
}
