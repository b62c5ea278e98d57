package io.kaiku.compat.probe;

import static io.kaiku.compat.probe.Probes.LOOPBACK;
import static io.kaiku.compat.probe.Probes.await;
import static io.kaiku.compat.probe.Probes.awaitHandled;
import static io.kaiku.compat.probe.Probes.awaitUntil;
import static io.kaiku.compat.probe.Samples.found;

import io.kaiku.streams.bus.DurableConsumer;
import io.kaiku.streams.bus.DurableTopic;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.JdbcOutbox;
import io.kaiku.streams.bus.JdbcPositions;
import io.kaiku.streams.bus.Meta;
import io.kaiku.streams.bus.OutboxRelay;
import io.kaiku.streams.bus.Start;
import io.kaiku.streams.codec.Codec;
import java.nio.file.Path;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.TreeMap;
import javax.sql.DataSource;
import org.postgresql.ds.PGSimpleDataSource;

/** An outbox with unpublished rows, and a table of positions that is ahead of the keeper's. */
record TransactionSample(Path directory, String database) implements Samples.Sample {
  private static final String LEDGER = "ledger";

  @Override
  public void write() throws Exception {
    try (EventBus bus = start()) {
      DurableTopic<String> charges = bus.topic("charges", Codec.utf8()).durable();
      Meta identified = Meta.key("a").header(JdbcPositions.ID_HEADER, "charge-1");
      await(charges.publish("applied", Meta.key("a")));
      await(charges.publish("applied with an ID", identified));
      apply(charges);
      // From now on, only the table prevents these events from being applied again.
      await(charges.resetSubscription(LEDGER, Start.beginning()));
      await(charges.publish("copy with the same ID", identified));
      await(charges.publish("not yet applied", Meta.key("a")));

      JdbcOutbox<String> outbox = JdbcOutbox.open(dataSource(), charges);
      try (Connection connection = dataSource().getConnection()) {
        connection.setAutoCommit(false);
        outbox.add(connection, "first row", Meta.key("b").subject("fee").header("tenant", "ö"));
        outbox.add(connection, "second row", Meta.key("b"));
        outbox.add(connection, "row without a key", Meta.none());
        connection.commit();
      }
    }
  }

  @Override
  public void read() throws Exception {
    try (EventBus bus = start()) {
      DurableTopic<String> charges = bus.topic("charges", Codec.utf8()).durable();
      OutboxRelay relay = JdbcOutbox.open(dataSource(), charges).startRelay();
      try (relay) {
        awaitUntil(this::isOutboxEmpty);
      }
      apply(charges);
    }
  }

  private void apply(DurableTopic<String> charges) throws Exception {
    try (DurableConsumer consumer =
        charges
            .consumer(LEDGER)
            .start(
                JdbcPositions.in(dataSource()),
                (message, connection) ->
                    found(
                        "transaction",
                        message.value(),
                        message.key(),
                        message.subject(),
                        new TreeMap<>(message.headers())))) {
      await(consumer.ready());
      awaitHandled(charges, LEDGER);
    }
  }

  private boolean isOutboxEmpty() throws SQLException {
    try (Connection connection = dataSource().getConnection();
        var query = connection.prepareStatement("SELECT FROM kaiku_outbox");
        var rows = query.executeQuery()) {
      return !rows.next();
    }
  }

  private DataSource dataSource() {
    var source = new PGSimpleDataSource();
    source.setUrl(database);
    return source;
  }

  private EventBus start() {
    // The database keeps the real time, so the retention must outlast the sample.
    return EventBus.builder()
        .listen(LOOPBACK)
        .dataFolder(directory)
        .config("kaiku.durable.topic.max-age = 10000d")
        .keep("charges")
        .startBlocking();
  }
}
