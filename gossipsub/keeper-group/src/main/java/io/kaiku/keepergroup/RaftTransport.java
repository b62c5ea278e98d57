package io.kaiku.keepergroup;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.BooleanSupplier;

/** Carries requests and responses between authenticated peers. Thread-safe. */
interface RaftTransport extends AutoCloseable {
  /** Handles the requests of other peers. */
  interface Responder {
    /** Returns whether a peer may send requests. It must not block. */
    boolean accepts(PeerId peer);

    /**
     * Returns a response for each of a peer's consecutive requests. It may block, and is called by
     * several threads.
     *
     * @param isCurrent returns false once later requests of the peer can overtake these
     */
    List<Bytes> respond(PeerId from, List<Bytes> requests, BooleanSupplier isCurrent);

    /** Reports that a part of a request has arrived. It must not block. */
    void onReceiving(PeerId from);
  }

  void listen(Responder responder);

  /** Sends the parts of one request without blocking. The future fails if the peer stays silent. */
  CompletableFuture<Bytes> call(PeerId to, List<Bytes> request);

  /** Returns a number that changes whenever anything arrives from a peer, in any protocol. */
  long receivedBytes(PeerId from);

  @Override
  void close();
}
