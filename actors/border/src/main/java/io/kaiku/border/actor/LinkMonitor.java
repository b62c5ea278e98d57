package io.kaiku.border.actor;

import io.kaiku.border.core.LinkPatience;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.Reason;
import io.kaiku.kernel.net.Connection;
import io.kaiku.node.protocol.ProtocolContext;
import io.kaiku.node.swarm.Sites;
import java.util.Collection;
import java.util.HashMap;
import java.util.Map;

/**
 * Closes a direct connection to a border node that has fallen silent, so that its circuits move.
 * Any received byte counts as a response, so a full link is not mistaken for a dead one. It counts
 * checks instead of time, so a pause of this process is not mistaken for one either. Confined to
 * the actor.
 */
final class LinkMonitor {
  /** The number of checks within the timeout. */
  static final int CHECKS = LinkPatience.CHECKS;

  /** The number of silent checks after which a link is pinged. */
  private static final int CHECKS_UNTIL_PING = 1;

  private record Progress(long bytesIn, LinkPatience.Silence silence) {}

  private final ProtocolContext context;
  private final long timeoutMs;
  private final LinkPatience patience = new LinkPatience();
  private Map<Connection, Progress> byConnection = Map.of();

  LinkMonitor(ProtocolContext context, long timeoutMs) {
    this.context = context;
    this.timeoutMs = timeoutMs;
  }

  /**
   * Checks the connections to the given border nodes. Call it {@link #CHECKS} times per timeout.
   */
  void check(Collection<PeerId> borders) {
    patience.advance();
    Map<Connection, Progress> latest = new HashMap<>();
    for (PeerId border : borders) {
      for (Connection connection : context.swarm().connections(border)) {
        if (!connection.relayed()) {
          latest.put(connection, progressOf(connection));
        }
      }
    }
    byConnection = latest;
    // Without another link, the circuits have nowhere to move, and the peer may only be paused.
    if (latest.values().stream().anyMatch(progress -> progress.silence.checks() < CHECKS / 2)) {
      latest.forEach(
          (connection, progress) -> {
            if (progress.silence.isDead()) {
              patience.onSilence(connection.remotePeer(), progress.silence.checks());
              close(connection, progress.silence.checks() * timeoutMs / CHECKS);
            }
          });
    }
  }

  private Progress progressOf(Connection connection) {
    long bytesIn = connection.stats().bytesIn();
    Progress before = byConnection.get(connection);
    if (before != null && before.bytesIn == bytesIn) {
      LinkPatience.Silence silence = before.silence.next();
      if (silence.checks() == CHECKS_UNTIL_PING) {
        var unused = connection.ping();
      }
      return new Progress(bytesIn, silence);
    }
    if (before != null) {
      patience.onSilence(connection.remotePeer(), before.silence.checks());
    }
    return new Progress(bytesIn, patience.begin(connection.remotePeer()));
  }

  private void close(Connection connection, long silentMs) {
    String detail =
        "the border node "
            + connection.remotePeer()
            + " at "
            + connection.remoteAddress()
            + " has sent nothing for "
            + silentMs
            + " ms (kaiku.border.link-timeout)";
    context.tools().counters().count("link.silent");
    context.tools().log().warn("border.silent", connection.remotePeer(), () -> detail);
    // With this code, protocols retain their unacknowledged messages for the next connection.
    Sites.close(context.swarm(), connection, new Reason(ErrorCode.SUPPLANTED, detail));
  }
}
