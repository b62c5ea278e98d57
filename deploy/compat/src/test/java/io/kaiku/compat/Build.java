package io.kaiku.compat;

import java.io.File;
import java.io.IOException;
import java.net.URL;
import java.net.URLClassLoader;
import java.nio.file.FileSystems;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * One compiled version of Kaiku.
 *
 * @param source the root of its source tree
 * @param classPath its classes and its libraries
 */
record Build(Path source, List<Path> classPath) {
  /** The list of API types within a source tree. */
  static final String API_LIST = "deploy/compat/api.txt";

  /** Returns the build that this JVM runs. */
  static Build current(Path source) {
    String[] entries = System.getProperty("java.class.path").split(File.pathSeparator);
    return new Build(source, Arrays.stream(entries).map(Path::of).filter(Files::exists).toList());
  }

  /** Returns the build in a directory that {@code build-release} has filled. */
  static Build in(Path directory) throws IOException {
    try (Stream<Path> libraries = Files.list(directory.resolve("lib"))) {
      return new Build(
          directory.resolve("source"),
          Stream.concat(Stream.of(directory.resolve("classes")), libraries.sorted()).toList());
    }
  }

  /** Returns this build with another entry at the start of its class path. */
  Build with(Path entry) {
    return new Build(source, Stream.concat(Stream.of(entry), classPath.stream()).toList());
  }

  /** Returns this build with only some entries of its class path. */
  Build filter(Predicate<Path> kept) {
    return new Build(source, classPath.stream().filter(kept).toList());
  }

  String classPathArgument() {
    return classPath.stream().map(Path::toString).collect(Collectors.joining(File.pathSeparator));
  }

  /** Returns a class loader that sees only this build and the JDK. */
  URLClassLoader newClassLoader() throws IOException {
    List<URL> urls = new ArrayList<>();
    for (Path entry : classPath) {
      urls.add(entry.toUri().toURL());
    }
    return new URLClassLoader(urls.toArray(URL[]::new), ClassLoader.getPlatformClassLoader());
  }

  /** Returns Kaiku's class files by internal name, such as {@code io/kaiku/streams/Peer}. */
  SortedMap<String, byte[]> classFiles() throws IOException {
    SortedMap<String, byte[]> classes = new TreeMap<>();
    for (Path entry : classPath) {
      if (Files.isDirectory(entry)) {
        collect(entry, classes);
      } else if (entry.getFileName().toString().startsWith("kaiku-")) {
        try (var jar = FileSystems.newFileSystem(entry)) {
          collect(jar.getPath("/"), classes);
        }
      }
    }
    return classes;
  }

  private static void collect(Path root, SortedMap<String, byte[]> classes) throws IOException {
    try (Stream<Path> files = Files.walk(root)) {
      for (Path file : files.filter(path -> path.toString().endsWith(".class")).toList()) {
        String name = root.relativize(file).toString().replace(File.separatorChar, '/');
        classes.putIfAbsent(name.substring(0, name.lastIndexOf('.')), Files.readAllBytes(file));
      }
    }
  }
}
