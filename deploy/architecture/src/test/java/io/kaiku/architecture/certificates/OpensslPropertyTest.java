package io.kaiku.architecture.certificates;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.trust.ServiceCertificate;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.SplittableRandom;
import org.bouncycastle.asn1.ASN1ObjectIdentifier;
import org.bouncycastle.asn1.DERNull;
import org.bouncycastle.asn1.x509.AuthorityKeyIdentifier;
import org.bouncycastle.asn1.x509.BasicConstraints;
import org.bouncycastle.asn1.x509.Extension;
import org.bouncycastle.asn1.x509.KeyPurposeId;
import org.bouncycastle.asn1.x509.KeyUsage;
import org.bouncycastle.asn1.x509.SubjectKeyIdentifier;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Compares Kaiku with {@code openssl verify -partial_chain} on generated hierarchies. The system
 * property {@code certificates.seeds} sets their number.
 */
@Tag("system")
class OpensslPropertyTest {
  private static final int SEEDS = Integer.getInteger("certificates.seeds", 250);

  /**
   * The only reasons for which Kaiku may refuse what OpenSSL accepts. The last two are the JDK's,
   * which reads the constraints of an intermediate CA more strictly.
   */
  private static final String STRICTER =
      ".*(extended key usage|digitalSignature|X.509-SVID|is that of a CA"
          + "|name constraints check failed|not supported for (OtherName|OIDNames)).*";

  /** Names of one form, and constraints that are near them. */
  private record Form(String prefix, String names, String constraints) {}

  private static final List<Form> FORMS =
      List.of(
          new Form(
              "DNS:",
              "team.example a.team.example A.Team.Example ateam.example a_b.team.example admin",
              "team.example .team.example TEAM.example example admin"),
          new Form(
              "URI:",
              "spiffe://team.example/a spiffe://a.team.example/a https://team.example:8443/a"
                  + " urn:a:b",
              "team.example .team.example other.example"),
          new Form("IP:", "10.1.2.3 192.0.2.1 2001:db8::1", "10.0.0.0/8 0.0.0.0/0 2001:db8::/32"),
          new Form(
              "email:",
              "a@team.example A@team.example a@b.team.example",
              "team.example .team.example a@team.example"),
          new Form(
              "dirName:",
              "O=shop,OU=team O=other OU=team,O=shop",
              "O=shop O=SHOP O=shop,OU=team OU=team"),
          new Form("RID:", "1.2.3", "1.2.3 1.2.4"),
          new Form("otherName:", "1.2.3", "1.2.3 1.2.4"));

  @TempDir Path directory;

  @Test
  void acceptsNoChainThatOpensslRejectsAndAllOrdinaryOnes() throws Exception {
    List<String> differences = new ArrayList<>();
    int accepted = 0;
    for (int seed = 0; seed < SEEDS; seed++) {
      var random = new SplittableRandom(seed);
      boolean isOrdinary = seed % 8 == 0;
      Holder holder = generate(random, isOrdinary);
      String openssl = refusalByOpenssl(holder);
      List<Draft> shuffled = new ArrayList<>(holder.others());
      Collections.shuffle(shuffled, random);
      String kaiku = refusalByKaiku(new Holder(holder.leaf(), shuffled, holder.trusted()));
      accepted += kaiku.isEmpty() ? 1 : 0;
      if (kaiku.isEmpty()
          ? !openssl.isEmpty()
          : (isOrdinary || (openssl.isEmpty() && !kaiku.matches(STRICTER)))) {
        differences.add("\nseed " + seed + ": Kaiku [" + kaiku + "], OpenSSL [" + openssl + "]");
      }
    }
    assertThat(differences).isEmpty();
    assertThat(accepted).isBetween(SEEDS / 4, 3 * SEEDS / 4);
  }

  private static Holder generate(SplittableRandom random, boolean isOrdinary) {
    List<Draft> path = new ArrayList<>(List.of(Draft.root("Root CA")));
    for (int i = random.nextInt(3); i > 0; i--) {
      path.add(path.getLast().ca("Issuing CA " + i));
    }
    Draft leaf = path.getLast().leaf("DNS:a.team.example");
    List<Draft> others = new ArrayList<>();
    if (random.nextInt(4) == 0) { // Only the CA that has cross-signed the root is trusted.
      Draft signer = Draft.root("Cross CA");
      others.add(path.set(0, path.getFirst().reissuedBy(signer)));
      path.addFirst(signer);
    } else if (random.nextInt(3) == 0) {
      path.subList(0, random.nextInt(path.size())).clear();
    }
    // OpenSSL does not backtrack, so it gets the intended path first.
    others.addAll(0, path.subList(random.nextInt(2), path.size()));
    List<Draft> trusted = new ArrayList<>(List.of(path.getFirst()));
    if (random.nextBoolean()) {
      (random.nextBoolean() ? trusted : others).add(Draft.root("Unrelated CA").days(-9, -1));
    }
    path.add(leaf);
    if (!isOrdinary) {
      boolean isConstrained = random.nextBoolean();
      if (isConstrained) {
        constrain(path, random);
      }
      for (int i = random.nextInt(2) + (isConstrained ? 0 : 1); i > 0; i--) {
        vary(path, random);
      }
    }
    return new Holder(leaf, others, trusted);
  }

  private static void constrain(List<Draft> path, SplittableRandom random) {
    Form form = FORMS.get(random.nextInt(4) == 0 ? 0 : random.nextInt(FORMS.size()));
    for (int i = random.nextInt(2); i >= 0; i--) {
      path.get(random.nextInt(path.size() - 1))
          .constrains(
              random.nextBoolean(),
              random.nextBoolean(),
              form.prefix + word(form.constraints, random),
              form.prefix + word(form.constraints, random));
    }
    String name = word(form.names, random);
    int place = random.nextInt(3);
    if (place == 0 && form.prefix.equals("DNS:")) {
      path.getLast().names("URI:spiffe://shop/a").subject("O=shop,CN=" + name);
    } else if (place == 0 && form.prefix.equals("email:")) {
      path.getLast().subject("O=shop,E=" + name);
    } else if (place == 1 && !name.startsWith("spiffe")) {
      path.get(random.nextInt(path.size() - 1)).names(form.prefix + name);
    } else {
      path.getLast().names(form.prefix + name, "DNS:a.team.example");
    }
  }

  private static void vary(List<Draft> path, SplittableRandom random) {
    int index = random.nextInt(path.size());
    Draft one = path.get(index);
    Draft above = path.get(Math.max(0, index - 1));
    switch (random.nextInt(11)) {
      case 0, 1 -> above.pathLength(random.nextInt(3));
      case 2 ->
          one.usage(
              pick(
                  List.of(
                      KeyUsage.digitalSignature,
                      KeyUsage.keyCertSign,
                      KeyUsage.digitalSignature | KeyUsage.keyCertSign),
                  random));
      case 3 ->
          one.purpose(
              pick(
                  List.of(
                      KeyPurposeId.id_kp_clientAuth,
                      KeyPurposeId.id_kp_serverAuth,
                      KeyPurposeId.id_kp_codeSigning),
                  random));
      case 4 -> {
        int start = random.nextBoolean() ? -9 : 1;
        one.days(start, start + 8);
      }
      case 5 ->
          one.with(new ASN1ObjectIdentifier("1.2.3.4"), random.nextBoolean(), DERNull.INSTANCE);
      case 6 ->
          one.with(Extension.basicConstraints, true, new BasicConstraints(random.nextInt(4) == 0));
      case 7 -> above.without(Extension.basicConstraints);
      case 8 ->
          one.with(
              pick(
                  List.of(
                      Extension.nameConstraints,
                      Extension.keyUsage,
                      Extension.extendedKeyUsage,
                      Extension.basicConstraints,
                      Extension.cRLDistributionPoints,
                      Extension.authorityKeyIdentifier),
                  random),
              false,
              DERNull.INSTANCE);
      case 9 -> {
        above.with(
            Extension.subjectKeyIdentifier,
            random.nextInt(4) == 0,
            new SubjectKeyIdentifier(new byte[] {0}));
        one.with(
            Extension.authorityKeyIdentifier,
            false,
            new AuthorityKeyIdentifier(new byte[] {(byte) random.nextInt(2)}));
      }
      default -> path.getLast().subject("O=shop,CN=Root CA");
    }
  }

  private static String word(String words, SplittableRandom random) {
    return pick(List.of(words.split(" ", -1)), random);
  }

  private static <T> T pick(List<T> values, SplittableRandom random) {
    return values.get(random.nextInt(values.size()));
  }

  private static String refusalByKaiku(Holder holder) {
    try {
      var unused = holder.authorities().validate(holder.signer().chain(), Draft.NOW);
      return "";
    } catch (MalformedException e) {
      return e.getMessage();
    }
  }

  private String refusalByOpenssl(Holder holder) throws IOException, InterruptedException {
    Files.writeString(directory.resolve("ca.crt"), Draft.pem(holder.trusted()));
    Files.writeString(
        directory.resolve("tls.crt"), ServiceCertificate.toPem(holder.signer().chain()));
    String command = "openssl verify -partial_chain -trusted ca.crt -untrusted tls.crt tls.crt";
    Process openssl =
        new ProcessBuilder(command.split(" ", -1))
            .directory(directory.toFile())
            .redirectErrorStream(true)
            .start();
    String output = Bytes.wrap(openssl.getInputStream().readAllBytes()).utf8();
    return openssl.waitFor() == 0 ? "" : "failed: " + output.replace('\n', ' ');
  }
}
