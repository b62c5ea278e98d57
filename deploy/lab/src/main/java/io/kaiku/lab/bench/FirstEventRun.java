package io.kaiku.lab.bench;

import io.kaiku.app.cli.ChildJvm;
import io.kaiku.lab.bench.bus.FirstEventWorker;
import io.kaiku.lab.bench.process.BenchDirectory;
import io.kaiku.lab.bench.process.DelayProxy;
import io.kaiku.lab.bench.process.WorkerClassPath;
import io.kaiku.lab.bench.process.WorkerProcess;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.LongAdder;
import org.jspecify.annotations.Nullable;

/**
 * Times new subscribers in one of two {@link ClosedSites}, while a service in the other publishes.
 */
final class FirstEventRun implements AutoCloseable {
  /** The start of a subscriber, in milliseconds since the start of its JVM. */
  record Times(double busMillis, double eventMillis) {}

  /** Keeps the compilers of the other processes from taking the processors of the subscriber. */
  private static final String QUICK_COMPILER = "-XX:TieredStopAtLevel=1";

  private final ClosedSites sites;
  private @Nullable WorkerProcess publisher;

  FirstEventRun(int roundTripMs) throws IOException {
    long delayNanos = TimeUnit.MILLISECONDS.toNanos(roundTripMs) / 2;
    sites =
        new ClosedSites(
            new DelayProxy.EmulatedLink(delayNanos, 0, new LongAdder()), BenchDirectory.create());
  }

  /** Starts the border nodes and the publisher. */
  void start() throws IOException {
    sites.startBorders(role -> List.of(QUICK_COMPILER));
    List<String> jvm = launcherJvm();
    jvm.add(QUICK_COMPILER);
    publisher = startService(jvm, 0, "publisher");
  }

  /** Returns the command of a JVM without options, and without the optional libraries. */
  List<String> plainJvm() throws IOException {
    var command = new ArrayList<>(WorkerProcess.plainJava());
    command.addAll(sites.serviceOptions(WorkerClassPath.kaiku(false)));
    return command;
  }

  /** Returns the command of a JVM like this one, whose AOT cache needs the same class path. */
  List<String> launcherJvm() throws IOException {
    var command = new ArrayList<>(ChildJvm.java());
    command.addAll(sites.serviceOptions(System.getProperty("java.class.path")));
    return command;
  }

  /** Starts a subscriber, and stops it after its first event. */
  Times measure(List<String> jvm) throws IOException {
    long startMs = System.currentTimeMillis();
    try (var subscriber = startService(jvm, 1, "subscriber")) {
      sites.requireCrossed(subscriber.execute("paths"), 0);
      return new Times(
          (double) (subscriber.ready().path("startedMs").asLong() - startMs),
          (double) (subscriber.ready().path("receivedMs").asLong() - startMs));
    }
  }

  private WorkerProcess startService(List<String> jvm, int site, String role) throws IOException {
    var command = new ArrayList<>(jvm);
    // A publisher would warn that it has no subscriber, and a subscriber that it is closing.
    command.add("-Dkaiku.log=ERROR");
    command.addAll(
        List.of(FirstEventWorker.class.getName(), sites.address(site), "dc" + site, role));
    return WorkerProcess.start(List.of(), command);
  }

  @Override
  public void close() {
    if (publisher != null) {
      publisher.close();
    }
    sites.close();
  }
}
