package io.kaiku.durable.actor;

import com.typesafe.config.Config;
import io.kaiku.durable.core.log.LogStore;
import io.kaiku.durable.core.store.EventStore;
import io.kaiku.durable.core.store.StoreException;
import io.kaiku.durable.file.FileDisk;
import io.kaiku.durable.file.FileSnapshot;
import io.kaiku.durable.postgres.PostgresStore;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.error.Causes;
import io.kaiku.kernel.error.UnusableFileException;
import io.kaiku.kernel.text.TextReader;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.sql.DriverManager;
import java.sql.SQLException;
import java.util.Locale;
import java.util.Optional;
import java.util.Properties;

/**
 * Where a keeper stores its events.
 *
 * @param url the JDBC URL, or an empty string for the log store
 */
public record StoreSettings(
    Optional<Path> directory, String url, String user, String passwordFile) {
  private static final int MAX_PASSWORD_BYTES = 4 << 10;
  private static final String SOCKET_TIMEOUT_SECONDS = "30";

  /** Returns the directory, unless the store is a database. */
  Optional<Path> files() {
    return url.isEmpty() ? directory : Optional.empty();
  }

  /** Parses the section {@code kaiku.durable}. */
  public static StoreSettings parse(Config durable, Optional<Path> dataDirectory) {
    String directory = durable.getString("directory");
    String url = durable.getString("jdbc.url");
    if (!url.isEmpty() && !directory.isEmpty()) {
      throw new IllegalArgumentException(
          "kaiku.durable.directory and kaiku.durable.jdbc.url are both set, but a keeper has one"
              + " store");
    }
    if (url.toLowerCase(Locale.ROOT).contains("password=")) {
      throw new IllegalArgumentException(
          "kaiku.durable.jdbc.url contains a password, which would appear in reports of the"
              + " settings; use kaiku.durable.jdbc.password-file");
    }
    return new StoreSettings(
        directory.isEmpty()
            ? dataDirectory.map(data -> data.resolve("events"))
            : Optional.of(Path.of(directory)),
        url,
        durable.getString("jdbc.user"),
        durable.getString("jdbc.password-file"));
  }

  /** Returns the directory for the log of a keeper group, which lies outside the event store. */
  public static Optional<Path> groupLogOf(Config durable, Optional<Path> dataDirectory) {
    return dataDirectory
        .map(data -> data.resolve("group-log"))
        .or(
            () ->
                parse(durable, dataDirectory)
                    .directory
                    .map(store -> Path.of(store.toAbsolutePath().normalize() + "-group-log")));
  }

  /**
   * Opens the store, or creates it.
   *
   * @throws StoreException if it is in use or cannot be read
   */
  public EventStore open() {
    if (!url.isEmpty()) {
      return PostgresStore.open(connector());
    }
    Path path = requireDirectory();
    return LogStore.open(FileDisk.open(path), new SecureRandom(), LogStore.Options.DEFAULT);
  }

  /**
   * Opens the store after a failure. It creates none, because an empty store would take the place
   * of a volume or a database that is only absent for a while. It reads the password file again.
   */
  public EventStore reopen() {
    if (!url.isEmpty()) {
      return PostgresStore.openExisting(connector());
    }
    Path path = directory.orElseThrow();
    if (!FileSnapshot.isStore(path)) {
      throw new StoreException.Failed(
          "the store in "
              + path
              + " is missing or unreadable; mount its volume, or restart this peer to create an"
              + " empty store",
          null);
    }
    return open();
  }

  /** Throws if the settings name no store, or one without a driver. It opens nothing. */
  void check() {
    if (url.isEmpty()) {
      var unused = requireDirectory();
    } else {
      requireDriver();
    }
  }

  private Path requireDirectory() {
    return directory.orElseThrow(
        () ->
            new UnusableFileException(
                "kaiku.durable.directory",
                "this peer is to keep topics, but has no place to store them",
                "give it a data directory, or set kaiku.durable.directory",
                null));
  }

  private void requireDriver() {
    try {
      var unused = DriverManager.getDriver(url);
    } catch (SQLException e) {
      throw new UnusableFileException(
          "kaiku.durable.jdbc.url",
          "no JDBC driver accepts " + url,
          "use a URL that starts with jdbc:postgresql:, and add the dependency"
              + " org.postgresql:postgresql",
          e);
    }
  }

  /** Returns what connects to the database, and throws if no driver accepts its URL. */
  public PostgresStore.Connector connector() {
    requireDriver();
    var properties = new Properties();
    properties.setProperty("socketTimeout", SOCKET_TIMEOUT_SECONDS);
    if (!user.isEmpty()) {
      properties.setProperty("user", user);
    }
    if (!passwordFile.isEmpty()) {
      properties.setProperty("password", readPassword());
    }
    return () -> DriverManager.getConnection(url, properties);
  }

  /** Returns the first line of the password file, including its spaces. */
  String readPassword() {
    try (var reader =
        TextReader.of(Files.newInputStream(Path.of(passwordFile)), MAX_PASSWORD_BYTES)) {
      TextReader.Line first = reader.nextLine();
      return first == null ? "" : first.verbatimText();
    } catch (IOException | MalformedException e) {
      throw new UnusableFileException(
          "kaiku.durable.jdbc.password-file",
          "the file " + passwordFile + " cannot be read: " + Causes.reason(e),
          "name a file whose first line is the password",
          e);
    }
  }
}
