package io.kaiku.trust;

import io.kaiku.kernel.x509.Chains;
import io.kaiku.node.metrics.MetricNames;
import io.kaiku.node.metrics.Metrics;
import java.security.cert.X509Certificate;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.function.LongSupplier;
import java.util.function.Supplier;

/** The gauges of a peer's certificates and policy. */
public final class TrustMetrics {
  private TrustMetrics() {}

  /** Registers the gauges, and returns the actions that remove them. */
  public static List<Runnable> register(PeerTrust trust, String peerTag) {
    List<Runnable> removers = new ArrayList<>();
    Supplier<X509Certificate> authority = () -> trust.certificate().authority();
    add(
        removers,
        Map.of("peer", peerTag, "certificate", "service"),
        () -> trust.certificate().leaf(),
        () -> trust.certificate().expiresMs());
    add(
        removers,
        Map.of("peer", peerTag, "certificate", "ca"),
        authority,
        () -> Chains.endMs(authority.get()));
    removers.add(
        Metrics.gauge(MetricNames.POLICY_VERSION, Map.of("peer", peerTag), trust::storedVersion));
    removers.add(
        Metrics.gaugeOfSeconds(
            MetricNames.POLICY_SIGNER_REMAINING,
            Map.of("peer", peerTag),
            () -> Math.max(0, trust.signerExpiresMs() - PeerTrust.timeMs()) / 1_000));
    removers.add(
        Metrics.gauge(
            MetricNames.POLICY_ADMITS_ANYONE,
            Map.of("peer", peerTag),
            () -> trust.authorizer().admitsAnyone() ? 1 : 0));
    return removers;
  }

  private static void add(
      List<Runnable> removers,
      Map<String, String> tags,
      Supplier<X509Certificate> certificate,
      LongSupplier expiresMs) {
    removers.add(
        Metrics.gaugeOfSeconds(
            MetricNames.CERTIFICATE_REMAINING,
            tags,
            () -> Math.max(0, expiresMs.getAsLong() - PeerTrust.timeMs()) / 1_000));
    removers.add(
        Metrics.gaugeOfSeconds(
            MetricNames.CERTIFICATE_LIFETIME,
            tags,
            () -> (Chains.endMs(certificate.get()) - Chains.startMs(certificate.get())) / 1_000));
  }
}
