package io.kaiku.architecture.certificates;

import static io.kaiku.architecture.certificates.Draft.DAY;
import static io.kaiku.architecture.certificates.Draft.NOW;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import ch.qos.logback.classic.Level;
import io.kaiku.app.trust.CaDirectory;
import io.kaiku.harness.CapturedLog;
import io.kaiku.harness.Wait;
import io.kaiku.kernel.access.Denial;
import io.kaiku.kernel.access.Permission;
import io.kaiku.kernel.access.Policy;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.machine.Direction;
import io.kaiku.kernel.net.Connection;
import io.kaiku.kernel.net.End;
import io.kaiku.kernel.net.SubstreamResetException;
import io.kaiku.kernel.net.TransportException;
import io.kaiku.kernel.text.Pem;
import io.kaiku.trust.CertificateAuthenticator;
import io.kaiku.trust.PeerTrust;
import io.kaiku.trust.TrustMetrics;
import io.kaiku.trust.core.Certificates;
import io.kaiku.trust.core.SignedPolicy;
import io.kaiku.trust.core.TrustState;
import java.lang.reflect.Proxy;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import kamon.Kamon;
import kamon.metric.Instrument;
import kamon.metric.MeasurementUnit;
import org.bouncycastle.asn1.DERSequence;
import org.bouncycastle.asn1.x509.KeyPurposeId;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Checks what a peer does and reports when certificates are odd, renewed, replaced or expired. */
class CertificateLifecycleTest {
  private static final Draft ROOT = Draft.root("Root CA");
  private static final Holder ADMIN = Holder.of(ROOT.leaf("DNS:admin"), ROOT);
  private static final Holder EXPIRED_ADMIN = Holder.of(ROOT.leaf("DNS:admin").days(-20, -8), ROOT);

  @AutoClose private final CapturedLog log = new CapturedLog(Level.WARN, "io.kaiku.trust");

  @TempDir Path directory;

  private String logged() {
    return log.lines().stream().collect(Collectors.joining("\n"));
  }

  @Test
  void aPolicyOutlivesTheRenewalOfItsCa() throws Exception {
    SignedPolicy policy = ADMIN.policy(NOW - 5 * DAY);
    TrustState state = Holder.of(ADMIN.leaf(), ROOT.reissuedBy(null).days(-1, 90)).verifier(null);

    assertThatThrownBy(() -> state.acceptPolicy(policy, NOW - 2 * DAY))
        .hasMessageContaining("not valid before");
    assertThat(state.acceptPolicy(policy, NOW)).isTrue();
  }

  @Test
  void aCredentialOutlivesTheRenewalOfItsCa() throws Exception {
    TrustState state = Holder.of(ADMIN.leaf(), ROOT.reissuedBy(null).days(-9, 0)).verifier(null);
    state.acceptCredential(ADMIN.credential(), NOW - 60_000);

    state.setRules(ADMIN.verifier(null).rules(), NOW - 60_000);
    state.expire(NOW + 60_000);

    assertThat(state.authorizer().serviceOf(Holder.PEER.peerId())).isEqualTo("admin");
  }

  @Test
  void aStoredPolicyLoadsAlthoughItsSignerIsNoLongerAccepted() throws Exception {
    Holder signer = Holder.of(ROOT.leaf("URI:spiffe://shop/../admin", "URI:https://shop/"), ROOT);

    TrustState state =
        signer.verifier(SignedPolicy.parsePem(Bytes.utf8(signer.policy(NOW).toPem())));

    assertThat(state.authorizer().policy()).isNotNull();
    assertThat(state.distrustOfPolicy()).contains("X.509-SVID");
  }

  private LocalPeer peerWithBackdatedPolicyPending() throws Exception {
    ADMIN.write(directory);
    Path file =
        Files.writeString(
            directory.resolve("policy"), EXPIRED_ADMIN.policy(NOW - 10 * DAY).toPem());
    LocalPeer peer = LocalPeer.start(directory, Map.of("policy-file", file.toString()));
    Files.writeString(file, EXPIRED_ADMIN.policy(NOW - 9 * DAY).toPem());
    return peer;
  }

  @Test
  void anExpiredSignerIsReported() throws Exception {
    LocalPeer peer = peerWithBackdatedPolicyPending();

    peer.trust().refresh(Set.of(), false);

    assertThat(logged()).containsOnlyOnce("is in effect, but its signer");
  }

  @Test
  void aGaugeShowsTheRemainingValidityOfTheSigner() throws Exception {
    PeerTrust trust = peerWithBackdatedPolicyPending().trust();
    assertThat(signerGaugeOf(trust)).isZero();

    trust.apply(Policy.parse(Bytes.EMPTY));

    assertThat(signerGaugeOf(trust) * 1_000 / DAY).isBetween(29.0, 30.0);
  }

  private static double signerGaugeOf(PeerTrust trust) {
    List<Runnable> removers = TrustMetrics.register(trust, "signer-test");
    try {
      var gauge =
          Kamon.gauge("kaiku.policy.signer.remaining", MeasurementUnit.time().seconds())
              .withTag("peer", "signer-test");
      return (Double) ((Instrument.Snapshotting<?>) gauge).snapshot(false);
    } finally {
      removers.forEach(Runnable::run);
    }
  }

  @Test
  void anExpiredSignerCannotReplaceThePolicy() throws Exception {
    LocalPeer peer = peerWithBackdatedPolicyPending();

    assertThatThrownBy(peer::reload).hasMessageContaining("the policy's signer expired");
    assertThat(peer.trust().policy().orElseThrow().version()).isEqualTo(NOW - 10 * DAY);
    assertThat(peer.trust().apply(Policy.parse(Bytes.EMPTY)))
        .isSameAs(peer.trust().policy().orElseThrow());
  }

  @Test
  void problemsOfThePolicyFileAreLoggedBesideThoseOfTheCertificate() throws Exception {
    LocalPeer peer = peerWithBackdatedPolicyPending();
    EXPIRED_ADMIN.write(directory);
    assertThatThrownBy(peer::reload).hasMessageContaining("tls.crt");
    for (int poll = 0; poll < 4; poll++) {
      peer.trust().refresh(Set.of(), false);
    }
    ADMIN.write(directory);
    Files.writeString(directory.resolve("policy"), ADMIN.policy(NOW - 15 * DAY).toPem());
    peer.reload();
    peer.reload();

    assertThat(logged())
        .containsOnlyOnce("tls.crt")
        .containsOnlyOnce("the policy's signer expired")
        .containsOnlyOnce("policy-file has no effect");
  }

  @Test
  void aWrongCaFileAffectsNeitherTheTrustedCasNorARenewal() throws Exception {
    LocalPeer peer = LocalPeer.start(ADMIN, directory);
    Draft wrong = Draft.root("Staging CA");
    Draft renewed = ROOT.leaf("DNS:admin");
    Holder.of(renewed, wrong).write(directory);

    assertThatThrownBy(peer::reload).hasMessageContainingAll("ca.crt", "previous CAs stay");
    assertThat(peer.trust().certificate().leaf()).isEqualTo(renewed.certificate());
    assertThat(peer.trust().serviceOf(ADMIN.signer().chain())).isEqualTo("admin");

    Holder.of(wrong.leaf("DNS:admin"), wrong).write(directory);
    peer.reload();
    assertThatThrownBy(() -> peer.trust().serviceOf(ADMIN.signer().chain()))
        .hasMessageContaining("not signed by a trusted CA");
  }

  @Test
  void aWrongCertificateFileDoesNotDelayTheRemovalOfACa() throws Exception {
    Draft retired = Draft.root("Retired CA");
    LocalPeer peer = LocalPeer.start(Holder.of(ADMIN.leaf(), ROOT, retired), directory);
    EXPIRED_ADMIN.write(directory);

    assertThatThrownBy(peer::reload).hasMessageContainingAll("tls.crt", "expired at");
    assertThatThrownBy(() -> peer.trust().serviceOf(List.of(retired.leaf("DNS:a").certificate())))
        .hasMessageContaining("not signed by a trusted CA");
  }

  @Test
  void theChainIsSentInOrderWithItsCrossSignatureAndWithoutStrangers() throws Exception {
    Draft issuer = ROOT.ca("Issuing CA");
    Draft leaf = issuer.leaf("DNS:orders");
    Draft cross = ROOT.reissuedBy(Draft.root("Old CA"));
    Draft expired = issuer.leaf(leaf.keys, "DNS:orders").days(-9, -1);
    Holder holder =
        Holder.of(leaf, ROOT)
            .presenting(expired, cross, Draft.root("Other CA"), issuer, issuer, ADMIN.leaf());

    assertThat(LocalPeer.start(holder, directory).files().certificate(NOW).chain())
        .isEqualTo(Draft.certificates(List.of(leaf, issuer, cross)));
  }

  @Test
  void certificatesThatAllNameEachOtherEndTheSearch() {
    Draft loop = Draft.root("Loop CA");
    var holder =
        new Holder(
            loop.leaf("DNS:a"),
            Stream.generate(() -> loop.reissuedBy(null)).limit(15).toList(),
            List.of(ROOT));

    assertThatThrownBy(() -> holder.authorities().validate(holder.signer().chain(), NOW))
        .hasMessageContaining("not signed by a trusted CA");
  }

  private static Holder withFirstName(String name) {
    return Holder.of(
        ROOT.leaf("DNS:" + name, "DNS:orders.shop.svc").subject("CN=orders.shop.svc"), ROOT);
  }

  @ParameterizedTest
  @ValueSource(strings = {"localhost", "api.shop.svc"})
  void aDoubtfulNameIsKeptWithAWarning(String name) throws Exception {
    LocalPeer peer = LocalPeer.start(withFirstName(name), directory);
    peer.reload();

    assertThat(peer.trust().certificate().service()).isEqualTo(name);
    assertThat(logged()).containsOnlyOnce("(" + name + ", orders.shop.svc)");
  }

  @Test
  void aSharedNameOfAClientIsReportedAndNeverAdvised() throws Exception {
    String name =
        LocalPeer.start(ADMIN, directory)
            .trust()
            .serviceOf(withFirstName("localhost").signer().chain());

    assertThat(new Denial(Denial.Kind.NOT_GRANTED, name, Permission.consume("orders", "a")).text())
        .doesNotContain("localhost may consume")
        .contains("first DNS name");
    assertThat(logged()).contains("a TLS client has the service name localhost");
  }

  @Test
  void aWildcardAsTheFirstNameIsNamed() {
    assertThatThrownBy(() -> LocalPeer.start(withFirstName("*.shop.svc"), directory))
        .hasMessageContainingAll("Only the first", "*.shop.svc, orders.shop.svc");
  }

  @Test
  void anRsaPssKeyIsNamed() {
    Holder holder = Holder.of(ROOT.leaf(Draft.newKeys("RSASSA-PSS", 1_024), "DNS:orders"), ROOT);

    assertThatThrownBy(() -> LocalPeer.start(holder, directory)).hasMessageContaining("RSA-PSS");
  }

  @Test
  void aTrustedCertificateIsReadOrNamed() throws Exception {
    Bytes root = Bytes.wrap(ROOT.certificate().getEncoded());
    Bytes onlyClients =
        Bytes.wrap(new DERSequence(new DERSequence(KeyPurposeId.id_kp_clientAuth)).getEncoded());
    ADMIN.write(directory);

    for (String before : List.of("", Draft.pem(List.of(Draft.root("Other CA"))))) {
      Files.writeString(
          directory.resolve("ca.crt"), before + Pem.format("TRUSTED CERTIFICATE", root));
      assertThat(LocalPeer.start(directory, Map.of()).trust().certificate().authority())
          .isEqualTo(ROOT.certificate());

      Files.writeString(
          directory.resolve("ca.crt"),
          before + Pem.format("TRUSTED CERTIFICATE", root.concat(onlyClients)));
      assertThatThrownBy(() -> LocalPeer.start(directory, Map.of()))
          .hasMessageContainingAll("TRUSTED CERTIFICATE", "openssl x509");
    }
  }

  @Test
  void aCaWithoutATrustDomainIsReportedBesideOneThatHasIt() throws Exception {
    Draft shop = Draft.root("Shop CA").names("URI:spiffe://shop");

    LocalPeer.start(Holder.of(shop.leaf("DNS:orders"), shop), directory);
    LocalPeer.start(
        Holder.of(shop.leaf("URI:spiffe://shop/a"), shop, Draft.root("Unbound CA")), directory);

    assertThat(logged()).containsOnlyOnce("CN=Unbound CA,O=shop has no SPIFFE ID");
  }

  @Test
  void theCaCommandIssuesNothingThatPeersWouldRefuse() throws Exception {
    Draft limited = Draft.root("Limited CA").permits("DNS:team.example");
    Files.writeString(
        directory.resolve("ca.crt"),
        Draft.pem(List.of(limited.reissuedBy(null).days(-9, -1), limited)));
    Files.writeString(directory.resolve("ca.key"), Holder.of(limited).signer().keyPem());
    var ca = new CaDirectory(directory);

    assertThatThrownBy(() -> ca.issue("admin", List.of(), Duration.ofDays(1)))
        .hasMessageContaining("do not allow admin");
    assertThatThrownBy(() -> ca.issue("spiffe://shop/../admin", List.of(), Duration.ofDays(1)))
        .hasMessageContaining("segment");
    assertThat(directory.resolve("admin")).doesNotExist();
    assertThat(Certificates.serviceOf(ca.issue("a.team.example", List.of(), Duration.ofDays(1))))
        .isEqualTo("a.team.example");
  }

  @Test
  void aClosedConnectionIsNotBlamedOnTheCertificate() throws Exception {
    var authenticator =
        new CertificateAuthenticator(LocalPeer.start(ADMIN, directory).trust(), Optional.empty());
    var duplicate = new End(End.By.PEER, ErrorCode.SUPPLANTED, "");
    var limited = new End(End.By.PEER, ErrorCode.RATE_LIMITED, "");

    for (Exception failure :
        List.of(
            new SubstreamResetException(duplicate),
            new TransportException.ConnectionClosed(duplicate))) {
      List<String> calls = new CopyOnWriteArrayList<>();
      assertThatThrownBy(
              authenticator
                      .authenticate(failingWith(failure, calls), () -> {})
                      .toCompletableFuture()
                  ::join)
          .hasCauseInstanceOf(TransportException.ConnectionClosed.class);
      assertThat(calls).contains("close");
    }
    assertThat(
            Wait.value(
                    authenticator.authenticate(
                        failingWith(new SubstreamResetException(limited), new ArrayList<>()),
                        () -> {}))
                .orElseThrow())
        .contains("RATE_LIMITED")
        .doesNotContain("certificate");
  }

  /** Returns a connection on which no substream opens. It records the methods that are called. */
  private static Connection failingWith(Exception failure, List<String> calls) {
    return (Connection)
        Proxy.newProxyInstance(
            Connection.class.getClassLoader(),
            new Class<?>[] {Connection.class},
            (proxy, method, arguments) -> {
              calls.add(method.getName());
              return switch (method.getName()) {
                case "remotePeer" -> Holder.PEER.peerId();
                case "direction" -> Direction.OUTBOUND;
                case "slow" -> false;
                default -> CompletableFuture.failedFuture(failure);
              };
            });
  }
}
