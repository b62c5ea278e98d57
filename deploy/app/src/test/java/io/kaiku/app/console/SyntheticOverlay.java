package io.kaiku.app.console;

import com.fasterxml.jackson.databind.json.JsonMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.PriorityQueue;
import java.util.Random;
import java.util.stream.IntStream;

/**
 * Generates the {@code GET /api/overlay} document of a healthy overlay with three data centres, for
 * any point in time.
 */
record SyntheticOverlay(int peersPerDataCentre) {
  private static final List<String> DATA_CENTRES = List.of("eu", "us", "ap");
  private static final List<String> TOPICS = List.of("orders", "payments", "stock", "audit");
  private static final JsonMapper JSON = new JsonMapper();

  ObjectNode at(long atMs) {
    var topics =
        TOPICS.stream()
            .map(
                topic ->
                    object(
                        "name",
                        topic,
                        "peers",
                        peers(),
                        "published",
                        peers() * published(topic, atMs),
                        "received",
                        peers() * published(topic, atMs) * (peers() - 1),
                        "gaps",
                        2 * peers(),
                        "repaired",
                        30 * peers(),
                        "unrecovered",
                        0,
                        "missed",
                        0));
    return JSON.valueToTree(
        object(
            "atMs", atMs,
            "self", id(0),
            "deliveredPercent", 99.996,
            "p99Ms", 88.4 + 6 * Math.sin(atMs / 30e3),
            "missed", 0,
            "peers", IntStream.range(0, peers()).mapToObj(peer -> peer(peer, atMs)).toList(),
            "topics", topics.toList(),
            "events", IntStream.range(0, 30).mapToObj(i -> event(atMs / 700 - i)).toList(),
            "notes", notes(atMs / 600_000 * 600_000)));
  }

  private int peers() {
    return DATA_CENTRES.size() * peersPerDataCentre;
  }

  private Object peer(int peer, long atMs) {
    var port = 4001 + peer;
    return object(
        "id", id(peer),
        "name", name(peer),
        "dataCentre", dataCentre(peer),
        "version", "kaiku/0.1.0",
        "reports", true,
        "startedMs", 1_790_000_000_000L,
        "addresses",
            List.of(
                String.format(Locale.ROOT, "/ip4/10.0.%d.7/tcp/%d/p2p/%s", peer, port, id(peer))),
        "protocols", List.of("/ipfs/id/1.0.0", "/ipfs/ping/1.0.0", "/meshsub/1.1.0"),
        "connections", neighbours(peer, 6).stream().map(other -> link(peer, other, atMs)).toList(),
        "topics", TOPICS.stream().map(topic -> topic(peer, topic, atMs)).toList(),
        "limits", List.of(object("name", "memory", "held", 1_200_000, "most", 64_000_000)));
  }

  private Object link(int peer, int other, long atMs) {
    long bytes = atMs % 1_000_000_000L * (peer + other + 3) / 2;
    return object(
        "peer",
        id(other),
        "outbound",
        peer < other,
        "transport",
        "tcp",
        "rttMs",
        2 * delayMs(peer, other),
        "bytesIn",
        peer < other ? bytes : 2 * bytes,
        "bytesOut",
        peer < other ? 2 * bytes : bytes);
  }

  private Object topic(int peer, String topic, long atMs) {
    return object(
        "name",
        topic,
        "subscribed",
        true,
        "mesh",
        neighbours(peer, 3).stream().map(SyntheticOverlay::id).toList(),
        "published",
        published(topic, atMs),
        "received",
        (peers() - 1) * published(topic, atMs),
        "gaps",
        2,
        "repaired",
        30,
        "unrecovered",
        0,
        "missed",
        0);
  }

  /**
   * Returns the number of events that one peer has published, at a rate that oscillates about once
   * a minute.
   */
  private static long published(String topic, long atMs) {
    double seconds = atMs % 1_000_000_000L / 1e3;
    double perSecond = 40.0 / (1 + 3 * TOPICS.indexOf(topic));
    return (long) (perSecond * (seconds - 4 * Math.cos(seconds / 9 + TOPICS.indexOf(topic))));
  }

  /** Returns a traced event that reached each peer by the fastest path through the mesh. */
  private Object event(long number) {
    record Hop(int via, int peer, double afterMs) {}
    int publisher = Math.floorMod(number * 7, peers());
    var first = new LinkedHashMap<Integer, Hop>();
    var hops = new PriorityQueue<>(Comparator.comparingDouble(Hop::afterMs));
    hops.add(new Hop(publisher, publisher, 0));
    while (!hops.isEmpty()) {
      var hop = hops.remove();
      if (first.putIfAbsent(hop.peer, hop) == null) {
        for (int next : neighbours(hop.peer, 3)) {
          hops.add(new Hop(hop.peer, next, hop.afterMs + 0.3 + delayMs(hop.peer, next)));
        }
      }
    }
    first.remove(publisher);
    return object(
        "id", String.format(Locale.ROOT, "%016x", number * 0x9E3779B97F4A7C15L),
        "topic", TOPICS.get(Math.floorMod(number, TOPICS.size())),
        "publisher", id(publisher),
        "atMs", number * 700,
        "metadata",
            object(
                "epoch",
                "1884f2a07c3e91005be1d44a90c27f36",
                "sequence",
                number % 100_000,
                "key",
                "order-" + number % 1_000,
                "subject",
                dataCentre(publisher) + ".placed",
                "headers",
                object("tenant", "")),
        "arrivals",
            first.values().stream()
                .map(
                    hop -> object("peer", id(hop.peer), "via", id(hop.via), "afterMs", hop.afterMs))
                .toList());
  }

  private List<Object> notes(long atMs) {
    var last = peers() - 1;
    return List.of(
        note(atMs, 0, "connected", name(0) + " connected to " + name(last)),
        note(atMs - 41_000, 0, "disconnected", name(0) + " lost its connection to " + name(last)),
        note(atMs - 95_000, last, "connected", name(last) + " joined in " + dataCentre(last)));
  }

  private static Object note(long atMs, int peer, String kind, String text) {
    return object("atMs", atMs, "peer", id(peer), "kind", kind, "text", text);
  }

  /**
   * Returns a peer's neighbours: several in its own data centre, and a few in each of the others.
   */
  private List<Integer> neighbours(int peer, int count) {
    var steps = List.of(1, 8, 21, 3, 13, 30).subList(0, count);
    return IntStream.range(0, peers())
        .filter(
            other -> {
              int up = Math.floorMod(other / 3 - peer / 3, peersPerDataCentre);
              int step = Math.min(up, peersPerDataCentre - up);
              return other != peer
                  && (other % 3 == peer % 3 ? steps.contains(step) : step <= count / 4);
            })
        .boxed()
        .toList();
  }

  private static double delayMs(int peer, int other) {
    double[] betweenMs = {0.3, 41.2, 74.1, 85.6}; // local, eu–us, us–ap, eu–ap
    int a = Math.min(peer % 3, other % 3);
    int b = Math.max(peer % 3, other % 3);
    return betweenMs[a == b ? 0 : a + b == 2 ? 3 : a + b == 1 ? 1 : 2] + (peer + other) % 7 / 10.0;
  }

  private static String dataCentre(int peer) {
    return DATA_CENTRES.get(peer % 3);
  }

  private static String name(int peer) {
    return dataCentre(peer) + "-" + (peer / 3 + 1);
  }

  static String id(int peer) {
    var base58 = "123456789ABCDEFGHJKLMNPQRSTUVWXYZabcdefghijkmnopqrstuvwxyz";
    var id = new StringBuilder("12D3KooW");
    new Random(peer).ints(44, 0, 58).forEach(digit -> id.append(base58.charAt(digit)));
    return id.toString();
  }

  private static Map<String, Object> object(Object... namesAndValues) {
    var fields = new LinkedHashMap<String, Object>();
    for (int i = 0; i < namesAndValues.length; i += 2) {
      fields.put((String) namesAndValues[i], namesAndValues[i + 1]);
    }
    return fields;
  }
}
