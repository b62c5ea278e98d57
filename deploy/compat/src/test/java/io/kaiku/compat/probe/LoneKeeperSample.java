package io.kaiku.compat.probe;

import static io.kaiku.compat.probe.Probes.await;
import static io.kaiku.compat.probe.Samples.found;

import com.typesafe.config.ConfigUtil;
import io.kaiku.durable.admin.StoreAdmin;
import io.kaiku.streams.bus.DurableTopic;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.EventBusBuilder;
import io.kaiku.streams.codec.Codec;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.sql.Connection;
import java.sql.DriverManager;
import java.util.List;

/**
 * A lone keeper with a {@link CatalogueHistory} and a converted topic: its log store, a copy of
 * that store from before it was closed, its backup, and a PostgreSQL store.
 */
record LoneKeeperSample(Path directory, String database) implements Samples.Sample {
  private static final String LOG = "log";
  private static final String POSTGRES = "postgres";
  private static final String CONVERTED = "converted";

  @Override
  public void write() throws Exception {
    try (Connection connection = DriverManager.getConnection(database);
        var statement = connection.createStatement()) {
      statement.execute("CREATE SCHEMA lone_keeper");
    }
    for (String store : List.of(LOG, POSTGRES)) {
      try (EventBus keeper = builder(store).keep(CONVERTED).startBlocking()) {
        await(converted(keeper).publish("before"));
        new KeeperOperations(keeper).convert(CONVERTED);
        await(converted(keeper).publish("after"));
        new CatalogueHistory(keeper).writeFirstPart();
      }
      // A lone keeper takes a checkpoint when it starts.
      try (EventBus keeper = builder(store).startBlocking()) {
        new CatalogueHistory(keeper).writeSecondPart();
        if (store.equals(LOG)) {
          copy(directory.resolve(LOG), directory.resolve("crashed"));
        }
      }
    }
    new StoreAdmin(progress -> {})
        .copy(directory.resolve(LOG).toString(), directory.resolve("backup").toString());
  }

  @Override
  public void read() throws Exception {
    for (String store : List.of(LOG, "crashed", "backup", POSTGRES)) {
      try (EventBus keeper = builder(store).startBlocking()) {
        new CatalogueHistory(keeper).read(store);
        await(converted(keeper).publish("new"));
      }
      try (EventBus keeper = builder(store).startBlocking()) {
        found(store, "restarted", Probes.valuesAndOffsets(new OrderHistory(keeper).orders()));
        found(store, CONVERTED, Probes.valuesAndOffsets(converted(keeper)));
      }
    }
  }

  private static void copy(Path from, Path to) throws IOException {
    try (var files = Files.walk(from)) {
      for (Path file : files.toList()) {
        Files.copy(file, to.resolve(from.relativize(file)));
      }
    }
  }

  private static DurableTopic<String> converted(EventBus keeper) {
    return keeper.topic(CONVERTED, Codec.utf8()).durable();
  }

  private EventBusBuilder builder(String store) {
    String url = store.equals(POSTGRES) ? database + "&currentSchema=lone_keeper" : "";
    return EventBus.builder()
        .listen("/memory/0")
        .keyFile(directory.resolve("keeper.key"))
        .dataFolder(directory.resolve(store))
        .config(
            "kaiku.durable { catalogue.enabled = on, jdbc.url = "
                + ConfigUtil.quoteString(url)
                + " }");
  }
}
