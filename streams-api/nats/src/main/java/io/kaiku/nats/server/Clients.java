package io.kaiku.nats.server;

import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.error.Causes;
import io.kaiku.nats.transport.Link;
import java.util.Collections;
import java.util.Comparator;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;

/** The connections of a gateway, and the limits that they share. */
final class Clients {
  private static final int MAX_CLIENTS = 16_384;

  /** The memory for the unsent output of all clients. */
  private static final long MAX_OUTPUT_BYTES = 128 << 20;

  /** The size of all messages that the bus has yet to finish. */
  private static final long MAX_BACKLOG_BYTES = 32 << 20;

  /** How soon a withdrawn token or an expired certificate ends its connections. */
  private static final long AUTHENTICATE_MS = 10_000;

  private final Gateway gateway;
  private final Set<Client> all = new LinkedHashSet<>();
  private final Set<Client> throttled = new LinkedHashSet<>();
  private long outputBytes;
  private long backlogBytes;
  private long authenticatedMs = Gateway.nowMs();
  private long lastId;

  Clients(Gateway gateway) {
    this.gateway = gateway;
  }

  Client accept(Link link) {
    var client = new Client(gateway, link, ++lastId);
    all.add(client);
    return client;
  }

  void remove(Client client) {
    all.remove(client);
    throttled.remove(client);
  }

  boolean isEmpty() {
    return all.isEmpty();
  }

  boolean isOverfull() {
    return all.size() > MAX_CLIENTS;
  }

  void tick(long nowMs) {
    List.copyOf(all).forEach(client -> client.tick(nowMs));
    if (nowMs - authenticatedMs >= AUTHENTICATE_MS) {
      authenticateAgain();
    }
  }

  /** Closes the connections whose credentials no longer prove their service. */
  void authenticateAgain() {
    authenticatedMs = Gateway.nowMs();
    Map<Access.Credentials, List<Client>> byCredentials =
        all.stream()
            .filter(client -> !client.credentials().equals(Access.Credentials.NONE))
            .collect(Collectors.groupingBy(Client::credentials));
    var unused =
        Gateway.inBackground(
            () -> {
              byCredentials.forEach(this::authenticateAgain);
              return true;
            });
  }

  private void authenticateAgain(Access.Credentials credentials, List<Client> holders) {
    try {
      String service = gateway.access.serviceOf(credentials);
      gateway.execute(
          () ->
              holders.stream()
                  .filter(client -> !client.service().equals(service))
                  .forEach(client -> client.reject("its token now stands for " + service)));
    } catch (MalformedException e) {
      gateway.execute(() -> holders.forEach(client -> client.reject(e.getMessage())));
    } catch (RuntimeException e) {
      gateway.report("client.unchecked", 1, () -> "cannot check the tokens: " + Causes.describe(e));
    }
  }

  void addOutput(long bytes) {
    outputBytes += bytes;
  }

  /** Returns whether output memory is so scarce that messages must be flushed without batching. */
  boolean isOutputScarce() {
    return outputBytes > MAX_OUTPUT_BYTES / 2;
  }

  /**
   * Returns whether the hard limit on output is exceeded. A single task of the event loop can write
   * that much before {@link #dropLargestIfOverfull} runs.
   */
  boolean isOutputExhausted() {
    return outputBytes > MAX_OUTPUT_BYTES * 5 / 4;
  }

  /** Drops the client with the most unsent output if that of all clients is too large. */
  void dropLargestIfOverfull() {
    if (outputBytes > MAX_OUTPUT_BYTES) {
      Collections.max(all, Comparator.comparingLong(Client::outputBytes)).dropAsSlow();
    }
  }

  void addBacklog(long bytes) {
    boolean wasFull = isBacklogFull();
    backlogBytes += bytes;
    if (wasFull && !isBacklogFull()) {
      List<Client> waiting = List.copyOf(throttled);
      throttled.clear();
      waiting.forEach(Client::updateThrottle);
    }
  }

  /** Notifies a client once the shared backlog has room. */
  void awaitBacklog(Client client) {
    throttled.add(client);
  }

  boolean hasBacklog() {
    return backlogBytes > 0;
  }

  boolean isBacklogFull() {
    return backlogBytes > MAX_BACKLOG_BYTES;
  }

  /** Closes all connections without an error, so that their clients connect again. */
  void closeAll() {
    List.copyOf(all).forEach(client -> client.session.close());
  }
}
