package io.kaiku.webtransport;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.crypto.Sha256;
import io.kaiku.kernel.id.Identity;
import io.kaiku.wire.tls.DerivedCertificate;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Rotates a peer's certificates, which browsers accept by hash only if they are valid for at most
 * 14 days. Each period has one certificate, which depends only on the identity key and the period,
 * so nothing is stored and no timer is needed. Thread-safe.
 */
final class CertificateSchedule {
  /** How long a certificate is valid before and after its period, to allow for clock skew. */
  static final Duration MARGIN = Duration.ofHours(1);

  /** The longest period that browsers allow. */
  static final Duration PERIOD = Duration.ofDays(14).minus(MARGIN.multipliedBy(2));

  private final Identity identity;
  private final long periodSeconds;
  private final InstantSource clock;

  /** Shifts the periods of this peer, so that the peers of a network do not all rotate at once. */
  private final long offsetSeconds;

  private @Nullable Certificates latest;

  /** The certificates of a period and of its neighbours. */
  record Certificates(
      long period,
      DerivedCertificate previous,
      DerivedCertificate current,
      DerivedCertificate next) {
    /** Returns the hashes for an address, which then stays valid until the next period ends. */
    Multiaddr advertised() {
      return Multiaddr.of(List.of(current.hash(), next.hash()));
    }

    /**
     * Returns the hashes for the Noise handshake. A client requires all that its address has, and
     * the address may be from the previous period.
     */
    List<Bytes> confirmed() {
      return List.of(previous.hash().value(), current.hash().value(), next.hash().value());
    }
  }

  CertificateSchedule(Identity identity, Duration period, InstantSource clock) {
    this.identity = identity;
    this.periodSeconds = period.toSeconds();
    this.clock = clock;
    this.offsetSeconds =
        Math.floorMod(Sha256.of(identity.publicKey().encoded()).beLong(0), periodSeconds);
  }

  /** Returns the certificates of the present period. The instance is the same throughout it. */
  synchronized Certificates now() {
    long period = Math.floorDiv(clock.instant().getEpochSecond() - offsetSeconds, periodSeconds);
    if (latest == null || latest.period != period) {
      latest = new Certificates(period, derive(period - 1), derive(period), derive(period + 1));
    }
    return latest;
  }

  private DerivedCertificate derive(long period) {
    Instant start = Instant.ofEpochSecond(offsetSeconds + period * periodSeconds);
    return DerivedCertificate.of(
        identity,
        "webtransport",
        start.minus(MARGIN),
        start.plusSeconds(periodSeconds).plus(MARGIN));
  }
}
