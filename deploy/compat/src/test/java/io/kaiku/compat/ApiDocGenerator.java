package io.kaiku.compat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.objectweb.asm.ClassReader;
import org.objectweb.asm.Opcodes;

/**
 * Generates the text that documents which types are API: the last paragraph of each library's
 * {@code package-info.java}, and the list of files from which the Javadoc is generated.
 */
final class ApiDocGenerator {
  private static final String SOURCES = "/src/main/java/";
  private static final String PACKAGE_INFO = "/package-info.java";
  private static final Pattern MARK =
      Pattern.compile("(?s)(\\s+\\*\\s+\\* <p><b>(API|Partly API|Internal)\\b.*?)?\\s*\\*/");
  private static final Pattern INCLUDES =
      Pattern.compile("(?s)(?<=<sourceFileIncludes>).*(?=</sourceFileIncludes>)");

  private ApiDocGenerator() {}

  /** Returns the new content of each file that is out of date. */
  static SortedMap<Path, String> outdated(Build build) throws IOException {
    Map<String, byte[]> classes = build.classFiles();
    List<String> api = List.copyOf(ApiTypes.of(build).keySet());
    SortedMap<Path, String> outdated = new TreeMap<>();
    List<String> documented = new ArrayList<>();
    for (Path file : SourceTree.files(build.source())) {
      String path = build.source().toUri().relativize(file.toUri()).getPath();
      if (path.startsWith("deploy/") || !path.contains(SOURCES) || !path.endsWith(PACKAGE_INFO)) {
        continue;
      }
      String folder =
          path.substring(path.indexOf(SOURCES) + SOURCES.length(), path.lastIndexOf('/') + 1);
      List<String> publicTypes =
          classes.keySet().stream()
              .filter(name -> name.startsWith(folder) && name.lastIndexOf('/') < folder.length())
              .filter(
                  name ->
                      (new ClassReader(classes.get(name)).getAccess() & Opcodes.ACC_PUBLIC) != 0)
              .toList();
      List<String> offered =
          publicTypes.stream()
              .filter(name -> api.contains(name))
              .filter(name -> !name.contains("$") || !api.contains(name.replaceFirst("\\$.*", "")))
              .map(name -> name.substring(folder.length()).replace('$', '.'))
              .toList();
      boolean whole = publicTypes.stream().allMatch(one -> one.contains("$") || api.contains(one));
      update(file, MARK, "\n *\n * <p>" + mark(offered, whole) + "\n */", outdated);
      // The modules below streams-api have a Javadoc of their own.
      if (!path.startsWith("streams-api/") || path.startsWith("streams-api" + SOURCES)) {
        documented.addAll(documented(offered, whole).stream().map(one -> folder + one).toList());
      }
    }
    String includes =
        documented.stream()
            .sorted()
            .map(name -> "\n            <include>" + name + ".java</include>")
            .collect(Collectors.joining("", "", "\n          "));
    update(build.source().resolve("streams-api/pom.xml"), INCLUDES, includes, outdated);
    return outdated;
  }

  private static String mark(List<String> offered, boolean whole) {
    if (offered.isEmpty()) {
      return "<b>Internal.</b> Any release may change or remove these types.";
    }
    return whole
        ? "<b>API.</b> What the manual shows of these types changes only with an upgrade step."
        : offered.stream()
            .map(name -> "{@code " + name + "}")
            .collect(
                Collectors.joining(", ", "<b>Partly API:</b> ", ". All other types are internal."));
  }

  /**
   * Returns the source files to pass to Javadoc. Javadoc takes whole files, so it cannot show an
   * API type that is nested in an internal one.
   */
  private static List<String> documented(List<String> offered, boolean whole) {
    List<String> files = new ArrayList<>(offered);
    files.removeIf(name -> name.contains("."));
    if (files.isEmpty()) {
      return files;
    }
    files.add("package-info");
    return whole ? List.of("*") : files;
  }

  private static void update(Path file, Pattern part, String text, Map<Path, String> outdated)
      throws IOException {
    String before = Files.readString(file);
    Matcher matcher = part.matcher(before);
    if (!matcher.find()) {
      throw new IOException(file + " has no match of " + part);
    }
    String after = matcher.replaceFirst(Matcher.quoteReplacement(text));
    if (!words(after).equals(words(before))) {
      outdated.put(file, after);
    }
  }

  /** Removes the differences that come from the formatter's wrapping of comments. */
  private static String words(String text) {
    return text.replaceAll("\\s+(\\*\\s+)*", " ");
  }
}
