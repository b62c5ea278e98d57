package io.kaiku.streams;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.codec.Codec;
import java.io.File;
import java.io.IOException;
import java.net.MalformedURLException;
import java.net.URL;
import java.net.URLClassLoader;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** The errors that an application gets if a library is missing or has an incompatible version. */
@Tag("system")
class DependencyErrorsTest {
  /**
   * Keeps the loaders from being collected. When a copy of Netty's native library is unloaded, it
   * unregisters the native methods of the copy on the class path, which all other tests use.
   */
  private static final List<ClassLoader> LOADERS = new ArrayList<>();

  @Test
  void startsWithoutOptionalDependencies() throws Exception {
    assertThat(call(StartsBus.class, "kamon.", "com.esotericsoftware.", "org.h2."))
        .isEqualTo("started");
  }

  @Test
  void namesTheMissingKryoDependency() {
    assertThatThrownBy(() -> call(UsesKryo.class, "com.esotericsoftware."))
        .hasMessageContaining("add the dependency com.esotericsoftware:kryo:" + version("kryo"));
  }

  @Test
  void namesTheMissingDependencyOfTheDataDirectory() {
    assertThatThrownBy(() -> call(UsesDataDirectory.class, "org.h2."))
        .hasMessageContaining(
            "add the dependency com.h2database:h2-mvstore:" + version("h2-mvstore"));
  }

  @Test
  void namesTheRemedyForAnOldNetty() {
    assertThatThrownBy(() -> call(StartsBus.class, "io.netty.channel.IoHandlerFactory"))
        .hasMessageContaining("<netty.version>" + version("netty-common") + "</netty.version>");
  }

  @Test
  void namesTheBomWhenPekkoIsTooOld() {
    assertThatThrownBy(
            () -> call(StartsBus.class, "org.apache.pekko.actor.typed.javadsl.AbstractMatching"))
        .hasMessageContaining(
            "pekko-bom_2.13</artifactId><version>" + version("pekko-actor_2.13") + "</version>");
  }

  /** Starts a bus that uses only the required dependencies. */
  public static final class StartsBus implements Callable<String> {
    @Override
    public String call() {
      try (EventBus bus = EventBus.builder().listen("127.0.0.1:0").startBlocking()) {
        bus.topic("greetings", Codec.json(String.class)).subscribe(event -> {});
        return "started";
      }
    }
  }

  /** Creates the Kryo codec. */
  public static final class UsesKryo implements Callable<String> {
    @Override
    public String call() {
      return Codec.kryo(String.class).register(String.class).build().contentType();
    }
  }

  /** Starts a bus with a data directory. */
  public static final class UsesDataDirectory implements Callable<String> {
    @Override
    public String call() throws IOException {
      Path directory = Files.createTempDirectory("kaiku");
      EventBus.builder().dataFolder(directory).startBlocking().close();
      return "started";
    }
  }

  /**
   * Calls a class in a loader that has this test's class path, except for classes with the given
   * name prefixes.
   */
  private static Object call(Class<? extends Callable<String>> type, String... hidden)
      throws Exception {
    Thread thread = Thread.currentThread();
    ClassLoader before = thread.getContextClassLoader();
    try (var classes = new HidingClassLoader(hidden)) {
      LOADERS.add(classes);
      thread.setContextClassLoader(classes);
      var callable = classes.loadClass(type.getName()).getConstructor().newInstance();
      return ((Callable<?>) callable).call();
    } finally {
      thread.setContextClassLoader(before);
    }
  }

  private static Stream<Path> classPath() {
    return Arrays.stream(System.getProperty("java.class.path").split(File.pathSeparator))
        .map(Path::of);
  }

  /** Returns the version of a library on the class path. */
  private static String version(String artifact) {
    return classPath()
        .map(entry -> entry.getFileName().toString())
        .filter(file -> file.matches(artifact + "-\\d.*\\.jar"))
        .map(file -> file.substring(artifact.length() + 1, file.length() - ".jar".length()))
        .findFirst()
        .orElseThrow();
  }

  private static final class HidingClassLoader extends URLClassLoader {
    private final String[] hidden;

    HidingClassLoader(String... hidden) {
      super(
          classPath().map(HidingClassLoader::url).toArray(URL[]::new),
          ClassLoader.getPlatformClassLoader());
      this.hidden = hidden;
    }

    @Override
    protected Class<?> findClass(String name) throws ClassNotFoundException {
      if (Arrays.stream(hidden).anyMatch(name::startsWith)) {
        throw new ClassNotFoundException(name);
      }
      return super.findClass(name);
    }

    private static URL url(Path entry) {
      try {
        return entry.toUri().toURL();
      } catch (MalformedURLException e) {
        throw new IllegalArgumentException(entry.toString(), e);
      }
    }
  }
}
