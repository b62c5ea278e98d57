package io.kaiku.streams.bus;

import com.typesafe.config.ConfigUtil;
import io.kaiku.durable.actor.CatalogueClient;
import io.kaiku.durable.core.rpc.TopicEntry;
import io.kaiku.durable.core.rpc.TopicSpec;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletionStage;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;

/** Drives the catalogues of keepers below the public API. */
final class Catalogues {
  private Catalogues() {}

  static CatalogueClient catalogueOf(EventBus bus) {
    return bus.peer().runtime().durableModule().catalogue();
  }

  /** Returns the settings of a keeper that every peer may manage. */
  static String keeperIn(Path directory) {
    return "durable.catalogue { enabled = on, managers = all }, node.data-folder = "
        + ConfigUtil.quoteString(directory.toString())
        + "\n";
  }

  static CompletionStage<Optional<TopicEntry>> declare(EventBus bus, String name) {
    return catalogueOf(bus).declare(name, UnaryOperator.identity(), List.of());
  }

  static CompletionStage<TopicEntry> change(
      EventBus bus, String name, UnaryOperator<TopicSpec> change) {
    return catalogueOf(bus)
        .change(name, entry -> entry.with(change.apply(entry.spec())), false, text -> {});
  }

  static String idsOf(EventBus... buses) {
    return Stream.of(buses).map(bus -> ConfigUtil.quoteString(bus.id())).toList() + "\n";
  }
}
