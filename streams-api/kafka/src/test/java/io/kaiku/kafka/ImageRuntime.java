package io.kaiku.kafka;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.harness.ChildProcess;
import io.kaiku.harness.Jvm;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.Security;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringSerializer;

/** Runs Kafka's client with only those modules of the JDK that the container image has. */
final class ImageRuntime {
  private ImageRuntime() {}

  /** Starts a process that logs in by SASL and sends one record. */
  static ChildProcess send(String broker, String topic, String value) throws IOException {
    Matcher modules =
        Pattern.compile("--add-modules[\\s\\\\]+(\\S+)")
            .matcher(Files.readString(Path.of("../../deploy/images/Dockerfile")));
    assertThat(modules.find()).isTrue();
    return ChildProcess.inBackground(
        Jvm.command(
            Jvm.shortLived("-Xmx512m", "--limit-modules", modules.group(1)),
            ImageRuntime.class,
            broker,
            topic,
            value));
  }

  public static void main(String[] arguments) throws Exception {
    Map<String, Object> properties =
        Map.of(
            "bootstrap.servers",
            arguments[0],
            "security.protocol",
            "SASL_PLAINTEXT",
            "sasl.mechanism",
            "PLAIN",
            "sasl.jaas.config",
            "org.apache.kafka.common.security.plain.PlainLoginModule required username=bridge"
                + " password=secret;");
    try (var producer =
        new KafkaProducer<>(properties, new StringSerializer(), new StringSerializer())) {
      producer.send(new ProducerRecord<>(arguments[1], arguments[2])).get();
    }
    // A login by Kerberos would need a key distribution centre.
    Class.forName("com.sun.security.auth.module.Krb5LoginModule");
    assertThat(Security.getProviders("SaslClientFactory.GSSAPI")).isNotEmpty();
  }
}
