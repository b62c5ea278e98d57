package io.kaiku.durable.actor;

import io.kaiku.durable.core.group.GroupLog;
import io.kaiku.kernel.access.Denial;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.node.protocol.ProtocolContext;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Optional;
import java.util.ServiceLoader;
import java.util.function.Consumer;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * The service that the optional artifact {@code kaiku-keeper-group} provides. Each method takes a
 * directory that holds only this member's log and the copies that have been set aside. The caller
 * must keep other processes out of it.
 */
public interface GroupLogProvider {
  /** The protocol between the members of a group. */
  String PROTOCOL = "/kaiku/raft/1.0.0";

  /** Returns the provider, or empty if the artifact is not on the class path. */
  static Optional<GroupLogProvider> find() {
    return ServiceLoader.load(GroupLogProvider.class, GroupLogProvider.class.getClassLoader())
        .findFirst();
  }

  /**
   * Returns a factory, which uses no resources until it opens a log. Each log must be closed before
   * the next is opened.
   *
   * @param store the directory of the member's events, on whose disk the log also keeps some space
   *     free
   * @param context of a module that declares {@link #PROTOCOL}, so that a shutdown does not wait
   *     for its substreams. The peerstore must know the addresses of the other members.
   * @param members returns why a peer may neither send nor receive a request now, or null. It does
   *     not block.
   * @param wakeUp asks the keeper to poll. It runs on any thread and must not block.
   */
  GroupLog.Factory factory(
      Path directory,
      Optional<Path> store,
      ProtocolContext context,
      Function<PeerId, @Nullable Denial> members,
      Runnable wakeUp);

  /**
   * Reads the log of a stopped member without changing it: its latest {@link GroupLog.Snapshot}, if
   * it has one, and then every later entry as {@link GroupLog.Committed}, even if it has not been
   * committed. It blocks, and passes on nothing if there is no log of that group.
   *
   * @throws IOException if the log is damaged, after all events before the damage
   */
  void read(Path directory, Bytes group, Consumer<GroupLog.Event> consumer) throws IOException;

  /**
   * Returns whether a directory holds a log of the group. A log that has been set aside counts, as
   * does one whose group ID is unreadable. It blocks.
   */
  boolean holds(Path directory, Bytes group) throws IOException;

  /** Sets aside the log of a stopped member, if it has one, so that it rejoins. It blocks. */
  void setAside(Path directory) throws IOException;
}
