package io.kaiku.kernel;

import org.slf4j.Logger;

/** Violates a rule on purpose: pure code with a logger. */
class KernelUsingLogger {
  Logger log(Logger log) {
    return log;
  }
}
