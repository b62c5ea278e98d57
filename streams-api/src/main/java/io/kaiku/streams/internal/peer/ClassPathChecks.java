package io.kaiku.streams.internal.peer;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigException;
import com.typesafe.config.ConfigFactory;
import com.typesafe.config.ConfigResolveOptions;
import io.kaiku.kernel.error.Causes;
import io.kaiku.node.NettyVersionCheck;
import io.kaiku.node.config.ApplicationClassLoader;
import io.kaiku.streams.KaikuException;
import java.util.List;
import java.util.Optional;
import org.slf4j.Logger;

/** Recognizes mistakes in the way an application packages Kaiku, and names their remedies. */
final class ClassPathChecks {

  /** One setting or section from each {@code reference.conf} that a peer needs. */
  private static final List<String> DEFAULTS =
      List.of(
          "kaiku.node",
          "kaiku.peers",
          "kaiku.relay",
          "kaiku.dht",
          "kaiku.gossipsub",
          "kaiku.identify",
          "kaiku.streams",
          "pekko.actor.provider",
          "pekko.actor.typed",
          "pekko.stream.materializer");

  /**
   * The URL fragment that identifies Pekko's error about mixed versions, which has no exception
   * class of its own.
   */
  private static final String MIXED_PEKKO = "mixed-versioning-is-not-allowed";

  private static final String PEKKO_REMEDY =
      "add <dependency><groupId>org.apache.pekko</groupId><artifactId>pekko-bom_2.13</artifactId>"
          + "<version>1.7.0</version><type>pom</type><scope>import</scope></dependency>"
          + " to the dependencyManagement of your pom; Kaiku supports Pekko 1.4.0 and later";

  private ClassPathChecks() {}

  /** Warns of SLF4J 1.7, through the JDK's logger, because that version finds no newer backend. */
  static void checkSlf4j() {
    try {
      var unused = Logger.class.getMethod("atWarn");
    } catch (NoSuchMethodException e) {
      System.getLogger(ClassPathChecks.class.getName())
          .log(
              System.Logger.Level.ERROR,
              "Kaiku needs SLF4J 2, but an older one is on the class path, so logging a warning can"
                  + " end this process; add org.slf4j:slf4j-api:2.0.20 to your own dependencies");
    }
  }

  /** Rejects a Netty that cannot work, and warns once about one that is only outdated. */
  static void requireNetty() {
    Optional<String> remedy = NettyVersionCheck.run();
    if (remedy.isPresent()) {
      throw new KaikuException.Misconfigured(
          "netty.version",
          "Kaiku needs Netty 4.2, and an older one is on the class path",
          remedy.get());
    }
  }

  /** Rejects a Pekko that lacks the newest API that Kaiku uses, the base class of its actors. */
  static void requirePekko() {
    try {
      Class.forName(
          "org.apache.pekko.actor.typed.javadsl.AbstractMatchingBehavior",
          false,
          ClassPathChecks.class.getClassLoader());
    } catch (ClassNotFoundException e) {
      throw new KaikuException.Misconfigured(
          "pekko.version", "the Pekko on the class path is too old for Kaiku", PEKKO_REMEDY, e);
    }
  }

  /** Returns the packaging mistake that explains a failed start, if there is one. */
  static Optional<KaikuException> explain(Throwable failure) {
    if (failure instanceof LinkageError) {
      return Optional.of(
          new KaikuException.Misconfigured(
              "dependencies",
              "a library is missing, has an incompatible version or failed to load: " + failure,
              "compare the output of `mvn dependency:tree` with the versions in io.kaiku:kaiku-bom",
              failure));
    }
    if (Causes.describe(failure).contains(MIXED_PEKKO)) {
      return Optional.of(
          new KaikuException.Misconfigured(
              "pekko.version",
              "the Pekko modules on the class path have different versions",
              PEKKO_REMEDY,
              failure));
    }
    List<String> missing = missingDefaults();
    if (missing.isEmpty()) {
      return Optional.empty();
    }
    return Optional.of(
        new KaikuException.Misconfigured(
            "reference.conf",
            "the default settings of "
                + String.join(", ", missing)
                + " are missing: each Kaiku and Pekko jar has a reference.conf, and a shaded jar"
                + " must concatenate them",
            "add <transformer implementation=\"org.apache.maven.plugins.shade.resource"
                + ".AppendingTransformer\"><resource>reference.conf</resource></transformer>"
                + " to the transformers of maven-shade-plugin",
            failure));
  }

  private static List<String> missingDefaults() {
    try {
      Config reference =
          ConfigFactory.parseResources(ApplicationClassLoader.get(), "reference.conf")
              .resolve(ConfigResolveOptions.defaults().setAllowUnresolved(true));
      return DEFAULTS.stream().filter(path -> !reference.hasPath(path)).toList();
    } catch (ConfigException malformed) {
      return List.of(); // the original failure names the file and line
    }
  }
}
