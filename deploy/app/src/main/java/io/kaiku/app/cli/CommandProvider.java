package io.kaiku.app.cli;

import java.util.Map;

/**
 * Adds subcommands to the command line from another jar. Implementations are found with {@link
 * java.util.ServiceLoader}.
 */
public interface CommandProvider {
  /** Returns the picocli command classes by name, in the order in which the help lists them. */
  Map<String, Class<?>> commands();
}
