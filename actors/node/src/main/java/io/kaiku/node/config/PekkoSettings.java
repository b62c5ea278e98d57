package io.kaiku.node.config;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigFactory;

/** The settings of an ActorSystem that Kaiku creates for itself. */
public final class PekkoSettings {

  /**
   * The Pekko settings that the application cannot override. A service that runs Pekko itself
   * shares {@code application.conf} with Kaiku. With its values for these settings, Kaiku's system
   * would join its cluster, start its extensions a second time, drop or serialize internal
   * messages, or end the JVM when a peer closes.
   */
  private static final String FIXED =
      """
      pekko {
        extensions = []
        actor {
          provider = local
          typed.extensions = []
          default-mailbox.mailbox-type = "org.apache.pekko.dispatch.UnboundedMailbox"
          serialize-messages = off
          serialize-creators = off
        }
        coordinated-shutdown {
          exit-jvm = off
          run-by-jvm-shutdown-hook = off
        }
      }
      """;

  private PekkoSettings() {}

  /**
   * Returns, in order of precedence: the settings that isolate Kaiku's system from the host's,
   * system properties, {@code application.conf}, {@code kaiku-pekko.conf} and Pekko's defaults.
   */
  public static Config config() {
    ClassLoader loader = ApplicationClassLoader.get();
    return ConfigFactory.parseString(FIXED)
        .withFallback(ConfigFactory.defaultOverrides(loader))
        .withFallback(ConfigFactory.defaultApplication(loader))
        .withFallback(ConfigFactory.parseResources(loader, "kaiku-pekko.conf"))
        .withFallback(ConfigFactory.defaultReference(loader))
        .resolve();
  }
}
