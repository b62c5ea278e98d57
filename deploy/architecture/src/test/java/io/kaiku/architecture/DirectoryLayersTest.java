package io.kaiku.architecture;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import javax.xml.xpath.XPathExpressionException;
import javax.xml.xpath.XPathFactory;
import javax.xml.xpath.XPathNodes;
import org.junit.jupiter.api.Test;
import org.xml.sax.InputSource;

/**
 * Checks that a module, with its tests, depends only on its own top-level directory and lower ones.
 */
class DirectoryLayersTest {
  private static final Path ROOT = Path.of("../..");
  private static final Map<String, Integer> LAYERS =
      Map.of(
          "actors",
          0,
          "identify",
          1,
          "dht-kademlia",
          1,
          "gossipsub",
          1,
          "streams-api",
          2,
          "deploy",
          3);

  private record Pom(String directory, String artifact, List<String> dependencies) {}

  @Test
  void noModuleDependsOnAHigherOrParallelDirectory() throws XPathExpressionException {
    List<Pom> poms = modulesOf(Path.of(""));

    assertThat(poms).extracting(Pom::directory).hasSameElementsAs(LAYERS.keySet());
    assertThat(poms).flatExtracting(Pom::dependencies).contains("kaiku-overlay");
    assertThat(violations(poms)).isEmpty();
  }

  @Test
  void upwardAndSidewaysDependenciesAreFound() {
    List<Pom> poms =
        List.of(
            new Pom("actors", "node", List.of()),
            new Pom("actors", "monitor", List.of("node", "router")),
            new Pom("gossipsub", "router", List.of("node")),
            new Pom("identify", "ping", List.of("router")));

    assertThat(violations(poms))
        .containsExactly("monitor depends on router", "ping depends on router");
  }

  private static List<String> violations(List<Pom> poms) {
    List<String> violations = new ArrayList<>();
    for (Pom from : poms) {
      for (Pom to : poms) {
        if (from.dependencies.contains(to.artifact)
            && !from.directory.equals(to.directory)
            && LAYERS.get(from.directory) <= LAYERS.get(to.directory)) {
          violations.add(from.artifact + " depends on " + to.artifact);
        }
      }
    }
    return violations;
  }

  private static List<Pom> modulesOf(Path parent) throws XPathExpressionException {
    List<Pom> poms = new ArrayList<>();
    for (String name : select(parent, "//*[name()='module']")) {
      Path module = parent.resolve(name);
      poms.add(
          new Pom(
              module.getName(0).toString(),
              select(module, "/*/*[name()='artifactId']").getFirst(),
              select(
                  module,
                  "//*[name()='dependency' and name(../..)!='dependencyManagement']"
                      + "/*[name()='artifactId']")));
      poms.addAll(modulesOf(module));
    }
    return poms;
  }

  private static List<String> select(Path module, String path) throws XPathExpressionException {
    var pom = new InputSource(ROOT.resolve(module).resolve("pom.xml").toUri().toString());
    List<String> texts = new ArrayList<>();
    XPathFactory.newDefaultInstance()
        .newXPath()
        .evaluateExpression(path, pom, XPathNodes.class)
        .forEach(node -> texts.add(node.getTextContent()));
    return texts;
  }
}
