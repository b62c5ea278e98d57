package io.kaiku.compat;

import io.kaiku.compat.probe.CertifiedPeer;
import io.kaiku.compat.probe.Pki;
import java.util.List;
import java.util.Map;

/**
 * Runs two services of different versions with certificates. One version creates the CA and signs
 * the first policy, and the other signs the second. Each service has a certificate that the other
 * version has issued, and gets one of the policies only over the network. A fault throws an {@link
 * IllegalStateException}.
 */
final class MixedTrust {
  private static final String GRANTS =
      """
      orders, billing may publish, subscribe greetings
      orders, billing may call, serve ask.*
      """;

  private MixedTrust() {}

  static void run(Build first, Build second) throws Exception {
    try (var peers = new Replicas(CertifiedPeer.class, List.of())) {
      var firstPki = new Pki(first.classPathArgument(), peers.directory.resolve("pki"));
      var secondPki = new Pki(second.classPathArgument(), firstPki.directory());
      firstPki.create("billing");
      secondPki.issue("orders");

      firstPki.sign(GRANTS + "orders, billing may publish earlier\n");
      peers.start("orders", first, firstPki.settingsWithPolicyOf("orders"));
      peers.start("billing", second, firstPki.settingsOf("billing"));
      check(peers, "earlier", "later");

      peers.stop("orders");
      secondPki.sign(GRANTS + "orders, billing may publish later\n");
      peers.start("billing", second, secondPki.settingsWithPolicyOf("billing"));
      peers.start("orders", first, secondPki.settingsOf("orders"));
      check(peers, "later", "earlier");
    }
  }

  private static void check(Replicas peers, String allowed, String denied) throws Exception {
    for (ProbeProcess peer : peers.running().values()) {
      peer.execute("allowed " + allowed);
      peer.execute("denied " + denied);
      peer.execute("listen");
    }
    greet(peers.running().firstEntry(), peers.running().lastEntry());
    greet(peers.running().lastEntry(), peers.running().firstEntry());
  }

  private static void greet(
      Map.Entry<String, ProbeProcess> from, Map.Entry<String, ProbeProcess> to) throws Exception {
    List<String> name = from.getValue().execute("greet " + to.getKey(), "known-as");
    if (!name.equals(List.of(from.getKey()))) {
      throw new IllegalStateException(to.getKey() + " knows " + from.getKey() + " as " + name);
    }
    if (!to.getValue().await("event", names -> names.containsAll(name), ProbeProcess.TIMEOUT)) {
      throw new IllegalStateException(to.getKey() + " has received no event of " + from.getKey());
    }
  }
}
