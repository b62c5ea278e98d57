package io.kaiku.architecture.certificates;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.app.admin.AdminEngines;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.netty.websocket.WebSocketEngines;
import io.kaiku.trust.core.Certificates;
import io.kaiku.trust.core.Handshake;
import io.kaiku.trust.core.TrustMessage;
import io.kaiku.trust.core.TrustState;
import io.netty.channel.embedded.EmbeddedChannel;
import io.netty.handler.ssl.SslHandler;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.EnumSet;
import java.util.List;
import java.util.stream.Stream;
import javax.net.ssl.SSLEngine;
import org.bouncycastle.asn1.x509.KeyPurposeId;
import org.bouncycastle.asn1.x509.KeyUsage;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestFactory;
import org.junit.jupiter.api.io.TempDir;

/**
 * Presents the same chains at every place that validates certificates. {@code ArchitectureTest}
 * fails when the code gains another place.
 */
class CertificatePlacesTest {
  private static final String HOST = "admin.shop";
  private static final String NAME = "DNS:" + HOST;
  private static final String ID = "URI:spiffe://shop/admin";
  private static final Draft HOME = Draft.root("Home CA");
  private static final EnumSet<Place> TLS_CLIENTS = EnumSet.of(Place.ADMIN_TLS, Place.WEB_SOCKET);

  @TempDir Path directory;

  private enum Place {
    OWN_FILES,
    RELOADED_FILES,
    ADMISSION,
    RELAYED_CREDENTIAL,
    POLICY_SIGNER,
    STORED_POLICY,
    GATEWAY_CLIENT,
    ADMIN_TLS,
    WEB_SOCKET
  }

  /** A chain, and a part of the reason for refusing it, which is empty if it is valid. */
  private record Case(String name, Holder holder, String refusal) {}

  private static Holder below(Draft root, String name) {
    return Holder.of(root.leaf(name), root);
  }

  private static List<Case> chains() {
    Draft root = Draft.root("Root CA");
    Draft upper = root.ca("Upper CA");
    Draft lower = upper.ca("Lower CA");
    Draft expired = Draft.root("Old CA").days(-9, -1);
    Draft team = root.ca("Team CA").permits("DNS:team.example");
    Draft limited = Draft.root("Limited CA").permits("DNS:team.example");
    Draft belowLimited = limited.ca("Issuing CA");
    Draft flat = Draft.root("Flat CA").pathLength(0);
    Draft belowFlat = flat.ca("Issuing CA");
    String outside = "name constraints that do not allow " + HOST;
    return List.of(
        new Case("ordinary", below(root, NAME), ""),
        new Case(
            "shuffled",
            Holder.of(lower.leaf(NAME), root).presenting(root, upper, expired, lower),
            ""),
        new Case(
            "expired cross-signature",
            below(root, NAME).presenting(root.reissuedBy(expired).days(-9, -1), expired),
            ""),
        new Case(
            "renewed CA", Holder.of(expired.leaf(NAME), expired, expired.reissuedBy(null)), ""),
        new Case(
            "constraint with a leading dot",
            below(Draft.root("Shop CA").permits("DNS:.shop"), NAME),
            ""),
        new Case("constrained root", below(limited, NAME), outside),
        new Case(
            "constrained and listed intermediate", Holder.of(team.leaf(NAME), root, team), outside),
        new Case(
            "listed below a constrained root",
            Holder.of(belowLimited.leaf(NAME), limited, belowLimited),
            outside),
        new Case(
            "path length",
            Holder.of(belowFlat.leaf(NAME), flat).presenting(belowFlat),
            "path length"),
        new Case(
            "forged",
            Holder.of(Draft.root("Team CA").leaf(NAME), root).presenting(team),
            "another key"),
        new Case("expired root", below(expired, NAME), "expired at"),
        new Case(
            "anchor is no CA", below(root.leaf("DNS:other").subject("CN=other"), NAME), "CA:TRUE"),
        new Case(
            "code signing",
            Holder.of(root.leaf(NAME).purpose(KeyPurposeId.id_kp_codeSigning), root),
            "extended key usage"));
  }

  private static List<Case> svids() {
    Draft shop = Draft.root("Shop CA").names("URI:spiffe://shop");
    Draft partner = Draft.root("Partner CA").names("URI:spiffe://partner");
    Draft posing = partner.ca("Posing CA").names("URI:spiffe://shop");
    Draft upstream = Draft.root("Upstream CA");
    Draft branch = upstream.ca("Branch CA").names("URI:spiffe://partner");
    String foreign = "trust domain partner";
    return List.of(
        new Case("federated", Holder.of(partner.leaf("URI:spiffe://partner/a"), shop, partner), ""),
        new Case("ID from a partner", Holder.of(partner.leaf(ID), shop, partner), foreign),
        new Case("DNS name from a partner", Holder.of(partner.leaf(NAME), shop, partner), foreign),
        new Case(
            "posing intermediate",
            Holder.of(posing.leaf(ID), shop, partner).presenting(posing),
            foreign),
        new Case(
            "common upstream CA", Holder.of(branch.leaf(ID), upstream).presenting(branch), foreign),
        new Case("two URIs", Holder.of(shop.leaf(ID, "URI:https://shop/"), shop), "several URIs"),
        new Case(
            "keyCertSign",
            Holder.of(shop.leaf(ID).usage(KeyUsage.digitalSignature | KeyUsage.keyCertSign), shop),
            "keyCertSign"),
        new Case(
            "cRLSign",
            Holder.of(shop.leaf(ID).usage(KeyUsage.digitalSignature | KeyUsage.cRLSign), shop),
            "cRLSign"),
        new Case("relative path", below(shop, "URI:spiffe://shop/a/../admin"), "segment"));
  }

  @TestFactory
  Stream<DynamicTest> everyPlaceAppliesTheSameRules() {
    var ofServices = EnumSet.complementOf(TLS_CLIENTS);
    return Stream.concat(
        chains().stream().flatMap(one -> Stream.of(Place.values()).map(place -> test(place, one))),
        svids().stream().flatMap(one -> ofServices.stream().map(place -> test(place, one))));
  }

  @TestFactory
  Stream<DynamicTest> tlsClientsCheckTheHost() {
    Draft limited = Draft.root("Limited CA").permits("DNS:team.example");
    Draft byCommonName = limited.leaf("IP:127.0.0.1").subject("CN=*.shop");
    Draft pinned = Draft.root("Server").names(NAME);
    return Stream.of(
            new Case("other host", below(HOME, "DNS:other.shop"), HOST),
            new Case("pinned", Holder.of(pinned, pinned), ""),
            new Case(
                "wildcard in the common name",
                Holder.of(byCommonName, limited),
                "name constraints"),
            new Case(
                "wildcard for an excluded host",
                below(Draft.root("Shop CA").constrains(true, false, NAME), "DNS:*.shop"),
                "name constraints"))
        .flatMap(one -> TLS_CLIENTS.stream().map(place -> test(place, one)));
  }

  @Test
  void theTrustFileOfWebSocketsIsReloaded() throws Exception {
    var engines = new WebSocketEngines(directory);
    Holder.of(HOME.leaf(NAME), Draft.root("Some other CA with a longer name")).write(directory);
    assertThatThrownBy(() -> handshake(engines.client(HOST), engines.server()))
        .hasStackTraceContaining("not signed by a trusted CA");

    for (String content : List.of(Draft.pem(List.of(HOME)), "half written")) {
      Files.writeString(directory.resolve("ca.crt"), content);
      handshake(engines.client(HOST), engines.server());
    }
  }

  private DynamicTest test(Place place, Case one) {
    return DynamicTest.dynamicTest(
        place + ": " + one.name,
        () -> {
          if (one.refusal.isEmpty()) {
            present(place, one.holder);
          } else {
            assertThatThrownBy(() -> present(place, one.holder))
                .hasStackTraceContaining(one.refusal);
          }
        });
  }

  /** Returns normally if the place accepts the chain. */
  private void present(Place place, Holder holder) throws Exception {
    String service =
        TLS_CLIENTS.contains(place) ? HOST : Certificates.serviceOf(holder.leaf().certificate());
    switch (place) {
      case OWN_FILES ->
          assertThat(LocalPeer.start(holder, directory).trust().certificate().service())
              .isEqualTo(service);
      case RELOADED_FILES -> {
        String name = service.equals(HOST) ? NAME : "URI:" + service.replace("..", "b");
        LocalPeer peer = LocalPeer.start(below(HOME, name), directory);
        holder.write(directory);
        peer.reload();
        assertThat(peer.trust().certificate().leaf()).isEqualTo(holder.leaf().certificate());
      }
      case ADMISSION -> {
        TrustState state = holder.verifier(null);
        TrustMessage request = Handshake.request(state, holder.credential());
        assertThat(
                Handshake.respond(state, Bytes.EMPTY, Holder.PEER.peerId(), request, Draft.NOW)
                    .refusal())
            .isEmpty();
      }
      case RELAYED_CREDENTIAL ->
          holder.verifier(null).acceptCredential(holder.credential(), Draft.NOW);
      case POLICY_SIGNER ->
          assertThat(holder.verifier(null).acceptPolicy(holder.policy(Draft.NOW), Draft.NOW))
              .isTrue();
      case STORED_POLICY ->
          assertThat(holder.verifier(holder.policy(Draft.NOW)).distrustOfPolicy()).isNull();
      case GATEWAY_CLIENT -> {
        var gateway =
            new Holder(
                HOME.leaf("DNS:gateway"),
                List.of(),
                Stream.concat(Stream.of(HOME), holder.trusted().stream()).toList());
        assertThat(LocalPeer.start(gateway, directory).trust().serviceOf(holder.signer().chain()))
            .isEqualTo(service);
      }
      case ADMIN_TLS -> {
        holder.write(directory);
        var engines = new AdminEngines(directory);
        handshake(engines.client(HOST), engines.server());
      }
      case WEB_SOCKET -> {
        holder.write(directory);
        var engines = new WebSocketEngines(directory);
        handshake(engines.client(HOST), engines.server());
      }
    }
  }

  /** Runs a TLS handshake in memory. */
  private static void handshake(SSLEngine clientEngine, SSLEngine serverEngine) {
    var tls = new SslHandler(clientEngine);
    var client = new EmbeddedChannel(tls);
    var server = new EmbeddedChannel(new SslHandler(serverEngine));
    try {
      while (!client.outboundMessages().isEmpty()) {
        server.writeInbound(client.outboundMessages().poll());
        while (!server.outboundMessages().isEmpty()) {
          client.writeInbound(server.outboundMessages().poll());
        }
      }
      assertThat(tls.handshakeFuture().isSuccess()).isTrue();
    } finally {
      for (EmbeddedChannel channel : List.of(client, server)) {
        var unused = channel.close();
        channel.releaseOutbound();
      }
    }
  }
}
