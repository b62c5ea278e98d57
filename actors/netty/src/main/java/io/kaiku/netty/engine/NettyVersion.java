package io.kaiku.netty.engine;

import io.netty.channel.Channel;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Detects a Netty that an application's dependency management has downgraded. This class also loads
 * with Netty 4.1.
 *
 * <p>Requirements are checked by looking for the API, because shading loses version metadata.
 */
public final class NettyVersion {
  private static final int OLDEST_TESTED_PATCH = 18;
  private static final String TESTED = "4.2.22.Final";
  private static final Pattern RELEASE = Pattern.compile("4\\.2\\.(\\d{1,4})\\.Final");

  /** Instructions for getting the Netty version that Kaiku is tested with. */
  public static final String REMEDY =
      "with Spring Boot, add <netty.version>"
          + TESTED
          + "</netty.version> to the properties of your pom; otherwise import io.netty:netty-bom:"
          + TESTED;

  private NettyVersion() {}

  /** Returns whether Netty is at least 4.2, which every transport needs. */
  public static boolean isSupported() {
    try {
      load("io.netty.channel.IoHandlerFactory");
      return true;
    } catch (ClassNotFoundException e) {
      return false;
    }
  }

  /** Returns the problem and its remedy if Netty's QUIC codec is too old. */
  public static Optional<String> quicProblem() {
    try {
      var unused =
          load("io.netty.handler.codec.quic.QuicSslContextBuilder")
              .getMethod("endpointIdentificationAlgorithm", String.class);
      return Optional.empty();
    } catch (ReflectiveOperationException e) {
      return Optional.of("QUIC needs Netty 4.2.11 or newer; " + REMEDY);
    }
  }

  /** Returns a warning if the manifest of Netty's jar names an older version than is tested. */
  public static Optional<String> warning() {
    return warning(Channel.class.getPackage().getImplementationVersion());
  }

  static Optional<String> warning(@Nullable String version) {
    Matcher release = RELEASE.matcher(version == null ? "" : version);
    if (!release.matches() || Integer.parseInt(release.group(1)) >= OLDEST_TESTED_PATCH) {
      return Optional.empty();
    }
    return Optional.of(
        "Netty "
            + version
            + " is older than the version that Kaiku is tested with"
            + (quicProblem().isPresent() ? ", and too old for QUIC; " : "; ")
            + REMEDY);
  }

  private static Class<?> load(String name) throws ClassNotFoundException {
    return Class.forName(name, false, NettyVersion.class.getClassLoader());
  }
}
