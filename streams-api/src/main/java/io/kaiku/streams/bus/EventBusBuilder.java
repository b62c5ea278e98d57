package io.kaiku.streams.bus;

import io.kaiku.streams.Peer;
import io.kaiku.streams.PeerBuilder;
import io.kaiku.streams.internal.flow.Blocking;
import io.kaiku.streams.observe.BusObserver;
import java.nio.file.Path;
import java.util.concurrent.CompletionStage;

/**
 * A builder for an {@link EventBus}, created by {@link EventBus#builder()}. Not thread-safe.
 *
 * <p>It has the most common options; {@link #peer()} gives access to all others. A malformed
 * argument causes a {@link io.kaiku.streams.KaikuException.Misconfigured}.
 */
public final class EventBusBuilder {

  private final PeerBuilder peer = Peer.builder();

  EventBusBuilder() {}

  /** Sets the network name. Services with different network names reject each other. */
  public EventBusBuilder network(String name) {
    peer.network(name);
    return this;
  }

  /** Lets every host connect, read and publish; see {@link PeerBuilder#open}. */
  public EventBusBuilder open() {
    peer.open();
    return this;
  }

  /**
   * Makes the network private: only services with the pre-shared key in this file can connect. The
   * file is reloaded when it changes.
   *
   * @see io.kaiku.streams.Keys#createNetworkKey
   */
  public EventBusBuilder networkKeyFile(Path file) {
    peer.networkKeyFile(file);
    return this;
  }

  /**
   * Allows connections only with the services listed in this file, one peer ID per line. The file
   * is reloaded when it changes.
   */
  public EventBusBuilder membersFile(Path file) {
    peer.membersFile(file);
    return this;
  }

  /**
   * Joins the closed network of a ticket from {@code kaiku ticket}, instead of that in the
   * environment variable {@code KAIKU_TICKET}; see {@link PeerBuilder#ticket}.
   */
  public EventBusBuilder ticket(String text) {
    peer.ticket(text);
    return this;
  }

  /** Joins a network with the {@linkplain #ticket ticket} in a file. */
  public EventBusBuilder ticketFile(Path file) {
    peer.ticketFile(file);
    return this;
  }

  /**
   * Names this service by its certificate, and limits all services to what the network's policy
   * grants them; see {@link PeerBuilder#serviceCertificates}.
   */
  public EventBusBuilder serviceCertificates(Path directory) {
    peer.serviceCertificates(directory);
    return this;
  }

  /**
   * Sets the label of this service's data centre, which subscribers see as {@link
   * Event#dataCentre}. The bus uses it to reduce the traffic between data centres.
   */
  public EventBusBuilder dataCentre(String label) {
    peer.dataCentre(label);
    return this;
  }

  /** Sets the listen addresses, each as {@code host:port} or a multiaddr. */
  public EventBusBuilder listen(String... addresses) {
    peer.listen(addresses);
    return this;
  }

  /**
   * Adds seeds: other services through which this one joins the network, each as {@code host:port}
   * or a multiaddr. One reachable seed is enough.
   */
  public EventBusBuilder seeds(String... addresses) {
    peer.seeds(addresses);
    return this;
  }

  /** Makes all connections through a SOCKS5 proxy; see {@link PeerBuilder#proxy}. */
  public EventBusBuilder proxy(String url) {
    peer.proxy(url);
    return this;
  }

  /**
   * Sets the file of the private key, which gives this service a stable ID. It is created at the
   * first start.
   */
  public EventBusBuilder keyFile(Path file) {
    peer.keyFile(file);
    return this;
  }

  /**
   * Sets the data directory, in which this service stores its key and the services that it knows,
   * so that it can rejoin after a restart even if no seed is left. This needs the optional
   * dependency {@code com.h2database:h2-mvstore}.
   */
  public EventBusBuilder dataFolder(Path directory) {
    peer.dataFolder(directory);
    return this;
  }

  /**
   * Makes this service a keeper of {@linkplain DurableTopic durable topics}: it stores their events
   * in its {@linkplain #dataFolder data directory}. Unless {@code kaiku.durable} lists several
   * keepers, it must be the only one. A new topic has one order across all publishers, unless
   * {@code kaiku.durable.topic.order} says otherwise.
   */
  public EventBusBuilder keep(String... topics) {
    peer.keep(topics);
    return this;
  }

  /**
   * Makes this service a keeper of {@linkplain DurableTopic ordered topics}: it stores their events
   * in its {@linkplain #dataFolder data directory}. A topic that the store already has keeps its
   * order until it is converted.
   *
   * @param topics are added to those of earlier calls, and of {@link #keep} or the settings. A call
   *     without any makes this service keep the topics that are {@linkplain TopicCatalogue created
   *     at run time}.
   */
  public EventBusBuilder keepOrdered(String... topics) {
    peer.keepOrdered(topics);
    return this;
  }

  /**
   * Adds settings in HOCON that override {@code application.conf} and earlier calls. Write each key
   * in full, such as {@code kaiku.node.name}. If no key of the text has the prefix {@code kaiku.},
   * it is added with a warning. Otherwise the keys without it are ignored with a warning.
   */
  public EventBusBuilder config(String hocon) {
    peer.config(hocon);
    return this;
  }

  /**
   * Traces and times what this service publishes, handles, calls and serves.
   *
   * @see io.kaiku.streams.observe.KamonObserver
   * @see io.kaiku.streams.observe.OpenTelemetryObserver
   */
  public EventBusBuilder observer(BusObserver observer) {
    peer.observer(observer);
    return this;
  }

  /** Returns the builder of the underlying peer. Changes to it apply to this bus. */
  public PeerBuilder peer() {
    return peer;
  }

  /**
   * Starts the bus.
   *
   * @return a stage that completes when the bus is listening, without waiting for its seeds, or
   *     fails as described at {@link PeerBuilder#start}
   */
  public CompletionStage<EventBus> start() {
    return peer.start().thenApply(EventBus::of);
  }

  /**
   * Starts the bus, and blocks until it is listening.
   *
   * @throws io.kaiku.streams.KaikuException if {@link #start} fails
   */
  public EventBus startBlocking() {
    return Blocking.join(start());
  }
}
