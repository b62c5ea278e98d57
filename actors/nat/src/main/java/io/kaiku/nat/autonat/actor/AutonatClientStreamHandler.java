package io.kaiku.nat.autonat.actor;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.Direction;
import io.kaiku.kernel.net.Connection;
import io.kaiku.kernel.net.Substream;
import io.kaiku.nat.autonat.core.AutonatMessage;
import io.kaiku.nat.autonat.core.AutonatMessage.Outcome;
import io.kaiku.nat.autonat.core.AutonatMessage.Request;
import io.kaiku.nat.autonat.core.AutonatMessage.Response;
import io.kaiku.nat.autonat.core.AutonatV1;
import io.kaiku.node.carrier.FramedStream;
import io.kaiku.node.carrier.MultiStepProtocolHandler;
import io.kaiku.node.carrier.Requests;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;

/** Sends dial requests and dial data, and matches inbound dial-backs to requests by their nonce. */
final class AutonatClientStreamHandler extends MultiStepProtocolHandler<AutonatMessage> {
  /** For the nonce of each pending request, whether a dial-back has delivered it. */
  private final Map<Long, Boolean> nonces = new ConcurrentHashMap<>();

  AutonatClientStreamHandler(Host<AutonatMessage> host, Requests.Bounds bounds) {
    super(host, bounds, AutonatMessage.MAX_BYTES, List.of(AutonatMessage.DIAL_BACK));
  }

  /** Acknowledges a pending nonce once, and only on a direct inbound connection. */
  @Override
  protected void accept(Substream substream) {
    FramedStream stream = framed(substream);
    Connection connection = stream.connection();
    boolean isDialBack = connection.direction() == Direction.INBOUND && !connection.relayed();
    var unused =
        stream
            .read(AutonatMessage::decodeDialBack)
            .whenComplete(
                (nonce, failure) -> {
                  stream.clearDeadline();
                  if (failure == null && isDialBack && nonces.replace(nonce, false, true)) {
                    stream.write(AutonatMessage.encodeDialBackResponse());
                    stream.closeWrite();
                  } else {
                    stream.reset(ErrorCode.PROTOCOL_VIOLATION);
                  }
                });
  }

  @Override
  public CompletionStage<AutonatMessage> ask(PeerId to, AutonatMessage message) {
    Request request = (Request) message;
    return open(to, AutonatMessage.REQUEST_PROTOCOLS)
        .thenCompose(
            stream ->
                stream.protocol().equals(AutonatV1.ID)
                    ? requestV1(stream, request.addresses().getFirst())
                    : requestV2(stream, request));
  }

  private CompletionStage<AutonatMessage> requestV1(FramedStream stream, Multiaddr address) {
    stream.write(AutonatV1.encodeRequest(context.localPeer(), address));
    stream.closeWrite();
    return stream.read(bytes -> AutonatV1.decodeResponse(bytes, address));
  }

  private CompletionStage<AutonatMessage> requestV2(FramedStream stream, Request request) {
    nonces.put(request.nonce(), false);
    stream.write(request.encode());
    return readResponse(stream, true)
        .thenApply(response -> verify(response, request.nonce()))
        .whenComplete((response, failure) -> nonces.remove(request.nonce()));
  }

  /** Reads the final response, and sends dial data for at most one request before it. */
  private CompletionStage<AutonatMessage> readResponse(FramedStream stream, boolean maySendData) {
    return stream
        .read(AutonatMessage::decode)
        .thenCompose(
            response -> {
              if (maySendData
                  && response instanceof AutonatMessage.DataRequest request
                  && request.bytes() <= AutonatMessage.MAX_DIAL_DATA_BYTES) {
                sendData(stream, request.bytes());
                return readResponse(stream, false);
              }
              stream.closeWrite();
              return CompletableFuture.completedFuture(response);
            });
  }

  private static void sendData(FramedStream stream, long bytes) {
    Bytes chunk = new AutonatMessage.DataResponse(AutonatMessage.MAX_CHUNK_BYTES).encode();
    for (long sent = 0; sent < bytes; sent += AutonatMessage.MAX_CHUNK_BYTES) {
      stream.write(chunk);
    }
  }

  /** Turns a reported success into an error unless a dial-back has delivered the nonce. */
  private AutonatMessage verify(AutonatMessage message, long nonce) {
    boolean claimsSuccess =
        message instanceof Response response && response.outcome() == Outcome.OK;
    return claimsSuccess && !nonces.getOrDefault(nonce, false)
        ? new Response(Outcome.INTERNAL_ERROR, 0)
        : message;
  }
}
