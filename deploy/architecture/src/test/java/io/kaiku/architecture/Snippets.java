package io.kaiku.architecture;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.json.JsonMapper;
import java.io.IOException;
import java.io.StringReader;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import javax.xml.parsers.DocumentBuilderFactory;
import javax.xml.parsers.ParserConfigurationException;
import org.commonmark.node.FencedCodeBlock;
import org.commonmark.node.IndentedCodeBlock;
import org.xml.sax.InputSource;
import org.xml.sax.SAXException;
import org.xml.sax.helpers.DefaultHandler;
import org.yaml.snakeyaml.Yaml;

/** Checks each code block of the manual according to its language. */
final class Snippets {
  /**
   * The sources that blocks of code may quote. The build, the embedding check or the shop runs
   * each.
   */
  private static final Pattern QUOTABLE =
      Pattern.compile(
          "(deploy/examples/src/main|deploy/embedding/\\w+/src/main|deploy/shop/\\w+/src|.*/src/test/java/.*/guide)"
              + "/.*\\.java|deploy/shop/(shipping/\\w+\\.py|page/\\w+\\.js)");

  private final Manual manual;
  private final SortedMap<Path, String> sources = new TreeMap<>();
  private final SnippetCommands commands;
  private final SnippetSettings settings;

  /** Creates a check that may write files to the directory {@code scratch}. */
  Snippets(Manual manual, Path scratch) {
    this.manual = manual;
    manual.files().stream()
        .filter(file -> QUOTABLE.matcher(file.toString().replace('\\', '/')).matches())
        .forEach(file -> sources.put(file, withoutIndentation(manual.text(file))));
    this.commands = new SnippetCommands(manual.root());
    this.settings = new SnippetSettings(scratch);
  }

  /** Reports the first fault of each block. */
  List<String> faults() {
    List<String> faults = new ArrayList<>();
    for (MarkdownPage page : manual.pages()) {
      for (IndentedCodeBlock block : page.nodes(IndentedCodeBlock.class)) {
        faults.add(page.fault(block, "an indented block has no language; use a fenced block"));
      }
      for (FencedCodeBlock block : page.nodes(FencedCodeBlock.class)) {
        try {
          check(page, block.getInfo(), block.getLiteral());
        } catch (IOException | SAXException | ParserConfigurationException | RuntimeException e) {
          faults.add(page.fault(block, block.getInfo() + " block: " + e.getMessage()));
        }
      }
    }
    return faults;
  }

  private void check(MarkdownPage page, String language, String code)
      throws IOException, SAXException, ParserConfigurationException {
    switch (language) {
      case "java" -> sourceOf(SnippetImports.strip(code));
      case "python", "js" -> sourceOf(code);
      case "hocon" -> settings.check(code);
      case "sh" -> commands.checkScript(page.path(), code);
      case "console" -> commands.checkSession(page.path(), code);
      case "json" -> parseJson(code);
      case "yaml" -> new Yaml().loadAll(code).forEach(document -> {});
      case "xml" -> parseXml(code);
      case "mermaid", "text" -> {}
      default ->
          throw new IllegalArgumentException(
              "the language must be java, python, js, hocon, sh, console, json, yaml, xml, mermaid"
                  + " or text");
    }
  }

  /** Returns the first compiled example that contains some code, and throws if there is none. */
  Path sourceOf(String code) {
    String excerpt = withoutIndentation(code);
    return sources.entrySet().stream()
        .filter(source -> source.getValue().contains(excerpt))
        .findFirst()
        .orElseThrow(() -> new IllegalArgumentException("not an excerpt of a compiled example"))
        .getKey();
  }

  /** Strips each line and surrounds it with line feeds, so that only whole lines match. */
  private static String withoutIndentation(String code) {
    return code.lines().map(String::strip).collect(Collectors.joining("\n", "\n", "\n"));
  }

  /** Accepts a sequence of values, because commands print one object per line. */
  private static void parseJson(String code) throws IOException {
    try (var values = new JsonMapper().readerFor(JsonNode.class).readValues(code)) {
      var unused = values.readAll();
    }
  }

  /** Accepts a whole document, or a sequence of elements. */
  private static void parseXml(String code)
      throws IOException, SAXException, ParserConfigurationException {
    var parser = DocumentBuilderFactory.newInstance().newDocumentBuilder();
    parser.setErrorHandler(new DefaultHandler()); // The default one also prints to stderr.
    String document = code.startsWith("<?xml") ? code : "<excerpt>" + code + "</excerpt>";
    parser.parse(new InputSource(new StringReader(document)));
  }
}
