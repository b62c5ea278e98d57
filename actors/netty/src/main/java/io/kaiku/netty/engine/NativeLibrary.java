package io.kaiku.netty.engine;

import java.io.FileNotFoundException;
import java.io.IOException;
import java.util.ArrayDeque;
import java.util.Collections;
import java.util.IdentityHashMap;
import java.util.Set;

/** Explains why one of Netty's native libraries could not be loaded. */
public enum NativeLibrary {
  /** The QUIC library, quiche. */
  QUIC("io.netty:netty-codec-native-quic"),
  /** The TLS library, BoringSSL. */
  TLS("io.netty:netty-tcnative-boringssl-static");

  private static final String WORKDIR =
      "set -Dio.netty.native.workdir to a writable directory that is not mounted noexec";

  private final String artifact;

  NativeLibrary(String artifact) {
    this.artifact = artifact;
  }

  /**
   * Returns an exception whose message gives the real cause and, if that implies one, the remedy.
   *
   * <p>Netty tries several names and locations, and reports all attempts as a tree of causes and
   * suppressed exceptions. An attempt that found the library is more informative than those that
   * did not.
   *
   * @param failure Netty's {@code unavailabilityCause()}
   */
  public IllegalStateException unavailable(Throwable failure) {
    return new IllegalStateException(this + " is not available: " + explain(failure), failure);
  }

  private String explain(Throwable failure) {
    boolean notFound = false;
    Set<Throwable> seen = Collections.newSetFromMap(new IdentityHashMap<>());
    ArrayDeque<Throwable> pending = new ArrayDeque<>();
    for (Throwable next = failure; next != null; next = pending.poll()) {
      if (!seen.add(next)) {
        continue;
      }
      String message = String.valueOf(next.getMessage());
      if (isNotFound(next, message)) {
        notFound = true;
      } else if (next instanceof IOException) {
        return "its native library cannot be unpacked (" + next + "); " + WORKDIR;
      } else if (next instanceof UnsatisfiedLinkError && next.getCause() == null) {
        return "its native library cannot be loaded (" + message + ")" + remedy(message);
      }
      if (next.getCause() != null) {
        pending.add(next.getCause());
      }
      Collections.addAll(pending, next.getSuppressed());
    }
    return notFound
        ? "its native library is not on the class path; add "
            + dependency(System.getProperty("os.name"), System.getProperty("os.arch"))
        : failure.toString();
  }

  /** Returns the dependency that has this library for a platform. */
  String dependency(String system, String processor) {
    return system.startsWith("Mac") || system.startsWith("Windows")
        ? "io.kaiku:kaiku-desktop-natives, whose type is pom"
        : artifact + " with the classifier for " + system + " on " + processor;
  }

  private static boolean isNotFound(Throwable attempt, String message) {
    return attempt instanceof ClassNotFoundException
        || (attempt instanceof FileNotFoundException && message.startsWith("META-INF/"))
        || (attempt instanceof UnsatisfiedLinkError && message.contains("java.library.path"));
  }

  /**
   * Returns the remedy for a dynamic linker error. "failed to map segment" is from glibc, the rest
   * from musl.
   */
  private static String remedy(String message) {
    if (message.contains("failed to map segment") || message.contains("Operation not permitted")) {
      return "; " + WORKDIR;
    }
    boolean musl = message.contains("Error relocating") || message.contains("ld-linux");
    return musl ? "; it needs glibc, and Alpine has musl" : "";
  }
}
