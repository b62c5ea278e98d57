package io.kaiku.compat.probe;

import io.kaiku.streams.Keys;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;

/** The data directories of a group of three. Each member is named after its data centre. */
public record GroupFiles(Path directory) {
  public static final List<String> MEMBERS = List.of("eu", "us", "ap");

  public String idOf(String member) throws IOException {
    Path key = Files.createDirectories(directory.resolve(member)).resolve("key");
    return Keys.plain(key).loadOrCreate().peerId().toString();
  }

  /** Returns the settings of a member, or for any other name those of a client. */
  public String settingsOf(String name) throws IOException {
    var settings = new StringBuilder("kaiku.durable.topic.delay-leases = off\n");
    for (String member : MEMBERS) {
      settings
          .append("kaiku.durable.topic.keepers.")
          .append(member)
          .append(" = [")
          .append(idOf(member))
          .append("]\n");
    }
    if (MEMBERS.contains(name)) {
      settings.append("kaiku.durable.catalogue { enabled = on, managers = all }\n");
    }
    return settings.toString();
  }

  /** Fails if a member could not read its Raft log. It would otherwise rejoin, and hide that. */
  public void requireOriginalLogs() {
    for (String member : MEMBERS) {
      if (Files.exists(directory.resolve(member).resolve("group-log/set-aside"))) {
        throw new IllegalStateException("the keeper " + member + " has set its Raft log aside");
      }
    }
  }

  /** Returns whether a member has a snapshot, and no longer has the start of its log. */
  public boolean dependsOnSnapshot(String member) throws IOException {
    Path log = directory.resolve(member).resolve("group-log/log");
    Path segments = list(log.resolve("ratis")).getFirst().resolve("current");
    return !list(log.resolve("snapshots")).isEmpty()
        && list(segments).stream()
            .noneMatch(file -> file.getFileName().toString().matches("log_(0-.*|inprogress_0)"));
  }

  private static List<Path> list(Path parent) throws IOException {
    try (var files = Files.list(parent)) {
      return files.toList();
    }
  }
}
