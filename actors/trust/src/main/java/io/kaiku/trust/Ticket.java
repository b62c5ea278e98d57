package io.kaiku.trust;

import com.google.protobuf.ByteString;
import com.typesafe.config.Config;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.error.UnusableFileException;
import io.kaiku.kernel.proto.ProtoBytes;
import io.kaiku.kernel.text.Pem;
import io.kaiku.kernel.text.TextReader;
import io.kaiku.kernel.x509.CertificateFiles;
import io.kaiku.kernel.x509.TrustAnchors;
import io.kaiku.node.CertificateModule;
import io.kaiku.node.storage.ParsedSource;
import io.kaiku.node.storage.WatchedFile;
import io.kaiku.trust.core.SignedPolicy;
import io.kaiku.trust.core.TicketText;
import io.kaiku.trust.proto.TicketMessage;
import java.io.IOException;
import java.nio.file.Path;
import java.security.PrivateKey;
import java.security.cert.X509Certificate;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * All that a peer needs to join a network, in one secret value: a service's key and certificate,
 * the CAs, a policy, the network's name and its seeds.
 */
public final class Ticket {
  /** The setting that holds a ticket's text. */
  public static final String SETTING = "kaiku.trust.ticket";

  private static final String FILE_SETTING = "kaiku.trust.ticket-file";
  private static final String REMEDY = "copy the whole output of `kaiku ticket` again";

  private final String origin;
  private final TicketMessage message;

  private Ticket(String origin, TicketMessage message) {
    this.origin = origin;
    this.message = message;
  }

  /**
   * Returns the text of a new ticket. It leaves out a policy that is too large.
   *
   * @param open the policy that a peer takes instead if it starts before a time
   */
  static String format(
      List<String> seeds,
      ServiceCertificate service,
      List<X509Certificate> authorities,
      SignedPolicy policy,
      @Nullable SignedPolicy open,
      long openUntilMs) {
    return TicketText.format(
        TicketMessage.newBuilder()
            .setNetwork(policy.network())
            .addAllSeeds(seeds)
            .setKey(ByteString.copyFrom(service.key().getEncoded()))
            .setCertificate(encode(service.chain().getFirst()))
            .addAllAuthorities(authorities.stream().map(Ticket::encode).toList())
            .setPolicy(encode(policy))
            .setOpenPolicy(open == null ? ByteString.EMPTY : encode(open))
            .setOpenUntilMs(openUntilMs)
            .build());
  }

  private static ByteString encode(SignedPolicy policy) {
    return policy.encoded().size() <= TicketText.MAX_POLICY_BYTES
        ? ProtoBytes.toByteString(policy.encoded())
        : ByteString.EMPTY;
  }

  private static ByteString encode(X509Certificate certificate) {
    return ProtoBytes.toByteString(CertificateFiles.encode(certificate));
  }

  /**
   * Returns the ticket that the section {@code kaiku.trust} or else the environment gives.
   *
   * @throws UnusableFileException if it is damaged, or other settings contradict it
   */
  public static Optional<Ticket> configured(Config trust) {
    String text = trust.getString("ticket");
    String file = trust.getString("ticket-file");
    boolean hasText = !text.isEmpty() && !text.equals(CertificateModule.NO_TICKET);
    if (!hasText && file.isEmpty()) {
      return CertificateModule.ticketInEnvironment(trust)
          .map(value -> parse(CertificateModule.TICKET_VARIABLE, value));
    }
    if (TicketText.occursIn(file)) {
      throw new UnusableFileException(
          FILE_SETTING,
          "it has the text of a ticket instead of the name of a file",
          "put the text into " + CertificateModule.TICKET_VARIABLE,
          null);
    }
    if ((hasText && !file.isEmpty()) || CertificateModule.namesCertificates(trust)) {
      throw new UnusableFileException(
          hasText ? SETTING : FILE_SETTING,
          "the peer has been given a ticket, and also "
              + (CertificateModule.namesCertificates(trust) ? "certificates" : "a ticket file"),
          "give it only one of them",
          null);
    }
    return Optional.of(
        hasText
            ? parse(SETTING, text)
            : new WatchedFile<>(FILE_SETTING, Path.of(file), Ticket::parseFile, REMEDY).value());
  }

  private static Ticket parse(String origin, String text) {
    try {
      return new Ticket(origin, TicketText.parse(text));
    } catch (MalformedException e) {
      throw unusable(origin, e.getMessage(), e);
    }
  }

  private static Ticket parseFile(Bytes content) throws MalformedException {
    var text = new StringBuilder();
    try (TextReader reader = TextReader.of(content)) {
      for (var line = reader.nextEntry(); line != null; line = reader.nextEntry()) {
        text.append(line.textBeforeComment());
      }
    } catch (IOException e) {
      throw new MalformedException("it is not a text file", e);
    }
    return new Ticket(FILE_SETTING, TicketText.parse(text.toString()));
  }

  /**
   * Returns the name of the ticket's network.
   *
   * @param configured the name in the peer's settings, or an empty string
   * @throws UnusableFileException if that is another one
   */
  public String network(String configured) {
    String own = message.getNetwork();
    if (!configured.isEmpty() && !configured.equals(own)) {
      throw new UnusableFileException(
          origin,
          "the ticket is for "
              + (own.isEmpty() ? "a network without a name" : "the network " + own)
              + ", but this peer is set up for the network "
              + configured,
          "use a ticket of `kaiku ticket --network "
              + configured
              + "`, or remove the peer's network name",
          null);
    }
    return own;
  }

  /** Returns the addresses to dial if the peer has no seeds of its own. */
  public List<String> seeds() {
    return List.copyOf(message.getSeedsList());
  }

  ParsedSource<List<X509Certificate>> chain() {
    return part(() -> decode(List.of(message.getCertificate())));
  }

  ParsedSource<PrivateKey> key() {
    String pem = Pem.format("PRIVATE KEY", ProtoBytes.fromByteString(message.getKey()));
    return part(() -> CertificateFiles.parseKey(Bytes.utf8(pem)));
  }

  ParsedSource<TrustAnchors> authorities() {
    return part(() -> TrustAnchors.of(decode(message.getAuthoritiesList())));
  }

  Optional<ParsedSource<SignedPolicy>> policy() {
    ByteString policy =
        PeerTrust.timeMs() < message.getOpenUntilMs()
            ? message.getOpenPolicy()
            : message.getPolicy();
    return policy.isEmpty()
        ? Optional.empty()
        : Optional.of(part(() -> SignedPolicy.open(ProtoBytes.fromByteString(policy))));
  }

  private static List<X509Certificate> decode(List<ByteString> encoded) throws MalformedException {
    List<X509Certificate> certificates = new ArrayList<>();
    for (ByteString der : encoded) {
      certificates.add(CertificateFiles.decode(ProtoBytes.fromByteString(der)));
    }
    return List.copyOf(certificates);
  }

  private interface Decoder<V> {
    V decode() throws MalformedException;
  }

  private <V> ParsedSource<V> part(Decoder<V> decoder) {
    try {
      return new Part<>(origin, decoder.decode());
    } catch (MalformedException e) {
      throw unusable(origin, e.getMessage(), e);
    }
  }

  private static final class Part<V> implements ParsedSource<V> {
    private final String setting;
    private final V value;

    Part(String setting, V value) {
      this.setting = setting;
      this.value = value;
    }

    @Override
    public String setting() {
      return setting;
    }

    @Override
    public V value() {
      return value;
    }

    @Override
    public UnusableFileException unusable(@Nullable String problem, Exception cause) {
      return Ticket.unusable(setting, problem, cause);
    }
  }

  private static UnusableFileException unusable(
      String origin, @Nullable String problem, Exception cause) {
    return new UnusableFileException(
        origin, "the ticket cannot be used: " + problem, REMEDY, cause);
  }
}
