package io.kaiku.kernel.access;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.error.Spelling;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.text.TextReader;
import java.io.IOException;
import java.math.BigInteger;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * The grants and revocations of a network. Everything that it does not grant is denied. Immutable.
 *
 * <pre>
 * line  = grant | "revoke" ("service" | "certificate" | "peer") list | "mode" ("enforce" | "audit")
 * grant = list "may" list list ["as" list]      services, rights, targets, subscriptions
 * list  = word {"," word}
 * </pre>
 */
public final class Policy {
  /** The size limit of a policy's text. */
  public static final int MAX_BYTES = 256 << 10;

  /** The subject that stands for the peers on the member list that have no certificate. */
  static final String MEMBERS = "@members";

  private static final Pattern SERIAL = Pattern.compile("[0-9A-Fa-f]{1,64}");
  static final Pattern PEER_ID = Pattern.compile("(12D3Koo|16Uiu2|Qm)\\w{40,}");

  final List<Rule> rules = new ArrayList<>();
  private final Bytes text;
  private final Set<String> revokedServices = new LinkedHashSet<>();
  private final Set<BigInteger> revokedSerials = new LinkedHashSet<>();
  private final Set<PeerId> revokedPeers = new LinkedHashSet<>();
  private boolean isAudit;
  private int modeLine;

  private Policy(Bytes text) {
    this.text = text;
  }

  /**
   * Parses the content of a policy file.
   *
   * @throws MalformedException with the number of the first invalid line
   */
  public static Policy parse(Bytes text) throws MalformedException {
    if (text.size() > MAX_BYTES) {
      throw new MalformedException("a policy can have at most " + (MAX_BYTES >> 10) + " KiB");
    }
    var policy = new Policy(text.compact());
    try (TextReader reader = TextReader.of(text)) {
      for (var line = reader.nextEntry(); line != null; line = reader.nextEntry()) {
        String content = contentOf(line);
        policy.add(new PolicyLine(line.number(), content), content);
      }
    } catch (IOException e) {
      throw new MalformedException(TextReader.describe(e), e);
    }
    return policy;
  }

  /**
   * Returns a line without its comment, which may be in any encoding. If the first {@code #} is in
   * quotes, it does not begin a comment, and the whole line is returned.
   */
  private static String contentOf(TextReader.Line line) throws MalformedException {
    String beforeComment = line.textBeforeComment();
    return beforeComment.chars().filter(c -> c == '"').count() % 2 == 0
        ? beforeComment
        : line.text();
  }

  private void add(PolicyLine line, String content) throws MalformedException {
    boolean isGrant = line.has(1, "may") || line.has(1, ",");
    if (!isGrant && line.take("revoke")) {
      addRevocations(line);
    } else if (!isGrant && line.take("mode")) {
      setMode(line);
    } else {
      rules.add(parseRule(line, content));
    }
    line.requireEnd();
  }

  private void setMode(PolicyLine line) throws MalformedException {
    if (modeLine != 0) {
      throw line.error("line " + modeLine + " has already set the mode");
    }
    modeLine = line.number;
    isAudit = line.take("audit");
    if (!isAudit && !line.take("enforce")) {
      throw line.unexpected("'enforce' or 'audit'");
    }
  }

  private void addRevocations(PolicyLine line) throws MalformedException {
    if (line.take("service")) {
      for (PolicyLine.Word word : line.list("a service name")) {
        if (!ServiceNames.isValid(word.text())) {
          throw line.error(PolicyLine.quote(word) + " is invalid: " + ServiceNames.SYNTAX);
        }
        revokedServices.add(word.text());
      }
    } else if (line.take("certificate")) {
      for (PolicyLine.Word word : line.list("a serial number")) {
        revokedSerials.add(parseSerial(line, word));
      }
    } else if (line.take("peer")) {
      for (PolicyLine.Word word : line.list("a PeerId")) {
        revokedPeers.add(parsePeer(line, word));
      }
    } else {
      throw line.unexpected("'service', 'certificate' or 'peer'");
    }
  }

  private static BigInteger parseSerial(PolicyLine line, PolicyLine.Word word)
      throws MalformedException {
    String digits = word.text().replaceFirst("^(serial=|0x)", "").replace(":", "");
    // Serial numbers have at most 20 bytes. 64 digits are a SHA-256 fingerprint, which would
    // revoke nothing.
    if (!SERIAL.matcher(digits).matches() || digits.length() == 64) {
      throw line.error(
          PolicyLine.quote(word)
              + " is not a serial number in hexadecimal, as `kaiku ca show` prints it");
    }
    return new BigInteger(digits, 16);
  }

  private static PeerId parsePeer(PolicyLine line, PolicyLine.Word word) throws MalformedException {
    try {
      return PeerId.parse(word.text());
    } catch (MalformedException e) {
      throw line.error(PolicyLine.quote(word) + " is not a PeerId: " + e.getMessage());
    }
  }

  private static Rule parseRule(PolicyLine line, String content) throws MalformedException {
    var rule = new Rule(line.number, content);
    List<PolicyLine.Word> subjects = line.list("a service name");
    if (!line.take("may")) {
      throw line.unexpected("'may', as in 'billing may consume orders',");
    }
    for (PolicyLine.Word word : subjects) {
      if (word.text().equals(MEMBERS)) {
        rule.isForMembers = true;
      } else if (PEER_ID.matcher(word.text()).matches()) {
        rule.peers.add(parsePeer(line, word));
      } else {
        rule.services.add(requireService(line, word));
      }
    }
    for (PolicyLine.Word word : line.list("a right")) {
      rule.rights.add(Right.of(word.text()).orElseThrow(() -> unknownRight(line, word)));
    }
    boolean actsFor = rule.rights.contains(Right.ACT_FOR);
    for (PolicyLine.Word word : line.list("the name of a topic or a service")) {
      rule.targets.add(actsFor ? requireService(line, word) : word);
    }
    if (line.take("as")) {
      line.list("the name of a subscription").forEach(rule.subscriptions::add);
    }
    check(rule, line);
    return rule;
  }

  private static void check(Rule rule, PolicyLine line) throws MalformedException {
    boolean consumes = rule.rights.contains(Right.CONSUME);
    boolean hasNameless = rule.isForMembers || !rule.peers.isEmpty();
    if (!consumes && !rule.subscriptions.isEmpty()) {
      throw line.error("'as' names the subscriptions of the right consume, which is missing");
    }
    if (consumes && hasNameless && rule.subscriptions.isEmpty()) {
      throw line.error("a peer without a service name needs 'as' and the name of a subscription");
    }
    if (hasNameless && rule.rights.contains(Right.ACT_FOR)) {
      throw line.error("only a service can act for other services");
    }
  }

  private static PolicyLine.Word requireService(PolicyLine line, PolicyLine.Word word)
      throws MalformedException {
    if (!ServiceNames.isValidPattern(word.text())) {
      throw line.error(PolicyLine.quote(word) + " is invalid: " + ServiceNames.SYNTAX);
    }
    return new PolicyLine.Word(word.text(), false);
  }

  private static MalformedException unknownRight(PolicyLine line, PolicyLine.Word word) {
    return line.error(
        PolicyLine.quote(word)
            + " is not a right; "
            + Spelling.closestMatch(word.text(), Right.keywords())
                .map(match -> "did you mean " + match + "?")
                .orElse("the rights are " + String.join(", ", Right.keywords())));
  }

  /** Returns the file as it was written. */
  public Bytes text() {
    return text;
  }

  /** Returns the number of lines that grant rights. */
  public int grants() {
    return rules.size();
  }

  /** Returns the number of revoked services, certificates and peers. */
  public int revocations() {
    return revokedServices.size() + revokedSerials.size() + revokedPeers.size();
  }

  /** Returns what this policy revokes and another does not, such as {@code service billing}. */
  public List<String> revocationsMissingIn(Policy other) {
    return Stream.of(
            revokedServices.stream().filter(one -> !other.revokes(one)).map("service "::concat),
            revokedSerials.stream()
                .filter(one -> !other.revokes(one))
                .map(serial -> "certificate " + serial.toString(16)),
            revokedPeers.stream().filter(one -> !other.revokes(one)).map(peer -> "peer " + peer))
        .flatMap(names -> names)
        .toList();
  }

  /** Returns whether a missing right is only reported. Revocations are enforced anyway. */
  public boolean isAudit() {
    return isAudit;
  }

  public boolean revokes(String service) {
    return revokedServices.contains(service);
  }

  /** Returns whether the certificate with this serial number is revoked. */
  public boolean revokes(BigInteger serial) {
    return revokedSerials.contains(serial);
  }

  public boolean revokes(PeerId peer) {
    return revokedPeers.contains(peer);
  }
}
