package io.kaiku.durable.core.log;

import io.kaiku.kernel.disk.Disk;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;

/**
 * Finds the damage that opening a log store repairs or passes over: in the markers, the indexes and
 * the state logs.
 */
public final class FileAudit {
  private static final String STATE_SUFFIX = ".state";

  /**
   * A file that is missing, or does not consist of intact records.
   *
   * @param onlyAtEnd whether the damage follows the last intact record, as an incomplete write does
   */
  public record Damage(String file, boolean onlyAtEnd) {}

  private final Disk disk;
  private final List<Damage> damage = new ArrayList<>();

  private FileAudit(Disk disk) {
    this.disk = disk;
  }

  /** Reads a snapshot of a store before it is opened, except for its segments. */
  public static List<Damage> run(Disk disk) throws IOException {
    var audit = new FileAudit(disk);
    audit.checkMarker("kaiku-store");
    for (String entry : disk.list("")) {
      if (disk.size(entry) < 0) { // A snapshot has sizes only for files.
        audit.checkTopic(entry);
      }
    }
    return audit.damage;
  }

  private void checkTopic(String directory) throws IOException {
    List<String> listing = disk.list(directory);
    if (listing.stream().allMatch(file -> file.startsWith("name."))) {
      return; // The topic holds nothing, and may be in the course of its creation.
    }
    checkMarker(directory + "/name");
    if (FileName.select(listing, STATE_SUFFIX).isEmpty()
        && !FileName.select(listing, Segment.SUFFIX).isEmpty()) {
      // A keeper stores its manifest before its first batch.
      damage.add(new Damage(directory + "/*" + STATE_SUFFIX, false));
    }
    for (String suffix : List.of(Segment.INDEX_SUFFIX, STATE_SUFFIX)) {
      for (FileName name : FileName.select(listing, suffix)) {
        checkRecords(name.file(disk, directory, suffix));
      }
    }
  }

  private void checkMarker(String path) throws IOException {
    for (String copy : List.of(path + ".1", path + ".2")) {
      if (new RecordFile(disk, copy, 0).read(0) == null) {
        damage.add(new Damage(copy, false));
      }
    }
  }

  private void checkRecords(RecordFile file) throws IOException {
    long[] intactBytes = {0};
    long end = file.scan(entry -> intactBytes[0] += entry.encoded().size(), metadata -> {});
    if (intactBytes[0] < disk.size(file.path())) {
      damage.add(new Damage(file.path(), intactBytes[0] == end));
    }
  }
}
