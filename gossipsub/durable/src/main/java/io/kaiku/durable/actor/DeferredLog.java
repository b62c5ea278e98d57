package io.kaiku.durable.actor;

import io.kaiku.durable.core.group.GroupLog;
import io.kaiku.durable.core.group.GroupLog.Voters;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import java.util.Optional;
import java.util.Set;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * A log that opens at its first use. A keeper is opened before its peer starts, so that an unusable
 * store fails the start, but its log needs the peer's network.
 */
final class DeferredLog implements GroupLog {
  private final Supplier<GroupLog> opener;
  private @Nullable GroupLog opened;

  DeferredLog(Supplier<GroupLog> opener) {
    this.opener = opener;
  }

  private GroupLog log() {
    if (opened == null) {
      opened = opener.get();
    }
    return opened;
  }

  @Override
  public GroupLog.@Nullable Event poll() {
    return log().poll();
  }

  @Override
  public long replica() {
    return opened == null ? 0 : opened.replica();
  }

  @Override
  public boolean isWithin(long replica, long term) {
    return opened != null && opened.isWithin(replica, term);
  }

  @Override
  public boolean isCurrent(long term) {
    return opened != null && opened.isCurrent(term);
  }

  @Override
  public Optional<String> failure() {
    return opened == null ? Optional.empty() : opened.failure();
  }

  @Override
  public boolean isFull() {
    return opened != null && opened.isFull();
  }

  @Override
  public Condition condition() {
    return opened == null ? Condition.NORMAL : opened.condition();
  }

  @Override
  public int preferredEntryBytes() {
    return log().preferredEntryBytes();
  }

  @Override
  public void keepAlive() {
    if (opened != null) {
      opened.keepAlive();
    }
  }

  @Override
  public void propose(long term, Bytes entry) {
    log().propose(term, entry);
  }

  @Override
  public void saveSnapshot(long index, Bytes tables) {
    log().saveSnapshot(index, tables);
  }

  @Override
  public void setVoters(Voters from, Voters to) {
    log().setVoters(from, to);
  }

  @Override
  public void handOver(GroupLog.Voter successor) {
    log().handOver(successor);
  }

  @Override
  public void allow(Set<PeerId> peers) {
    log().allow(peers);
  }

  @Override
  public void close() {
    if (opened != null) {
      opened.close();
    }
  }
}
