import java.io.IOException;
import java.io.InputStream;
import java.nio.file.FileSystem;
import java.nio.file.FileSystems;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** Removes from a directory of jars what no node on this Linux machine uses. */
final class Trim {

  /**
   * Pekko Cluster and its dependencies, which only a benchmark uses, and Netty for other systems.
   */
  private static final Pattern UNUSED_JAR =
      Pattern.compile(
          "(pekko-(cluster|remote|coordination|pki)_|agrona-|asn-one-).*|netty-.*-(osx|windows)-.*");

  private static final Pattern NATIVE_LIBRARY = Pattern.compile(".*[.](so|dll|dylib|jnilib|a)");
  private static final Pattern OTHER_SYSTEM =
      Pattern.compile("(?i).*(bsd|sunos|solaris|android|musl).*");

  /**
   * An ELF header has its magic number and word size in its first bytes, and then the processor at
   * this offset.
   */
  private static final int MACHINE_OFFSET = 18;

  private Trim() {}

  public static void main(String[] arguments) throws IOException {
    byte[] platform = platformOf(Path.of(System.getProperty("java.home"), "bin", "java"));
    for (Path jar : filesBelow(Path.of(arguments[0]))) {
      if (UNUSED_JAR.matcher(jar.getFileName().toString()).matches()) {
        Files.delete(jar);
      } else {
        removeForeignLibraries(jar, platform);
      }
    }
  }

  private static void removeForeignLibraries(Path jar, byte[] platform) throws IOException {
    try (FileSystem archive = FileSystems.newFileSystem(jar)) {
      for (Path entry : filesBelow(archive.getPath("/"))) {
        String name = entry.toString();
        if (NATIVE_LIBRARY.matcher(name).matches()
            && (OTHER_SYSTEM.matcher(name).matches()
                || !Arrays.equals(platformOf(entry), platform))) {
          Files.delete(entry);
        }
      }
    }
  }

  private static byte[] platformOf(Path binary) throws IOException {
    try (InputStream in = Files.newInputStream(binary)) {
      byte[] header = Arrays.copyOf(in.readNBytes(MACHINE_OFFSET + 2), MACHINE_OFFSET + 2);
      Arrays.fill(header, 6, MACHINE_OFFSET, (byte) 0);
      return header;
    }
  }

  private static List<Path> filesBelow(Path directory) throws IOException {
    try (Stream<Path> paths = Files.walk(directory)) {
      return paths.filter(Files::isRegularFile).toList();
    }
  }
}
