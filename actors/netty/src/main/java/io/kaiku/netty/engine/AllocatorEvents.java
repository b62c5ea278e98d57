package io.kaiku.netty.engine;

import io.netty.util.internal.PlatformDependent;

/**
 * Turns off the Flight Recorder events of Netty's allocators. For these events, Netty 4.2.22
 * registers a listener with the JDK, which keeps Netty's class loader in memory.
 */
public final class AllocatorEvents {
  private static final String PROPERTY = "io.netty.jfr.enabled";

  private AllocatorEvents() {}

  /**
   * Turns the events off, unless the user has set Netty's property or Netty is already in use.
   * Netty reads the property once, so it is set only for that moment.
   */
  public static synchronized void disable() {
    if (System.getProperties().putIfAbsent(PROPERTY, "false") == null) {
      try {
        var unused = PlatformDependent.javaVersion(); // initializes the class
      } finally {
        System.clearProperty(PROPERTY);
      }
    }
  }
}
