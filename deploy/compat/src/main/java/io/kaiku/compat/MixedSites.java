package io.kaiku.compat;

import io.kaiku.compat.probe.ConvertingMember;
import java.util.List;

/**
 * Lets a client of a release use a replicated topic of two current keepers. It must not read the
 * topic, because it would mistake imported events for local ones.
 */
final class MixedSites {
  private static final int EVENTS = 10;

  private MixedSites() {}

  /** Returns one line for each fault. Release 1.0 cannot publish to any ordered topic. */
  static List<String> faults(Build current, Release release) throws Exception {
    try (var work = new WorkDirectory();
        var replicas = new Replicas(ConvertingMember.class, work.path(), List.of())) {
      String keeper = "kaiku.durable.catalogue { enabled = on, managers = all }\n";
      ProbeProcess eu = replicas.start("eu", current, keeper + "kaiku.peers.data-centre = eu");
      replicas.start("us", current, keeper + "kaiku.peers.data-centre = us");
      eu.execute("replicate eu us");
      ProbeProcess client =
          replicas.start("client", release.build(), "kaiku.peers.data-centre = us");
      if (release.hasGroups()) {
        client.execute("publish 0 " + EVENTS);
        eu.execute("await " + EVENTS);
      }
      List<String> causes =
          client.execute(release.hasGroups() ? "try read" : "try publish 0 1", "refused");
      // Release 1.1 knows no other cause of a refusal, and 1.0 finds no topic of a catalogue.
      String expected = release.hasGroups() ? "access list" : "known to keep the topic";
      return causes.stream().anyMatch(cause -> cause.contains(expected))
          ? List.of()
          : List.of("the client was not refused: " + causes);
    }
  }
}
