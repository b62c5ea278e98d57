package io.kaiku.streams.internal.spi;

import io.kaiku.durable.admin.StoreAdmin;
import io.kaiku.durable.core.keeper.TopicAudit;
import io.kaiku.durable.core.rpc.LogStream;
import io.kaiku.durable.core.store.Ranges;
import io.kaiku.gossipsub.core.rpc.StreamId;
import java.util.ArrayList;
import java.util.List;
import java.util.function.DoubleConsumer;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * The operations of {@link StoreAdmin}, with results that name no type of its module. All methods
 * block, and throw an unchecked exception whose message is meant for the user.
 */
public final class EventStores {
  private static final int MAX_INTERVALS = 16;

  private EventStores() {}

  /** What a store holds, and the paths of its damaged files other than segments. */
  public record Report(List<StoredTopic> topics, List<String> damagedFiles) {}

  /**
   * What a store holds of a topic.
   *
   * @param behind the number of acknowledged events that only other keepers have
   */
  public record StoredTopic(
      String name,
      long events,
      long bytes,
      int streams,
      int subscriptions,
      long behind,
      List<DamagedStream> damaged) {}

  /**
   * A stream with damaged or missing events.
   *
   * @param publisher null in an ordered topic, where the sequences are offsets
   * @param events their number, or 0 if the damage hides it
   * @param sequences their first ranges, such as {@code [3-5, 9-9]}
   */
  public record DamagedStream(
      @Nullable String publisher, String epoch, long events, String sequences) {}

  /** See {@link StoreAdmin#list}. */
  public static Report list(String store) {
    return convert(new StoreAdmin(done -> {}).list(store));
  }

  /** See {@link StoreAdmin#verify}. */
  public static Report verify(String store, DoubleConsumer progress) {
    return convert(new StoreAdmin(progress).verify(store));
  }

  /** See {@link StoreAdmin#copy}. */
  public static Report copy(String from, String to, DoubleConsumer progress) {
    return convert(new StoreAdmin(progress).copy(from, to));
  }

  private static DamagedStream convert(StreamId stream, Ranges events) {
    boolean isOrdered = LogStream.of(stream) != null;
    Ranges first = events.limit(MAX_INTERVALS);
    return new DamagedStream(
        isOrdered ? null : stream.author().toString(),
        stream.epoch().hex(),
        events.count(),
        isOrdered ? offsetsOf(stream, first) : first.toString());
  }

  private static String offsetsOf(StreamId stream, Ranges events) {
    return IntStream.range(0, events.size())
        .mapToObj(
            i ->
                LogStream.offsetOf(stream, events.first(i))
                    + "-"
                    + LogStream.offsetOf(stream, events.last(i)))
        .toList()
        .toString();
  }

  private static Report convert(StoreAdmin.Report report) {
    return new Report(
        report.topics().stream().map(EventStores::convert).toList(), report.damagedFiles());
  }

  private static StoredTopic convert(TopicAudit.Result topic) {
    List<DamagedStream> damaged = new ArrayList<>();
    topic.damaged().forEach((stream, events) -> damaged.add(convert(stream, events)));
    return new StoredTopic(
        topic.name(),
        topic.events(),
        topic.bytes(),
        topic.streams(),
        topic.subscriptions(),
        topic.behind(),
        damaged);
  }
}
