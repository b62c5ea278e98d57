package io.kaiku.architecture.certificates;

import static io.kaiku.architecture.certificates.Draft.NOW;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.trust.core.Authorities;
import java.util.HexFormat;
import java.util.List;
import org.bouncycastle.asn1.ASN1ObjectIdentifier;
import org.bouncycastle.asn1.x509.Extension;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Checks CAs whose limits are incomplete, and certificates that are costly to parse. */
class AuthoritiesTest {
  @ParameterizedTest
  @CsvSource({
    "DNS:team.example, URI:spiffe://shop/admin, any SPIFFE ID",
    "URI:partner, DNS:admin, any DNS name",
    "dirName:O=shop, DNS:admin, any DNS name and any SPIFFE ID"
  })
  void constraintsThatLeaveAFormOfServiceNamesOpenAreReported(
      String permitted, String name, String open) throws Exception {
    Draft root = Draft.root("Team CA").permits(permitted);
    Authorities trusted = trusting(root);

    assertThat(name)
        .endsWith(trusted.validate(List.of(root.leaf(name).certificate()), NOW).service());
    assertThat(trusted.warnings()).singleElement().asString().contains("Team CA", open + ";");
  }

  @Test
  void completeLimitsAndAbsentOnesAreNotReported() {
    Draft both = Draft.root("Root CA").constrains(true, true, "DNS:example", "URI:example");
    Draft domain = Draft.root("Shop CA").names("URI:spiffe://shop").permits("URI:shop");

    assertThat(trusting(both, both.ca("Team CA").permits("DNS:team.example")).warnings()).isEmpty();
    assertThat(trusting(domain).warnings()).isEmpty();
    assertThat(trusting(Draft.root("Plain CA")).warnings()).isEmpty();
  }

  /** These extensions are parsed before any signature is checked. */
  @ParameterizedTest
  @ValueSource(strings = {"2.5.29.17", "2.5.29.35", "2.5.29.37"})
  void aDeeplyNestedExtensionIsRefusedWithoutAStackOverflow(String type) {
    Draft root = Draft.root("Root CA");
    byte[] nested = HexFormat.of().parseHex("3080".repeat(15_000));
    Draft leaf =
        root.leaf("DNS:orders").with(new Extension(new ASN1ObjectIdentifier(type), false, nested));

    assertThatThrownBy(() -> trusting(root).validate(List.of(leaf.certificate()), NOW))
        .isInstanceOf(MalformedException.class)
        .hasMessageContaining("malformed");
  }

  private static Authorities trusting(Draft... authorities) {
    return new Authorities(Draft.certificates(List.of(authorities)));
  }
}
