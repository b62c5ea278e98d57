package io.kaiku.discovery.rendezvous.core;

import io.kaiku.discovery.rendezvous.proto.RendezvousMessage;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.proto.ProtoBytes;
import io.kaiku.kernel.proto.ProtoLimits;
import io.kaiku.kernel.record.SignedEnvelope;
import io.kaiku.kernel.record.SignedRecord;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/** The messages of {@code /rendezvous/1.0.0} (libp2p specs: rendezvous/README.md). */
public sealed interface RendezvousRpc {
  /** The longest namespace, in bytes. */
  int MAX_NAMESPACE = 255;

  /** The longest cookie that is read: a number and a namespace, as rust-libp2p has it too. */
  int MAX_COOKIE = Long.BYTES + MAX_NAMESPACE;

  /** The largest question. */
  int MAX_QUESTION = SignedEnvelope.MAX_SIZE + 1_024;

  /** The largest answer, as in rust-libp2p. */
  int MAX_ANSWER = 1 << 20;

  /** The most registrations in one answer. */
  int MAX_REGISTRATIONS = 1_000;

  /**
   * Asks to be listed; in an answer: somebody who is.
   *
   * @param record the signed peer record as it travels
   * @param opened the same, if it is valid
   * @param ttlSeconds for how long; 0 leaves it to the other side
   */
  record Register(String namespace, Bytes record, Optional<SignedRecord> opened, long ttlSeconds)
      implements RendezvousRpc {}

  /** The answer: for how long, or why not. */
  record Registered(Status status, long ttlSeconds) implements RendezvousRpc {}

  /** Ends a registration; there is no answer. */
  record Unregister(String namespace) implements RendezvousRpc {}

  /**
   * Asks who is listed.
   *
   * @param namespace where; empty: anywhere
   * @param limit how many at most; 0 leaves it to the other side
   * @param cookie of the last answer, to hear only what is new; may be empty
   */
  record Discover(String namespace, long limit, Bytes cookie) implements RendezvousRpc {}

  /** The answer. */
  record Discovered(Status status, List<Register> registrations, Bytes cookie)
      implements RendezvousRpc {}

  /** Says that a message was heard; nothing of it is on the wire. */
  record Heard() implements RendezvousRpc {}

  /** How a question was taken. */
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

    /** What we do not know is an error. */
    private static Status of(int code) {
      for (Status status : values()) {
        if (status.code == code) {
          return status;
        }
      }
      return INTERNAL_ERROR;
    }
  }

  /** The message on the wire. */
  default Bytes encoded() {
    RendezvousMessage.Builder message = RendezvousMessage.newBuilder();
    switch (this) {
      case Register register -> message.setType(0).setRegister(protoOf(register));
      case Registered(Status status, long ttlSeconds) ->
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
      case Discovered(Status status, var registrations, Bytes cookie) ->
          message
              .setType(4)
              .setDiscoverResponse(
                  RendezvousMessage.DiscoverResponse.newBuilder()
                      .setStatus(status.code)
                      .setCookie(ProtoBytes.toByteString(cookie))
                      .addAllRegistrations(
                          registrations.stream().map(RendezvousRpc::protoOf).toList()));
      case Heard() -> throw new IllegalStateException("nothing of it is on the wire");
    }
    return ProtoBytes.encode(message.build());
  }

  private static RendezvousMessage.Register protoOf(Register register) {
    RendezvousMessage.Register.Builder message =
        RendezvousMessage.Register.newBuilder()
            .setNs(register.namespace())
            .setSignedPeerRecord(ProtoBytes.toByteString(register.record()));
    return register.ttlSeconds() != 0
        ? message.setTtl(register.ttlSeconds()).build()
        : message.build();
  }

  /**
   * Reads a message, and verifies the records in it: each costs a signature.
   *
   * @param maxRecords of an answer, further ones are left out
   */
  static RendezvousRpc decode(Bytes bytes, int maxRecords) throws MalformedException {
    RendezvousMessage message = Limits.MESSAGE.parse(bytes, RendezvousMessage.parser());
    int type = message.hasType() ? message.getType() : -1;
    return switch (type) {
      case 0 -> registerOf(message.getRegister());
      case 1 -> {
        var response = message.getRegisterResponse();
        yield new Registered(Status.of(response.getStatus()), response.getTtl());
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
            registrations.add(registerOf(registration));
          }
        }
        Bytes cookie = ProtoBytes.fromByteString(response.getCookie());
        yield new Discovered(Status.of(response.getStatus()), registrations, cookie);
      }
      default -> throw new MalformedException("a rendezvous message of type " + type);
    };
  }

  private static Register registerOf(RendezvousMessage.Register register) {
    Bytes record = ProtoBytes.fromByteString(register.getSignedPeerRecord());
    Optional<SignedRecord> opened = Optional.empty();
    try {
      opened = Optional.of(SignedRecord.open(record));
    } catch (MalformedException e) {
      // whoever has sent it is told so
    }
    return new Register(register.getNs(), record, opened, register.getTtl());
  }

  /** What a message may hold. */
  final class Limits {
    private static final ProtoLimits REGISTER =
        ProtoLimits.message("Register")
            .maxBytes(MAX_QUESTION)
            .bytes(1, MAX_NAMESPACE)
            .bytes(2, SignedEnvelope.MAX_SIZE)
            .scalar(3)
            .build();

    static final ProtoLimits MESSAGE =
        ProtoLimits.message("RendezvousMessage")
            .maxBytes(MAX_ANSWER)
            .maxFields(6 * MAX_REGISTRATIONS)
            .scalar(1)
            .nested(2, REGISTER)
            .nested(
                3,
                ProtoLimits.message("RegisterResponse")
                    .maxBytes(MAX_QUESTION)
                    .scalar(1)
                    .bytes(2, MAX_QUESTION)
                    .scalar(3)
                    .build())
            .nested(
                4,
                ProtoLimits.message("Unregister")
                    .maxBytes(MAX_QUESTION)
                    .bytes(1, MAX_NAMESPACE)
                    .build())
            .nested(
                5,
                ProtoLimits.message("Discover")
                    .maxBytes(MAX_QUESTION)
                    .bytes(1, MAX_NAMESPACE)
                    .scalar(2)
                    .bytes(3, MAX_COOKIE)
                    .build())
            .nested(
                6,
                ProtoLimits.message("DiscoverResponse")
                    .maxBytes(MAX_ANSWER)
                    .repeated(1, MAX_REGISTRATIONS, REGISTER)
                    .bytes(2, MAX_COOKIE)
                    .scalar(3)
                    .bytes(4, MAX_QUESTION)
                    .build())
            .build();

    private Limits() {}
  }
}
