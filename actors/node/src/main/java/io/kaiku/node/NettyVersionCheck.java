package io.kaiku.node;

import io.kaiku.netty.engine.NettyVersion;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicBoolean;
import org.slf4j.LoggerFactory;

/** Checks Netty's version before any class that depends on it is loaded. */
public final class NettyVersionCheck {
  private static final AtomicBoolean warned = new AtomicBoolean();

  private NettyVersionCheck() {}

  /**
   * Checks Netty's version. Returns a message that explains the fix if the version is unsupported,
   * and empty otherwise. Logs one warning if the version is supported but outdated.
   */
  public static Optional<String> run() {
    if (!NettyVersion.isSupported()) {
      return Optional.of(NettyVersion.REMEDY);
    }
    if (warned.compareAndSet(false, true)) {
      NettyVersion.warning().ifPresent(LoggerFactory.getLogger(NettyVersionCheck.class)::warn);
    }
    return Optional.empty();
  }
}
