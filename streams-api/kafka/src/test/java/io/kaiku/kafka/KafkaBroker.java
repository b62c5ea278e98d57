package io.kaiku.kafka;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.harness.ChildProcess;
import io.kaiku.harness.Jvm;
import io.kaiku.harness.Wait;
import io.kaiku.trust.CertificateAuthority;
import io.kaiku.trust.ServiceCertificate;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import kafka.server.KafkaConfig;
import kafka.server.KafkaRaftServer;
import kafka.tools.StorageTool;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.AlterConfigOp;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.Producer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.acl.AccessControlEntry;
import org.apache.kafka.common.acl.AclBinding;
import org.apache.kafka.common.acl.AclOperation;
import org.apache.kafka.common.acl.AclPermissionType;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.resource.PatternType;
import org.apache.kafka.common.resource.ResourcePattern;
import org.apache.kafka.common.resource.ResourceType;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;
import org.apache.kafka.common.utils.Time;
import org.apache.kafka.common.utils.Utils;

/** A real Kafka broker and its KRaft controller in one process, and the clients of the tests. */
final class KafkaBroker implements AutoCloseable {

  private static final String SETTINGS =
      """
      process.roles=broker,controller
      node.id=NODE
      listeners=PLAINTEXT://BROKER,CONTROLLER://QUORUM,SASL_PLAINTEXT://SECURED,SSL://ENCRYPTED
      listener.security.protocol.map=\
      PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,SASL_PLAINTEXT:SASL_PLAINTEXT,SSL:SSL
      ssl.keystore.type=PEM
      ssl.keystore.location=KEYS
      sasl.enabled.mechanisms=PLAIN
      listener.name.sasl_plaintext.plain.sasl.jaas.config=\
      org.apache.kafka.common.security.plain.PlainLoginModule required user_bridge="secret" \
      user_shop="secret" user_billing="secret";
      authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
      super.users=User:ANONYMOUS;User:bridge
      controller.listener.names=CONTROLLER
      controller.quorum.voters=VOTERS
      auto.create.topics.enable=false
      group.initial.rebalance.delay.ms=0
      offsets.topic.num.partitions=1
      offsets.topic.replication.factor=REPLICAS
      transaction.state.log.num.partitions=1
      transaction.state.log.replication.factor=1
      transaction.state.log.min.isr=1
      broker.heartbeat.interval.ms=500
      log.cleaner.backoff.ms=500
      log.cleaner.dedupe.buffer.size=2000000
      """;

  private static final List<String> SHORT_LIVED = Jvm.shortLived("-Xmx512m");

  private static final int PORTS = 4;

  /** The issuer of the certificate of {@link #tlsAddress}. */
  static final CertificateAuthority AUTHORITY = newAuthority();

  final String address;
  final String tlsAddress;

  /**
   * The listener for the users "bridge", "shop" and "billing", whose password is "secret". ACLs
   * apply to the last two.
   */
  final String saslAddress;

  final Admin admin;

  private final int port;
  private final List<String> jvmOptions;
  private final Path settings;
  private ChildProcess process;
  private int markers;

  /** Starts a cluster of one broker. */
  KafkaBroker(Path directory) throws IOException {
    this(directory, "");
  }

  /** Starts a cluster of one broker with further lines of settings. */
  KafkaBroker(Path directory, String added) throws IOException {
    this(directory, 0, freePorts(1), SHORT_LIVED, added);
    awaitListening();
  }

  /** Starts a broker, given the ports of each one of its cluster. */
  private KafkaBroker(
      Path directory, int index, List<Integer> ports, List<String> jvmOptions, String added)
      throws IOException {
    this.jvmOptions = jvmOptions;
    int brokers = ports.size() / PORTS;
    port = ports.get(PORTS * index);
    address = "127.0.0.1:" + port;
    saslAddress = "127.0.0.1:" + ports.get(PORTS * index + 2);
    settings = Files.createDirectories(directory).resolve("server.properties");
    tlsAddress = "127.0.0.1:" + ports.get(PORTS * index + 3);
    ServiceCertificate own = AUTHORITY.issue("kafka", List.of("127.0.0.1"), 0, Long.MAX_VALUE);
    Path keys =
        Files.writeString(
            directory.resolve("keys.pem"), own.keyPem() + ServiceCertificate.toPem(own.chain()));
    String voters =
        IntStream.range(0, brokers)
            .mapToObj(other -> (other + 1) + "@127.0.0.1:" + ports.get(PORTS * other + 1))
            .collect(Collectors.joining(","));
    Files.writeString(
        settings,
        SETTINGS
                .replace("BROKER", address)
                .replace("QUORUM", "127.0.0.1:" + ports.get(PORTS * index + 1))
                .replace("SECURED", saslAddress)
                .replace("NODE", Integer.toString(index + 1))
                .replace("VOTERS", voters)
                .replace("REPLICAS", Integer.toString(brokers))
                .replace("ENCRYPTED", tlsAddress)
                .replace("KEYS", keys.toString())
            + added
            + "log.dirs="
            + directory.resolve("log"));
    process = start();
    admin =
        Admin.create(
            clientProperties(Map.of("default.api.timeout.ms", (int) Wait.TIMEOUT.toMillis())));
  }

  static CertificateAuthority newAuthority() {
    return CertificateAuthority.create(0, Instant.now().plus(Duration.ofDays(1)).toEpochMilli());
  }

  /** Starts a cluster. The ID of each broker is its index plus one. */
  static List<KafkaBroker> cluster(Path directory, int brokers) throws IOException {
    return cluster(directory, brokers, SHORT_LIVED);
  }

  static List<KafkaBroker> cluster(Path directory, int brokers, List<String> jvmOptions)
      throws IOException {
    List<Integer> ports = freePorts(brokers);
    List<KafkaBroker> cluster = new ArrayList<>();
    for (int index = 0; index < brokers; index++) {
      cluster.add(
          new KafkaBroker(directory.resolve("broker-" + index), index, ports, jvmOptions, ""));
    }
    cluster.forEach(KafkaBroker::awaitListening);
    Wait.until(
        "all brokers have joined",
        () -> Wait.result(cluster.getFirst().admin.describeCluster().nodes()).size() == brokers);
    return cluster;
  }

  private static List<Integer> freePorts(int brokers) {
    int first = freePort(20_000 + (int) (ProcessHandle.current().pid() % 10_000));
    return Stream.iterate(first, port -> freePort(port + 1)).limit((long) PORTS * brokers).toList();
  }

  /** Runs the broker with a file of settings, and formats its directory if that is new. */
  public static void main(String[] arguments) throws IOException {
    String[] format = {
      "format", "--ignore-formatted", "-t", new Uuid(1, 1).toString(), "-c", arguments[0]
    };
    var unused = StorageTool.execute(format, System.out);
    new KafkaRaftServer(KafkaConfig.fromProps(Utils.loadProps(arguments[0])), Time.SYSTEM)
        .startup();
    ChildProcess.exitWithParent();
  }

  private static int freePort(int first) {
    for (int port = first; ; port++) {
      try (var socket = new ServerSocket(port, 1, InetAddress.getLoopbackAddress())) {
        return socket.getLocalPort();
      } catch (IOException inUse) {
        // Try the next one.
      }
    }
  }

  void kill() {
    process.kill();
  }

  /** Returns the first segment of a topic's first partition. */
  Path segmentOf(String topic) {
    return settings.resolveSibling("log/" + topic + "-0/" + "0".repeat(20) + ".log");
  }

  void restart() {
    process = start();
    awaitListening();
  }

  private ChildProcess start() {
    return ChildProcess.inBackground(
        Jvm.command(jvmOptions, KafkaBroker.class, settings.toString()));
  }

  private void awaitListening() {
    Wait.until(
        "the broker listens",
        () -> {
          assertThat(process.process().isAlive()).as("the broker runs").isTrue();
          try (var socket = new Socket(InetAddress.getLoopbackAddress(), port)) {
            return socket.isConnected();
          } catch (IOException refused) {
            return false;
          }
        });
  }

  void create(String topic, int partitions, Map<String, String> config) {
    Wait.result(
        admin
            .createTopics(List.of(new NewTopic(topic, partitions, (short) 1).configs(config)))
            .all());
    Wait.until(topic + " exists", () -> Wait.result(admin.listTopics().names()).contains(topic));
  }

  /** Returns the properties that are set for a topic, without the defaults of the broker. */
  Map<String, String> configOf(String topic) {
    var resource = new ConfigResource(ConfigResource.Type.TOPIC, topic);
    return Wait.result(admin.describeConfigs(List.of(resource)).values().get(resource))
        .entries()
        .stream()
        .filter(entry -> entry.source() == ConfigEntry.ConfigSource.DYNAMIC_TOPIC_CONFIG)
        .collect(Collectors.toMap(ConfigEntry::name, ConfigEntry::value));
  }

  void configure(String topic, String key, String value) {
    var resource = new ConfigResource(ConfigResource.Type.TOPIC, topic);
    var change = new AlterConfigOp(new ConfigEntry(key, value), AlterConfigOp.OpType.SET);
    Wait.result(admin.incrementalAlterConfigs(Map.of(resource, List.of(change))).all());
    Wait.until("the change is visible", () -> value.equals(configOf(topic).get(key)));
  }

  /** Waits until each broker has applied a new change of the metadata, and so all earlier ones. */
  void awaitMetadata(int brokers) {
    var marker = new ConfigEntry("max.connections", Integer.toString(10_000 + ++markers));
    var change = List.of(new AlterConfigOp(marker, AlterConfigOp.OpType.SET));
    Wait.result(
        admin
            .incrementalAlterConfigs(
                Map.of(new ConfigResource(ConfigResource.Type.BROKER, ""), change))
            .all());
    for (int id = 1; id <= brokers; id++) {
      var broker = new ConfigResource(ConfigResource.Type.BROKER, Integer.toString(id));
      Wait.until(
          "the broker has applied the change",
          () ->
              Wait.result(admin.describeConfigs(List.of(broker)).values().get(broker))
                  .get(marker.name())
                  .value()
                  .equals(marker.value()));
    }
  }

  /** Grants rights on a resource, or on all with a prefix if the name ends with a colon. */
  void allow(String user, ResourceType type, String name, AclOperation... rights) {
    var pattern =
        new ResourcePattern(
            type, name, name.endsWith(":") ? PatternType.PREFIXED : PatternType.LITERAL);
    List<AclBinding> acls =
        Stream.of(rights)
            .map(
                right ->
                    new AccessControlEntry("User:" + user, "*", right, AclPermissionType.ALLOW))
            .map(entry -> new AclBinding(pattern, entry))
            .toList();
    Wait.result(admin.createAcls(acls).all());
    Wait.until(
        "the rights are known",
        () -> !Wait.result(admin.describeAcls(acls.getLast().toFilter()).values()).isEmpty());
  }

  /** Returns the properties with which a user logs in at {@link #saslAddress}. */
  static String loginOf(String user, String password) {
    return """
    security.protocol=SASL_PLAINTEXT
    sasl.mechanism=PLAIN
    sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required \\
      username="USER" password="PASSWORD";
    """
        .replace("USER", user)
        .replace("PASSWORD", password);
  }

  Producer<byte[], byte[]> producer(Map<String, Object> properties) {
    return new KafkaProducer<>(
        clientProperties(properties), new ByteArraySerializer(), new ByteArraySerializer());
  }

  /** Sends records, and waits for their acknowledgements. */
  void send(List<ProducerRecord<byte[], byte[]>> records) {
    // One request at a time: a new partition can refuse the first and take the second.
    try (var producer =
        producer(Map.of("max.in.flight.requests.per.connection", 1, "max.request.size", 4 << 20))) {
      records.stream().map(producer::send).toList().forEach(Wait::result);
    }
  }

  /** Reads a topic from its beginning, until the records so far meet a condition. */
  List<ConsumerRecord<byte[], byte[]>> read(
      String topic, Predicate<List<ConsumerRecord<byte[], byte[]>>> isComplete) {
    List<ConsumerRecord<byte[], byte[]>> records = new ArrayList<>();
    try (var consumer =
        new KafkaConsumer<>(
            clientProperties(Map.of("auto.offset.reset", "earliest", "fetch.max.wait.ms", 20)),
            new ByteArrayDeserializer(),
            new ByteArrayDeserializer())) {
      Wait.until(topic + " exists", () -> !consumer.partitionsFor(topic).isEmpty());
      consumer.assign(
          consumer.partitionsFor(topic).stream()
              .map(info -> new TopicPartition(topic, info.partition()))
              .toList());
      Wait.until(
          "the records of " + topic + " have arrived",
          () -> {
            consumer.poll(Duration.ofMillis(100)).forEach(records::add);
            return isComplete.test(records);
          });
    }
    return records;
  }

  /** Returns the sum of the offsets that a group has committed. */
  long committed(String group) {
    return Wait.result(admin.listConsumerGroupOffsets(group).partitionsToOffsetAndMetadata())
        .values()
        .stream()
        .filter(Objects::nonNull)
        .mapToLong(OffsetAndMetadata::offset)
        .sum();
  }

  private Map<String, Object> clientProperties(Map<String, Object> added) {
    Map<String, Object> all = new HashMap<>(added);
    all.put("bootstrap.servers", address);
    return all;
  }

  @Override
  public void close() {
    admin.close(Duration.ZERO);
    kill();
  }
}
