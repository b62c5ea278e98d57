package io.kaiku.app.admin;

import io.kaiku.streams.internal.spi.InputBudget;
import java.io.ByteArrayOutputStream;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import org.eclipse.jetty.io.Content;
import org.eclipse.jetty.server.Request;
import org.eclipse.jetty.util.BufferUtil;

/** Reads the body of one request within its own limit, and within the {@link InputBudget}. */
final class BodyReader {
  private final Request request;
  private final int maxBytes;
  private final ByteArrayOutputStream received = new ByteArrayOutputStream();
  private final CompletableFuture<byte[]> body = new CompletableFuture<>();
  private final InputBudget.Share share = InputBudget.SHARED.newShare(this::onEvicted);

  private BodyReader(Request request, int maxBytes) {
    this.request = request;
    this.maxBytes = maxBytes;
  }

  static CompletionStage<byte[]> read(Request request, int maxBytes) {
    var reader = new BodyReader(request, maxBytes);
    if (request.getLength() > maxBytes) {
      reader.fail(reader.tooLarge());
    } else {
      reader.readAvailable();
    }
    return reader.body;
  }

  private void readAvailable() {
    while (!body.isDone()) {
      Content.Chunk chunk = request.read();
      if (chunk == null) {
        share.set(received.size());
        request.demand(this::readAvailable);
        return;
      }
      onChunk(chunk);
      chunk.release();
    }
  }

  private void onChunk(Content.Chunk chunk) {
    if (Content.Chunk.isFailure(chunk)) {
      fail(
          chunk.getFailure() instanceof HttpCall.Rejected evicted
              ? evicted
              : new IllegalArgumentException("the request body is incomplete", chunk.getFailure()));
    } else if (received.size() + chunk.remaining() > maxBytes) {
      fail(tooLarge());
    } else {
      received.writeBytes(BufferUtil.toArray(chunk.getByteBuffer()));
      if (chunk.isLast()) {
        share.set(0);
        body.complete(received.toByteArray());
      }
    }
  }

  private void onEvicted() {
    request.fail(new HttpCall.Rejected(503, InputBudget.CAUSE + "; send the request again"));
  }

  private HttpCall.Rejected tooLarge() {
    return new HttpCall.Rejected(
        413, "the request body exceeds the limit of " + maxBytes + " bytes");
  }

  private void fail(RuntimeException cause) {
    share.set(0);
    body.completeExceptionally(cause);
  }
}
