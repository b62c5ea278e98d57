package io.kaiku.kernel.text;

import io.kaiku.kernel.bytes.Bytes;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.StringReader;
import java.util.Properties;

/** Reads Java properties that a user supplies. */
public final class PropertiesFile {
  private static final int MAX_BYTES = 1 << 20;

  private PropertiesFile() {}

  /**
   * Reads up to 1 MiB as Latin-1, as Kafka's tools do, unless a byte order mark names the encoding.
   * It closes the stream.
   *
   * @throws IllegalArgumentException if an escape is malformed
   */
  public static Properties read(InputStream in) throws IOException {
    var properties = new Properties();
    Bytes content = TextReader.readBytes(in, MAX_BYTES);
    try (var reader = TextReader.of(content)) {
      if (reader.hasByteOrderMark()) {
        properties.load(new StringReader(reader.remainingText()));
      } else {
        properties.load(new ByteArrayInputStream(content.toArray()));
      }
    }
    return properties;
  }
}
