package io.kaiku.streams.internal.observe;

import io.kaiku.kernel.id.PeerId;
import io.kaiku.overlay.RecentOperations;
import io.kaiku.overlay.core.OperationReport;
import java.util.function.Function;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Selects the operations that the status reports of a peer include. Thread-safe.
 *
 * @param isPublic whether every member may learn of a topic
 */
public record OperationReporter(
    RecentOperations recent, Predicate<String> isPublic, Function<PeerId, String> dataCentreOf) {

  static final OperationReporter NONE =
      new OperationReporter(new RecentOperations(), topic -> false, peer -> "");

  /** See {@link RecentOperations#add}. */
  void add(
      OperationPoint point, @Nullable PeerId server, int weight, long nanos, boolean hasFailed) {
    if (recent.isRecording() && includes(point)) {
      String there = server == null ? "" : dataCentreOf.apply(server);
      var key = new OperationReport.Key(point.verb(), point.destination, point.name, there);
      recent.add(key, server, weight, nanos, hasFailed);
    }
  }

  private boolean includes(OperationPoint point) {
    return switch (point.kind) {
      case PUBLISH, PROCESS -> isPublic.test(point.destination);
      case REQUEST, RESPOND, CALL, SERVE -> true;
      case BATCH, SETTLE -> false;
    };
  }
}
