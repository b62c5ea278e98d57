package io.kaiku.spring;

import io.kaiku.streams.KaikuException;
import org.jspecify.annotations.Nullable;
import org.springframework.boot.diagnostics.AbstractFailureAnalyzer;
import org.springframework.boot.diagnostics.FailureAnalysis;

/**
 * Reports a configuration error as its problem and remedy. Without this, Spring Boot prints it at
 * the end of a chain of bean creation failures.
 */
final class StartFailureAnalyzer extends AbstractFailureAnalyzer<KaikuException> {
  @Override
  protected @Nullable FailureAnalysis analyze(Throwable failure, KaikuException cause) {
    // Other failures, such as that of a call in a runner, need their stack trace.
    return cause instanceof KaikuException.Misconfigured
            || cause instanceof KaikuException.KeyUnusable
            || cause instanceof KaikuException.ListenFailed
        ? new FailureAnalysis(
            "Kaiku cannot start: " + problemOf(cause) + " [" + cause.setting() + "]",
            cause.remedy(),
            cause)
        : null;
  }

  /** Returns the message of a failure without its remedy and setting. */
  static String problemOf(KaikuException failure) {
    return String.valueOf(failure.getMessage())
        .replace("; " + failure.remedy() + " [" + failure.setting() + "]", "");
  }
}
