package io.kaiku.architecture.access;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.app.Main;
import io.kaiku.app.console.Browser;
import io.kaiku.app.console.ConsolePage;
import io.kaiku.harness.ChildProcess;
import io.kaiku.harness.Jvm;
import io.kaiku.harness.Wait;
import io.kaiku.streams.bus.DurableTopic;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.Meta;
import io.kaiku.streams.bus.TopicDefinition;
import io.kaiku.streams.codec.Codec;
import io.kaiku.testkit.TestNetwork;
import java.io.IOException;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringSerializer;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Operates a topic on Kafka in the web console of a node that also keeps a topic itself. */
@Tag("long")
@Timeout(value = 10, unit = TimeUnit.MINUTES)
class KafkaConsoleTest {
  private static final String TOKEN = "admin-token-0123456789";

  @TempDir private Path directory;
  @AutoClose private Browser browser;
  private ConsolePage page;

  @BeforeEach
  void prepare() throws Exception {
    browser = Browser.start();
    page = new ConsolePage(browser);
  }

  @AfterEach
  void theBrowserReportsNoErrors() {
    assertThat(browser.errors).isEmpty();
  }

  @Test
  void aBlockedEventIsMendedAndAnOutageHidesNoOtherTopic() throws Exception {
    try (var broker = new Broker(Files.createDirectory(directory.resolve("broker")));
        var network = new TestNetwork()) {
      String settings =
          "kaiku.durable.topics.clicks.kafka.bootstrap-servers = \"" + broker.address + "\"";
      Files.writeString(directory.resolve("kafka.conf"), settings);
      Files.writeString(directory.resolve("token"), TOKEN);
      EventBus billing = network.start("billing", builder -> builder.config(settings));
      Wait.value(billing.catalogue().declare(TopicDefinition.of("clicks")));
      try (var node = startNode()) {
        open(node, "durable");
        page.submit("Create… a topic", Map.of("name", "orders"));
        page.awaitText("The topic has been created.");
        mendABlockedEvent(billing.topic("clicks", Codec.utf8()).durable());
        aTransactionLeavesNoLag(broker);
        page.click("Delete… the topic");
        page.awaitText("the Kafka topic clicks for all its clients, with up to 4 events");
        page.goTo("");
        page.awaitNoProblem();
      }

      try (var node = startNode()) {
        broker.whileDown(
            () -> {
              open(node, "");
              page.awaitRow(
                  "Problems", "The state of clicks is unknown: Kafka at .* does not respond");
              page.activate("The state of clicks");
              page.awaitRow("Durable topics", "orders 1 of 1 keeper in service");
              page.awaitText("Topics may be missing");
            });
        page.awaitRow("Kafka", "in service");
        page.goTo("");
        page.awaitNoProblem();
      }
    }
  }

  private void mendABlockedEvent(DurableTopic<String> clicks) throws IOException {
    var isFixed = new AtomicBoolean();
    clicks
        .consumer("billing")
        .retry(Integer.MAX_VALUE, Duration.ofMillis(200))
        .start(
            event -> {
              if (event.value().equals("tea") && !isFixed.get()) {
                throw new IOException("no stock");
              }
            });
    Wait.value(clicks.publish("tea", Meta.key("k")));
    Wait.value(clicks.publish("milk", Meta.key("k")));
    page.goTo("");
    page.awaitRow("Problems", "The subscription billing of clicks is stalled: 1 blocked event");
    page.activate("The subscription billing");
    page.awaitRow("Blocked events", "key k .* no stock");
    page.awaitRow("Stored events", "k tea 3 B billing Skip… .* k milk");
    page.awaitRow("Consumers", "Partitions");
    page.inspect("kafka-blocked");
    page.click("Show event");
    page.awaitText("Page 1: 1 stored event.");
    page.submit("Skip… for billing", Map.of());
    page.awaitRow("Subscriptions", "billing ok 1 0 none");

    page.goTo("");
    page.awaitRow("Problems", "clicks has 1 open dead letter");
    page.activate("open dead letter");
    page.awaitFocus("dead-letters");
    page.awaitRow("Dead letters", "no stock .* an unknown peer .* open");
    isFixed.set(true);
    page.submit("Retry…", Map.of());
    page.awaitRow("Dead letters", "resolved");
  }

  /** The marker of a transaction takes an offset, but no consumer receives it. */
  private void aTransactionLeavesNoLag(Broker broker) {
    Map<String, Object> settings =
        Map.of("bootstrap.servers", broker.address, "transactional.id", "shop");
    try (var producer =
        new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer())) {
      producer.initTransactions();
      producer.beginTransaction();
      var unused = producer.send(new ProducerRecord<>("clicks", "k", "sugar"));
      producer.commitTransaction();
    }
    page.awaitRow("Durable topics", "clicks on Kafka partition ≤ 4 1 0 ");
  }

  private ChildProcess startNode() throws IOException {
    List<String> command =
        Jvm.command(
            Jvm.shortLived("-Xmx256m"),
            Main.class,
            ("node --keeper --data-dir data --listen 127.0.0.1:0 --settings kafka.conf --admin 0"
                    + " --admin-token-file token")
                .split(" ", -1));
    return new ChildProcess(
        new ProcessBuilder(command).directory(directory.toFile()).redirectErrorStream(true));
  }

  private void open(ChildProcess node, String fragment) {
    var url = new CompletableFuture<String>();
    var unused =
        node.readOutput(
            line -> {
              if (line.startsWith("admin ")) {
                url.complete(line.substring("admin ".length()));
              }
            });
    assertThat(browser.errors).isEmpty();
    browser.open(URI.create(Wait.value(url) + "#" + fragment + "&token=" + TOKEN));
  }
}
