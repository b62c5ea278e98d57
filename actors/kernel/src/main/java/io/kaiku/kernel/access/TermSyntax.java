package io.kaiku.kernel.access;

import io.kaiku.kernel.access.PolicyTerm.Finding;
import java.math.BigInteger;
import java.text.Normalizer;
import java.util.List;
import java.util.Locale;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** Finds the mistakes that show in a single term of a policy. */
final class TermSyntax {
  /** A segment that is a wildcard in NATS or MQTT. */
  private static final Pattern FOREIGN_WILDCARD = Pattern.compile("(?<![^./])[>+](?![^./])");

  /** Punctuation and symbols, and the letters and marks that have no glyph. */
  private static final Pattern UNUSUAL_CHARACTER =
      Pattern.compile(
          "[^\\p{L}\\p{M}\\p{N}._/:*@$+-]|[\\u034F\\u115F\\u1160\\u17B4\\u17B5\\u180B-\\u180F"
              + "\\u3164\\uFE00-\\uFE0F\\uFFA0\\x{E0100}-\\x{E01EF}]");

  private static final Pattern MIXED_SCRIPTS =
      Pattern.compile(
          "\\p{IsLatin}[\\p{IsCyrillic}\\p{IsGreek}]|[\\p{IsCyrillic}\\p{IsGreek}]\\p{IsLatin}");

  /** A PeerId as a CID in base 32 or 36, or in lower case. Each is also a valid DNS name. */
  private static final Pattern PEER_ID_AS_NAME =
      Pattern.compile("(bafz|k51|k2k|kzw|12d3koo|16uiu2|qm)[a-z0-9]{40,}");

  private static final List<String> WORDS_FOR_ALL =
      List.of("all", "any", "anyone", "everyone", "everything");

  /** Of the random hexadecimal numbers of this length, fewer than 1 in 100 have no letter. */
  private static final int LONG_SERIAL_DIGITS = 10;

  /** RFC 5280, section 4.1.2.2, allows 20 bytes, of which the first bit is the sign. */
  private static final int SERIAL_BITS = 160;

  private TermSyntax() {}

  /** Checks a topic, an RPC service or a subscription that is not in quotes. */
  static @Nullable Finding checkName(PolicyTerm term) {
    String name = term.text();
    String problem = problemOf(name);
    if (problem != null) {
      return term.fault(problem + term.howToConfirm());
    }
    String doubt = null;
    if (WORDS_FOR_ALL.contains(name.toLowerCase(Locale.ROOT))) {
      doubt = "is an ordinary name; write * for all names";
    } else if (name.equals("as") || name.equals("may") || Right.of(name).isPresent()) {
      doubt = "is a name here, and not a keyword; a grant reads 'a may publish, subscribe orders'";
    } else if (name.startsWith("$") || name.startsWith("@")) {
      doubt = "is taken literally, and not as a variable or a group";
    } else if (term.kind() == PolicyTerm.Kind.TARGET && name.endsWith(".dead")) {
      doubt = "gives no access to dead letters, which need the right on their original topic";
    }
    return doubt == null ? null : term.warning(doubt + term.howToConfirm());
  }

  /** Returns why a name needs quotes in a new policy, or null if it does not. */
  static @Nullable String problemOf(String name) {
    Matcher wildcard = FOREIGN_WILDCARD.matcher(name);
    if (wildcard.find()) {
      return "is taken literally, because the only wildcard is *; write "
          + PolicyLine.quote(wildcard.replaceAll("*"));
    }
    Matcher unusual = UNUSUAL_CHARACTER.matcher(name);
    if (unusual.find()) {
      return "has "
          + PolicyLine.describe(unusual.group().codePointAt(0))
          + " as a part of the name; names are separated by commas, and the only wildcard is *";
    } else if (MIXED_SCRIPTS.matcher(name).find()
        || !Normalizer.isNormalized(name, Normalizer.Form.NFKC)) {
      return "has a character that only looks like the usual one; type the name again";
    } else if (".:-+".indexOf(name.charAt(0)) >= 0) {
      return "matches only a name that starts with '" + name.charAt(0) + "'";
    }
    char last = name.charAt(name.length() - 1);
    if (".:-+/$".indexOf(last) >= 0) {
      return "matches only a name that ends with '"
          + last
          + "'; remove that, or use * for a prefix";
    }
    return name.contains("..") ? "matches only a name with two dots in a row" : null;
  }

  /** Checks a topic, an RPC service or a subscription that is in quotes. */
  static @Nullable Finding checkQuotedName(PolicyTerm term) {
    String name = term.text();
    if (term.kind() == PolicyTerm.Kind.TARGET && name.equals(Permission.ALL)) {
      return term.fault("matches nothing in double quotes; remove them to match all names");
    } else if (term.hasWildcard()) {
      return term.warning("is no pattern, because it is in double quotes");
    } else if (name.contains(",")) {
      return term.warning("is one name, because the comma is within the double quotes");
    }
    return name.equals(name.strip()) ? null : term.warning("has a space at its start or end");
  }

  /** Checks the name or pattern of a service. */
  static @Nullable Finding checkService(PolicyTerm term) {
    String name = term.text();
    if (term.hasWildcard() && !canMatchService(name)) {
      return term.fault("matches no service: " + ServiceNames.SYNTAX + term.howToConfirm());
    } else if (term.word().isQuoted()) {
      return term.hasWildcard()
          ? term.warning("is a pattern despite its quotes, because no service name contains *")
          : null;
    }
    String problem =
        PEER_ID_AS_NAME.matcher(name).matches()
            ? "is read as a service name; write a PeerId as `kaiku key show` prints it, and revoke"
                + " one with 'revoke peer'"
            : problemOf(name);
    if (problem != null) {
      return term.fault(problem + term.howToConfirm());
    }
    String doubt = null;
    if (WORDS_FOR_ALL.contains(name) || name.equals("members")) {
      doubt = "is the name of one service; a grant takes * for all, and @members for listed peers";
    } else if (ServiceNames.isShared(name)) {
      doubt = "is in the certificates of many services; give each service its own name";
    } else if (!name.contains("/") && !name.equals(name.toLowerCase(Locale.ROOT))) {
      doubt = "matches no DNS name, because those are compared in lower case";
    }
    return doubt == null ? null : term.warning(doubt + term.howToConfirm());
  }

  /** Tries each part of a short SPIFFE ID for the first wildcard, and a filler for the others. */
  private static boolean canMatchService(String pattern) {
    String sample = "spiffe://a/a";
    int star = pattern.indexOf('*');
    for (String filler : List.of("a", "a/a")) {
      String rest = pattern.substring(star + 1).replace("*", filler);
      for (int end = sample.length(); end > 0; end--) {
        for (int start = end; start >= 0; start--) {
          if (ServiceNames.isValid(
              pattern.substring(0, star) + sample.substring(start, end) + rest)) {
            return true;
          }
        }
      }
    }
    return false;
  }

  /** Checks a serial number. A prefix marks it as deliberate; quotes, as in JSON, do not. */
  static @Nullable Finding checkSerial(PolicyTerm term) {
    String text = term.text();
    if (text.startsWith("0x") || text.startsWith("serial=")) {
      return null;
    } else if (text.matches("[1-9][0-9]+")) {
      String problem =
          "is read as hexadecimal, but may be decimal; write 0x"
              + new BigInteger(text).toString(16).toUpperCase(Locale.ROOT)
              + " if it is decimal, and otherwise 0x"
              + text;
      return text.length() >= LONG_SERIAL_DIGITS ? term.fault(problem) : term.warning(problem);
    }
    String remedy = "; compare it with `kaiku ca show`, and put 0x before it if it is right";
    int bits = new BigInteger(text.replace(":", ""), 16).bitLength();
    if (text.contains(":") && !text.matches("\\w\\w?(:\\w\\w)+")) {
      return term.fault("does not have two digits for each byte, so a part is missing" + remedy);
    } else if (bits > SERIAL_BITS) {
      return term.fault("is longer than the 20 bytes of a serial number" + remedy);
    }
    return bits == SERIAL_BITS
        ? term.warning("looks like a SHA-1 fingerprint, which revokes nothing" + remedy)
        : null;
  }
}
