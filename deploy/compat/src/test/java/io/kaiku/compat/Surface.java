package io.kaiku.compat;

import java.util.List;

/** One kind of interface that programs use, such as the Java API, the CLI or the settings. */
interface Surface {

  /** Returns all surfaces that are checked. */
  static List<Surface> all() {
    return List.of(
        new JavaSurface(),
        new SettingsSurface(),
        new SpringSurface(),
        new CliSurface(),
        new HttpSurface(),
        new MetricsSurface());
  }

  /** Returns the name that reports and the snapshot file use. */
  String name();

  /** Describes what a build offers, as lines in a stable order. */
  List<String> describe(Build build) throws Exception;

  /** Returns the items of a described release that its documentation shows. */
  List<String> shown(List<String> released, UserDocs docs);

  /** Returns each change in a build that can break a user of the described release. */
  List<Break> breaks(List<String> released, Build current) throws Exception;

  /**
   * A change that can break a program.
   *
   * @param item the affected item, as {@link #shown} would return it
   * @param names the names by which an upgrade step can refer to it, the preferred one first
   */
  record Break(String item, String description, List<String> names) {

    static Break removed(String item, String... names) {
      return new Break(item, item + ": removed", List.of(names));
    }
  }
}
