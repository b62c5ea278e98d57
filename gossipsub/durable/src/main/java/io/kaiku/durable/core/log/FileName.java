package io.kaiku.durable.core.log;

import io.kaiku.kernel.disk.Disk;
import java.util.HexFormat;
import java.util.List;
import java.util.regex.Pattern;

/**
 * The name of a segment, index or state log without its suffix. It carries the salt, so these files
 * have no header whose loss would make their records unreadable.
 */
record FileName(long number, long salt) {
  private static final Pattern STEM = Pattern.compile("0[0-9a-f]{15}-[0-9a-f]{16}");

  /** Returns the names that have a suffix, in the order of the listing. It ignores other files. */
  static List<FileName> select(List<String> listing, String suffix) {
    return listing.stream()
        .filter(name -> name.endsWith(suffix))
        .map(name -> name.substring(0, name.length() - suffix.length()))
        .filter(STEM.asMatchPredicate())
        .map(
            stem ->
                new FileName(
                    HexFormat.fromHexDigitsToLong(stem, 0, 16),
                    HexFormat.fromHexDigitsToLong(stem, 17, 33)))
        .toList();
  }

  RecordFile file(Disk disk, String directory, String suffix) {
    HexFormat hex = HexFormat.of();
    String stem = hex.toHexDigits(number) + "-" + hex.toHexDigits(salt);
    return new RecordFile(disk, directory + "/" + stem + suffix, salt);
  }
}
