package io.kaiku.architecture;

import java.nio.file.Path;
import java.util.LinkedHashSet;
import java.util.Locale;
import java.util.Set;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.commonmark.node.FencedCodeBlock;

/**
 * Generates the last section of a guide: the imports that its Java blocks need, and links to the
 * programs from which they are quoted. Names such as {@code Message} exist in many libraries.
 */
final class ImportsSection {
  private static final String HEADING = "\n## Imports\n";
  private static final Pattern IMPORT = Pattern.compile("(?m)^import [\\w. ]+\\.(\\w+);$");

  private ImportsSection() {}

  /** Returns whether a block consists only of imports. */
  static boolean isImports(String code) {
    return code.lines().allMatch(IMPORT.asMatchPredicate());
  }

  /** Returns the text of a page with an up-to-date section, or without one if it needs none. */
  static String updated(Manual manual, Snippets snippets, MarkdownPage page) {
    SortedSet<String> imports = new TreeSet<>();
    Set<Path> sources = new LinkedHashSet<>();
    for (FencedCodeBlock block : page.nodes(FencedCodeBlock.class)) {
      String code = block.getLiteral();
      if (block.getInfo().equals("java") && !IMPORT.matcher(code).find()) {
        Path source = snippets.sourceOf(code);
        sources.add(source);
        IMPORT
            .matcher(manual.text(source))
            .results()
            .filter(
                line -> Pattern.compile("(?<![.\\w])" + line.group(1) + "\\b").matcher(code).find())
            .forEach(line -> imports.add(line.group()));
      }
    }
    String text = manual.text(page.path());
    int start = text.indexOf(HEADING);
    if (start >= 0) {
      int next = text.indexOf("\n## ", start + 1);
      text = text.substring(0, start) + (next < 0 ? "" : text.substring(next));
    }
    if (imports.isEmpty()) {
      return text;
    }
    String links =
        sources.stream().map(source -> link(page, source)).collect(Collectors.joining(", "));
    return text
        + HEADING
        + String.format(
            Locale.ROOT,
            """

            The Java examples are excerpts of %s.
            They use these imports, and [the Javadoc](../README.md#javadoc) describes Kaiku's types.

            ```java
            %s
            ```
            """,
            links,
            String.join("\n", imports));
  }

  private static String link(MarkdownPage page, Path source) {
    String target = page.path().getParent().relativize(source).toString().replace('\\', '/');
    return "[" + source.getFileName() + "](" + target + ")";
  }
}
