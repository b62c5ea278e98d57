package io.kaiku.streams.rpc;

/**
 * A received request. Later releases may add methods, so applications should not implement this
 * interface.
 *
 * @param <Q> the request type
 */
public interface Request<Q> extends CallContext {
  /** Returns the decoded request. */
  Q value();
}
