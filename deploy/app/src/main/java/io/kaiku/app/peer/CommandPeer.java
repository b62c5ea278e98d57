package io.kaiku.app.peer;

import io.kaiku.app.cli.CommandException;
import io.kaiku.app.cli.ExitCode;
import io.kaiku.app.cli.JsonFields;
import io.kaiku.app.cli.Logging;
import io.kaiku.app.cli.Output;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.error.Causes;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.proxy.ProxyUrl;
import io.kaiku.streams.Addresses;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.Peer;
import io.kaiku.streams.PeerBuilder;
import io.kaiku.streams.PeerSubstream;
import io.kaiku.streams.RemotePeer;
import java.util.List;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;

/**
 * The peer that a command runs. It stops gracefully when it is closed or when the JVM shuts down.
 */
public final class CommandPeer implements AutoCloseable {
  /** The addresses of all interfaces, with a free port. */
  public static final List<String> ALL_INTERFACES = List.of("/ip4/0.0.0.0/tcp/0", "/ip6/::/tcp/0");

  /** The loopback address, with a free port. */
  public static final String LOOPBACK = "/ip4/127.0.0.1/tcp/0";

  private static final long START_TIMEOUT_S = 30;
  private static final long OPEN_TIMEOUT_S = 30;
  private static final long STOP_TIMEOUT_S = 8;
  private static final long PROXY_DIAL_TIMEOUT_S = 60;

  private final Peer peer;
  private final Thread hook = new Thread(this::stop, "kaiku-shutdown");

  private volatile Runnable beforeStop = () -> {};
  private volatile boolean stopping;

  private CommandPeer(Peer peer) {
    this.peer = peer;
  }

  /** Starts a peer, which then dials its seeds in the background. */
  public static CommandPeer start(PeerBuilder builder) {
    Logging.initialize();
    var live =
        new CommandPeer(
            CommandFutures.await(builder.start(), "starting the peer", START_TIMEOUT_S));
    Runtime.getRuntime().addShutdownHook(live.hook);
    return live;
  }

  public Peer peer() {
    return peer;
  }

  /** Sets an action that precedes the stop of the peer, and may block for a few seconds. */
  public void beforeStop(Runnable action) {
    beforeStop = action;
  }

  /** Returns whether shutdown has begun. */
  public boolean isStopping() {
    return stopping;
  }

  /** Returns the addresses at which the peer can be dialed, each ending in its PeerId. */
  public List<String> addresses() {
    return peer.addresses().stream().map(Multiaddr::toString).toList();
  }

  /**
   * Prints the PeerId and addresses: to stdout, or as text to stderr if stdout is reserved for
   * data.
   */
  public void announce(Output output, boolean textOnStdout) {
    var addresses = addresses();
    if (output.isJson() || textOnStdout) {
      output.event(
          JsonFields.event("ready").put("peerId", peer.id().toString()).put("addresses", addresses),
          () -> text(addresses));
    } else {
      System.err.println(text(addresses));
    }
  }

  /** Validates an address and returns it, so that a command can fail before it starts a peer. */
  public static String checkAddress(String address) {
    var unused = Addresses.parse("ADDR", address);
    return address;
  }

  /** Dials an address and returns the PeerId of the remote peer. */
  public PeerId connect(String address) {
    return CommandFutures.await(
        peer.connect(address), "dialing " + address, dialTimeoutS(START_TIMEOUT_S));
  }

  /** Returns how many seconds to wait for a dial, which takes longer through a proxy. */
  public long dialTimeoutS(long directS) {
    boolean direct = "\"\"".equals(peer.settings().get(ProxyUrl.SETTING));
    return direct ? directS : directS + PROXY_DIAL_TIMEOUT_S;
  }

  /** Opens a substream, and explains in terms of the CLI if only a limited relay is available. */
  public PeerSubstream open(PeerId remote, String protocol) {
    try {
      return CommandFutures.await(
          peer.open(remote, protocol), "opening " + protocol, OPEN_TIMEOUT_S);
    } catch (KaikuException.SubstreamFailed e) {
      if (!hasOnlyLimitedConnections(remote)) {
        throw e;
      }
      throw new CommandException(
          ExitCode.FAILED,
          remote
              + " is reachable only through a relay with duration and data limits; use `kaiku"
              + " stream --limited` for a short exchange, or run the relay as `kaiku relay"
              + " --unlimited`",
          e);
    }
  }

  /** Opens a substream, even over a limited relayed connection. */
  public PeerSubstream openLimited(PeerId remote, String protocol) {
    return CommandFutures.await(
        peer.openLimited(remote, protocol), "opening " + protocol, OPEN_TIMEOUT_S);
  }

  private boolean hasOnlyLimitedConnections(PeerId remote) {
    return CommandFutures.await(peer.peers(), "listing the peers", OPEN_TIMEOUT_S).stream()
        .filter(known -> known.id().equals(remote) && known.connected())
        .anyMatch(known -> known.connections().stream().allMatch(RemotePeer.Link::limited));
  }

  @Override
  public void close() {
    try {
      Runtime.getRuntime().removeShutdownHook(hook);
    } catch (IllegalStateException e) {
      return; // the JVM is shutting down, so the hook stops the peer
    }
    stop();
  }

  private String text(List<String> addresses) {
    return "peer "
        + peer.id()
        + (addresses.isEmpty()
            ? " (not listening)"
            : System.lineSeparator()
                + "  "
                + String.join(System.lineSeparator() + "  ", addresses));
  }

  private void stop() {
    stopping = true;
    beforeStop.run();
    try {
      // A device first sends what it has queued, and limits that time itself.
      long timeoutS = peer.runtime().hasNeighbour() ? Long.MAX_VALUE : STOP_TIMEOUT_S;
      peer.stop().toCompletableFuture().get(timeoutS, TimeUnit.SECONDS);
    } catch (ExecutionException | TimeoutException e) {
      throw new CommandException(
          ExitCode.FAILED, "the peer did not stop gracefully: " + Causes.describe(e), e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }
}
