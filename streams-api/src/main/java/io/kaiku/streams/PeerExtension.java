package io.kaiku.streams;

import com.typesafe.config.Config;
import io.kaiku.node.protocol.ProtocolModule;

/**
 * A protocol module that also needs the settings and the API of its peer. {@link
 * PeerBuilder#protocol} accepts it like any other module.
 *
 * @param <X> the type of the messages that local callers send to the actor
 */
public interface PeerExtension<X> extends ProtocolModule<X> {
  /**
   * Throws if the module could not start with these settings, and changes nothing. Called before
   * {@link #configure}, and for each {@linkplain Peer#reload() reload}, which then fails.
   *
   * @param kaiku the effective settings below {@code kaiku}
   */
  default void check(Config kaiku) {}

  /**
   * Reads the module's settings. Called before the peer starts; an exception fails the start.
   *
   * @param kaiku the effective settings below {@code kaiku}
   */
  void configure(Config kaiku);

  /**
   * Receives the peer, before the application does. The module's actor may already be running. This
   * method must neither block nor throw.
   */
  void started(Peer peer);
}
