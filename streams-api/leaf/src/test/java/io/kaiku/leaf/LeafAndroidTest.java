package io.kaiku.leaf;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.ByteArrayOutputStream;
import java.io.File;
import java.io.IOException;
import java.io.InputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.FileSystem;
import java.nio.file.FileSystems;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.codehaus.mojo.animal_sniffer.SignatureChecker;
import org.codehaus.mojo.animal_sniffer.logging.PrintWriterLogger;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Checks every class that the leaf can reach in its jars against the API of Android 15, with Animal
 * Sniffer. Its Maven plugin would check whole jars, and those of the leaf also hold actors that it
 * never loads.
 */
class LeafAndroidTest {
  private static final Pattern CLASS_NAME = Pattern.compile("(?:io|org|com)/[\\w/$]+");

  /**
   * The signature is that of Android 14, so this lists what API level 35 has added and the leaf
   * uses.
   */
  private static final List<String> ADDED_IN_35 =
      List.of(
          "java\\.util\\.Sequenced(Collection|Map|Set)",
          "java\\.util\\.\\w+\\.((get|add|remove|put)(First|Last)|reversed|(first|last|pollFirst|pollLast)Entry|unmodifiableSequenced\\w+)\\(",
          "java\\.util\\.random\\.RandomGenerator",
          "Math\\.(clamp|ceilDiv)\\(",
          "StringBuilder\\.isEmpty\\(",
          "java\\.nio\\.ByteBuffer\\.(clear|flip|limit|position|get|put|slice)\\(");

  /**
   * Android's compiler replaces the first. The second are signature-polymorphic, which Animal
   * Sniffer does not know.
   */
  private static final List<String> COMPILED =
      List.of("MatchException", "java\\.lang\\.invoke\\.(VarHandle|MethodHandle)\\.");

  /**
   * The classes that test whether an API exists before they use it, or that a leaf never runs, and
   * that API.
   */
  private static final List<String> GUARDED =
      List.of(
          "io/kaiku/durable/file/PlatformLog.*System\\.(Logger|getLogger)",
          "io/kaiku/kernel/crypto/RsaKeyParameters.*Random\\.from",
          "com/google/protobuf/UnsafeUtil.*sun\\.misc\\.Unsafe",
          "io/netty/util/internal/logging/.*(slf4j|log4j)",
          "io/netty/util/internal/(Platform|Cleaner|RuntimeJvmArgs).*(sun\\.misc|java\\.lang\\.(foreign|management)|Module)",
          "io/netty/.*jdk\\.jfr");

  @TempDir private Path directory;

  @Test
  void theLeafAndItsDependenciesUseOnlyTheApiOfAndroid() throws IOException {
    Map<String, byte[]> classes = classesOfTheLeaf();
    Set<String> reached = reachableIn(classes);
    Pattern allowed =
        Pattern.compile(
            Stream.of(ADDED_IN_35, COMPILED, GUARDED)
                .flatMap(List::stream)
                .collect(Collectors.joining("|")));

    List<String> findings = sniff(classes, reached);

    assertThat(reached)
        .anyMatch(name -> name.startsWith("org/bouncycastle/"))
        .anyMatch(name -> name.startsWith("io/netty/"));
    assertThat(findings)
        .as("the check finds what Android lacks")
        .anyMatch(line -> line.contains("System.getLogger"));
    assertThat(findings).filteredOn(line -> !allowed.matcher(line).find()).isEmpty();
  }

  private List<String> sniff(Map<String, byte[]> classes, Set<String> reached) throws IOException {
    for (String name : reached) {
      Path file = directory.resolve(name + ".class");
      Files.createDirectories(file.getParent());
      Files.write(file, classes.get(name));
    }
    var report = new ByteArrayOutputStream();
    try (InputStream signature = Files.newInputStream(Path.of("target", "android.signature"))) {
      var checker =
          new SignatureChecker(
              signature,
              Set.of("io.kaiku.*", "io.netty.*", "org.bouncycastle.*", "com.google.protobuf.*"),
              new PrintWriterLogger(new PrintStream(report, true, StandardCharsets.UTF_8)));
      checker.setSourcePath(List.of());
      checker.process(directory);
    }
    return report
        .toString(StandardCharsets.UTF_8)
        .lines()
        .map(line -> line.replace(directory.toString(), "").replace('\\', '/'))
        .distinct()
        .toList();
  }

  /** Follows the names of classes in each class file, from all those of the leaf. */
  private static Set<String> reachableIn(Map<String, byte[]> classes) {
    Set<String> reached = new HashSet<>();
    Deque<String> open =
        new ArrayDeque<>(
            classes.keySet().stream().filter(name -> name.startsWith("io/kaiku/leaf/")).toList());
    while (!open.isEmpty()) {
      String name = open.remove();
      if (classes.containsKey(name) && reached.add(name)) {
        CLASS_NAME
            .matcher(new String(classes.get(name), StandardCharsets.ISO_8859_1))
            .results()
            .forEach(match -> open.add(match.group()));
      }
    }
    return reached;
  }

  private static Map<String, byte[]> classesOfTheLeaf() throws IOException {
    Map<String, byte[]> classes = new HashMap<>();
    String classPath =
        "target/classes"
            + File.pathSeparator
            + Files.readString(Path.of("target", "leaf-classpath")).strip();
    for (String entry : classPath.split(File.pathSeparator, -1)) {
      Path path = Path.of(entry);
      if (Files.isDirectory(path)) {
        read(path, classes);
      } else {
        try (FileSystem jar = FileSystems.newFileSystem(path)) {
          read(jar.getPath("/"), classes);
        }
      }
    }
    return classes;
  }

  private static void read(Path root, Map<String, byte[]> classes) throws IOException {
    try (Stream<Path> files = Files.walk(root)) {
      for (Path file : files.filter(path -> path.toString().endsWith(".class")).toList()) {
        String name = root.relativize(file).toString().replace('\\', '/');
        classes.put(name.substring(0, name.length() - ".class".length()), Files.readAllBytes(file));
      }
    }
  }
}
