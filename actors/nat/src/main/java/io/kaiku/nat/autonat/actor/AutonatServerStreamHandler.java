package io.kaiku.nat.autonat.actor;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.net.Connection;
import io.kaiku.nat.autonat.core.AutonatMessage;
import io.kaiku.nat.autonat.core.AutonatV1;
import io.kaiku.node.carrier.FramedStream;
import io.kaiku.node.carrier.MultiStepProtocolHandler;
import io.kaiku.node.carrier.Requests;

/** Serves dial requests of both versions. Dial data is counted here and never reaches the actor. */
final class AutonatServerStreamHandler extends MultiStepProtocolHandler<AutonatMessage> {
  /**
   * The minimum size of all chunks but the last. This minimum bounds the recursion of {@link
   * #readData}.
   */
  private static final int MIN_CHUNK_BYTES = 1_024;

  AutonatServerStreamHandler(Host<AutonatMessage> host, Requests.Bounds bounds) {
    super(host, bounds, AutonatMessage.MAX_BYTES, AutonatMessage.REQUEST_PROTOCOLS);
  }

  @Override
  protected AutonatMessage decodeRequest(FramedStream stream, Bytes message)
      throws MalformedException {
    Connection connection = stream.connection();
    return isV1(stream)
        ? AutonatV1.decodeRequest(message, connection.remotePeer(), connection.remoteAddress())
        : AutonatMessage.decode(message);
  }

  @Override
  protected void respond(long requestId, FramedStream stream, AutonatMessage response) {
    stream.write(isV1(stream) ? AutonatV1.encodeResponse(response) : response.encode());
    if (response instanceof AutonatMessage.DataRequest request) {
      startDeadline(stream); // for all chunks together
      readData(requestId, stream, request.bytes());
    } else {
      stream.closeWrite();
    }
  }

  private void readData(long requestId, FramedStream stream, long remaining) {
    var unused =
        stream
            .read(AutonatMessage::decode)
            .whenComplete(
                (message, failure) -> {
                  int size =
                      message instanceof AutonatMessage.DataResponse chunk ? chunk.bytes() : 0;
                  if (size < Math.min(MIN_CHUNK_BYTES, remaining)) {
                    stream.reset(ErrorCode.PROTOCOL_VIOLATION);
                  } else if (size < remaining) {
                    readData(requestId, stream, remaining - size);
                  } else {
                    stream.clearDeadline();
                    continueWith(stream, new AutonatMessage.DataComplete(requestId));
                  }
                });
  }

  private static boolean isV1(FramedStream stream) {
    return stream.protocol().equals(AutonatV1.ID);
  }
}
