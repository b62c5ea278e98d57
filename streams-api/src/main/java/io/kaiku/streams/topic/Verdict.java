package io.kaiku.streams.topic;

/** The result of a {@link Validator} (gossipsub v1.1, "Extended Validators"). */
public enum Verdict {
  /** The message is valid. It is delivered and forwarded. */
  ACCEPT,
  /** The message is invalid. It is dropped, and the peer that sent it is penalised. */
  REJECT,
  /** The message is dropped without a penalty. */
  IGNORE
}
