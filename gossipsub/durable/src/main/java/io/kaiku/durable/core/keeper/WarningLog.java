package io.kaiku.durable.core.keeper;

import io.kaiku.durable.core.rpc.KeeperStatus;
import io.kaiku.durable.proto.Wire;
import java.util.HashMap;
import java.util.Map;
import java.util.function.Supplier;

/** Reports each warning of a keeper when it arises, and then once an hour while it lasts. */
final class WarningLog {
  private static final long CHECK_MS = 10_000;
  private static final long REPEAT_MS = 3_600_000;

  private final KeeperContext context;
  private final Supplier<Wire.Health> health;
  private final Map<String, Long> reportedMs = new HashMap<>();
  private long checkDueMs = Long.MIN_VALUE;

  WarningLog(KeeperContext context, Supplier<Wire.Health> health) {
    this.context = context;
    this.health = health;
  }

  void tick() {
    if (context.nowMs < checkDueMs) {
      return;
    }
    checkDueMs = context.nowMs + CHECK_MS;
    reportedMs.values().removeIf(timeMs -> context.nowMs - timeMs >= REPEAT_MS);
    var warnings = KeeperStatus.warnings(health.get(), context.manifest.version());
    for (var warning : warnings.entrySet()) {
      if (reportedMs.putIfAbsent(warning.getKey(), context.nowMs) == null) {
        context.out.emit(new KeeperEvent.Warning(warning.getValue()));
      }
    }
  }
}
