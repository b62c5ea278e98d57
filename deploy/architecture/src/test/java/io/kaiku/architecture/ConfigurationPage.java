package io.kaiku.architecture;

import com.typesafe.config.ConfigFactory;
import com.typesafe.config.ConfigList;
import com.typesafe.config.ConfigObject;
import com.typesafe.config.ConfigRenderOptions;
import com.typesafe.config.ConfigValue;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Collectors;

/**
 * Renders {@code reference.conf} files as Markdown, with one table for each section below {@code
 * kaiku}. A comment describes the setting below it, and those that follow without a blank line.
 */
final class ConfigurationPage {
  private static final List<String> FOR_EXPERTS =
      List.of("autonat", "gossipsub", "identify", "netty", "ping", "resume", "swarm");

  /** A table row: the settings that share one comment, or only the comment of a nested object. */
  private record Row(String object, List<String> comment, List<String> keys, List<String> values) {
    Row(String object, List<String> comment) {
      this(object, comment, new ArrayList<>(), new ArrayList<>());
    }
  }

  private final Map<String, String> tables = new TreeMap<>();
  private final List<String> undescribed = new ArrayList<>();

  ConfigurationPage(List<String> referenceConfs) {
    for (String text : referenceConfs) {
      String ownText = text.replaceAll("(?m)^include .*$", "");
      ConfigFactory.parseString(ownText)
          .getObject("kaiku")
          .forEach((name, section) -> addSection("kaiku." + name, (ConfigObject) section));
    }
  }

  /** Returns the sections and settings that have no comment. */
  List<String> undescribed() {
    return undescribed;
  }

  /** Returns the tables of the page for experts, or those of the main page. */
  String markdown(boolean isForExperts) {
    return tables.entrySet().stream()
        .filter(
            table ->
                FOR_EXPERTS.contains(table.getKey().substring("kaiku.".length())) == isForExperts)
        .map(Map.Entry::getValue)
        .collect(Collectors.joining());
  }

  private void addSection(String name, ConfigObject section) {
    if (section.origin().comments().isEmpty()) {
      undescribed.add(name);
    }
    List<Row> rows = new ArrayList<>();
    addRows("", section, rows);
    var table = new StringBuilder("\n## " + name + "\n\n");
    table.append(describe(section.origin().comments()));
    table.append("\n\n| key | default | description |\n|---|---|---|\n");
    for (Row row : rows) {
      if (row.comment.isEmpty()) {
        row.keys.forEach(key -> undescribed.add(name + "." + key));
      }
      List<String> keys = row.keys.isEmpty() ? List.of(row.object + "*") : row.keys;
      table.append(row(code(keys), code(row.values), describe(row.comment)));
    }
    tables.put(name, table.toString());
  }

  private static void addRows(String prefix, ConfigObject object, List<Row> rows) {
    int previousLine = line(object);
    boolean followsComment = !prefix.isEmpty() && !object.origin().comments().isEmpty();
    if (followsComment) {
      rows.add(new Row(prefix, object.origin().comments()));
    }
    var entries = new ArrayList<>(object.entrySet());
    entries.sort(
        Comparator.comparingInt((Map.Entry<String, ConfigValue> entry) -> line(entry.getValue()))
            .thenComparing(Map.Entry::getKey));
    for (var entry : entries) {
      ConfigValue value = entry.getValue();
      if (value instanceof ConfigObject nested && !nested.isEmpty()) {
        addRows(prefix + entry.getKey() + ".", nested, rows);
        followsComment = false;
        continue;
      }
      List<String> comment = value.origin().comments();
      if (!comment.isEmpty() || !followsComment || line(value) > previousLine + 1) {
        rows.add(new Row(prefix, comment));
      }
      rows.getLast().keys.add(prefix + entry.getKey());
      rows.getLast().values.add(render(value));
      followsComment = true;
      previousLine = line(value);
    }
  }

  /** Joins the lines of a comment. An indented line is an example, and an empty one a break. */
  private static String describe(List<String> comment) {
    return comment.stream()
        .map(
            line -> {
              if (line.isBlank()) {
                return "<br>";
              }
              return line.startsWith("   ")
                  ? "<br>`" + line.strip() + "`<br>"
                  : escape(line.strip());
            })
        .collect(Collectors.joining(" "))
        .replaceAll("( ?<br> ?)+", "<br>")
        .replaceAll("<br>$", "");
  }

  /** Escapes Markdown syntax outside of code spans. */
  private static String escape(String line) {
    return line.replaceAll("[<*](?=[^`]*(`[^`]*`[^`]*)*$)", "\\\\$0");
  }

  private static String render(ConfigValue value) {
    if (value instanceof ConfigList list) {
      return list.stream()
          .map(ConfigurationPage::render)
          .collect(Collectors.joining(", ", "[", "]"));
    }
    return value.unwrapped() instanceof String text && text.matches("\\w[\\w -]*")
        ? text
        : value.render(ConfigRenderOptions.concise());
  }

  private static int line(ConfigValue value) {
    return value.origin().lineNumber();
  }

  private static String code(List<String> texts) {
    return texts.stream().map(text -> "`" + text + "`").collect(Collectors.joining("<br>"));
  }

  private static String row(String... cells) {
    var row = new StringBuilder("|");
    for (String cell : cells) {
      row.append(' ').append(cell.replace("|", "\\|")).append(" |");
    }
    return row + "\n";
  }
}
