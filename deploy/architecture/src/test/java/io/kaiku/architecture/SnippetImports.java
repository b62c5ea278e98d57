package io.kaiku.architecture;

import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/**
 * Generates the imports with which each Java block begins, from the program that it quotes. Readers
 * need them because names such as {@code Message} exist in many libraries.
 */
final class SnippetImports {
  private static final Pattern JAVA_BLOCK = Pattern.compile("(?ms)(?<=^```java\n).*?(?=^```$)");
  private static final Pattern IMPORT = Pattern.compile("(?m)^import [\\w. ]+\\.(\\w+);\n");

  private SnippetImports() {}

  /** Returns the code of a block without its imports. */
  static String strip(String code) {
    return IMPORT.matcher(code).replaceAll("").replaceFirst("^\n+", "");
  }

  /** Returns the text of a page in which each Java block has exactly the imports that it uses. */
  static String updated(Manual manual, Snippets snippets, MarkdownPage page) {
    return JAVA_BLOCK
        .matcher(manual.text(page.path()))
        .replaceAll(
            block -> {
              String code = strip(block.group());
              String imports = usedImports(manual.text(snippets.sourceOf(code)), code);
              return Matcher.quoteReplacement(imports.isEmpty() ? code : imports + "\n" + code);
            });
  }

  private static String usedImports(String source, String code) {
    return IMPORT
        .matcher(source)
        .results()
        .filter(line -> Pattern.compile("(?<![.\\w])" + line.group(1) + "\\b").matcher(code).find())
        .map(line -> line.group())
        .collect(Collectors.joining());
  }
}
