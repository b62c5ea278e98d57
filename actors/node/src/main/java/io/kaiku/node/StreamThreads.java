package io.kaiku.node;

import com.typesafe.config.Config;
import java.util.concurrent.Executors;
import java.util.concurrent.ThreadFactory;
import org.apache.pekko.dispatch.DispatcherPrerequisites;
import org.apache.pekko.dispatch.ExecutorServiceConfigurator;
import org.apache.pekko.dispatch.ExecutorServiceFactory;

/**
 * The Pekko executor that runs the application's streams on virtual threads, as configured in
 * {@code kaiku-pekko.conf}. Pekko's own virtual-thread executor logs a warning unless the JVM has
 * an extra option.
 */
public final class StreamThreads extends ExecutorServiceConfigurator {
  /** The name of each thread. */
  public static final String NAME = "kaiku-stream";

  /** Creates the configurator. Pekko calls this by reflection. */
  public StreamThreads(Config config, DispatcherPrerequisites prerequisites) {
    super(config, prerequisites);
  }

  @Override
  public ExecutorServiceFactory createExecutorServiceFactory(String id, ThreadFactory unused) {
    return () -> Executors.newThreadPerTaskExecutor(Thread.ofVirtual().name(NAME).factory());
  }
}
