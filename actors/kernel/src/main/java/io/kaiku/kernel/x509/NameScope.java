package io.kaiku.kernel.x509;

import static io.kaiku.kernel.x509.CertificateExtensions.textOf;

import io.kaiku.kernel.text.Printable;
import java.net.InetAddress;
import java.net.UnknownHostException;
import java.security.cert.X509Certificate;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.bouncycastle.asn1.ASN1OctetString;
import org.bouncycastle.asn1.x500.RDN;
import org.bouncycastle.asn1.x500.X500Name;
import org.bouncycastle.asn1.x500.style.BCStyle;
import org.bouncycastle.asn1.x500.style.IETFUtils;
import org.bouncycastle.asn1.x509.Extension;
import org.bouncycastle.asn1.x509.GeneralName;
import org.bouncycastle.asn1.x509.GeneralSubtree;
import org.bouncycastle.asn1.x509.NameConstraints;
import org.bouncycastle.asn1.x509.OtherName;
import org.jspecify.annotations.Nullable;

/**
 * The name constraints of one CA (RFC 5280, 4.2.1.10). The JDK does not apply those of a trust
 * anchor, and does not report which name violates those of an intermediate CA.
 */
final class NameScope {
  /** The otherName that holds an internationalized email address (RFC 8398). */
  private static final String UTF8_MAILBOX = "1.3.6.1.5.5.7.8.9";

  private static final Pattern HOST = Pattern.compile("[\\w*.-]+");
  private static final Pattern MAILBOX = Pattern.compile("[ -~]+@([\\w.-]+)");

  /** Parsers disagree about the host of a URI with a user, or with a colon only in its path. */
  private static final Pattern URI = Pattern.compile("[^:]+://([\\w.-]+)(:\\d+(/.*)?|/[^:]*)?");

  private final List<GeneralSubtree> permitted;
  private final List<GeneralSubtree> excluded;

  NameScope(X509Certificate authority) {
    var constraints =
        NameConstraints.getInstance(
            CertificateExtensions.valueOf(authority, Extension.nameConstraints));
    permitted = listOf(constraints == null ? null : constraints.getPermittedSubtrees());
    excluded = listOf(constraints == null ? null : constraints.getExcludedSubtrees());
  }

  private static List<GeneralSubtree> listOf(GeneralSubtree @Nullable [] subtrees) {
    return subtrees == null ? List.of() : List.of(subtrees);
  }

  /** Returns the subject, the email addresses in it, and the alternative names. */
  static List<GeneralName> namesOf(X509Certificate certificate) {
    List<GeneralName> names = new ArrayList<>(CertificateExtensions.alternativeNames(certificate));
    X500Name subject = CertificateExtensions.subjectOf(certificate);
    if (subject.size() > 0) {
      names.add(new GeneralName(subject));
    }
    CertificateExtensions.attributes(certificate, BCStyle.EmailAddress)
        .forEach(address -> names.add(new GeneralName(GeneralName.rfc822Name, address)));
    return names;
  }

  /**
   * Returns the names of an end entity. Without a DNS name, a common name counts as one if it has
   * that form. A single label counts only for a TLS server, whose clients compare it with the host.
   */
  static List<GeneralName> namesOfLeaf(X509Certificate leaf, boolean isServer) {
    List<GeneralName> names = namesOf(leaf);
    if (names.stream().noneMatch(name -> name.getTagNo() == GeneralName.dNSName)) {
      CertificateExtensions.commonNames(leaf).stream()
          .filter(
              name ->
                  name.contains("\0")
                      || (HOST.matcher(name).matches() && (isServer || name.contains("."))))
          .forEach(name -> names.add(new GeneralName(GeneralName.dNSName, name)));
    }
    return names;
  }

  /** Returns the forms of names that have a constraint, as tags of {@link GeneralName}. */
  Stream<Integer> forms() {
    return Stream.concat(permitted.stream(), excluded.stream())
        .map(one -> one.getBase().getTagNo());
  }

  /** Returns whether the CA may certify a name. It may not if a constraint cannot be evaluated. */
  boolean allows(GeneralName name) {
    List<GeneralSubtree> inside = permitted.stream().filter(one -> applies(one, name)).toList();
    List<GeneralSubtree> outside = excluded.stream().filter(one -> applies(one, name)).toList();
    return Stream.concat(inside.stream(), outside.stream())
            .allMatch(
                one ->
                    isComparable(name)
                        && one.getMinimum().signum() == 0
                        && one.getMaximum() == null)
        && (inside.isEmpty() || inside.stream().anyMatch(one -> contains(one.getBase(), name)))
        && outside.stream()
            .noneMatch(one -> contains(one.getBase(), name) || isWildcardFor(name, one.getBase()));
  }

  private static boolean applies(GeneralSubtree subtree, GeneralName name) {
    GeneralName base = subtree.getBase();
    if (name.getTagNo() != GeneralName.otherName) {
      return base.getTagNo() == name.getTagNo();
    }
    return base.getTagNo() == GeneralName.otherName
        ? typeOf(base).equals(typeOf(name))
        : (base.getTagNo() == GeneralName.rfc822Name && typeOf(name).equals(UTF8_MAILBOX));
  }

  private static String typeOf(GeneralName otherName) {
    return OtherName.getInstance(otherName.getName()).getTypeID().getId();
  }

  private static boolean isComparable(GeneralName name) {
    return switch (name.getTagNo()) {
      case GeneralName.dNSName -> HOST.matcher(textOf(name)).matches();
      case GeneralName.rfc822Name -> !hostOf(name, MAILBOX).isEmpty();
      case GeneralName.uniformResourceIdentifier -> !hostOf(name, URI).isEmpty();
      case GeneralName.iPAddress -> octetsOf(name).length == 4 || octetsOf(name).length == 16;
      case GeneralName.directoryName -> true;
      default -> false;
    };
  }

  private static boolean contains(GeneralName base, GeneralName name) {
    return switch (name.getTagNo()) {
      case GeneralName.dNSName -> {
        String domain = lowerCase(base);
        yield domain.isEmpty()
            || containsHost(domain, lowerCase(name))
            || lowerCase(name).endsWith("." + domain);
      }
      case GeneralName.rfc822Name -> {
        int hostStart = textOf(base).lastIndexOf('@') + 1;
        yield (hostStart <= 1 || textOf(name).startsWith(textOf(base).substring(0, hostStart)))
            && containsHost(lowerCase(base).substring(hostStart), hostOf(name, MAILBOX));
      }
      case GeneralName.uniformResourceIdentifier ->
          containsHost(lowerCase(base), hostOf(name, URI));
      case GeneralName.iPAddress -> containsAddress(octetsOf(base), octetsOf(name));
      default -> {
        RDN[] prefix = X500Name.getInstance(base.getName()).getRDNs();
        RDN[] parts = X500Name.getInstance(name.getName()).getRDNs();
        yield prefix.length <= parts.length
            && IntStream.range(0, prefix.length)
                .allMatch(i -> IETFUtils.rDNAreEqual(prefix[i], parts[i]));
      }
    };
  }

  private static boolean containsHost(String base, String host) {
    return base.startsWith(".") ? host.endsWith(base) : host.equals(base);
  }

  /** The range is a network address, followed by its mask. */
  private static boolean containsAddress(byte[] range, byte[] address) {
    return range.length == 2 * address.length
        && IntStream.range(0, address.length)
            .allMatch(i -> ((range[i] ^ address[i]) & range[address.length + i]) == 0);
  }

  private static boolean isWildcardFor(GeneralName name, GeneralName host) {
    return name.getTagNo() == GeneralName.dNSName
        && lowerCase(name).equals(lowerCase(host).replaceFirst("^[^.]+", "*"));
  }

  /** Returns the host in lower case, or an empty text if the name does not have the syntax. */
  private static String hostOf(GeneralName name, Pattern syntax) {
    Matcher matcher = syntax.matcher(lowerCase(name));
    return matcher.matches() ? matcher.group(1) : "";
  }

  private static String lowerCase(GeneralName name) {
    return textOf(name).toLowerCase(Locale.ROOT);
  }

  private static byte[] octetsOf(GeneralName name) {
    return ASN1OctetString.getInstance(name.getName()).getOctets();
  }

  /** Returns a name for a message. */
  static String describe(GeneralName name) {
    if (name.getTagNo() != GeneralName.iPAddress) {
      return Printable.replaceControls(name.getName().toString(), '?');
    }
    try {
      return InetAddress.getByAddress(octetsOf(name)).getHostAddress();
    } catch (UnknownHostException wrongLength) {
      return "a malformed IP address";
    }
  }
}
