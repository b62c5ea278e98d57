package io.kaiku.streams;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.harness.Wait;
import io.kaiku.kademlia.core.Validator;
import io.kaiku.kernel.bytes.Bytes;
import java.util.List;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;

/** An exception from application code fails one operation and leaves the DHT intact. */
class DhtFailureTest {
  /** Parses numbers and lets {@link NumberFormatException} escape. */
  private static final Validator NUMBERS =
      new Validator() {
        @Override
        public void check(Bytes key, Bytes value) {
          var unused = Long.parseLong(value.utf8());
        }

        @Override
        public boolean isBetter(Bytes key, Bytes candidate, Bytes known) {
          return Integer.parseInt(candidate.utf8()) > Integer.parseInt(known.utf8());
        }
      };

  private static Peer server;
  private static Peer client;

  /** The server validates the namespace {@code server}, and the client {@code client}. */
  @BeforeAll
  static void start() {
    server = peer("server", "client").dhtServer().startBlocking();
    String seed = server.addresses().getFirst().toString();
    client = peer("client", "server").dhtClient().seeds(seed).startBlocking();
  }

  private static PeerBuilder peer(String validated, String open) {
    return Peer.builder()
        .listen("127.0.0.1:0")
        .namespace(validated, NUMBERS)
        .openNamespaces(List.of(open));
  }

  @AfterAll
  static void stop() {
    client.close();
    server.close();
  }

  @Test
  void aValueThatMakesTheValidatorOfAServerThrowIsRejected() {
    Bytes key = Bytes.utf8("/server/count");
    Wait.until("the value is stored", () -> put(key, "7") == 1);

    assertThatThrownBy(() -> put(key, "x"), "check throws")
        .hasMessageContaining("no server stored");
    assertThatThrownBy(() -> put(key, "9999999999"), "isBetter throws")
        .hasMessageContaining("no server stored");

    Wait.until("the value is still there", () -> Wait.value(client.dht().get(key)).isPresent());
    assertThat(Wait.value(client.dht().get(key))).contains(Bytes.utf8("7"));
  }

  @Test
  void aValueThatLosesAgainstTheStoredOneFailsItsPut() {
    Bytes key = Bytes.utf8("/server/lower");
    Wait.until("the value is stored", () -> put(key, "7") == 1);

    assertThatThrownBy(() -> put(key, "6")).hasMessageContaining("may have a better value");
  }

  @Test
  void aValueThatMakesTheValidatorOfALookupThrowIsIgnored() {
    Bytes key = Bytes.utf8("/client/count");
    String seed = server.addresses().getFirst().toString();
    try (Peer writer = peer("server", "client").dhtClient().seeds(seed).startBlocking()) {
      Wait.until(
          "the value is stored", () -> Wait.value(writer.dht().put(key, Bytes.utf8("x"))) == 1);
    }

    assertThat(Wait.value(client.dht().get(key))).isEmpty();
  }

  @Test
  void putReportsTheExceptionOfTheLocalValidatorThroughItsStage() {
    var stored = client.dht().put(Bytes.utf8("/client/local"), Bytes.utf8("x"));

    assertThatThrownBy(() -> Wait.value(stored))
        .hasMessageContaining("the validator of /client/ threw")
        .hasRootCauseInstanceOf(NumberFormatException.class);
  }

  @Test
  void aLookupThatCrashesFailsWithItsCause() {
    Dht crashing =
        client
            .dht()
            .watchedBy(
                step -> {
                  throw new IllegalStateException("the watcher is broken");
                });

    assertThatThrownBy(() -> Wait.value(crashing.nearest(Bytes.utf8("key"))))
        .hasMessageContaining("the watcher is broken");
    Wait.until(
        "other lookups work",
        () -> Wait.value(client.dht().nearest(Bytes.utf8("key"))).contains(server.id()));
  }

  private static int put(Bytes key, String value) {
    return Wait.value(client.dht().put(key, Bytes.utf8(value)));
  }
}
