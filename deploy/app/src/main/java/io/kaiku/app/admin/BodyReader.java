package io.kaiku.app.admin;

import io.kaiku.streams.internal.spi.InputBudget;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import org.eclipse.jetty.io.Content;
import org.eclipse.jetty.server.Request;
import org.eclipse.jetty.util.BufferUtil;

/** Reads the body of one request within its own limit, and within the {@link InputBudget}. */
final class BodyReader {
  private static final int PART_OVERHEAD_BYTES = 32;

  private final Request request;
  private final int maxBytes;

  /** An array that grows would take up to twice the size that the budget counts. */
  private final List<byte[]> parts = new ArrayList<>();

  private final CompletableFuture<byte[]> body = new CompletableFuture<>();
  private final InputBudget.Share share = InputBudget.SHARED.newShare(this::onEvicted);

  private int size;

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
        share.set(size + (long) PART_OVERHEAD_BYTES * parts.size());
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
    } else if (size + chunk.remaining() > maxBytes) {
      fail(tooLarge());
    } else {
      size += chunk.remaining();
      parts.add(BufferUtil.toArray(chunk.getByteBuffer()));
      if (chunk.isLast()) {
        ByteBuffer whole = ByteBuffer.allocate(size);
        parts.forEach(whole::put);
        release();
        body.complete(whole.array());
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
    release();
    body.completeExceptionally(cause);
  }

  /** The connection can refer to this reader until it closes. */
  private void release() {
    parts.clear();
    share.set(0);
  }
}
