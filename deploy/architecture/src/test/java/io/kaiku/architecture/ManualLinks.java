package io.kaiku.architecture;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import org.commonmark.node.Code;
import org.commonmark.node.Node;

/** Checks what the pages refer to: files, headings and test classes. */
final class ManualLinks {
  private static final Path INDEX = Path.of("deploy/docs/README.md");
  private static final Pattern ABSOLUTE_URL = Pattern.compile("[a-z][a-z0-9+.-]*:.*");
  private static final Pattern TEST_CLASS = Pattern.compile("[A-Z]\\w*Test");

  private final Manual manual;
  private final Map<Path, MarkdownPage> pages = new LinkedHashMap<>();

  /** A relative link or image. The anchor is empty if it has none. */
  private record Reference(Node node, String destination, Path file, String anchor) {}

  ManualLinks(Manual manual) {
    this.manual = manual;
    manual.pages().forEach(page -> pages.put(page.path(), page));
  }

  /** Reports the links and images whose file or heading does not exist. */
  List<String> brokenLinks() {
    List<String> faults = new ArrayList<>();
    for (MarkdownPage page : manual.pages()) {
      for (Reference link : references(page)) {
        MarkdownPage target = pages.get(link.file());
        if (link.file().isAbsolute()
            || link.file().startsWith("..")
            || !Files.exists(manual.root().resolve(link.file()))) {
          faults.add(page.fault(link.node(), "no such file: " + link.destination()));
        } else if (!link.anchor().isEmpty()
            && (target == null || !target.anchors().contains(link.anchor()))) {
          faults.add(page.fault(link.node(), "no such heading: " + link.destination()));
        }
      }
    }
    return faults;
  }

  /**
   * Reports the pages to which no chain of links leads from the index. A README outside the manual
   * is exempt, because readers find it in the directory that it describes.
   */
  List<String> unreachablePages() {
    Map<Path, MarkdownPage> unvisited = new LinkedHashMap<>(pages);
    Deque<Path> pending = new ArrayDeque<>(List.of(INDEX));
    while (!pending.isEmpty()) {
      MarkdownPage page = unvisited.remove(pending.remove());
      if (page != null) {
        references(page).forEach(link -> pending.add(link.file()));
      }
    }
    return unvisited.keySet().stream()
        .filter(path -> path.startsWith("deploy/docs") || !path.endsWith("README.md"))
        .map(path -> path + ": not reachable from " + INDEX)
        .toList();
  }

  /** Reports the test classes that a page names, but that do not exist. */
  List<String> unknownTests() {
    List<String> faults = new ArrayList<>();
    for (MarkdownPage page : manual.pages()) {
      for (Code code : page.nodes(Code.class)) {
        String name = code.getLiteral();
        if (TEST_CLASS.matcher(name).matches()
            && manual.files().stream().noneMatch(file -> file.endsWith(name + ".java"))) {
          faults.add(page.fault(code, "no such test: " + name));
        }
      }
    }
    return faults;
  }

  List<String> emptyPages() {
    return manual.pages().stream()
        .filter(page -> page.document().getFirstChild() == null)
        .map(page -> page.path() + ": the page is empty")
        .toList();
  }

  private static List<Reference> references(MarkdownPage page) {
    List<Reference> references = new ArrayList<>();
    for (Node node : page.nodes(Node.class)) {
      for (String destination : MarkdownPage.destinations(node)) {
        if (!ABSOLUTE_URL.matcher(destination).matches()) {
          String[] parts = destination.split("#", 2);
          Path file =
              parts[0].isEmpty() ? page.path() : page.path().resolveSibling(parts[0]).normalize();
          references.add(new Reference(node, destination, file, parts.length > 1 ? parts[1] : ""));
        }
      }
    }
    return references;
  }
}
