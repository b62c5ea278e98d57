package io.kaiku.records.actor;

import io.kaiku.kernel.error.Causes;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.net.SubstreamResetException;
import io.kaiku.kernel.net.TransportException;
import io.kaiku.node.protocol.Carrier;
import io.kaiku.node.protocol.SwarmException;
import io.kaiku.records.core.RecordMessage;
import java.io.IOException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;

/**
 * Carries requests, and reserves {@code PROTOCOL_NEGOTIATION_FAILED} for a server that has rejected
 * the protocol. Such a server does not count towards a majority. A negotiation that times out has
 * the same code, but its server may well store the record.
 *
 * @param requests a request/response handler, which needs no other method of a carrier
 */
record RecordCarrier(Carrier<RecordMessage> requests) implements Carrier<RecordMessage> {
  @Override
  public void start(Host<RecordMessage> host) {
    requests.start(host);
  }

  @Override
  public CompletionStage<RecordMessage> ask(PeerId to, RecordMessage request) {
    return requests
        .ask(to, request)
        .exceptionallyCompose(
            failure -> CompletableFuture.failedFuture(classify(SwarmException.causeOf(failure))));
  }

  private static Throwable classify(Throwable cause) {
    ErrorCode code =
        switch (cause) {
          case TransportException.NegotiationFailed rejection -> ErrorCode.NO_ERROR;
          case TransportException other -> other.code();
          // The negotiation was lazy, so the server has advertised the protocol.
          case SubstreamResetException reset -> reset.code();
          default -> ErrorCode.NO_ERROR;
        };
    return code.equals(ErrorCode.PROTOCOL_NEGOTIATION_FAILED)
        ? new IOException(Causes.describe(cause), cause)
        : cause;
  }

  @Override
  public void reply(long requestId, RecordMessage response) {
    requests.reply(requestId, response);
  }

  @Override
  public void stop() {
    requests.stop();
  }
}
