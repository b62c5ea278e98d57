package io.kaiku.compat;

import io.kaiku.compat.probe.BusMembers;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.TreeSet;

/**
 * Runs one bus of two current peers and two peers of a release, in two processes and two data
 * centres. Every peer publishes, and must receive each event of the other three exactly once.
 */
final class MixedBus {
  private static final int EVENTS = 100;
  private static final String CURRENT = "current";
  private static final String RELEASED = "released";

  private MixedBus() {}

  /** Returns one line for each event that was lost or duplicated. All peers use the settings. */
  static List<String> faults(Build current, Build release, String settings) throws Exception {
    String size = String.valueOf(2 * BusMembers.DATA_CENTRES.size());
    try (ProbeProcess old =
            ProbeProcess.probe(release, BusMembers.class, RELEASED, size, settings);
        ProbeProcess now =
            ProbeProcess.probe(
                current, BusMembers.class, CURRENT, size, settings, old.await("address"))) {
      old.await("ready");
      now.await("ready");
      for (int event = 0; event < EVENTS; event++) {
        old.send(String.valueOf(event));
        now.send(String.valueOf(event));
      }
      List<String> atOld = expectedAt(RELEASED);
      List<String> atNow = expectedAt(CURRENT);
      old.await("event", events -> events.size() >= atOld.size(), Duration.ofSeconds(30));
      now.await("event", events -> events.size() >= atNow.size(), Duration.ofSeconds(30));
      // A duplicate that gossip causes arrives after a heartbeat or two.
      now.await("event", events -> events.size() > atNow.size(), Duration.ofSeconds(3));
      now.finish();
      old.finish();
      List<String> faults = new ArrayList<>(differences(atOld, old.printed("event")));
      faults.addAll(differences(atNow, now.printed("event")));
      return faults;
    }
  }

  /** Compares lines of the form {@code RECEIVER PUBLISHER VALUE}. */
  static List<String> differences(List<String> expected, List<String> received) {
    var events = new TreeSet<>(expected);
    events.addAll(received);
    List<String> faults = new ArrayList<>();
    for (String event : events) {
      int times = Collections.frequency(received, event);
      if (times != Collections.frequency(expected, event)) {
        faults.add(event + ": received " + times + " times");
      }
    }
    return faults;
  }

  private static List<String> expectedAt(String process) {
    List<String> publishers = new ArrayList<>(members(CURRENT));
    publishers.addAll(members(RELEASED));
    List<String> expected = new ArrayList<>();
    for (String receiver : members(process)) {
      for (String publisher : publishers) {
        for (int event = 0; event < EVENTS && !publisher.equals(receiver); event++) {
          expected.add(receiver + " " + publisher + " " + event);
        }
      }
    }
    return expected;
  }

  private static List<String> members(String process) {
    return BusMembers.DATA_CENTRES.stream().map(name -> process + "-" + name).toList();
  }
}
