package io.kaiku.compat.probe;

import static io.kaiku.compat.probe.Probes.addressOf;
import static io.kaiku.compat.probe.Probes.await;
import static io.kaiku.compat.probe.Probes.awaitUntil;
import static io.kaiku.compat.probe.Samples.found;

import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.codec.Codec;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;

/** The data directories of a border node and a service in each of two sites. */
record BorderSample(Path directory) implements Samples.Sample {
  private static final List<String> PEERS =
      List.of("eu-border", "us-border", "eu-service", "us-service");

  @Override
  public void write() throws Exception {
    try (EventBus euBorder = start("eu-border");
        EventBus usBorder = start("us-border", euBorder);
        EventBus eu = start("eu-service", euBorder);
        EventBus us = start("us-service", usBorder)) {
      call(us, eu);
    }
  }

  @Override
  public void read() throws Exception {
    // A service remembers that it uses border nodes, even while none is running.
    try (EventBus alone = start("eu-service")) {
      awaitUntil(() -> !siteOf(alone).isEmpty());
      found("eu-service alone uses the border nodes of", siteOf(alone));
    }
    try (EventBus euBorder = start("eu-border");
        EventBus usBorder = start("us-border", euBorder);
        EventBus eu = start("eu-service", euBorder);
        EventBus us = start("us-service", usBorder)) {
      found("response", call(us, eu));
      for (EventBus bus : List.of(euBorder, usBorder, eu, us)) {
        awaitUntil(() -> !bus.peer().runtime().borderStatus().paths().isEmpty());
        found(
            "peer",
            bus.id(),
            "in",
            siteOf(bus),
            "reaches",
            bus.peer().runtime().borderStatus().paths().getFirst().site());
      }
    }
  }

  private static String siteOf(EventBus bus) {
    return bus.peer().runtime().borderStatus().site();
  }

  private static String call(EventBus from, EventBus to) {
    to.requests("prices", Codec.utf8(), Codec.utf8())
        .respond(request -> "250 for " + request.from());
    var prices = from.requests("prices", Codec.utf8(), Codec.utf8());
    await(prices.ready(1, Probes.UNTIL_KILLED));
    return await(prices.request("tea"));
  }

  private EventBus start(String name, EventBus... seeds) {
    return EventBus.builder()
        .listen("/memory/" + (7401 + PEERS.indexOf(name)))
        .dataCentre(name.substring(0, 2))
        .dataFolder(directory.resolve(name))
        .config(
            name.endsWith("border") ? "kaiku.border { enabled = on, allow-open-network = on }" : "")
        .seeds(Stream.of(seeds).map(seed -> addressOf(seed.peer())).toArray(String[]::new))
        .startBlocking();
  }
}
