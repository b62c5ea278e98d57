package io.kaiku.nat.autonat.core;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.proto.ProtoBytes;
import io.kaiku.kernel.proto.ProtoLimits;
import io.kaiku.nat.proto.DialBack;
import io.kaiku.nat.proto.DialBackResponse;
import io.kaiku.nat.proto.DialDataRequest;
import io.kaiku.nat.proto.DialDataResponse;
import io.kaiku.nat.proto.DialMessage;
import io.kaiku.nat.proto.DialRequest;
import io.kaiku.nat.proto.DialResponse;
import java.util.ArrayList;
import java.util.List;

/**
 * What is said when a peer asks another to dial it (libp2p specs: autonat/autonat-v2.md); {@link
 * AutonatV1} writes the same in the first version.
 */
public sealed interface AutonatMessage {
  /** On which is asked. */
  String REQUEST = "/libp2p/autonat/2/dial-request";

  /** Which the one who dials back opens. */
  String DIAL_BACK = "/libp2p/autonat/2/dial-back";

  /** The longest message, in bytes; most data comes in pieces of 4,096. */
  int MAX_BYTES = 8_192;

  /** The most addresses of a question that are looked at. */
  int MAX_ADDRESSES = 50;

  /**
   * Dial me at the first of these addresses that you would.
   *
   * @param nonce by which the one who dials is known
   */
  record Request(List<Multiaddr> addresses, long nonce) implements AutonatMessage {}

  /** Dial me at all of these addresses of my host: the question of the first version. */
  record AnyOf(List<Multiaddr> addresses) implements AutonatMessage {}

  /** You were reached there: the good answer of the first version. */
  record ReachedAt(Multiaddr address) implements AutonatMessage {}

  /** First show that you do not have somebody else dialed for nothing: send so many bytes. */
  record DataWanted(int index, long bytes) implements AutonatMessage {}

  /** Some of these bytes; as many as they are. */
  record Data(int bytes) implements AutonatMessage {}

  /**
   * The one who asks has shown it; nothing of this is on the wire.
   *
   * @param question the {@link Request} to which {@link DataWanted} was the answer
   */
  record Paid(long question) implements AutonatMessage {}

  /** What came of it, at the address with this index in the question. */
  record Response(Outcome outcome, int index) implements AutonatMessage {}

  /** How a question was answered. */
  enum Outcome {
    /** We were reached. */
    REACHED(200, 200),
    /** Nobody answered at the address. */
    NOT_REACHED(200, 100),
    /** Somebody answered and did not take the nonce. */
    NOT_TAKEN(200, 101),
    /** It dials none of the addresses. */
    REFUSED(101, 0),
    /** It has too much to do. */
    REJECTED(100, 0),
    /** It could not. */
    FAILED(0, 0);

    private final int status;
    private final int dialStatus;

    Outcome(int status, int dialStatus) {
      this.status = status;
      this.dialStatus = dialStatus;
    }

    private static Outcome of(int status, int dialStatus) {
      for (Outcome outcome : values()) {
        if (outcome.status == status && (status != 200 || outcome.dialStatus == dialStatus)) {
          return outcome;
        }
      }
      return FAILED;
    }
  }

  /** As it stands on the wire. */
  default Bytes encoded() {
    DialMessage.Builder message = DialMessage.newBuilder();
    switch (this) {
      case Request(var addresses, long nonce) -> {
        DialRequest.Builder request = DialRequest.newBuilder().setNonce(nonce);
        addresses.forEach(each -> request.addAddrs(ProtoBytes.toByteString(each.bytes())));
        message.setRequest(request);
      }
      case DataWanted(int index, long bytes) ->
          message.setDataRequest(DialDataRequest.newBuilder().setAddrIdx(index).setNumBytes(bytes));
      case Data(int bytes) ->
          message.setDataResponse(
              DialDataResponse.newBuilder()
                  .setData(ProtoBytes.toByteString(Bytes.wrap(new byte[bytes]))));
      case Response(Outcome outcome, int index) ->
          message.setResponse(
              DialResponse.newBuilder()
                  .setStatus(outcome.status)
                  .setAddrIdx(index)
                  .setDialStatus(outcome.dialStatus));
      default -> throw new IllegalStateException("it is no message of AutoNAT v2: " + this);
    }
    return ProtoBytes.encode(message.build());
  }

  /** Reads a message of {@link #REQUEST}; addresses of kinds that we do not know are left out. */
  static AutonatMessage decode(Bytes bytes) throws MalformedException {
    DialMessage message = Limits.MESSAGE.parse(bytes, DialMessage.parser());
    return switch (message.getMessageCase()) {
      case REQUEST -> {
        List<Multiaddr> addresses = new ArrayList<>();
        for (var address : message.getRequest().getAddrsList()) {
          addresses.add(known(ProtoBytes.fromByteString(address)));
        }
        yield new Request(addresses, message.getRequest().getNonce());
      }
      case RESPONSE -> {
        DialResponse response = message.getResponse();
        yield new Response(
            Outcome.of(response.getStatus(), response.getDialStatus()), response.getAddrIdx());
      }
      case DATA_REQUEST -> {
        DialDataRequest wanted = message.getDataRequest();
        yield new DataWanted(wanted.getAddrIdx(), wanted.getNumBytes());
      }
      case DATA_RESPONSE -> new Data(message.getDataResponse().getData().size());
      case MESSAGE_NOT_SET -> throw new MalformedException("a message of AutoNAT without content");
    };
  }

  /** Empty stands for one that we do not understand, so that the others keep their index. */
  static Multiaddr known(Bytes address) {
    try {
      return Multiaddr.fromBytes(address);
    } catch (MalformedException unknown) {
      return Multiaddr.EMPTY;
    }
  }

  /** What the one who dials back says first. */
  static Bytes nonce(long nonce) {
    return ProtoBytes.encode(DialBack.newBuilder().setNonce(nonce).build());
  }

  /** Reads it. */
  static long nonceOf(Bytes bytes) throws MalformedException {
    return Limits.DIAL_BACK.parse(bytes, DialBack.parser()).getNonce();
  }

  /** With which it is answered. */
  static Bytes taken() {
    return ProtoBytes.encode(DialBackResponse.getDefaultInstance());
  }

  /** What the messages consist of. */
  final class Limits {
    static final ProtoLimits MESSAGE =
        ProtoLimits.message("Message")
            .maxBytes(MAX_BYTES)
            .nested(
                1,
                ProtoLimits.message("DialRequest")
                    .maxBytes(MAX_BYTES)
                    .repeatedBytes(1, MAX_ADDRESSES, Multiaddr.MAX_SIZE)
                    .scalar(2)
                    .build())
            .nested(
                2,
                ProtoLimits.message("DialResponse")
                    .maxBytes(64)
                    .scalar(1)
                    .scalar(2)
                    .scalar(3)
                    .build())
            .nested(
                3, ProtoLimits.message("DialDataRequest").maxBytes(64).scalar(1).scalar(2).build())
            .nested(
                4,
                ProtoLimits.message("DialDataResponse").maxBytes(MAX_BYTES).bytes(1, 4_096).build())
            .build();

    static final ProtoLimits DIAL_BACK =
        ProtoLimits.message("DialBack").maxBytes(64).scalar(1).build();

    private Limits() {}
  }
}
