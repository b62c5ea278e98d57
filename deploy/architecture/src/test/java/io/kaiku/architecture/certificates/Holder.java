package io.kaiku.architecture.certificates;

import io.kaiku.kernel.access.Policy;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.Identity;
import io.kaiku.trust.ServiceCertificate;
import io.kaiku.trust.core.Authorities;
import io.kaiku.trust.core.Certificates;
import io.kaiku.trust.core.Credential;
import io.kaiku.trust.core.SignedPolicy;
import io.kaiku.trust.core.TrustRules;
import io.kaiku.trust.core.TrustState;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;

/** The holder of a certificate, the other certificates that it presents, and the trusted CAs. */
record Holder(Draft leaf, List<Draft> others, List<Draft> trusted) {
  static final Identity PEER = Identity.ed25519(Bytes.wrap(new byte[32]));

  static Holder of(Draft leaf, Draft... trusted) {
    return new Holder(leaf, List.of(), List.of(trusted));
  }

  Holder presenting(Draft... certificates) {
    return new Holder(leaf, List.of(certificates), trusted);
  }

  /** Returns the chain as a remote party sends it, without any check. */
  ServiceCertificate signer() {
    return new ServiceCertificate(
        Draft.certificates(Stream.concat(Stream.of(leaf), others.stream()).toList()),
        leaf.keys.getPrivate());
  }

  Bytes credential() {
    return Credential.issue(PEER, signer(), "", Draft.NOW);
  }

  SignedPolicy policy(long version) throws MalformedException {
    return SignedPolicy.open(SignedPolicy.sign(Policy.parse(Bytes.EMPTY), signer(), "", version));
  }

  Authorities authorities() {
    return new Authorities(Draft.certificates(trusted));
  }

  /** Returns the state of a peer for which the holder is an administrator. */
  TrustState verifier(SignedPolicy stored) throws MalformedException {
    var rules =
        new TrustRules(authorities(), "", List.of(Certificates.serviceOf(leaf.certificate())));
    return new TrustState(rules, stored, (denial, isEnforced) -> {});
  }

  /** Writes the files, with the holder's own certificate last. */
  void write(Path directory) throws IOException {
    Files.writeString(directory.resolve("tls.crt"), Draft.pem(others) + Draft.pem(List.of(leaf)));
    Files.writeString(directory.resolve("tls.key"), signer().keyPem());
    Files.writeString(directory.resolve("ca.crt"), Draft.pem(trusted));
  }
}
