package io.kaiku.services.core;

import java.util.Collections;
import java.util.Map;

/**
 * The outcome of a call. The codes are those of gRPC.
 *
 * @param notTaken whether no handler has seen the call, so that another replica may be tried
 */
public record Status(int code, String description, Map<String, String> details, boolean notTaken) {
  public static final int CANCELLED = 1;
  public static final int DEADLINE_EXCEEDED = 4;
  public static final int PERMISSION_DENIED = 7;
  public static final int RESOURCE_EXHAUSTED = 8;
  public static final int FAILED_PRECONDITION = 9;
  public static final int ABORTED = 10;
  public static final int INTERNAL = 13;
  public static final int UNAVAILABLE = 14;

  /** The status of a call that has succeeded. */
  public static final Status OK = of(0, "");

  /** The most characters of a description that are sent. */
  static final int MAX_DESCRIPTION_CHARS = 2_048;

  /** Returns the status of a call that a handler may have seen. */
  public static Status of(int code, String description) {
    return new Status(code, description, Collections.emptyMap(), false);
  }

  /** Returns the status of a call that no handler has seen. */
  public static Status refusal(int code, String description) {
    return new Status(code, description, Collections.emptyMap(), true);
  }

  /** Returns whether a server has refused a call because it declares other types. */
  public boolean isMismatch() {
    return notTaken && code == FAILED_PRECONDITION;
  }

  public boolean isOk() {
    return code == 0;
  }
}
