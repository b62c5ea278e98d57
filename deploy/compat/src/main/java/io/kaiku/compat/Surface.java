package io.kaiku.compat;

import java.util.List;

/**
 * A part of Kaiku that must stay backward compatible, such as the Java API, the CLI, the settings
 * or the metrics.
 */
interface Surface {

  /** Returns all surfaces that are checked. */
  static List<Surface> all() {
    return List.of(
        new JavaSurface(),
        new SettingsSurface(),
        new CliSurface(),
        new HttpSurface(),
        new MetricsSurface());
  }

  /** Returns the name that reports and the snapshot file use. */
  String name();

  /** Describes what a build offers, as lines in a stable order. */
  List<String> describe(Build build) throws Exception;

  /** Prepares the comparison of a build with any number of releases. */
  default Comparison compare(Build current) throws Exception {
    List<String> offered = describe(current);
    return released -> removed(released, offered);
  }

  /** Reports each released line that is no longer offered. */
  static List<String> removed(List<String> released, List<String> offered) {
    return released.stream()
        .filter(line -> !offered.contains(line))
        .map(line -> line + ": removed")
        .toList();
  }

  /** Compares one build with releases. */
  interface Comparison {
    /** Returns one line for each change that can break a user of the described release. */
    List<String> incompatibleWith(List<String> released) throws Exception;
  }
}
