package io.kaiku.netty.testing;

import io.kaiku.harness.Wait;
import io.kaiku.netty.NettyTransports;
import io.kaiku.netty.config.DnsConfig;
import io.kaiku.netty.config.NettyConfig;
import io.kaiku.netty.connection.TransportObserver;
import java.nio.file.Path;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/** Gives all tests of a class the same event loops. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@ExtendWith(LeakRecorder.Check.class)
public abstract class TransportFixture {
  protected NettyTransports netty;

  /** Returns the settings of the transports, whose files belong in the given directory. */
  protected NettyConfig config(Path directory) throws Exception {
    return NettyConfigs.patient();
  }

  @BeforeAll
  public void start(@TempDir Path directory) throws Exception {
    netty = NettyTransports.start(config(directory), DnsConfig.defaults(), TransportObserver.NONE);
  }

  @AfterAll
  public void stop() {
    if (netty != null) {
      Wait.value(netty.close());
    }
  }

  public long bufferedBytes() {
    return netty.bufferedBytes();
  }
}
