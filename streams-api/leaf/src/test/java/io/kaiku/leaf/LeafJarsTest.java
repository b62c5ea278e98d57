package io.kaiku.leaf;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.ByteArrayOutputStream;
import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import java.util.zip.ZipEntry;
import java.util.zip.ZipFile;
import java.util.zip.ZipOutputStream;
import org.junit.jupiter.api.Test;

/** Checks the runtime class path that Maven has resolved for the leaf. */
class LeafJarsTest {
  private static final String FOREIGN =
      "(org/apache/pekko|scala|io/kaiku/(node|netty)|io/netty/channel)/.*|.*\\.(so|dll|dylib|jnilib)";

  /** Returns the leaf's own classes, and its dependencies as jars or directories. */
  static List<Path> classPath() throws IOException {
    String resolved = Files.readString(Path.of("target/leaf-classpath")).strip();
    return Stream.concat(Stream.of("target/classes"), Stream.of(resolved.split(File.pathSeparator)))
        .map(Path::of)
        .toList();
  }

  @Test
  void theJarsAreSmallAndHaveNeitherPekkoNorNativeLibraries() throws IOException {
    List<String> entries = new ArrayList<>();
    long bytes = 0;
    for (Path element : classPath()) {
      bytes += Files.isDirectory(element) ? zip(element, entries) : list(element, entries);
    }

    System.out.println("the leaf's jars have " + bytes + " bytes");
    assertThat(entries).contains("io/kaiku/uplink/core/UplinkClient.class");
    assertThat(entries.stream().filter(name -> name.matches(FOREIGN)).limit(5)).isEmpty();
    assertThat(bytes).isLessThanOrEqualTo(15_000_000);
  }

  private static long list(Path jar, List<String> entries) throws IOException {
    try (var zip = new ZipFile(jar.toFile())) {
      zip.stream().forEach(entry -> entries.add(entry.getName()));
    }
    return Files.size(jar);
  }

  /** Returns the size that a module which has not been packaged yet will have. */
  private static long zip(Path classes, List<String> entries) throws IOException {
    var jar = new ByteArrayOutputStream();
    try (var zip = new ZipOutputStream(jar);
        Stream<Path> files = Files.walk(classes)) {
      for (Path file : files.filter(Files::isRegularFile).toList()) {
        entries.add(classes.relativize(file).toString());
        zip.putNextEntry(new ZipEntry(entries.getLast()));
        Files.copy(file, zip);
      }
    }
    return jar.size();
  }
}
