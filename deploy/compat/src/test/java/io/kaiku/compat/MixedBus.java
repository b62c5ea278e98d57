package io.kaiku.compat;

import com.typesafe.config.ConfigUtil;
import io.kaiku.compat.probe.BusMembers;
import io.kaiku.kernel.access.Policy;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.trust.CertificateAuthority;
import io.kaiku.trust.ServiceCertificate;
import io.kaiku.trust.core.SignedPolicy;
import java.nio.file.Files;
import java.nio.file.Path;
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

  /** The settings of the current peers, which can name the peers of the release. */
  private interface CurrentSettings {
    String given(List<String> releasedIds) throws Exception;
  }

  private MixedBus() {}

  /** Returns one line for each event that was lost or duplicated. All peers use the settings. */
  static List<String> faults(Build current, Build release, String settings) throws Exception {
    return faults(current, release, settings, releasedIds -> settings);
  }

  /**
   * Does the same in a network that migrates to service identities. The current peers have
   * certificates and enforce a policy, and their member list admits the peers of the release.
   */
  static List<String> faultsWithPolicy(Build current, Build release) throws Exception {
    try (var work = new WorkDirectory()) {
      return faults(
          current,
          release,
          "",
          releasedIds ->
              secure(
                  work.path(),
                  "compat",
                  "shop, @members may publish, subscribe orders",
                  releasedIds));
    }
  }

  /** Returns the settings of the service {@code shop}, with a policy and a member list. */
  static String secure(Path directory, String network, String grants, List<String> members)
      throws Exception {
    long nowMs = System.currentTimeMillis();
    long untilMs = nowMs + Duration.ofDays(1).toMillis();
    var authority = CertificateAuthority.create(nowMs, untilMs);
    ServiceCertificate shop = authority.issue("shop", List.of(), nowMs, untilMs);
    Files.writeString(directory.resolve("tls.crt"), ServiceCertificate.toPem(shop.chain()));
    Files.writeString(directory.resolve("tls.key"), shop.keyPem());
    Files.writeString(
        directory.resolve("ca.crt"), ServiceCertificate.toPem(authority.root().chain()));
    Bytes signed =
        SignedPolicy.sign(
            Policy.parse(Bytes.utf8(grants)),
            authority.issue("admin", List.of(), nowMs, untilMs),
            network,
            nowMs);
    Path policy = Files.writeString(directory.resolve("policy"), SignedPolicy.open(signed).toPem());
    Path list = Files.write(directory.resolve("members"), members);
    return String.join(
        "\n",
        "kaiku.trust.directory = " + ConfigUtil.quoteString(directory.toString()),
        "kaiku.trust.policy-file = " + ConfigUtil.quoteString(policy.toString()),
        "kaiku.node.members-file = " + ConfigUtil.quoteString(list.toString()));
  }

  private static List<String> faults(
      Build current, Build release, String settings, CurrentSettings own) throws Exception {
    String size = String.valueOf(2 * BusMembers.DATA_CENTRES.size());
    try (ProbeProcess old =
            ProbeProcess.probe(release, BusMembers.class, RELEASED, size, settings);
        ProbeProcess now = startCurrent(current, size, old, own)) {
      old.await("ready");
      now.await("ready");
      for (int event = 0; event < EVENTS; event++) {
        old.send(String.valueOf(event));
        now.send(String.valueOf(event));
      }
      List<String> atOld = expectedAt(RELEASED);
      List<String> atNow = expectedAt(CURRENT);
      old.await("event", events -> events.size() >= atOld.size(), ProbeProcess.TIMEOUT);
      now.await("event", events -> events.size() >= atNow.size(), ProbeProcess.TIMEOUT);
      // A duplicate that gossip causes arrives after a heartbeat or two.
      now.await("event", events -> events.size() > atNow.size(), Duration.ofSeconds(3));
      now.finish();
      old.finish();
      List<String> faults = new ArrayList<>(differences(atOld, old.printed("event")));
      faults.addAll(differences(atNow, now.printed("event")));
      return faults;
    }
  }

  private static ProbeProcess startCurrent(
      Build current, String size, ProbeProcess old, CurrentSettings own) throws Exception {
    String seed = old.await("address");
    return ProbeProcess.probe(
        current, BusMembers.class, CURRENT, size, own.given(old.printed("id")), seed);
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
