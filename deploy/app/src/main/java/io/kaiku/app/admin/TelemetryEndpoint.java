package io.kaiku.app.admin;

import io.kaiku.app.cli.JsonFields;
import io.kaiku.telemetry.TelemetryAggregator;
import io.kaiku.telemetry.TelemetryResult;
import io.kaiku.telemetry.TelemetryTask;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Serves the telemetry tasks that the node aggregates, with their latest results. */
record TelemetryEndpoint(@Nullable TelemetryAggregator aggregator) {
  static final int MAX_PERIODS = 400;
  private static final int DEFAULT_PERIODS = 24;

  void serve(HttpCall call) {

    long periods = call.parameters().number("periods", 1, MAX_PERIODS).orElse(DEFAULT_PERIODS);
    List<JsonFields> tasks =
        aggregator == null
            ? List.of()
            : aggregator.tasks().stream().map(task -> task(aggregator, task, periods)).toList();
    call.json(200, JsonFields.document().put("tasks", tasks));
  }

  private static JsonFields task(TelemetryAggregator aggregator, TelemetryTask task, long periods) {
    return JsonFields.document()
        .put("id", task.id())
        .put("metric", task.metric())
        .put("role", aggregator.leads(task) ? "leader" : "helper")
        .put("leader", task.leader().peer().toString())
        .put("helper", task.helper().peer().toString())
        .put("buckets", task.buckets())
        .put("periodMs", task.period().toMillis())
        .put("minBatch", task.minBatch())
        .put("epsilon", task.epsilon())
        .put("errorBound", task.errorBound())
        .put("pendingReports", aggregator.pendingReports(task))
        .put("problem", aggregator.problem(task).orElse(null))
        .put(
            "results",
            aggregator.results(task).stream()
                .limit(periods)
                .map(TelemetryEndpoint::result)
                .toList());
  }

  private static JsonFields result(TelemetryResult result) {
    return JsonFields.document()
        .put("startMs", result.start().toEpochMilli())
        .put("endMs", result.end().toEpochMilli())
        .put("reports", result.reports())
        .put("rejected", result.rejected())
        .put("counts", List.copyOf(result.counts().values()))
        .put("withheld", result.withheld().orElse(null));
  }
}
