package io.kaiku.keepergroup;

import io.kaiku.durable.actor.GroupLogProvider;
import io.kaiku.durable.core.group.GroupLog;
import io.kaiku.durable.core.group.GroupLog.Event;
import io.kaiku.kernel.access.Denial;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.node.protocol.ProtocolContext;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/** Provides group logs on Apache Ratis. */
public final class RatisLogProvider implements GroupLogProvider {
  /** Creates the provider, for the service loader. */
  public RatisLogProvider() {}

  @Override
  public GroupLog.Factory factory(
      Path directory,
      Optional<Path> store,
      ProtocolContext context,
      Function<PeerId, @Nullable Denial> members,
      Runnable wakeUp) {
    return (group, founds, appliedIndex) ->
        RatisLog.open(
            new LogDirectory(directory, new LogVolume()),
            new RatisLog.Options(
                context.localPeer(), group, founds, appliedIndex, RatisSettings.DEFAULT, store),
            new SubstreamTransport(context.swarm(), context.tools(), members),
            wakeUp);
  }

  @Override
  public void read(Path directory, Bytes group, Consumer<Event> consumer) throws IOException {
    var files = new LogDirectory(directory, new LogVolume());
    ReplicaIdentity identity = files.identity();
    if (identity != null && identity.group().equals(group)) {
      new LogRecovery(files, identity).read(consumer);
    }
  }

  @Override
  public boolean holds(Path directory, Bytes group) throws IOException {
    return new LogDirectory(directory, new LogVolume()).holds(group);
  }

  @Override
  public void setAside(Path directory) throws IOException {
    new LogDirectory(directory, new LogVolume()).setAside();
  }
}
