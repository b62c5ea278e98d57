package io.kaiku.webrtc.core;

import java.util.logging.Level;
import java.util.logging.Logger;

/** The SCTP library logs each association that it initiates, which it does only in tests. */
public final class SctpLog {
  private static final Logger LIBRARY = Logger.getLogger("com.github.auties00.sctp");

  private SctpLog() {}

  public static void quiet() {
    LIBRARY.setLevel(Level.WARNING);
  }
}
