package io.kaiku.nat.autonat.core;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.proto.ProtoBytes;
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
 * A message between an AutoNAT client and server, with the codec of version 2 (libp2p specs:
 * autonat/autonat-v2.md). {@link AutonatV1} is the codec of version 1.
 */
public sealed interface AutonatMessage {
  /** The id of the protocol on which a client requests a dial. */
  String DIAL_REQUEST = "/libp2p/autonat/2/dial-request";

  /**
   * The id of the protocol on which a server sends the nonce, over the connection it has dialed.
   */
  String DIAL_BACK = "/libp2p/autonat/2/dial-back";

  /** The protocol ids for dial requests, the preferred version first. */
  List<String> REQUEST_PROTOCOLS = List.of(DIAL_REQUEST, AutonatV1.ID);

  /** The maximum size of a message. */
  int MAX_BYTES = 8_192;

  /** The maximum number of addresses in a request. */
  int MAX_ADDRESSES = 50;

  /** The maximum size of the data in one {@link DataResponse}. */
  int MAX_CHUNK_BYTES = 4_096;

  /** The most dial data that a server may request. */
  int MAX_DIAL_DATA_BYTES = 100_000;

  /**
   * Requests a dial of the first address that the server is willing to dial.
   *
   * @param nonce identifies the resulting dial-back
   */
  record Request(List<Multiaddr> addresses, long nonce) implements AutonatMessage {}

  /** The request of version 1, to dial several addresses of the client's own host. */
  record RequestV1(List<Multiaddr> addresses) implements AutonatMessage {}

  /** The successful response of version 1, with the address that was reached. */
  record SuccessV1(Multiaddr address) implements AutonatMessage {}

  /** Requires data from the client before another host is dialed, to prevent amplification. */
  record DataRequest(int addressIndex, long bytes) implements AutonatMessage {}

  /** A chunk of the requested dial data, of which only the size matters. */
  record DataResponse(int bytes) implements AutonatMessage {}

  /**
   * Notifies the {@link AutonatServer} that all dial data has arrived. The server's stream handler
   * creates this message; it is not sent on the wire.
   *
   * @param requestId the id of the {@link Request} that was answered with a {@link DataRequest}
   */
  record DataComplete(long requestId) implements AutonatMessage {}

  /** The result for the address at an index of the request. */
  record Response(Outcome outcome, int addressIndex) implements AutonatMessage {}

  /** The valid combinations of the spec's response status and dial status. */
  enum Outcome {
    /** The server connected and delivered the nonce. */
    OK(200, 200),
    /** The server could not connect. */
    DIAL_ERROR(200, 100),
    /** The server connected but could not deliver the nonce. */
    DIAL_BACK_ERROR(200, 101),
    /** The server is unable or unwilling to dial any of the addresses. */
    DIAL_REFUSED(101, 0),
    /** The request exceeded the server's rate limit. */
    REQUEST_REJECTED(100, 0),
    /** The request failed for any other reason. */
    INTERNAL_ERROR(0, 0);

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
      return INTERNAL_ERROR;
    }
  }

  /** Encodes this message for {@link #DIAL_REQUEST}. */
  default Bytes encode() {
    DialMessage.Builder message = DialMessage.newBuilder();
    switch (this) {
      case Request(var addresses, long nonce) -> {
        DialRequest.Builder request = DialRequest.newBuilder().setNonce(nonce);
        addresses.forEach(address -> request.addAddrs(ProtoBytes.toByteString(address.bytes())));
        message.setRequest(request);
      }
      case DataRequest(int index, long bytes) ->
          message.setDataRequest(DialDataRequest.newBuilder().setAddrIdx(index).setNumBytes(bytes));
      case DataResponse(int bytes) ->
          message.setDataResponse(
              DialDataResponse.newBuilder()
                  .setData(ProtoBytes.toByteString(Bytes.wrap(new byte[bytes]))));
      case Response(Outcome outcome, int index) ->
          message.setResponse(
              DialResponse.newBuilder()
                  .setStatus(outcome.status)
                  .setAddrIdx(index)
                  .setDialStatus(outcome.dialStatus));
      default -> throw new IllegalStateException("not an AutoNAT v2 message: " + this);
    }
    return ProtoBytes.encode(message.build());
  }

  /** Decodes a message of {@link #DIAL_REQUEST}. */
  static AutonatMessage decode(Bytes bytes) throws MalformedException {
    DialMessage message = AutonatLimits.DIAL_MESSAGE.parse(bytes, DialMessage.parser());
    return switch (message.getMessageCase()) {
      case REQUEST -> {
        List<Multiaddr> addresses = new ArrayList<>();
        for (var address : message.getRequest().getAddrsList()) {
          addresses.add(addressOrEmpty(ProtoBytes.fromByteString(address)));
        }
        yield new Request(addresses, message.getRequest().getNonce());
      }
      case RESPONSE -> {
        DialResponse response = message.getResponse();
        yield new Response(
            Outcome.of(response.getStatus(), response.getDialStatus()), response.getAddrIdx());
      }
      case DATA_REQUEST -> {
        DialDataRequest request = message.getDataRequest();
        yield new DataRequest(request.getAddrIdx(), request.getNumBytes());
      }
      case DATA_RESPONSE -> new DataResponse(message.getDataResponse().getData().size());
      case MESSAGE_NOT_SET -> throw new MalformedException("the AutoNAT message is empty");
    };
  }

  /** Decodes an unsupported address as an empty one, so that later addresses keep their index. */
  static Multiaddr addressOrEmpty(Bytes address) {
    try {
      return Multiaddr.fromBytes(address);
    } catch (MalformedException unsupported) {
      return Multiaddr.EMPTY;
    }
  }

  /** Encodes the server's message on {@link #DIAL_BACK}. */
  static Bytes encodeDialBack(long nonce) {
    return ProtoBytes.encode(DialBack.newBuilder().setNonce(nonce).build());
  }

  /** Decodes the server's message on {@link #DIAL_BACK} and returns its nonce. */
  static long decodeDialBack(Bytes bytes) throws MalformedException {
    return AutonatLimits.DIAL_BACK.parse(bytes, DialBack.parser()).getNonce();
  }

  /** Encodes the client's acknowledgement of a nonce. */
  static Bytes encodeDialBackResponse() {
    return ProtoBytes.encode(DialBackResponse.getDefaultInstance());
  }
}
