package io.kaiku.kafka;

import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.io.TempDir;

@Tag("long")
class KafkaContractTest extends DurableContract {
  private static List<KafkaBroker> brokers;

  @BeforeAll
  static void startBrokers(@TempDir Path directory) throws IOException {
    brokers = KafkaBroker.cluster(directory, 3);
  }

  @AfterAll
  static void stopBrokers() {
    brokers.forEach(KafkaBroker::close);
  }

  @Override
  String settings() {
    return onKafka(brokers.getFirst().address, "partitions = 4");
  }
}
