package io.kaiku.app.peer;

import io.kaiku.app.cli.CommandException;
import io.kaiku.app.cli.ExitCode;
import io.kaiku.app.cli.JsonFields;
import io.kaiku.app.cli.Logging;
import io.kaiku.app.cli.Output;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.Peer;
import io.kaiku.streams.PeerBuilder;
import io.kaiku.streams.PeerSubstream;
import io.kaiku.streams.RemotePeer;
import io.kaiku.streams.internal.AddressParser;
import java.util.List;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;

/**
 * The peer of a command, which ends in order with the command or when the process is told to end.
 */
public final class CommandPeer implements AutoCloseable {
  /** Listens on all interfaces, at a free port. */
  public static final List<String> ANYWHERE = List.of("/ip4/0.0.0.0/tcp/0", "/ip6/::/tcp/0");

  /** Listens for this machine only, at a free port. */
  public static final String LOOPBACK = "/ip4/127.0.0.1/tcp/0";

  private static final long START_S = 30;
  private static final long OPEN_S = 30;
  private static final long STOP_S = 8;

  private final Peer peer;
  private final Thread hook = new Thread(this::stop, "kaiku-shutdown");

  private volatile boolean stopping;

  private CommandPeer(Peer peer) {
    this.peer = peer;
  }

  /** Starts a peer, which begins to join its seeds. */
  public static CommandPeer start(PeerBuilder what) {
    Logging.begin();
    var live = new CommandPeer(CommandFutures.await(what.start(), "starting the peer", START_S));
    Runtime.getRuntime().addShutdownHook(live.hook);
    return live;
  }

  public Peer peer() {
    return peer;
  }

  /** Whether it has begun to end. */
  public boolean isStopping() {
    return stopping;
  }

  /** Where others can dial it, each with its PeerId. */
  public List<String> addresses() {
    return peer.addresses().stream().map(Multiaddr::toString).toList();
  }

  /** Says that the peer is ready: on stdout, or on stderr where stdout is for other things. */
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

  /** Checks what a command was told to dial, before the peer starts. */
  public static String target(String address) {
    var unused = AddressParser.parse("ADDR", address);
    return address;
  }

  /** Connects to whoever answers there. */
  public PeerId connect(String address) {
    return CommandFutures.await(peer.connect(address), "dialing " + address, START_S);
  }

  /** Opens a substream, and explains in terms of the CLI if only a limited relay is available. */
  public PeerSubstream open(PeerId remote, String protocol) {
    try {
      return CommandFutures.await(peer.open(remote, protocol), "opening " + protocol, OPEN_S);
    } catch (KaikuException.SubstreamFailed e) {
      if (!hasOnlyLimitedConnections(remote)) {
        throw e;
      }
      throw new CommandException(
          ExitCode.FAILED,
          remote
              + " is reachable only through a relay that limits time and bytes; use `kaiku stream"
              + " --limited` for a short exchange, or run the relay as `kaiku relay --unlimited`",
          e);
    }
  }

  /** Opens a substream, also over a relay that limits time and bytes. */
  public PeerSubstream openLimited(PeerId remote, String protocol) {
    return CommandFutures.await(peer.openLimited(remote, protocol), "opening " + protocol, OPEN_S);
  }

  private boolean hasOnlyLimitedConnections(PeerId remote) {
    return CommandFutures.await(peer.peers(), "listing the peers", OPEN_S).stream()
        .filter(known -> known.id().equals(remote) && known.connected())
        .anyMatch(known -> known.connections().stream().allMatch(RemotePeer.Link::limited));
  }

  @Override
  public void close() {
    try {
      Runtime.getRuntime().removeShutdownHook(hook);
    } catch (IllegalStateException e) {
      return; // the hook is at work already
    }
    stop();
  }

  private String text(List<String> addresses) {
    return "peer "
        + peer.id()
        + (addresses.isEmpty()
            ? " (does not listen)"
            : System.lineSeparator()
                + "  "
                + String.join(System.lineSeparator() + "  ", addresses));
  }

  private void stop() {
    stopping = true;
    try {
      peer.stop().toCompletableFuture().get(STOP_S, TimeUnit.SECONDS);
    } catch (ExecutionException | TimeoutException e) {
      throw new CommandException(
          ExitCode.FAILED, "the peer did not stop in order: " + e.getMessage(), e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }
}
