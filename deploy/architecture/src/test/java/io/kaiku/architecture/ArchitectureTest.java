package io.kaiku.architecture;

import static com.tngtech.archunit.lang.syntax.ArchRuleDefinition.noClasses;
import static org.assertj.core.api.Assertions.assertThat;

import com.tngtech.archunit.core.domain.JavaClasses;
import com.tngtech.archunit.core.importer.ClassFileImporter;
import com.tngtech.archunit.core.importer.ImportOption;
import java.util.List;
import java.util.Set;
import java.util.function.Predicate;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestFactory;

/** Checks the main classes of every module against {@link ArchitectureRules}. */
class ArchitectureTest {
  static final JavaClasses CLASSES =
      new ClassFileImporter()
          .withImportOption(ImportOption.Predefined.DO_NOT_INCLUDE_TESTS)
          .withImportOption(location -> !location.contains("-tests.jar"))
          .importPackages("io.kaiku");

  @TestFactory
  Stream<DynamicTest> rules() {
    return ArchitectureRules.rules().entrySet().stream()
        .map(rule -> DynamicTest.dynamicTest(rule.getKey(), () -> rule.getValue().check(CLASSES)));
  }

  @Test
  void theClientsOfDurableTopicsUseNeitherEachOtherNorTheKeepers() {
    var parts = List.of("publish", "consume", "manage", "keeper", "order", "group", "sites", "log");
    for (String client : List.of("client", "publish", "consume", "manage")) {
      noClasses()
          .that()
          .resideInAPackage("io.kaiku.durable.core." + client)
          .should()
          .dependOnClassesThat()
          .resideInAnyPackage(
              parts.stream()
                  .filter(part -> !part.equals(client))
                  .map(part -> "io.kaiku.durable.core." + part)
                  .toArray(String[]::new))
          .check(CLASSES);
    }
  }

  /** A new place must use {@code kernel.x509}, and be added to {@code CertificatePlacesTest}. */
  @Test
  void certificatesAreReadAndValidatedOnlyInKnownPlaces() {
    assertThat(
            callersOf(
                "(CertificateFactory|CertPath(Validator|Builder)|TrustManagerFactory).getInstance"))
        .containsExactlyInAnyOrder("CertificateFiles", "PathValidator", "ServerTrustManager");
    assertThat(callersOf("SSLContext.init|(Quic)?SslContextBuilder.for.*"))
        .containsExactlyInAnyOrder("ClientTls", "ReloadingTls", "WebSocketCertificates");
    assertThat(callersOf("(PathValidator|Authorities).validate"))
        .containsExactlyInAnyOrder(
            "Authorities",
            "ServerTrustManager",
            "Credential",
            "TrustRules",
            "TrustFiles",
            "OwnCredential",
            "PeerTrust",
            "CaDirectory");
  }

  /** It omits benchmarks, and the self-signed certificates of libp2p, which involve no CA. */
  private static Set<String> callersOf(String methods) {
    Predicate<String> isWanted = Pattern.compile(methods).asMatchPredicate();
    var libp2p =
        Set.of(
            "PeerCertificate",
            "DerivedCertificate",
            "TlsProtocol",
            "QuicTls",
            "WebTransportServer");
    return CLASSES.stream()
        .filter(
            type ->
                !type.getPackageName().startsWith("io.kaiku.lab")
                    && !libp2p.contains(type.getSimpleName()))
        .flatMap(type -> type.getCodeUnitAccessesFromSelf().stream())
        .filter(call -> isWanted.test(call.getTargetOwner().getSimpleName() + "." + call.getName()))
        .map(call -> call.getOriginOwner().getSimpleName())
        .collect(Collectors.toSet());
  }

  /** {@code Registration} and {@code Validator} are pairs of released types. */
  @Test
  void noTwoClassesShareAName() {
    var names =
        CLASSES.stream()
            .filter(type -> type.isTopLevelClass() && !type.getPackageName().endsWith(".proto"))
            .map(type -> type.getSimpleName())
            .filter(name -> !List.of("package-info", "Registration", "Validator").contains(name));

    assertThat(names).doesNotHaveDuplicates();
  }

  @Test
  void everyModuleIsOnTheClassPath() {
    assertThat(
            CLASSES.stream()
                .map(type -> type.getPackageName().split("\\.")[2])
                .collect(Collectors.toSet()))
        .isEqualTo(
            ArchitectureRules.allowedDependencies().keySet().stream()
                .map(name -> name.split("\\.")[0])
                .collect(Collectors.toSet()));
  }
}
