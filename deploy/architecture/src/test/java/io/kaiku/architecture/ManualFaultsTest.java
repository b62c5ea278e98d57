package io.kaiku.architecture;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.params.provider.Arguments.arguments;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;

/** Plants faults in a small repository, to show that the checks of the manual report them. */
class ManualFaultsTest {
  private static final String PAGE = "deploy/docs/page.md";

  @TempDir private Path root;

  @BeforeEach
  void createRepository() throws IOException {
    write("deploy/docs/README.md", "# The `kaiku` manual, part 1\n## Use\n## Use\n[a](page.md)");
    write(PAGE, "# Page");
    write("deploy/run", "");
    write("deploy/examples/src/main/java/Example.java", "{\n  int a = 1;\n  int b = 2;\n}");
    write("module/src/main/java/Internal.java", "int c = 3;");
    write("module/src/test/java/RealTest.java", "");
    write("module/README.md", "Describes its directory.");
  }

  static Stream<String> validPages() {
    return Stream.of(
        "[a](README.md#the-kaiku-manual-part-1) [b](README.md#use-1) [c](#here)\n# Here",
        "[a](https://example.org/none#none) [b](../../module) `[c](none.md)` `RealTest`",
        "`kaiku.node.network` `kaiku.swarm.gater` `kaiku.streams.topics.a` `kaiku.sim.seed`",
        block("java", "int a = 1;\nint b = 2;"),
        block("hocon", "kaiku.node.network = shop\nkaiku.options.topic = [a]"),
        block("hocon", "kaiku.node.members-file = /none/members\npekko.loglevel = INFO"),
        block("sh", "A=1 kaiku pub t 'a | b' \\\n  --json >out 2>&1 & # --none\ndeploy/run"),
        block("sh", "cat >file <<'EOF'\nkaiku none\nEOF\nkaiku node --config none.conf"),
        block("console", "$ kaiku sim dht\nkaiku prints this"),
        block("json", "{\"a\": 1}\n{\"a\": 2}"),
        block("yaml", "a: 1\n---\nb: 2"),
        block("xml", "<a/>\n<b/>"),
        block("text", "{ [a](none.md)"));
  }

  @ParameterizedTest
  @MethodSource("validPages")
  void acceptsValidPage(String page) throws IOException {
    write(PAGE, page);
    assertThat(faults()).isEmpty();
  }

  static Stream<Arguments> faultyPages() {
    return Stream.of(
        arguments("", "the page is empty"),
        arguments("one\ntwo [a](none.md)", ":2: no such file: none.md"),
        arguments("| a |\n|---|\n| [a](none.md) |", "no such file"),
        arguments("[a][b]\n\n[b]: none.md", "no such file"),
        arguments("[a](../../..)", "no such file"),
        arguments("![a](none.png)", "no such file"),
        arguments("<picture>\n<source srcset=\"none.png\">\n</picture>", "no such file"),
        arguments("[a](README.md#use-2)", "no such heading"),
        arguments("[a](#use)", "no such heading"),
        arguments("`MissingTest`", "no such test"),
        arguments("`kaiku.peers.network`", "no such setting"),
        arguments("    indented", "no language"),
        arguments(block("", "a"), "the language must be"),
        arguments(block("bash", "a"), "the language must be"),
        arguments(block("java", "int a = 2;"), "not an excerpt"),
        arguments(block("java", "a = 1;"), "not an excerpt"),
        arguments(block("java", "int c = 3;"), "not an excerpt"),
        arguments(block("hocon", "kaiku {"), "hocon block"),
        arguments(block("hocon", "kaiku.node.netwrok = a"), "kaiku.node.netwrok"),
        arguments(block("hocon", "kaiku.node.other-file = a"), "kaiku.node.other-file"),
        arguments(block("hocon", "kaiku.elsewhere.a = 1"), "unknown"),
        arguments(block("hocon", "node.network = a"), "have no effect"),
        arguments(block("hocon", "kaiku.options.none = a"), "unknown"),
        arguments(block("hocon", "kaiku.peers.network = a"), "is not a setting"),
        arguments(block("hocon", "kaiku.dht.mode = sometimes"), "sometimes"),
        arguments(block("sh", "kaiku none"), "none"),
        arguments(block("sh", "echo a | kaiku pub t \\\n --none"), "--none"),
        arguments(block("sh", "kubectl exec pod -- kaiku health --none"), "--none"),
        arguments(block("sh", "deploy/none"), "no such script"),
        arguments(block("sh", "$ kaiku node"), "no prompt"),
        arguments(block("console", "$ kaiku ping"), "Missing required parameter"),
        arguments(block("console", "kaiku node"), "prompt"),
        arguments(block("json", "{\"a\": }"), "json block"),
        arguments(block("yaml", "a: [1"), "yaml block"),
        arguments(block("xml", "<a></b>"), "xml block"));
  }

  @ParameterizedTest
  @MethodSource("faultyPages")
  void reportsFault(String page, String message) throws IOException {
    write(PAGE, page);
    assertThat(faults()).singleElement().asString().contains("page.md", message);
  }

  @Test
  void reportsPagesThatLinkOnlyToEachOther() throws IOException {
    write("deploy/docs/a.md", "[b](../../module/b.md)");
    write("module/b.md", "[a](../deploy/docs/a.md)");
    assertThat(faults()).hasSize(2).allMatch(fault -> fault.contains("not reachable"));

    write(PAGE, "[a](a.md)");
    assertThat(faults()).isEmpty();
  }

  @Test
  void aJavaBlockGetsExactlyTheImportsThatItUses() throws IOException {
    write(
        "deploy/examples/src/main/java/Lists.java",
        "import java.util.List;\nimport java.util.Map;\n\nList<String> a;\nMap<?, ?> b;");
    write(PAGE, block("java", "import java.awt.List;\n\nList<String> a;"));
    Manual manual = Manual.read(root);
    MarkdownPage page = MarkdownPage.parse(Path.of(PAGE), manual.text(Path.of(PAGE)));

    assertThat(SnippetImports.updated(manual, new Snippets(manual, root), page))
        .isEqualTo(block("java", "import java.util.List;\n\nList<String> a;"));
  }

  private List<String> faults() {
    Manual manual = Manual.read(root);
    ManualLinks links = new ManualLinks(manual);
    return Stream.of(
            links.brokenLinks(),
            links.unreachablePages(),
            links.unknownTests(),
            links.emptyPages(),
            ManualSettingKeys.unknownKeys(manual),
            new Snippets(manual, root).faults())
        .flatMap(List::stream)
        .toList();
  }

  private static String block(String language, String code) {
    return "```" + language + "\n" + code + "\n```\n";
  }

  private void write(String path, String text) throws IOException {
    Path file = root.resolve(path);
    Files.createDirectories(file.getParent());
    Files.writeString(file, text);
  }
}
