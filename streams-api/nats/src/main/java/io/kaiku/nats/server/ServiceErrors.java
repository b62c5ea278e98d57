package io.kaiku.nats.server;

import io.kaiku.kernel.error.Causes;
import io.kaiku.nats.core.HeaderBlock;
import io.kaiku.streams.CallException;
import java.util.Locale;
import java.util.Map;

/** Converts between the failures of calls and the errors of the NATS service API. */
final class ServiceErrors {
  // The headers of the NATS service API.
  private static final String ERROR = "Nats-Service-Error";
  private static final String ERROR_CODE = "Nats-Service-Error-Code";

  /** The codes that have a status of their own in HTTP. */
  private static final Map<CallException.Code, Integer> STATUSES =
      Map.of(
          CallException.Code.INVALID_ARGUMENT, 400,
          CallException.Code.UNAUTHENTICATED, 401,
          CallException.Code.PERMISSION_DENIED, 403,
          CallException.Code.NOT_FOUND, 404,
          CallException.Code.ALREADY_EXISTS, 409,
          CallException.Code.RESOURCE_EXHAUSTED, 429,
          CallException.Code.INTERNAL, 500,
          CallException.Code.UNIMPLEMENTED, 501,
          CallException.Code.UNAVAILABLE, 503,
          CallException.Code.DEADLINE_EXCEEDED, 504);

  private ServiceErrors() {}

  static HeaderBlock headersOf(Object code, String text) {
    return HeaderBlock.NONE.with(ERROR, text).with(ERROR_CODE, code);
  }

  static HeaderBlock headersOf(Throwable failure) {
    if (!(failure instanceof CallException error)) {
      return headersOf(500, Causes.describe(failure));
    }
    String code = error.details().getOrDefault(ERROR_CODE.toLowerCase(Locale.ROOT), "");
    return headersOf(code.isEmpty() ? httpStatusOf(error.code()) : code, error.description());
  }

  private static int httpStatusOf(CallException.Code code) {
    return switch (code) {
      case FAILED_PRECONDITION, OUT_OF_RANGE -> 400;
      case ABORTED -> 409;
      default -> STATUSES.getOrDefault(code, 500);
    };
  }

  static boolean isError(HeaderBlock headers) {
    return !headers.get(ERROR).isEmpty() || !headers.get(ERROR_CODE).isEmpty();
  }

  /** Converts an error of the service API, whose codes are usually those of HTTP. */
  static CallException errorOf(HeaderBlock headers) {
    String code = headers.get(ERROR_CODE);
    CallException.Code kind =
        STATUSES.keySet().stream()
            .filter(known -> code.equals(String.valueOf(STATUSES.get(known))))
            .findFirst()
            .orElse(CallException.Code.UNKNOWN);
    return new CallException(
        kind,
        headers.get(ERROR),
        Map.of(ERROR_CODE, code.substring(0, Math.min(code.length(), 64))));
  }
}
