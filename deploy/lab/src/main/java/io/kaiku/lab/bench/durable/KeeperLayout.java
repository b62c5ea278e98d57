package io.kaiku.lab.bench.durable;

import com.typesafe.config.ConfigFactory;
import com.typesafe.config.ConfigRenderOptions;
import io.kaiku.lab.bench.process.DelayProxy;
import io.kaiku.lab.bench.process.FreePorts;
import io.kaiku.lab.bench.store.Setup;
import io.kaiku.lab.bench.store.TopicSet;
import io.kaiku.streams.Keys;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;

/** The keys, addresses and settings of a run's keepers, and the delays on the paths to them. */
final class KeeperLayout {
  /** The data centre of the first keeper and of the leader. */
  static final String HOME = "eu";

  static final String ELSEWHERE = "us";

  private static final List<String> SITES = List.of(HOME, ELSEWHERE, "ap");

  private final Setup setup;
  private final boolean hasSites;
  private final Path directory;
  private final List<String> direct = new ArrayList<>();
  private final List<String> delayed = new ArrayList<>();

  /**
   * Creates the keys and the proxies.
   *
   * @param hasSites whether each keeper has its own data centre, so that the delay lies between
   *     these, and not between clients and keepers
   */
  KeeperLayout(Setup setup, boolean hasSites, int roundTripMs, Path directory) throws IOException {
    this.setup = setup;
    this.hasSites = hasSites;
    this.directory = directory;
    for (int index = 0; index < setup.copies(); index++) {
      String address =
          "/ip4/127.0.0.1/tcp/"
              + FreePorts.next()
              + "/p2p/"
              + Keys.plain(keyOf(index)).loadOrCreate().peerId();
      direct.add(address);
      delayed.add(roundTripMs == 0 ? address : DelayProxy.start(address, roundTripMs));
    }
  }

  Path keyOf(int keeper) {
    return directory.resolve("keeper" + keeper + ".key");
  }

  int indexOf(String peerId) {
    return IntStream.range(0, direct.size())
        .filter(index -> direct.get(index).endsWith(peerId))
        .findFirst()
        .orElseThrow();
  }

  List<String> dataCentres() {
    return hasSites ? SITES : Collections.nCopies(setup.copies(), HOME);
  }

  /** Returns the addresses at which a keeper reaches all keepers. */
  List<String> addressesForKeepers() {
    return List.copyOf(hasSites ? delayed : direct);
  }

  /** Returns the addresses at which a client in a data centre reaches them. */
  List<String> addressesFrom(String site) {
    return IntStream.range(0, setup.copies())
        .mapToObj(
            index -> (hasSites && SITES.get(index).equals(site) ? direct : delayed).get(index))
        .toList();
  }

  String clientSettings(String site) {
    return render(common(site, addressesFrom(site)));
  }

  String keeperSettings(int index, TopicSet topics) {
    Map<String, Object> settings = common(dataCentres().get(index), addressesForKeepers());
    settings.put("node.listen", List.of(withoutId(direct.get(index))));
    settings.put("durable.directory", directory.resolve("keeper" + index).toString());
    if (hasSites) {
      settings.put("node.announce", List.of(withoutId(delayed.get(index))));
    }
    settings.put("durable.catalogue.enabled", true);
    if (topics.hasIds()) {
      settings.put("durable.topic.deduplication-window", topics.deduplicationS() + "s");
    }
    return render(settings);
  }

  private Map<String, Object> common(String site, List<String> addresses) {
    Map<String, List<String>> keepers = new HashMap<>();
    for (int index = 0; index < addresses.size(); index++) {
      keepers
          .computeIfAbsent(dataCentres().get(index), place -> new ArrayList<>())
          .add(addresses.get(index));
    }
    return new HashMap<>(Map.of("discovery.data-centre", site, "durable.topic.keepers", keepers));
  }

  private static String withoutId(String address) {
    return address.substring(0, address.indexOf("/p2p/"));
  }

  private static String render(Map<String, Object> settings) {
    return ConfigFactory.parseMap(settings)
        .atKey("kaiku")
        .root()
        .render(ConfigRenderOptions.concise());
  }
}
