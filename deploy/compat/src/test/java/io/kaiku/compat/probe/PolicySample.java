package io.kaiku.compat.probe;

import static io.kaiku.compat.probe.Probes.await;
import static io.kaiku.compat.probe.Probes.awaitUntil;
import static io.kaiku.compat.probe.Samples.found;

import io.kaiku.kernel.access.Permission;
import io.kaiku.kernel.access.Right;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.streams.Peer;
import io.kaiku.trust.PeerTrust;
import io.kaiku.trust.core.SignedPolicy;
import java.math.BigInteger;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/**
 * The directory of a CA, a signed policy, and the data directory of a peer that has stored it. The
 * policy has every right and every kind of revocation. That of 1.1.0 also has lines without an
 * effect, which later releases refuse to sign.
 */
record PolicySample(Path directory) implements Samples.Sample {
  private static final String PEER = "12D3KooWD3eckifWpRn9wQpMG9R9hX3sD158z7EqHWmweQAJU5SA";
  private static final String POLICY =
      """
      # Grüße
      orders, retired may publish orders, orders.*
      billing may consume orders # as billing
      audit may consume * as report-*
      audit may publish "orders.*"
      spiffe://shop/ns/*/sa/stock may serve Inventory
      orders may call Inventory
      keeper may keep *
      admin may manage *
      gateway may act-for orders
      @members may subscribe orders
      revoke service retired
      revoke certificate 5F3A90C1D2
      revoke peer PEER
      """
          .replace("PEER", PEER);
  private static final List<String> SERVICES =
      List.of(
          "orders",
          "retired",
          "billing",
          "billing.shop.svc",
          "audit",
          "reports",
          "spiffe://shop/ns/eu/sa/stock",
          "keeper",
          "admin",
          "gateway");

  @Override
  public void write() throws Exception {
    pki().create("orders");
    pki().sign(POLICY);
    try (Peer peer = start("stored", pki().settingsWithPolicyOf("orders"))) {
      awaitStored(peer);
    }
  }

  @Override
  public void read() throws Exception {
    try (Peer peer = start("empty", pki().settingsWithPolicyOf("orders"))) {
      describe("signed", peer);
    }
    try (Peer peer = start("stored", pki().settingsOf("orders"))) {
      describe("stored", peer);
      // The CA must still issue certificates, and a new policy must replace the stored one.
      pki().issue("billing");
      pki().sign("billing may publish orders\n");
      try (Peer other = start("other", pki().settingsWithPolicyOf("billing"))) {
        await(other.connect(peer.addresses().getFirst()));
        awaitStored(other);
        found("new certificate", peer.service(other.id()));
        found("new rights", rightsOf("billing", peer));
      }
    }
  }

  /** Waits until the directory {@code stored} has the policy of a peer. */
  private void awaitStored(Peer peer) throws Exception {
    Path file = directory.resolve("stored/policy.pem");
    String expected = trustOf(peer).policy().orElseThrow().toPem();
    awaitUntil(() -> Files.exists(file) && Files.readString(file).equals(expected));
  }

  private static void describe(String label, Peer peer) throws MalformedException {
    SignedPolicy signed = trustOf(peer).policy().orElseThrow();
    found(label, "version", signed.version(), "by", signed.signer(), "at", peer.service(peer.id()));
    found(
        label,
        "revokes",
        signed.policy().revokes(new BigInteger("5F3A90C1D2", 16)),
        signed.policy().revokes(PeerId.parse(PEER)));
    SERVICES.forEach(service -> found(label, "rights of", service, rightsOf(service, peer)));
  }

  private static List<String> rightsOf(String service, Peer peer) {
    List<String> granted = new ArrayList<>();
    for (Right right : Right.values()) {
      if (right.keyword().equals("create")) {
        continue; // No release that has written a sample knows it.
      }
      for (String target : List.of("orders", "orders.eu", "Inventory")) {
        for (String name : right == Right.CONSUME ? List.of("billing", "report-1") : List.of("")) {
          if (trustOf(peer)
              .authorizer()
              .allowsActing(service, service, new Permission(right, target, name))) {
            granted.add(String.join(" ", right.name(), target, name).strip());
          }
        }
      }
    }
    return granted.stream().sorted().toList();
  }

  private static PeerTrust trustOf(Peer peer) {
    return peer.runtime().trust().orElseThrow().trust();
  }

  private Pki pki() {
    return new Pki(System.getProperty("java.class.path"), directory.resolve("pki"));
  }

  private Peer start(String data, String settings) {
    return Peer.builder()
        .listen("/memory/0")
        .dataFolder(directory.resolve(data))
        .config(settings)
        .startBlocking();
  }
}
