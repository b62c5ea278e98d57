package io.kaiku.kafka;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;

/** Keeps each use of Kafka's consumer that can lose events or exhaust the heap in one place. */
class ConsumerUseTest {
  @Test
  void everyConsumerReadsThroughTheBoundedLoop() throws IOException {
    assertThat(filesWith("new KafkaConsumer|(?<!log|log\\(\\)|reader)\\.poll\\([^)]"))
        .containsExactly("KafkaClients.java");
  }

  @Test
  void everySeekAndCommitTakesALeaderEpoch() throws IOException {
    assertThat(filesWith("new OffsetAndMetadata|::seek\\b|\\.seek\\((?!consumer|open)"))
        .containsExactly("Position.java");
  }

  private static List<String> filesWith(String regex) throws IOException {
    List<String> names = new ArrayList<>();
    try (var files = Files.walk(Path.of("src/main/java/io/kaiku/kafka"))) {
      for (Path file : files.filter(Files::isRegularFile).toList()) {
        if (Pattern.compile(regex).matcher(Files.readString(file)).find()) {
          names.add(file.getFileName().toString());
        }
      }
    }
    return names;
  }
}
