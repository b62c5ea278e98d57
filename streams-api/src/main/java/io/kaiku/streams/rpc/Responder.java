package io.kaiku.streams.rpc;

/**
 * Answers the requests of a {@link RequestTopic}. Each request has its own virtual thread, so the
 * responder may block, and must be thread-safe.
 *
 * @param <Q> the request type
 * @param <R> the response type
 */
@FunctionalInterface
public interface Responder<Q, R> {
  /**
   * Returns the response, which must not be null.
   *
   * @throws io.kaiku.streams.CallException to send an error to the caller
   */
  R respond(Request<Q> request) throws Exception;
}
