package io.kaiku.compat;

import java.util.Collection;
import java.util.HashSet;
import java.util.Set;
import java.util.regex.Pattern;

/**
 * The items that the changelog's upgrade steps name, in the versions after a release.
 *
 * <p>An item counts if it is in backticks, in a list entry below the heading "Upgrade steps" that
 * has a step after {@code **Upgrade:**}. Parameters or a value may follow the name, as in {@code
 * Type.member(int)} and {@code kaiku.a.b = on}.
 */
record UpgradeSteps(Set<String> names) {
  private static final Pattern SECTION =
      Pattern.compile("(?ms)^### Upgrade steps$(.*?)(?=^#{1,3} |\\z)");

  /** An entry ends before the next line that starts another one, a heading or a paragraph. */
  private static final Pattern ENTRY = Pattern.compile("(?ms)^- .*?(?=^[-#]|^\\n\\S|\\z)");

  private static final Pattern STEP = Pattern.compile("\\*\\*Upgrade:\\*\\*\\s+\\S");
  private static final Pattern CODE = Pattern.compile("`([^`]+)`");

  /** Reads the part of a changelog that precedes the section of a version. */
  static UpgradeSteps after(String version, String changelog) {
    int end = changelog.indexOf("\n## " + version + " ");
    if (end < 0) {
      throw new IllegalArgumentException("the changelog has no section for version " + version);
    }
    Set<String> names = new HashSet<>();
    SECTION
        .matcher(changelog.substring(0, end))
        .results()
        .flatMap(section -> ENTRY.matcher(section.group(1)).results())
        .filter(entry -> STEP.matcher(entry.group()).find())
        .flatMap(entry -> CODE.matcher(entry.group()).results())
        .forEach(code -> names.add(normalised(code.group(1))));
    return new UpgradeSteps(names);
  }

  /** Returns whether a step names an item by one of its names. */
  boolean cover(Collection<String> itemNames) {
    return itemNames.stream().anyMatch(names::contains);
  }

  /** Removes parameters, a value, the sign of an annotation, and the names of path parameters. */
  private static String normalised(String code) {
    return code.replaceAll("\\s+", " ")
        .replaceAll("^@|( ?=|\\().*", "")
        .replaceAll("\\{\\w+}", "{}");
  }
}
