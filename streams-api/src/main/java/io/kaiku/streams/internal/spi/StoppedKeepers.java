package io.kaiku.streams.internal.spi;

import com.typesafe.config.ConfigFactory;
import io.kaiku.durable.actor.StoreSettings;
import io.kaiku.durable.admin.GroupAdmin;
import io.kaiku.durable.admin.StoreAdmin;
import io.kaiku.durable.core.rpc.GroupPlan;
import io.kaiku.durable.core.store.StoreException;
import io.kaiku.durable.file.FileSnapshot;
import io.kaiku.kernel.error.Causes;
import io.kaiku.kernel.id.PeerId;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SequencedMap;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.stream.Stream;

/**
 * The operations that change the files of a stopped keeper. All methods block, and throw an
 * unchecked exception whose message is meant for the user.
 */
public final class StoppedKeepers {
  private static final String EVENTS = "events";

  private StoppedKeepers() {}

  /**
   * Where a keeper has its data.
   *
   * @param directory its data directory, or the directory of its store if it has none
   * @param store the JDBC URL or the directory of a store outside the data directory, or an empty
   *     string
   */
  public record Place(Path directory, String store) {
    private String location() {
      return store.isEmpty() ? directory.toString() : store;
    }

    private boolean hasTopics() {
      return logStoreIn(location()).isPresent() && !EventStores.list(location()).topics().isEmpty();
    }

    /**
     * Returns the directory of the group's log. The given directory may be a data directory, a
     * separate store, or the store inside a data directory.
     */
    private Path log() {
      Path given = directory.toAbsolutePath().normalize();
      if (!FileSnapshot.isStore(given)) {
        return logOf(Optional.of(given));
      }
      Path beside = logOf(Optional.empty());
      return given.endsWith(EVENTS) && Files.notExists(beside)
          ? logOf(Optional.ofNullable(given.getParent()))
          : beside;
    }

    private Path logOf(Optional<Path> dataDirectory) {
      var settings =
          ConfigFactory.parseMap(
                  Map.of("directory", directory.toAbsolutePath().normalize().toString()))
              .withFallback(ConfigFactory.defaultReference().getConfig("kaiku.durable"));
      return StoreSettings.groupLogOf(settings, dataDirectory).orElseThrow();
    }
  }

  /** See {@link GroupAdmin.Recovery}. */
  public record Recovery(
      SortedMap<String, Long> lastOffsets, List<PeerId> formerKeepers, List<String> warnings) {}

  /**
   * See {@link GroupAdmin#found}.
   *
   * @param names the keepers as in {@link KeeperGroups}, beginning with the stopped one
   */
  public static boolean found(Place place, List<String> names, String preferredDataCentre) {
    List<NamedKeeper> named = NamedKeeper.parseAll(names);
    SequencedMap<PeerId, String> keepers = new TreeMap<>();
    named.forEach(keeper -> keepers.put(keeper.id(), keeper.dataCentreOr("")));
    if (place.hasTopics()) {
      throw new IllegalArgumentException(
          place.location()
              + " already has topics; start its keeper, and use kaiku group add, or kaiku group"
              + " found without --offline");
    }
    return GroupAdmin.found(
        stopped(place.location()),
        named.getFirst().id(),
        new GroupPlan(keepers, preferredDataCentre));
  }

  /** See {@link GroupAdmin#force}. */
  public static Recovery force(Place place, boolean withoutLog) {
    GroupAdmin.Recovery result =
        GroupAdmin.force(stopped(place.location()), place.log(), withoutLog);
    return new Recovery(result.lastOffsets(), result.formerKeepers(), result.warnings());
  }

  /** See {@link GroupAdmin#rejoin}. */
  public static boolean rejoin(Place place) {
    return GroupAdmin.rejoin(stopped(place.location()), place.log());
  }

  /** See {@link StoreAdmin#remove}. */
  public static List<String> remove(String store, String topic) {
    return StoreAdmin.remove(stopped(store), topic);
  }

  /**
   * Returns the given store, or throws if its keeper is running. The store's lock would also
   * prevent the operation, but its error message is meant for a second keeper.
   */
  private static String stopped(String store) {
    Optional<Path> directory = logStoreIn(store);
    try {
      if (directory.isPresent() && FileSnapshot.isInUse(directory.get())) {
        throw new StoreException.Failed(store + " is in use; stop its keeper first", null);
      }
      return store;
    } catch (IOException e) {
      throw new StoreException.Failed(store + " cannot be read: " + Causes.reason(e), e);
    }
  }

  private static Optional<Path> logStoreIn(String store) {
    return store.startsWith("jdbc:")
        ? Optional.empty()
        : Stream.of(Path.of(store), Path.of(store, EVENTS))
            .filter(FileSnapshot::isStore)
            .findFirst();
  }
}
