package io.kaiku.durable.core.client;

import io.kaiku.durable.core.rpc.CatalogueReply.Outcome;
import io.kaiku.durable.core.rpc.Refusal;

/** An output of a request to the keepers. Any event other than {@link Progress} is the last. */
public sealed interface RequestEvent<R> {
  /** Describes what the request is now waiting for. */
  record Progress<R>(String text) implements RequestEvent<R> {}

  /** The request has succeeded. */
  record Done<R>(R result) implements RequestEvent<R> {}

  /** The request has failed. If the outcome is {@code UNAVAILABLE}, it may still take effect. */
  record Failed<R>(Outcome outcome, String cause) implements RequestEvent<R> {}

  static <R> Failed<R> unavailable(String cause) {
    return new Failed<>(Outcome.UNAVAILABLE, cause);
  }

  static <R> Failed<R> refused(Refusal refusal) {
    if (refusal == Refusal.NO_TABLE) {
      return new Failed<>(Outcome.REFUSED, refusal.text());
    }
    return new Failed<>(
        refusal.isDenial() ? Outcome.DENIED : Outcome.UNAVAILABLE,
        "the keepers refuse, because " + refusal.text());
  }
}
