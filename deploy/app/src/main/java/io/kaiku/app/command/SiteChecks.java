package io.kaiku.app.command;

import io.kaiku.app.command.DoctorReport.Status;
import io.kaiku.streams.Peer;
import io.kaiku.streams.internal.spi.SiteMap;
import java.util.Objects;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReference;

/** The check of {@link DoctorCommand} that prints which data centres reach which, and how. */
final class SiteChecks {
  /** The number of snapshots, a second apart, within which a small network has reported. */
  private static final int SNAPSHOTS = 5;

  private SiteChecks() {}

  /** A missing path is only a warning, because it is no fault of this host. */
  static void check(Peer peer, DoctorReport report) {
    if (!peer.runtime().knowsDataCentres()) {
      return;
    }
    if (!peer.overlay().isEnabled()) {
      report.add(Status.NOTE, "sites", "not checked, because kaiku.streams.overlay is off");
      return;
    }
    var latest = new AtomicReference<>(SiteMap.EMPTY);
    var snapshots = new AtomicInteger();
    var watching =
        SiteMap.watch(
            peer,
            map -> {
              latest.set(map);
              snapshots.incrementAndGet();
            });
    DoctorReport.await(DoctorReport.CHECK_TIMEOUT_S, () -> snapshots.get() >= SNAPSHOTS);
    watching.close();
    SiteMap map = Objects.requireNonNull(latest.get());
    if (map.sites().isEmpty()) {
      report.add(Status.NOTE, "sites", "the status reports name no second data centre");
    }
    for (SiteMap.Path path : map.sites()) {
      report.add(
          path.reaches() ? Status.OK : Status.WARN,
          "sites",
          path.describe() + (path.reaches() ? "" : "; " + SiteMap.REMEDY),
          fields ->
              fields
                  .put("from", path.from())
                  .put("to", path.to())
                  .put("how", path.how())
                  .put("via", path.via())
                  .put("failingPeers", path.failingPeers()));
    }
  }
}
