package io.kaiku.services.actor;

import io.kaiku.kernel.access.Authorizer;
import io.kaiku.kernel.access.Claim;
import io.kaiku.kernel.access.Denial;
import io.kaiku.kernel.access.Permission;
import io.kaiku.kernel.id.PeerId;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.Set;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Warns of each role that this peer announces without the right to it. Thread-safe. */
final class LocalClaims {
  private static final Logger LOG = LoggerFactory.getLogger("io.kaiku.access");

  private final Supplier<Authorizer> authorizer;
  private final Set<Claim> claims = new LinkedHashSet<>();
  private Set<Permission> reported = Set.of();

  LocalClaims(Supplier<Authorizer> authorizer) {
    this.authorizer = authorizer;
  }

  synchronized void set(Claim claim, boolean isAnnounced) {
    if (isAnnounced) {
      claims.add(claim);
    } else {
      claims.remove(claim);
    }
  }

  /** Reports the permissions that are missing now, and were not at the last check. */
  synchronized void check(PeerId self) {
    Authorizer current = authorizer.get();
    Set<Permission> missing = new HashSet<>();
    for (Claim claim : claims) {
      Permission wanted = claim.permission();
      if (current.grants(self, wanted) || current.isUndecided(self, wanted)) {
        continue;
      }
      // In audit mode, the authorizer's observer logs it.
      Denial denial = current.check(self, wanted);
      if (denial != null && missing.add(wanted) && !reported.contains(wanted)) {
        LOG.atWarn()
            .addKeyValue("event", "access.denied")
            .addKeyValue("service", denial.subject())
            .log(
                "other peers ignore a role that this peer announces, because {}; grant the right,"
                    + " or start this peer without that role",
                denial.text());
      }
    }
    reported = missing;
  }
}
