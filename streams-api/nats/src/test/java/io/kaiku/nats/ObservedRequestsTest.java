package io.kaiku.nats;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.harness.Wait;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.observe.BusObserver;
import io.nats.client.Connection;
import io.nats.client.Options;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.Test;

class ObservedRequestsTest extends GatewayFixture {
  @Test
  void eachRequestIsOneOperationOfItsFirstTokenWhoeverResponds() throws Exception {
    List<String> ended = new CopyOnWriteArrayList<>();
    BusObserver observer =
        operation ->
            failure -> ended.add(operation.spanName() + (failure == null ? "" : " failed"));
    var bus = network.start("a", builder -> builder.observer(observer));
    var unused =
        network.bus("java").requests("taxes.eu", Codec.utf8(), Codec.utf8()).respond(one -> "24");
    Wait.value(bus.requests("taxes.eu", Codec.utf8(), Codec.utf8()).ready());
    Connection client = connect(gateway("a"), Options.Builder::reportNoResponders);
    respond(client, "users.*.get", text -> text);

    request(client, "users.17.get", "");
    request(client, "taxes.eu", "");
    Wait.failure(client.requestWithTimeout("users.18.put", null, TIMEOUT));

    Wait.until("three have ended", () -> ended.size() >= 3);
    assertThat(ended).containsExactly("request users", "request taxes", "request users failed");
  }
}
