package io.kaiku.kernel.access;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.error.Causes;
import io.kaiku.kernel.error.Spelling;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.text.TextReader;
import java.io.IOException;
import java.math.BigInteger;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The grants and revocations of a network. Everything that it does not grant is denied. Immutable.
 *
 * <pre>
 * line  = grant | "revoke" ("service" | "certificate" | "peer") list | "mode" ("enforce" | "audit")
 *       | "admit" "anyone"
 * grant = list "may" list list ["as" list]      services, rights, targets, subscriptions
 * list  = word {"," word}
 * </pre>
 *
 * <p>Every release must parse a signed policy alike. Words that are valid but have no effect are
 * therefore only {@linkplain #warnings reported}, and {@linkplain #requireSignable refused} in a
 * new policy.
 */
public final class Policy {
  /** The size limit of a policy's text. */
  public static final int MAX_BYTES = 256 << 10;

  /** The subject that stands for the peers on the member list that have no certificate. */
  static final String MEMBERS = "@members";

  private static final Pattern SERIAL = Pattern.compile("[0-9A-Fa-f]{1,64}");
  static final Pattern PEER_ID = Pattern.compile("(12D3Koo|16Uiu2|Qm)\\w{40,}");

  /** A comment without a space on either side of its sign, or a wildcard of MQTT or AMQP. */
  private static final Pattern HASH_IN_WORD =
      Pattern.compile("(?:[^\"#]++|\"[^\"]*+\")*+(?:(?<=[./])#|(?<=[^\\h\"])#\\S)");

  /** Text after a character that some editors show as the end of a line. */
  private static final Pattern APPARENT_LINE = Pattern.compile("\\v\\h*+[^#\\v]");

  final List<Rule> rules = new ArrayList<>();
  final List<PolicyTerm> terms = new ArrayList<>();
  final List<PolicyTerm.Finding> commentFindings = new ArrayList<>();
  private final Bytes text;
  private final Set<String> revokedServices = new LinkedHashSet<>();
  private final Set<BigInteger> revokedSerials = new LinkedHashSet<>();
  private final Set<PeerId> revokedPeers = new LinkedHashSet<>();
  private boolean isAudit;
  private int modeLine;
  private boolean admitsAnyone;

  /** Computed on demand, because a peer parses a policy before it has checked the signer. */
  private volatile @Nullable List<PolicyTerm.Finding> findings;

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
      for (var line = reader.nextLine(); line != null; line = reader.nextLine()) {
        if (line.isEntry()) {
          String content = contentOf(line);
          policy.add(new PolicyLine(line.number(), content), content);
        }
        policy.checkComment(line);
      }
    } catch (IOException e) {
      throw new MalformedException(Causes.reason(e), e);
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

  /** Records a comment that hides text which its author may take for a part of the policy. */
  private void checkComment(TextReader.Line line) {
    String whole = line.bytes().utf8();
    int hash = whole.indexOf('#');
    String problem = null;
    if (hash >= 0 && APPARENT_LINE.matcher(whole).find(hash)) {
      problem = "the comment continues after a character that only looks like the end of a line";
    } else if (hash >= 0 && line.isEntry() && HASH_IN_WORD.matcher(whole).lookingAt()) {
      problem =
          "# starts a comment even within a word, and is no wildcard; put a space before a comment,"
              + " or the name in double quotes";
    }
    if (problem != null) {
      commentFindings.add(new PolicyTerm.Finding(line.number(), problem, false));
    }
  }

  private void add(PolicyLine line, String content) throws MalformedException {
    boolean isGrant = line.has(1, "may") || line.has(1, ",");
    if (!isGrant && line.take("revoke")) {
      addRevocations(line);
    } else if (!isGrant && line.take("mode")) {
      setMode(line);
    } else if (!isGrant && line.take("admit")) {
      if (!line.take("anyone")) {
        throw line.unexpected("'anyone'");
      }
      admitsAnyone = true;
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
        if (word.text().contains("*")) {
          throw line.error(PolicyLine.quote(word) + " is invalid: a revocation takes no wildcard");
        } else if (!ServiceNames.isValid(word.text())) {
          throw line.error(PolicyLine.quote(word) + " is invalid: " + ServiceNames.SYNTAX);
        }
        revokedServices.add(word.text());
        terms.add(new PolicyTerm(PolicyTerm.Kind.REVOKED_SERVICE, line.number, word, null));
      }
    } else if (line.take("certificate")) {
      for (PolicyLine.Word word : line.list("a serial number")) {
        revokedSerials.add(parseSerial(line, word));
        terms.add(new PolicyTerm(PolicyTerm.Kind.SERIAL, line.number, word, null));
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
      throw line.error(PolicyLine.quote(word) + " is not a PeerId: " + e.getMessage(), e);
    }
  }

  private Rule parseRule(PolicyLine line, String content) throws MalformedException {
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
        terms.add(new PolicyTerm(PolicyTerm.Kind.GRANTEE, line.number, word, rule));
      }
    }
    for (PolicyLine.Word word : line.list("a right")) {
      rule.rights.add(Right.of(word.text()).orElseThrow(() -> unknownRight(line, word)));
    }
    boolean actsFor = rule.rights.contains(Right.ACT_FOR);
    for (PolicyLine.Word word : line.list("the name of a topic or a service")) {
      rule.targets.add(actsFor ? requireService(line, word) : word);
      terms.add(
          new PolicyTerm(
              actsFor ? PolicyTerm.Kind.ACTED_FOR : PolicyTerm.Kind.TARGET,
              line.number,
              word,
              rule));
    }
    if (line.take("as")) {
      for (PolicyLine.Word word : line.list("the name of a subscription")) {
        rule.subscriptions.add(word);
        terms.add(new PolicyTerm(PolicyTerm.Kind.SUBSCRIPTION, line.number, word, rule));
      }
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
            + Spelling.closestMatch(word.text().toLowerCase(Locale.ROOT), Right.keywords())
                .map(match -> "did you mean " + match + "?")
                .orElse("the rights are " + String.join(", ", Right.keywords())));
  }

  /**
   * Returns a message with the line and the cause for each word that has no effect, or probably not
   * the intended one. The number of messages is limited.
   */
  public List<String> warnings() {
    return PolicyLint.messages(findings());
  }

  /**
   * Checks a policy that is about to be signed.
   *
   * @throws MalformedException with those {@link #warnings} that are almost certainly mistakes
   */
  public void requireSignable() throws MalformedException {
    List<PolicyTerm.Finding> faults =
        findings().stream().filter(PolicyTerm.Finding::preventsSigning).toList();
    if (!faults.isEmpty()) {
      throw new MalformedException(String.join("\n", PolicyLint.messages(faults)));
    }
  }

  private List<PolicyTerm.Finding> findings() {
    List<PolicyTerm.Finding> known = findings;
    if (known == null) {
      known = PolicyLint.check(this);
      findings = known;
    }
    return known;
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

  /**
   * Returns whether the network is still as open as it was without certificates: peers need none,
   * and no right is enforced.
   */
  public boolean admitsAnyone() {
    return admitsAnyone;
  }

  /** Returns whether a missing right stops no peer. */
  boolean waivesRights() {
    return isAudit || admitsAnyone;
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
