package io.kaiku.architecture;

import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.commonmark.ext.gfm.tables.TablesExtension;
import org.commonmark.ext.heading.anchor.IdGenerator;
import org.commonmark.node.Code;
import org.commonmark.node.Heading;
import org.commonmark.node.HtmlBlock;
import org.commonmark.node.HtmlInline;
import org.commonmark.node.Image;
import org.commonmark.node.Link;
import org.commonmark.node.Node;
import org.commonmark.node.Text;
import org.commonmark.parser.IncludeSourceSpans;
import org.commonmark.parser.Parser;

/**
 * A parsed Markdown file.
 *
 * @param path relative to the root of the repository
 */
record MarkdownPage(Path path, Node document) {
  private static final Parser PARSER =
      Parser.builder()
          .extensions(List.of(TablesExtension.create()))
          .includeSourceSpans(IncludeSourceSpans.BLOCKS_AND_INLINES)
          .build();

  /** The parser leaves HTML as text. The pages use it only for images with a dark variant. */
  private static final Pattern HTML_TARGET = Pattern.compile("\\b(?:href|src|srcset)=\"([^\"]*)\"");

  static MarkdownPage parse(Path path, String text) {
    return new MarkdownPage(path, PARSER.parse(text));
  }

  /** Returns the nodes of a type, in document order. */
  <T extends Node> List<T> nodes(Class<T> type) {
    return descendants(document).filter(type::isInstance).map(type::cast).toList();
  }

  /** Returns the fragment identifiers that GitHub gives to the headings. */
  List<String> anchors() {
    IdGenerator ids = IdGenerator.builder().build();
    return nodes(Heading.class).stream().map(heading -> ids.generateId(text(heading))).toList();
  }

  /** Formats a fault as {@code file:line: message}. */
  String fault(Node node, String message) {
    return path + ":" + (node.getSourceSpans().getFirst().getLineIndex() + 1) + ": " + message;
  }

  /** Returns the destinations of a link, an image or a piece of HTML. */
  static List<String> destinations(Node node) {
    return switch (node) {
      case Link link -> List.of(link.getDestination());
      case Image image -> List.of(image.getDestination());
      case HtmlBlock html -> htmlDestinations(html.getLiteral());
      case HtmlInline html -> htmlDestinations(html.getLiteral());
      default -> List.of();
    };
  }

  private static List<String> htmlDestinations(String html) {
    return HTML_TARGET.matcher(html).results().map(match -> match.group(1)).toList();
  }

  private static String text(Heading heading) {
    StringBuilder text = new StringBuilder();
    for (Node node : descendants(heading).toList()) {
      if (node instanceof Text plain) {
        text.append(plain.getLiteral());
      } else if (node instanceof Code code) {
        text.append(code.getLiteral());
      }
    }
    return text.toString().strip();
  }

  private static Stream<Node> descendants(Node parent) {
    List<Node> children = new ArrayList<>();
    for (Node child = parent.getFirstChild(); child != null; child = child.getNext()) {
      children.add(child);
    }
    return children.stream().flatMap(child -> Stream.concat(Stream.of(child), descendants(child)));
  }
}
