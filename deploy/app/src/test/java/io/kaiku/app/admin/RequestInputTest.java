package io.kaiku.app.admin;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Random;
import java.util.Set;
import java.util.stream.Stream;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests that each part of a request is applied, rejected or reported as ignored. */
class RequestInputTest {
  /** A topic with one event. */
  private static final String ORDERS = "/api/durable/orders";

  /** A topic that receives only requests that must have no effect. */
  private static final String UNTOUCHED = "/api/durable/untouched";

  @AutoClose private static KeeperNode node;

  @BeforeAll
  static void start(@TempDir Path directory) throws IOException {
    node =
        new KeeperNode(
            directory,
            "durable.keep = [orders, untouched, other, ids], durable.topics.ids.order = topic",
            () -> "");
    node.call("POST", ORDERS + "/events", "from=now");
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          json   | ''                                | {"from":"now"}                  | 0
          form   | ''                                | from=now                        | 0
          both   | from=now                          | {"from":"now","topic":"orders"} | 0
          number | ''                                | {"from":7258118400000}          | 0
          empty  | from=now&_=17&nocache=1&0.53      | {}                              | 0
          none   | ''                                | {"from":null}                   | 1
          age    | from=2h                           | ''                              | 1
          offset | from=2200-03-01T08:30:00%2B02:00  | ''                              | 0
          """)
  void theStartComesFromTheQueryOrTheBody(String name, String query, String body, long lag) {
    node.call("PUT", ORDERS + "/subscriptions/" + name + "?" + query, body);

    assertThat(node.call("GET", ORDERS, "").path("subscriptions"))
        .filteredOn(subscription -> subscription.path("name").asText().equals(name))
        .extracting(subscription -> subscription.path("lag").asLong())
        .containsExactly(lag);
  }

  @Test
  void theResponseStatesTheStartThatWasApplied() {
    String path = ORDERS + "/subscriptions/stated";

    assertThat(node.call("PUT", path + "?from=2026-03-01T08:30:00+02:00", ""))
        .hasToString("{\"result\":\"created\",\"from\":\"2026-03-01T06:30:00Z\"}");
    assertThat(node.call("PUT", path + "?from=now", ""))
        .hasToString("{\"result\":\"unchanged\",\"from\":null}");
    assertThat(node.call("POST", path + "/reset", "from=2026-03-01+08:30:00+00"))
        .hasToString("{\"result\":\"reset\",\"from\":\"2026-03-01T08:30:00Z\"}");
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          PUT  | subscriptions/s?start=now       | ''                        | takes from, subject
          PUT  | subscriptions/s?ts=1            | ''                        | parameter ts
          PUT  | subscriptions/s                 | {"form":"now"}            | parameter form
          PUT  | subscriptions/s                 | now                       | parameter now
          PUT  | subscriptions/s                 | 1798553257000             | parameter 179
          PUT  | subscriptions/s                 | {"from":{"at":1}}         | from must be
          PUT  | subscriptions/s                 | {"from":"now"}{}          | JSON
          PUT  | subscriptions/s                 | {"from":"now","from":"0"} | JSON
          PUT  | subscriptions/s                 | {"from":"now",}           | line 1, column 15
          PUT  | subscriptions/s                 | [{"from":"now"}]          | neither a form
          PUT  | subscriptions/s?from=now        | from=beginning            | only one from
          PUT  | subscriptions/s?from=1798553257 | ''                        | milliseconds
          PUT  | subscriptions/s?from=1M         | ''                        | ambiguous
          PUT  | subscriptions/s?from=2026-03-01 | ''                        | no UTC offset
          PUT  | subscriptions/s?subject=%FF     | ''                        | UTF-8
          PUT  | subscriptions/s?from=           | ''                        | from is empty
          POST | events?eventId=                 | x                         | eventId is empty
          POST | events?key=                     | x                         | key is empty
          POST | events?Key=a                    | x                         | parameter Key
          POST | events?header=a=1&header=A=2    | x                         | only one header a
          POST | events?dry_run                  | x                         | parameter dry_run
          POST | give-up                         | {"dryRun":true}           | takes none
          GET  | events?limit=1&since=2h         | ''                        | parameter since
          """)
  void aParameterThatCannotBeAppliedIsRejected(
      String method, String path, String body, String message) {
    var response = node.send(method, UNTOUCHED + "/" + path, body);

    assertThat(response.statusCode()).isEqualTo(400);
    assertThat(response.body()).contains(message);
    assertUntouched();
  }

  @ParameterizedTest
  @CsvSource({
    "PUT,  subscriptions/s, Content-Encoding,       gzip,                            415",
    "PUT,  subscriptions/s, Content-Type,           multipart/form-data; boundary=x, 415",
    "POST, events,          Content-Encoding,       gzip,                            415",
    "POST, events,          X-HTTP-Method-Override, GET,                             400",
    "POST, events,          Kaiku-Key,              42,                              400",
    "POST, events,          X-Kaiku-Group,          billing,                         400",
    "PUT,  subscriptions/s, If-Match,               *,                               400",
    "GET,  events,          Last-Event-ID,          7,                               400"
  })
  void aHeaderThatCannotBeAppliedIsRejected(
      String method, String path, String name, String value, int status) {
    String body = method.equals("GET") ? "" : "from=now";
    var response = node.send(method, UNTOUCHED + "/" + path, body, name, value);

    assertThat(response.statusCode()).isEqualTo(status);
    assertThat(response.body()).containsIgnoringCase(name);
    assertUntouched();
  }

  private static void assertUntouched() {
    JsonNode status = node.call("GET", UNTOUCHED, "");
    assertThat(status.path("subscriptions")).isEmpty();
    assertThat(status.at("/keepers/0/events").asLong(-1)).isZero();
  }

  @ParameterizedTest
  @CsvSource({
    "/api/topics/jobs/events?group=workers, 400",
    "/api/topics/jobs/events?subjects=a, 400",
    "/api/topics/jobs/events?from=beginning, 400",
    "/api/durable/orders/subscriptions/head/events?client=worker-1, 400",
    "/api/durable/orders/subscriptions/head/events?startAt=now, 400",
    "/api/durable/orders/subscriptions/head/events?timeout=5, 400",
    "/api/durable/orders/events?from=1, 200",
    "/api/durable/orders/events?from=946684800000, 200",
    "/api/durable/orders/events?from=202603010830, 400",
    "/api/durable/orders/events?timestamp=1798553257000, 400",
    "/api/durable/orders/events?follow=maybe, 400",
    "/api/durable/orders/events?_=1798553257000&cacheBuster=x, 200",
    "/api/durable/orders/subscriptions/head/events?timeoutMs=1m30s&backoffMs=250, 200",
    "/api/durable/orders/subscriptions/head/events?timeoutMs=2h, 400",
    "/readyz?verbose&limit=1, 200",
    "/metrics?topic=orders, 200"
  })
  void readsAreCheckedToo(String path, int status) {
    assertThat(node.head(path).statusCode()).isEqualTo(status);
  }

  @ParameterizedTest
  @ValueSource(strings = {"Idempotency-Key", "X-Idempotency-Key", "Nats-Msg-Id"})
  void aRepeatedRequestWithAnIdInItsHeaderIsStoredOnce(String header) {
    var first = node.send("POST", "/api/durable/ids/events", "x", header, header);
    var second = node.send("POST", "/api/durable/ids/events", "x", header, header);

    assertThat(first.body()).contains("\"duplicate\":false");
    assertThat(second.body()).contains("\"duplicate\":true");
    assertThat(second.headers().allValues("Kaiku-Ignored")).isEmpty();
  }

  @Test
  void theAttributesOfACloudEventBecomeHeadersOfTheEvent() throws IOException {
    node.send(
        "POST",
        "/api/durable/ids/events?subject=cloud",
        "x",
        "Ce-Type",
        "order.placed",
        "ce-subject",
        "Euro%20%e2%82%AC+5%",
        "ce-id",
        "\"a \\\"b\\\"\"");

    try (var replay = node.open("/api/durable/ids/events?subject=cloud")) {
      var headers = replay.next("message").path("headers");
      assertThat(headers.path("ce-type").asText()).isEqualTo("order.placed");
      assertThat(headers.path("ce-subject").asText()).isEqualTo("Euro €+5%");
      assertThat(headers.path("ce-id").asText()).isEqualTo("a \"b\"");
    }
    assertThat(node.send("POST", "/api/durable/ids/events", "x", "ce-id", "%C0%A0").body())
        .contains("the header ce-id is not percent-encoded UTF-8");
  }

  @Test
  void harmlessInputIsReportedAsIgnored() {
    var read = node.send("GET", "/api/topics?_=1", "", "If-None-Match", "\"a\"");
    var published =
        node.send("POST", "/api/durable/other/events?eventId=2", "x", "Idempotency-Key", "1");
    var acknowledged = node.send("POST", "/api/deliveries/gone/ack", "ok");

    assertThat(List.of(read, published, acknowledged))
        .extracting(one -> one.statusCode() + " " + one.headers().allValues("Kaiku-Ignored"))
        .containsExactly("200 []", "200 [idempotency-key]", "404 [body]");
  }

  @ParameterizedTest
  @CsvSource({
    "POST, durable/untouched/events?source=github, source",
    "GET,  durable/orders/events?t=1798553257000,  t",
    "POST, deliveries/gone/ack?subscription=a,     subscription",
    "GET,  durable?topic=orders,                   topic",
    "GET,  telemetry?period=3,                     period"
  })
  void everyKindOfRouteRejectsAnUnknownParameter(String method, String path, String name) {
    var response = node.send(method, "/api/" + path, "");

    assertThat(response.statusCode()).isEqualTo(400);
    assertThat(response.body()).contains("unknown parameter " + name + ";");
    assertUntouched();
  }

  @ParameterizedTest
  @CsvSource({
    "POST, events,          x,  content-type,     text/plain; charset=ISO-8859-1",
    "POST, events,          x,  content-md5,      AAAA",
    "POST, events,          x,  nats-ttl,         42",
    "GET,  events/page,     '', if-match,         *",
    "GET,  events/page,     '', range,            bytes=0-9",
    "POST, events,          x,  content-type,     multipart/form-data; boundary=x",
    "PUT,  subscriptions/a, '', content-encoding, gzip",
    "PUT,  subscriptions/b, '', if-none-match,    *"
  })
  void aHarmlessHeaderIsReported(
      String method, String path, String body, String name, String value) {
    var response = node.send(method, "/api/durable/other/" + path, body, name, value);

    assertThat(response.statusCode()).isEqualTo(200);
    assertThat(response.headers().allValues("Kaiku-Ignored")).containsExactly(name);
  }

  @Test
  void aFlagCanBeFalseAndAPayloadIsNeverAForm() throws IOException {
    try (var replay = node.open(ORDERS + "/events?follow=false")) {
      assertThat(replay.next("message").path("data").asText()).isEqualTo("from=now");
      replay.next("end");
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"/api/stream", "/api/topics/news/events", ORDERS + "/events"})
  void streamsTurnOffTheBufferOfAProxy(String path) throws IOException {
    assertThat(node.headersOfStream(path).allValues("X-Accel-Buffering")).containsExactly("no");
  }

  @Test
  void eachRouteDeclaresWhatIsDescribed() {
    assertThat(node.routes).isNotEmpty().allSatisfy(OpenApi::check);
  }

  /** Returns the routes that check their input. */
  private static Stream<HttpRoute> checkedRoutes() {
    return node.routes.stream()
        .filter(
            route ->
                route.scope() == HttpRoute.Scope.READ || route.scope() == HttpRoute.Scope.ADMIN);
  }

  private static String pathOf(HttpRoute route) {
    return route.path().replaceAll("\\{\\w+}", "untouched");
  }

  @Test
  void noRouteReadsACompressedBody() {
    assertThat(checkedRoutes())
        .isNotEmpty()
        .allSatisfy(
            route -> {
              var response =
                  node.send(
                      route.method(), pathOf(route), "x", "Content-Encoding", "identity, GZIP");
              if (route.body() == HttpRoute.Body.IGNORED) {
                assertThat(response.headers().allValues("Kaiku-Ignored"))
                    .containsExactly("content-encoding, body");
              } else {
                assertThat(response.statusCode()).isEqualTo(415);
                assertThat(response.headers().allValues("Accept-Encoding"))
                    .containsExactly("identity");
              }
            });
    assertUntouched();
  }

  @ParameterizedTest
  @CsvSource({"?header=Content-Encoding=gzip, gzip", "'', identity"})
  void aPayloadThatItsReceiversCanReadIsAccepted(String query, String encoding) {
    assertThat(
            node.send(
                    "POST", "/api/durable/other/events" + query, "x", "Content-Encoding", encoding)
                .statusCode())
        .isEqualTo(200);
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      quoteCharacter = '`',
      value = {
        "`\n{\"a\": 1,\n}` | line 3, column 1: Unexpected character",
        "{'a': 1} | line 1, column 2: Unexpected character",
        "{\"a\": [1 | end-of-input",
        "[{\"a\": 1}] | neither a form nor a JSON object",
        "'{a: 1}' | neither a form nor a JSON object",
        "{\0}\0x | UTF-16"
      })
  void everyRouteNamesTheFaultOfABody(String body, String cause) {
    assertThat(checkedRoutes().filter(route -> route.body() == HttpRoute.Body.PARAMETERS))
        .isNotEmpty()
        .allSatisfy(
            route ->
                assertThat(node.send(route.method(), pathOf(route), body).body())
                    .contains(cause)
                    .doesNotContain("Source"));
  }

  @Test
  void everyParameterIsRepeatableOrRejectsASecondValue() {
    var lists =
        Set.of(
            "header", "delivery", "letter", "keeper", "sites", "publishers", "readers", "managers");
    assertThat(checkedRoutes())
        .allSatisfy(
            route -> {
              for (String name : route.parameters()) {
                boolean isFilter =
                    (name.equals("subject") && route.body() != HttpRoute.Body.PAYLOAD)
                        || (name.equals("subscription") && route.parameters().contains("follow"));
                if (!isFilter && !lists.contains(name)) {
                  String query =
                      "?" + name + "=1&" + name + "=0" + (name.equals("new") ? "&old=a" : "");
                  assertThat(node.send(route.method(), pathOf(route) + query, "").body())
                      .contains("only one " + name);
                }
              }
            });
  }

  @Test
  void aTimestampMayBeFloatingPointAndAnUnknownNullIsReported() {
    var response =
        node.send(
            "PUT", ORDERS + "/subscriptions/float", "{\"from\": 1.7723538e12, \"subjet\": null}");

    assertThat(response.body()).contains("2026-03-01T08:30:00Z");
    assertThat(response.headers().allValues("Kaiku-Ignored")).containsExactly("subjet");
  }

  @Test
  void randomBodiesAreClientErrors() {
    var random = new Random(1);
    String[] pieces = "{ } [ ] \"from\" : , null 1e999 from = & % %F é \0".split(" ", -1);
    for (int i = 0; i < 100; i++) {
      var body = new StringBuilder(i % 2 == 0 ? "{\"from\":" : "");
      random.ints(1 + i % 5, 0, pieces.length).forEach(piece -> body.append(pieces[piece]));

      var response = node.send("POST", UNTOUCHED + "/subscriptions/s/reset", body.toString());

      assertThat(response.statusCode()).as("%s: %s", body, response.body()).isEqualTo(400);
    }
  }
}
