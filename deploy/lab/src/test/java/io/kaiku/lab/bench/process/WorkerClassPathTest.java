package io.kaiku.lab.bench.process;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import javax.xml.parsers.DocumentBuilderFactory;
import javax.xml.xpath.XPathFactory;
import javax.xml.xpath.XPathNodes;
import org.junit.jupiter.api.Test;

class WorkerClassPathTest {
  private static final Path ROOT = Path.of("../..");

  @Test
  void removesTheOptionalDependenciesOfTheLibraryAndNoOthers() throws Exception {
    assertThat(dependencies("optional='true'")).isNotEmpty().allMatch(WorkerClassPath::isOptional);
    assertThat(dependencies("not(optional='true') and not(scope='test')"))
        .isNotEmpty()
        .noneMatch(WorkerClassPath::isOptional);
  }

  @Test
  void keepsOptionalLibrariesOnRequest() {
    assertThat(WorkerClassPath.kaiku(false)).doesNotContain("kamon-core");
    assertThat(WorkerClassPath.kaiku(true)).contains("kamon-core");
  }

  /** Returns the artifact IDs of the library modules' dependencies that match a predicate. */
  private static List<String> dependencies(String predicate) throws Exception {
    var query =
        XPathFactory.newInstance()
            .newXPath()
            .compile(
                "(/project | /project/profiles/profile)/dependencies/dependency["
                    + predicate
                    + "]/artifactId");
    var parser = DocumentBuilderFactory.newInstance().newDocumentBuilder();
    var artifacts = new ArrayList<String>();
    try (var top = Files.list(ROOT);
        var actors = Files.list(ROOT.resolve("actors"))) {
      for (Path module : Stream.concat(top, actors).toList()) {
        Path pom = module.resolve("pom.xml");
        if (Files.isRegularFile(pom)) {
          query
              .evaluateExpression(parser.parse(pom.toFile()), XPathNodes.class)
              .forEach(node -> artifacts.add(node.getTextContent()));
        }
      }
    }
    return artifacts;
  }
}
