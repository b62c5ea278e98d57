package io.kaiku.compat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/**
 * The code in the user documentation of a build: the code blocks and code spans of the README, the
 * guide, the reference and the module pages, and the examples in the Javadoc of the API types.
 *
 * <p>Items are found by their names. A common name, such as {@code close}, therefore counts for
 * every item that has it, so the check covers too much rather than too little.
 */
record UserDocs(String code) {
  private static final List<String> PARTS = List.of("guide", "reference", "modules");

  /** This page names what programs should no longer use. */
  private static final String HISTORY = "upgrading.md";

  private static final Pattern MARKDOWN_CODE = Pattern.compile("(?s)```.*?```|`[^`]+`");
  private static final Pattern JAVADOC_CODE = Pattern.compile("(?s)<pre>.*?</pre>");

  static UserDocs of(Build build) throws IOException {
    List<Path> pages = new ArrayList<>(List.of(build.source().resolve("README.md")));
    for (String part : PARTS) {
      pages.addAll(SourceTree.files(build.source().resolve("deploy/docs").resolve(part)));
    }
    var code = new StringBuilder();
    for (Path page : pages) {
      if (page.toString().endsWith(".md") && !page.endsWith(HISTORY)) {
        append(page, MARKDOWN_CODE, code);
      }
    }
    List<String> types = ApiTypes.listed(build);
    for (Path file : SourceTree.files(build.source())) {
      if (types.contains(file.toString().replaceAll(".*/src/main/java/|\\.java$", ""))) {
        append(file, JAVADOC_CODE, code);
      }
    }
    return new UserDocs(code.toString());
  }

  private static void append(Path file, Pattern pattern, StringBuilder code) throws IOException {
    pattern
        .matcher(Files.readString(file))
        .results()
        .forEach(match -> code.append(match.group()).append('\n'));
  }

  /** Returns all matches of a regular expression in the code. */
  Set<String> words(String regex) {
    return Pattern.compile(regex)
        .matcher(code)
        .results()
        .map(MatchResult::group)
        .collect(Collectors.toSet());
  }
}
