package io.kaiku.trust.core;

import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.text.Printable;
import io.kaiku.kernel.x509.CertificateExtensions;
import io.kaiku.kernel.x509.Chains;
import io.kaiku.kernel.x509.TrustAnchors;
import java.security.cert.X509Certificate;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;

/** The rules of the SPIFFE specifications for IDs, X.509-SVIDs and federation. */
public final class Spiffe {
  private static final String SCHEME = "spiffe://";

  // The bits of the key usage extension.
  private static final int KEY_CERT_SIGN = 5;
  private static final int CRL_SIGN = 6;

  private Spiffe() {}

  static boolean isId(String name) {
    return name.startsWith(SCHEME);
  }

  /** Returns whether a name is a SPIFFE ID with the forbidden path segment "." or "..". */
  public static boolean hasRelativeSegment(String name) {
    return name.matches(".*/\\.\\.?(/.*)?");
  }

  private static String domainOf(String id) {
    return id.substring(SCHEME.length()).replaceFirst("(?s)/.*", "").toLowerCase(Locale.ROOT);
  }

  private static List<String> domainsOf(X509Certificate authority) throws MalformedException {
    return CertificateExtensions.uris(authority).stream()
        .filter(Spiffe::isId)
        .map(Spiffe::domainOf)
        .toList();
  }

  /** Returns the trust domains of an anchor, or else of the nearest trusted CA above it. */
  static List<String> domainsOf(X509Certificate anchor, TrustAnchors anchors)
      throws MalformedException {
    for (X509Certificate authority : anchors.lineageOf(anchor)) {
      List<String> domains = domainsOf(authority);
      if (!domains.isEmpty()) {
        return domains;
      }
    }
    return List.of();
  }

  /** Checks the certificate of a SPIFFE ID as a validator must (X.509-SVID, 5.2). */
  static void checkLeaf(X509Certificate leaf, String id) throws MalformedException {
    String invalid = "the certificate of " + id + " is no valid X.509-SVID, because ";
    boolean[] usage = leaf.getKeyUsage();
    if (CertificateExtensions.uris(leaf).size() > 1) {
      throw new MalformedException(invalid + "it has several URIs");
    }
    if (usage != null && (usage[KEY_CERT_SIGN] || usage[CRL_SIGN])) {
      throw new MalformedException(invalid + "it has the key usage keyCertSign or cRLSign");
    }
    if (hasRelativeSegment(id)) {
      throw new MalformedException(invalid + "its path has the segment . or ..");
    }
  }

  /**
   * Checks that each CA with a SPIFFE ID has certified a service of its own trust domain. A DNS
   * name has no domain, so such a CA may certify one only if all trusted CAs are of its domain.
   */
  static void checkDomain(List<X509Certificate> path, String service, TrustAnchors anchors)
      throws MalformedException {
    for (X509Certificate authority : path.subList(1, path.size())) {
      List<String> domains =
          authority.equals(path.getLast()) ? domainsOf(authority, anchors) : domainsOf(authority);
      if (!domains.isEmpty()
          && !(isId(service) ? domains.contains(domainOf(service)) : areAllOf(domains, anchors))) {
        throw new MalformedException(
            "the certificate of "
                + service
                + " comes from the CA "
                + Chains.describe(authority.getSubjectX500Principal())
                + ", which may issue only SPIFFE IDs of its trust domain "
                + Printable.replaceControls(String.join(", ", domains), '?'));
      }
    }
  }

  private static boolean areAllOf(List<String> domains, TrustAnchors anchors)
      throws MalformedException {
    for (X509Certificate anchor : anchors.trusted()) {
      if (!domainsOf(anchor, anchors).equals(domains)) {
        return false;
      }
    }
    return true;
  }

  /**
   * Returns the CAs that could issue the IDs of another CA's trust domain. They cannot be refused,
   * because a domain that moves to an upstream CA has such a bundle.
   */
  static List<X509Certificate> unboundIn(TrustAnchors anchors) throws MalformedException {
    List<X509Certificate> unbound = new ArrayList<>();
    for (X509Certificate anchor : anchors.trusted()) {
      if (domainsOf(anchor, anchors).isEmpty()) {
        unbound.add(anchor);
      }
    }
    return unbound.size() == anchors.trusted().size() ? List.of() : unbound;
  }
}
