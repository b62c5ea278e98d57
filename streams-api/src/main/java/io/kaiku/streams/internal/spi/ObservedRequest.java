package io.kaiku.streams.internal.spi;

import io.kaiku.streams.Peer;
import io.kaiku.streams.internal.observe.RunningOperation;
import io.kaiku.streams.observe.BusObserver.Kind;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** One observed operation for the request of a gateway's client, to a NATS or a Java responder. */
public final class ObservedRequest {
  private final RunningOperation operation;

  private ObservedRequest(RunningOperation operation) {
    this.operation = operation;
  }

  /**
   * Starts the operation within the trace that its headers name, or returns null if the peer has no
   * observer.
   *
   * @param family stands for the subject in metrics and span names, because clients generate those
   */
  public static @Nullable ObservedRequest start(
      Peer peer, String family, String subject, Map<String, String> headers) {
    var observations = peer.runtime().observations();
    return observations.isActive()
        ? new ObservedRequest(
            observations
                .point(Kind.REQUEST, family, "")
                .start(headers, () -> Map.of("kaiku.subject", subject), List.of()))
        : null;
  }

  /** Returns the headers that carry its context. */
  public Map<String, String> context() {
    return operation.context();
  }

  /** Ends it. Only the first call counts. */
  public void end(@Nullable Throwable failure) {
    operation.end(failure);
  }
}
