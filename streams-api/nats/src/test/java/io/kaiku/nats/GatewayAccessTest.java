package io.kaiku.nats;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.harness.CapturedLog;
import io.kaiku.harness.Wait;
import io.kaiku.kernel.access.Policy;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.TopicDefinition;
import io.kaiku.streams.codec.Codec;
import io.kaiku.testkit.Inbox;
import io.kaiku.trust.CertificateAuthority;
import io.kaiku.trust.ServiceCertificate;
import io.nats.client.Connection;
import io.nats.client.Message;
import io.nats.client.Subscription;
import io.nats.client.api.ConsumerConfiguration;
import io.nats.client.api.StreamConfiguration;
import io.nats.client.impl.Headers;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.net.Socket;
import java.net.SocketException;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.KeyStore;
import java.security.cert.Certificate;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import javax.net.ssl.KeyManagerFactory;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLException;
import javax.net.ssl.TrustManagerFactory;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class GatewayAccessTest extends GatewayFixture {
  private static final String POLICY =
      """
      gateway may act-for shop, billing, prices
      keeper  may keep *
      admin   may manage, subscribe *
      shop    may publish orders
      shop    may call prices
      billing may consume orders
      prices  may serve prices
      """;

  private final long untilMs = Instant.now().plus(Duration.ofDays(1)).toEpochMilli();
  private final CertificateAuthority authority = CertificateAuthority.create(0, untilMs);

  @TempDir Path directory;
  private NatsGateway gateway;
  private EventBus admin;

  @BeforeEach
  void startNetwork() throws Exception {
    admin = start("admin", "");
    apply(POLICY);
    start("keeper", "kaiku.durable.catalogue.enabled = on, kaiku.durable.topic.order = topic");
    start("gateway", "");
    Wait.value(admin.catalogue().declare(TopicDefinition.of("orders")));
    Path own = directory.resolve("gateway");
    gateway =
        gateway(
            "gateway",
            builder ->
                builder
                    .tls(own.resolve("tls.crt"), own.resolve("tls.key"))
                    .requests("prices")
                    .tokens(
                        token ->
                            Optional.of(token.replace("-token", ""))
                                .filter(service -> !service.equals(token))));
  }

  private EventBus start(String service, String settings) throws IOException {
    Path own = Files.createDirectories(directory.resolve(service));
    ServiceCertificate issued = authority.issue(service, List.of("127.0.0.1"), 0, untilMs);
    Files.writeString(own.resolve("tls.crt"), ServiceCertificate.toPem(issued.chain()));
    Files.writeString(own.resolve("tls.key"), issued.keyPem());
    Files.writeString(own.resolve("ca.crt"), ServiceCertificate.toPem(authority.root().chain()));
    return network.start(service, builder -> builder.serviceCertificates(own).config(settings));
  }

  private void apply(String policy) throws MalformedException {
    admin.peer().runtime().trust().orElseThrow().trust().apply(Policy.parse(Bytes.utf8(policy)));
  }

  @Test
  void theRightToConsumeDoesNotAllowCopiesOfPushMessages() throws Exception {
    apply(POLICY + "billing may subscribe orders\nbilling may serve invoices\n");
    start("billing", "");
    Connection untrusted = connect(gateway("billing", NatsGatewayBuilder::allowAnonymous));
    Connection worker = withToken("billing-token");
    worker
        .jetStreamManagement()
        .addOrUpdateConsumer(
            "orders",
            ConsumerConfiguration.builder()
                .durable("billing")
                .deliverSubject("_INBOX.all")
                .build());
    subscribe(worker, "_INBOX.all");
    Subscription copies = subscribe(untrusted, "_INBOX.all");
    var orders = admin.topic("orders", Codec.utf8()).durable();
    Wait.until(
        "both gateways have keys",
        () ->
            Wait.value(orders.status()).subscriptions().getFirst().members().stream()
                    .filter(member -> member.buckets() == 32)
                    .count()
                == 2);

    try (var log = new CapturedLog()) {
      Connection shop = withToken("shop-token");
      numbers(64).forEach(number -> shop.publish("orders.new", bytes(number)));
      for (int i = 0; i < 64; i++) {
        assertThat(copies.nextMessage(TIMEOUT)).isNotNull();
      }
      log.awaitLine("may not publish on orders");
    }
  }

  private SSLContext tls(List<ServiceCertificate> identities) throws Exception {
    KeyStore store = KeyStore.getInstance("PKCS12");
    store.load(null, null);
    store.setCertificateEntry("ca", authority.root().chain().getFirst());
    for (ServiceCertificate own : identities) {
      store.setKeyEntry("own", own.key(), new char[0], own.chain().toArray(Certificate[]::new));
    }
    var keys = KeyManagerFactory.getInstance(KeyManagerFactory.getDefaultAlgorithm());
    keys.init(store, new char[0]);
    var trust = TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
    trust.init(store);
    SSLContext context = SSLContext.getInstance("TLS");
    context.init(keys.getKeyManagers(), trust.getTrustManagers(), null);
    return context;
  }

  private Connection withToken(String token) throws Exception {
    SSLContext context = tls(List.of());
    return connect(gateway, options -> options.sslContext(context).token(token.toCharArray()));
  }

  /** Logs in on a plain socket, because the client reports a refusal only after its timeout. */
  private String responseTo(List<ServiceCertificate> identities, String token) throws Exception {
    URI url = gateway.urls().getFirst();
    try (var socket = new Socket(url.getHost(), url.getPort())) {
      socket.setSoTimeout((int) TIMEOUT.toMillis());
      assertThat(firstLineOf(socket)).startsWith("INFO ");
      Socket secured =
          tls(identities)
              .getSocketFactory()
              .createSocket(socket, url.getHost(), url.getPort(), true);
      secured
          .getOutputStream()
          .write(bytes("CONNECT {\"auth_token\":\"" + token + "\"}\r\nPING\r\n"));
      return firstLineOf(secured);
    }
  }

  private static String firstLineOf(Socket socket) throws IOException {
    return new BufferedReader(new InputStreamReader(socket.getInputStream(), UTF_8)).readLine();
  }

  private Connection withCertificate(ServiceCertificate certificate) throws Exception {
    SSLContext context = tls(List.of(certificate));
    return connect(gateway, options -> options.sslContext(context));
  }

  @Test
  void aKeeperWithoutTheRightDoesNotMakeATopicDurable() throws Exception {
    apply(POLICY + "shop may publish news");
    EventBus prices = start("prices", "kaiku.durable.keep = [news]");
    var unused = prices.requests("prices", Codec.utf8(), Codec.utf8()).respond(request -> "3");
    Inbox<String> atAdmin = Inbox.of(admin.topic("news", Codec.utf8()));
    Connection shop = withToken("shop-token");
    // The response shows that the gateway has the offer, which also announces the topic.
    assertThat(shop.request("prices", bytes("tea"), TIMEOUT).getData()).isEqualTo(bytes("3"));

    shop.publish("news", bytes("open"));

    assertThat(atAdmin.take().value()).isEqualTo("open");
  }

  @Test
  void aClientHasOnlyTheRightsOfItsService() throws Exception {
    Connection shop = withToken("shop-token");
    Connection billing = withCertificate(authority.issue("billing", List.of(), 0, untilMs));
    Inbox<String> atAdmin = Inbox.of(admin.topic("orders", Codec.utf8()));

    var stream = StreamConfiguration.builder().name("ORDERS").subjects("orders.>");
    assertThatThrownBy(() -> shop.jetStreamManagement().addStream(stream.build()))
        .as("a declaration that would end the topic's age limit")
        .hasMessageContaining("shop may not manage orders");
    shop.jetStreamManagement().addStream(stream.maxAge(Duration.ofDays(7)).build());
    shop.jetStream()
        .publish("orders.placed", new Headers().add("Kaiku-Acting-For", "billing"), bytes("tea"));
    Message order =
        billing
            .getStreamContext("ORDERS")
            .createOrUpdateConsumer(ConsumerConfiguration.builder().durable("billing").build())
            .next(TIMEOUT);

    assertThat(order.getHeaders().getFirst("Kaiku-Service")).isEqualTo("shop");
    assertThat(atAdmin.take().service()).isEqualTo("shop");
    assertThatThrownBy(() -> billing.jetStream().publish("orders.placed", null))
        .hasMessageContaining("billing may not publish orders");
    assertThatThrownBy(() -> billing.jetStreamManagement().deleteStream("ORDERS"))
        .hasMessageContaining("billing may not manage orders");
    assertThatThrownBy(
            () ->
                billing
                    .jetStreamManagement()
                    .addOrUpdateConsumer(
                        "ORDERS", ConsumerConfiguration.builder().durable("audit").build()))
        .hasMessageContaining("may not consume orders as audit");
    assertThatThrownBy(() -> shop.jetStreamManagement().getConsumerInfo("ORDERS", "billing"))
        .hasMessageContaining("shop may not subscribe orders");
    shop.publish(order.getReplyTo(), bytes("+TERM"));
    assertThat(nextError()).contains("shop may not consume orders as billing");
    shop.publish("$JS.API.CONSUMER.MSG.NEXT.ORDERS.billing", "_INBOX.mine", null);
    assertThat(nextError()).contains("shop may not consume orders as billing");
    shop.subscribe("orders.>");
    assertThat(nextError()).contains("shop may not subscribe orders");
    billing.publish("orders.placed", null);
    assertThat(nextError()).contains("billing may not publish orders");
    billing.subscribe("prices");
    assertThat(nextError()).contains("billing may not subscribe prices");
  }

  @Test
  void anotherGatewayAndAnotherStreamGiveNoFurtherRights() throws Exception {
    apply(
        POLICY
            + "edge may act-for shop, billing\n"
            + "billing may subscribe prices\n"
            + "billing may manage, subscribe copy");
    start("edge", "");
    Path own = directory.resolve("edge");
    NatsGateway edge =
        gateway(
            "edge",
            builder ->
                builder.tls(own.resolve("tls.crt"), own.resolve("tls.key")).tokens(Optional::of));
    SSLContext context = tls(List.of());
    Connection shop =
        connect(edge, options -> options.sslContext(context).token("shop".toCharArray()));
    Connection billing = withToken("billing-token");
    Subscription watcher = subscribe(billing, "prices");
    Subscription requests = subscribe(withToken("prices-token"), "prices");
    Subscription inbox = subscribe(shop, "_INBOX.shop");

    shop.publish("prices", "_INBOX.shop", bytes("tea"));
    Message request = requests.nextMessage(TIMEOUT);
    Connection prices = withToken("prices-token");
    prices.publish(request.getReplyTo() + "x", bytes("forged"));
    prices.publish(request.getReplyTo(), bytes("3"));

    assertThat(request.getHeaders().getFirst("Kaiku-Service")).isEqualTo("shop");
    Message reply = inbox.nextMessage(TIMEOUT);
    assertThat(text(reply) + " " + reply.getHeaders().getFirst("Kaiku-Service"))
        .isEqualTo("3 prices");
    billing.flush(TIMEOUT);
    assertThat(watcher.getPendingMessageCount()).isZero();
    assertThatThrownBy(
            () ->
                billing
                    .jetStreamManagement()
                    .addStream(
                        StreamConfiguration.builder().name("copy").subjects("secrets.>").build()))
        .hasMessageContaining("billing may not manage secrets");
    assertThatThrownBy(() -> billing.jetStreamManagement().purgeStream("orders"))
        .hasMessageContaining("billing may not manage orders");
  }

  @Test
  void aGatewayThatOnlyActsForOthersDeletesTheirInactiveConsumers() throws Exception {
    var config =
        ConsumerConfiguration.builder()
            .durable("billing")
            .inactiveThreshold(Duration.ofMillis(500));

    withToken("billing-token").jetStreamManagement().addOrUpdateConsumer("orders", config.build());

    var orders = admin.topic("orders", Codec.utf8()).durable();
    Wait.until("it has expired", () -> Wait.value(orders.status()).subscriptions().isEmpty());
  }

  @Test
  void anInboxIsHiddenFromOtherServices() throws Exception {
    Connection shop = withToken("shop-token");
    Connection billing = withToken("billing-token");
    Subscription snooping = subscribe(billing, "_INBOX.>");
    Subscription inbox = subscribe(shop, "_INBOX.shop");
    respond(withToken("prices-token"), "prices", article -> article + " costs 3");

    billing.publish("_INBOX.shop", bytes("forged"));
    billing.publish("_R_.00.73686f70._INBOX.shop", bytes("forged"));
    billing.flush(TIMEOUT);
    shop.publish("prices", "_INBOX.shop", bytes("tea"));

    assertThat(text(inbox.nextMessage(TIMEOUT))).isEqualTo("tea costs 3");
    Subscription requests = subscribe(withToken("prices-token"), "prices");
    shop.publish("prices", "orders.placed", bytes("jam"));
    assertThat(requests.nextMessage(TIMEOUT).getReplyTo()).startsWith("_R_.");
    billing.publish("_INBOX.end", bytes("end"));
    assertThat(List.of(text(snooping.nextMessage(TIMEOUT)), text(snooping.nextMessage(TIMEOUT))))
        .containsExactly("forged", "end");
    assertThat(request(billing, "prices", "tea").getHeaders().getFirst("Nats-Service-Error"))
        .contains("billing may not call prices");
  }

  @Test
  void wrongCredentialsAreRefusedAndAChangeOfThePolicyReachesOpenConnections() throws Exception {
    ServiceCertificate foreign =
        CertificateAuthority.create(0, untilMs).issue("shop", List.of(), 0, untilMs);
    assertThat(responseTo(List.of(), "shop-token")).isEqualTo("PONG");
    assertThat(responseTo(List.of(), "guess")).contains("Authorization Violation");
    assertThat(responseTo(List.of(), "")).contains("Authorization Violation");
    assertThatThrownBy(() -> responseTo(List.of(foreign), ""))
        .isInstanceOfAny(SSLException.class, SocketException.class);
    ServiceCertificate stolen = authority.issue("prices", List.of(), 0, untilMs);
    assertThat(responseTo(List.of(stolen), "")).isEqualTo("PONG");
    List<Connection> revoked = List.of(withToken("shop-token"), withCertificate(stolen));
    Connection billing = withToken("billing-token");
    subscribe(billing, "orders.>");

    apply(
        POLICY.replace("billing may consume orders", "")
            + "revoke service shop\nrevoke certificate "
            + stolen.chain().getFirst().getSerialNumber().toString(16));

    Wait.until(
        "they are disconnected",
        () -> revoked.stream().allMatch(client -> client.getStatus() == Connection.Status.CLOSED));
    Wait.until(
        "the subscription has ended",
        () ->
            errors.stream().anyMatch(error -> error.contains("billing may not subscribe orders")));
    assertThat(billing.getStatus()).isEqualTo(Connection.Status.CONNECTED);
  }
}
