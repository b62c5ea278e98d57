package io.kaiku.telemetry.core;

import java.util.Arrays;

/** Why an aggregator has refused a request. */
public enum RefusalCode {
  UNAVAILABLE(1, "it cannot serve the request now; see its log"),
  UNKNOWN_TASK(2, "it does not serve this task; check that both sides have the same task file"),
  MALFORMED(3, "the report does not fit the task"),
  WRONG_TIME(4, "the period does not fit its clock; check the clocks of both hosts"),
  BATCH_FULL(5, "the period has as many reports as the task allows"),
  REPEATED_SENDER(6, "it has another report from the same PeerId"),
  OUT_OF_STEP(7, "it has verified other reports, as after a restart"),
  BATCH_TOO_SMALL(8, "the period has too few valid reports"),
  ALREADY_RELEASED(9, "it has released this or a later period, or got the task after it had ended");

  private final int code;
  private final String description;

  RefusalCode(int code, String description) {
    this.code = code;
    this.description = description;
  }

  /** Returns the refusal with a code. One from a later version counts as temporary. */
  static RefusalCode of(int code) {
    return Arrays.stream(values()).filter(one -> one.code == code).findAny().orElse(UNAVAILABLE);
  }

  int code() {
    return code;
  }

  String description() {
    return description;
  }
}
