package io.kaiku.streams.bus;

import java.sql.Connection;

/**
 * A handler whose effects are committed together with the position of its subscription.
 *
 * @param <T> the event type
 * @see JdbcPositions
 */
@FunctionalInterface
public interface JdbcHandler<T> {

  /**
   * Writes the effects of a message. Returning commits them, and throwing rolls them back.
   *
   * @param connection valid until this method returns. Closing it has no effect. Committing it or
   *     rolling it back, other than to a savepoint, fails the attempt.
   */
  void on(Message<T> message, Connection connection) throws Exception;
}
