package io.kaiku.compat;

import io.kaiku.compat.probe.ConvertingMember;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.stream.IntStream;

/**
 * Lets a release write events, a position and a dead letter, upgrades its keepers, and converts the
 * topic. The first keeper, which leads, is killed as soon as the conversion has begun.
 */
final class ConvertedTopic {
  private static final String CLIENT = "client";
  private static final int DEAD_LETTER = 7;

  // The events are numbers. These are the ends of the phases.
  private static final int CONSUMED = 200;
  private static final int RELEASED = 300;
  private static final int UPGRADED = 350;
  private static final int CONVERTED = 450;

  private final Replicas replicas;
  private final List<String> keepers;
  private final List<String> faults = new ArrayList<>();

  private ConvertedTopic(Replicas replicas, List<String> keepers) {
    this.replicas = replicas;
    this.keepers = keepers;
  }

  /** Returns one line for each fault. */
  static List<String> faults(Build current, Build release, List<String> keepers) throws Exception {
    try (var work = new WorkDirectory();
        var replicas = new Replicas(ConvertingMember.class, work.path(), keepers)) {
      var topic = new ConvertedTopic(replicas, keepers);
      topic.write(release);
      topic.convert(current, release);
      topic.checkRefusal(release);
      topic.checkContent();
      return topic.faults;
    }
  }

  private void write(Build release) throws Exception {
    for (String keeper : keepers) {
      replicas.start(keeper, release);
    }
    first().execute("publish 0 " + CONSUMED);
    first().execute("consume " + CONSUMED + " " + DEAD_LETTER);
    first().execute("publish " + CONSUMED + " " + RELEASED);
  }

  private void convert(Build current, Build release) throws Exception {
    List<String> ids = new ArrayList<>();
    for (String keeper : keepers) {
      ids.add(replicas.idOf(keeper));
    }
    String settings = "kaiku.durable { catalogue.enabled = on, topic.keepers.eu = " + ids + " }";
    for (String keeper : keepers) {
      replicas.start(keeper, current, settings);
    }
    replicas.start(CLIENT, release).execute("publish " + RELEASED + " " + UPGRADED);
    if (keepers.size() > 1) {
      first().execute("found " + String.join(" ", ids));
    }
    first().execute("settled");
    expectRefusal(first(), "convert false", replicas.idOf(CLIENT));

    first().send("convert true");
    first().await("progress");
    replicas.kill(keepers.getFirst());
    replicas.start(keepers.getFirst(), current, settings).execute("ordered");
  }

  /** The client is refused whether it has run during the conversion or starts afterwards. */
  private void checkRefusal(Build release) throws Exception {
    expectRefusal(
        Objects.requireNonNull(replicas.running().get(CLIENT)), "publish -1 0", "access list");
    replicas.kill(CLIENT);
    ProbeProcess client = replicas.start(CLIENT, release);
    expectRefusal(client, "publish -2 -1", "access list");
    expectRefusal(client, "read", "access list");
  }

  private void checkContent() throws Exception {
    first().execute("publish " + UPGRADED + " " + CONVERTED);
    first().execute("retry");
    first().execute("consume " + (CONVERTED - CONSUMED + 1));
    List<String> handled = first().printed("handled");
    compare(
        "handled",
        IntStream.concat(IntStream.of(DEAD_LETTER), IntStream.range(CONSUMED, CONVERTED))
            .mapToObj(String::valueOf)
            .toList(),
        handled);
    int[] latest = new int[ConvertingMember.KEYS];
    for (String event : handled) {
      int number = Integer.parseInt(event);
      int key = number % latest.length;
      if (number != DEAD_LETTER && latest[key] >= UPGRADED && number < latest[key]) {
        faults.add(number + " was handled after " + latest[key]);
      }
      latest[key] = Math.max(latest[key], number);
    }
    List<String> events =
        IntStream.range(0, CONVERTED)
            .mapToObj(number -> number + "@" + Math.max(0, number + 1 - UPGRADED))
            .toList();
    for (String name : keepers) {
      ProbeProcess keeper = Objects.requireNonNull(replicas.running().get(name));
      keeper.execute("replay");
      compare("replay of " + name, events, keeper.printed("replayed"));
    }
  }

  private void expectRefusal(ProbeProcess process, String line, String text) throws Exception {
    int before = process.printed("refused").size();
    process.execute("try " + line);
    List<String> causes = process.printed("refused").stream().skip(before).toList();
    if (causes.stream().noneMatch(cause -> cause.contains(text))) {
      faults.add("'" + line + "' was not refused with '" + text + "': " + causes);
    }
  }

  private void compare(String what, List<String> expected, List<String> actual) {
    MixedBus.differences(expected, actual).forEach(fault -> faults.add(what + ": " + fault));
  }

  private ProbeProcess first() {
    return Objects.requireNonNull(replicas.running().get(keepers.getFirst()));
  }
}
