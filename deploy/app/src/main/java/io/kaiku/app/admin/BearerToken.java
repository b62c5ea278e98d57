package io.kaiku.app.admin;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.text.TextReader;
import java.io.IOException;
import java.security.MessageDigest;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * The content of a {@link TokenFile}.
 *
 * <p>The token is the first line that is neither blank nor a comment.
 *
 * <p>A comment after one long word is ignored on both sides of a comparison. A client such as
 * Prometheus sends the whole line.
 *
 * @param line the line that a client sends
 * @param warnings the parts of the file that are probably not read as intended
 */
record BearerToken(String line, List<String> warnings) {
  static final int MIN_LENGTH = 16;
  static final BearerToken NONE = new BearerToken("", List.of());

  private static final Pattern BEFORE_COMMENT =
      Pattern.compile("\\h*+([!-~]{" + MIN_LENGTH + ",}+)\\h++#");
  private static final Pattern ASCII = Pattern.compile("[\\t -~]*");
  private static final Pattern WRAPPED =
      Pattern.compile("(?i)[\"'].*[\"']|(bearer |export |\\w*token\\h*[=:]).*|.*[,;]");

  static BearerToken parse(TextReader reader) throws IOException, MalformedException {
    var chosen = reader.nextEntry();
    if (chosen == null) {
      return NONE;
    }
    String text = textOf(chosen);
    List<String> warnings = new ArrayList<>();
    String token = withoutComment(text);
    String place = "line " + chosen.number();
    if (!ASCII.matcher(token).matches()) {
      warnings.add(place + " has a character outside ASCII, which HTTP clients cannot send");
    } else if (WRAPPED.matcher(token).matches() || token.matches(".*\\h(#|//).*")) {
      warnings.add("all of " + place + " is the token, including any quotes, name or comment");
    }
    var ignored = reader.nextEntry();
    if (ignored != null) {
      warnings.add("line " + ignored.number() + " is ignored, because the token is " + place);
    }
    return new BearerToken(text, List.copyOf(warnings));
  }

  private static String textOf(TextReader.Line line) throws MalformedException {
    String raw = line.bytes().utf8();
    if (!ASCII.matcher(raw).matches() && BEFORE_COMMENT.matcher(raw).lookingAt()) {
      return withoutComment(raw); // The comment may be in any encoding, but fits into no header.
    } else if (line.text().chars().anyMatch(c -> c < ' ' && c != '\t')) {
      throw new MalformedException("line " + line.number() + " contains control characters");
    }
    return line.text();
  }

  private static String withoutComment(String text) {
    Matcher word = BEFORE_COMMENT.matcher(text);
    return word.lookingAt() ? word.group(1) : text;
  }

  boolean isLongEnough() {
    return line.getBytes(UTF_8).length >= MIN_LENGTH;
  }

  /** Returns whether a client has presented this token. The comparison takes constant time. */
  boolean matches(String presented) {
    return isLongEnough()
        && MessageDigest.isEqual(
            withoutComment(line).getBytes(UTF_8), withoutComment(presented).getBytes(UTF_8));
  }

  @Override
  public String toString() {
    return "a bearer token";
  }
}
