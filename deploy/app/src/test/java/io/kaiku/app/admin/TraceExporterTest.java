package io.kaiku.app.admin;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import com.google.protobuf.InvalidProtocolBufferException;
import com.google.protobuf.UnknownFieldSet;
import com.sun.net.httpserver.HttpServer;
import io.kaiku.app.peer.CommandPeer;
import io.kaiku.harness.Wait;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.streams.Peer;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Tests the spans that two peers export to a mock OTLP collector. */
class TraceExporterTest {
  private static final long TIMEOUT_S = 60;

  private final BlockingQueue<Hop> hops = new LinkedBlockingQueue<>();

  /** The fields of a span that determine its position in the trace. */
  private record Hop(
      ByteString trace, ByteString span, ByteString parent, String name, List<String> attributes) {}

  @Test
  void theSpansOfSeparatePeersFormOneTree() throws Exception {
    var collector = collector();
    var environment =
        Map.of(
            "OTEL_EXPORTER_OTLP_ENDPOINT",
            "http://127.0.0.1:" + collector.getAddress().getPort(),
            "OTEL_EXPORTER_OTLP_PROTOCOL",
            "http/protobuf");
    try (var publisher = Peer.builder().listen(CommandPeer.LOOPBACK).startBlocking();
        var subscriber =
            Peer.builder()
                .listen(CommandPeer.LOOPBACK)
                .seeds(publisher.addresses().getFirst().toString())
                .startBlocking()) {
      var traces =
          List.of(
              new TraceExporter(publisher, environment),
              new TraceExporter(subscriber, environment));
      subscriber.topic("orders").join();
      Wait.value(publisher.topic("orders").ready(1, Duration.ofSeconds(TIMEOUT_S)));
      Wait.value(publisher.topic("orders").publish(Bytes.utf8("first")));

      var one = next();
      var other = next();
      boolean inOrder = one.name.equals("send orders");
      var sent = inOrder ? one : other;
      var received = inOrder ? other : one;
      assertThat(sent.name).isEqualTo("send orders");
      assertThat(sent.parent).isEqualTo(ByteString.EMPTY);
      assertThat(received.name).isEqualTo("receive orders");
      assertThat(received.parent).isEqualTo(sent.span);
      assertThat(received.trace).isEqualTo(sent.trace);
      assertThat(received.attributes)
          .contains(
              "messaging.system.name", "messaging.operation.name", "messaging.operation.type");

      var names = new HashSet<String>();
      IntStream.range(0, 140)
          .mapToObj(i -> subscriber.topic("users." + i).publishTraced(Bytes.EMPTY))
          .toList()
          .forEach(Wait::value);
      Wait.value(subscriber.topic("taxes").publishTraced(Bytes.EMPTY));
      for (int i = 0; i < 141; i++) {
        names.add(next().name);
      }
      assertThat(names).hasSize(129).contains("send", "send taxes");
      traces.forEach(TraceExporter::close);
    } finally {
      collector.stop(0);
    }
  }

  private Hop next() throws InterruptedException {
    var hop = hops.poll(TIMEOUT_S, TimeUnit.SECONDS);
    assertThat(hop).as("a span").isNotNull();
    return hop;
  }

  private HttpServer collector() throws IOException {
    var collector =
        HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
    collector.createContext(
        "/v1/traces",
        exchange -> {
          var request = UnknownFieldSet.parseFrom(exchange.getRequestBody().readAllBytes());
          // resource_spans, scope_spans, spans
          in(in(in(Stream.of(request), 1), 2), 2).map(TraceExporterTest::hop).forEach(hops::add);
          exchange.sendResponseHeaders(200, -1);
          exchange.close();
        });
    collector.start();
    return collector;
  }

  private static Stream<UnknownFieldSet> in(Stream<UnknownFieldSet> messages, int field) {
    return messages
        .flatMap(message -> message.getField(field).getLengthDelimitedList().stream())
        .map(
            bytes -> {
              try {
                return UnknownFieldSet.parseFrom(bytes);
              } catch (InvalidProtocolBufferException e) {
                throw new AssertionError("invalid protobuf", e);
              }
            });
  }

  private static Hop hop(UnknownFieldSet span) {
    return new Hop(
        bytes(span, 1),
        bytes(span, 2),
        bytes(span, 4),
        bytes(span, 5).toStringUtf8(),
        in(Stream.of(span), 9).map(attribute -> bytes(attribute, 1).toStringUtf8()).toList());
  }

  private static ByteString bytes(UnknownFieldSet span, int field) {
    return span.getField(field).getLengthDelimitedList().stream()
        .findFirst()
        .orElse(ByteString.EMPTY);
  }
}
