package io.kaiku.architecture;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.tngtech.archunit.core.domain.JavaClasses;
import com.tngtech.archunit.core.importer.ClassFileImporter;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Stream;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestFactory;

/** Checks that each rule reports the test class of this module that violates it on purpose. */
class RuleViolationsTest {
  private static final JavaClasses VIOLATING_CLASSES =
      new ClassFileImporter()
          .importUrl(RuleViolationsTest.class.getProtectionDomain().getCodeSource().getLocation());

  private static final Map<String, String> VIOLATIONS =
      new TreeMap<>(
          Map.ofEntries(
              Map.entry("dependencies of gossipsub", "GossipsubUsingIdentify"),
              Map.entry("dependencies of examples", "ExampleUsingApp"),
              Map.entry("every class belongs to a module", "UnlistedClass"),
              Map.entry("other modules use only the API and the SPI", "ExampleUsingInternals"),
              Map.entry("no package cycles", "CycleStart"),
              Map.entry("no class cycles in keepers and the gateway", "GatewayPart"),
              Map.entry("pure code uses only pure code", "CoreUsingActor"),
              Map.entry("pure code uses only listed libraries", "KernelUsingLogger"),
              Map.entry("pure code uses no futures", "WireWithFuture"),
              Map.entry("only transports use Netty channels", "SwarmWithChannel"),
              Map.entry("protocols and the API use no Netty types", "StreamsWithBuffer"),
              Map.entry("only actors and the layers above use Pekko", "NettyWithPekko"),
              Map.entry(
                  "the leaf reaches neither Pekko nor virtual threads", "LeafWithVirtualThread"),
              Map.entry("only keeper groups use Ratis", "NodeReadingThroughRatis"),
              Map.entry("neither reads nor exits through Ratis", "NodeReadingThroughRatis"),
              Map.entry("messages name the cause of a general exception", "NodeQuotingAMessage"),
              Map.entry("no Java serialisation", "NodeUsingSerialisation")));

  @TestFactory
  Stream<DynamicTest> ruleReportsItsViolation() {
    return VIOLATIONS.entrySet().stream()
        .map(
            violation ->
                DynamicTest.dynamicTest(
                    violation.getKey(),
                    () ->
                        assertThatThrownBy(
                                () ->
                                    ArchitectureRules.rules()
                                        .get(violation.getKey())
                                        .check(VIOLATING_CLASSES))
                            .isInstanceOf(AssertionError.class)
                            .hasMessageContaining(violation.getValue())));
  }

  @Test
  void everyRuleHasAViolatingClass() {
    Set<String> rules = new TreeSet<>(ArchitectureRules.rules().keySet());
    rules.removeIf(name -> name.startsWith("dependencies of ") && !VIOLATIONS.containsKey(name));
    assertThat(VIOLATIONS.keySet()).isEqualTo(rules);
  }
}
