package io.kaiku.architecture;

import static com.tngtech.archunit.core.domain.JavaClass.Predicates.resideInAnyPackage;
import static com.tngtech.archunit.core.domain.JavaClass.Predicates.resideOutsideOfPackage;
import static com.tngtech.archunit.lang.syntax.ArchRuleDefinition.classes;
import static com.tngtech.archunit.lang.syntax.ArchRuleDefinition.noClasses;
import static com.tngtech.archunit.library.dependencies.SlicesRuleDefinition.slices;

import com.tngtech.archunit.base.DescribedPredicate;
import com.tngtech.archunit.core.domain.JavaClass;
import com.tngtech.archunit.lang.ArchRule;
import com.tngtech.archunit.library.dependencies.SliceAssignment;
import com.tngtech.archunit.library.dependencies.SliceIdentifier;
import com.tngtech.archunit.library.dependencies.SliceRule;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;
import java.util.concurrent.Future;
import java.util.stream.Stream;

/** The allowed dependencies between Kaiku's modules, its packages and third-party libraries. */
final class ArchitectureRules {
  private static final String[] PURE = {
    "io.kaiku.kernel..",
    "io.kaiku.simkit..",
    "io.kaiku.wire..",
    "io.kaiku.swarm..",
    "io.kaiku.reach..",
    "io.kaiku..core..",
  };

  private static final String[] MAY_USE_PEKKO = {
    "io.kaiku.node..",
    "io.kaiku.trust",
    "io.kaiku..actor..",
    "io.kaiku.streams..",
    "io.kaiku.testkit..",
    "io.kaiku.kafka..",
    "io.kaiku.nats..",
    "io.kaiku.payments..",
    "io.kaiku.persona..",
    "io.kaiku.app..",
    "io.kaiku.lab..",
    "io.kaiku.examples..",
  };

  /** The baseline of the transport benchmarks, which is written on plain Netty. */
  private static final String NETTY_BASELINE = "io.kaiku.lab.bench.floor..";

  /**
   * The references that released signatures force, although they close a package cycle. Each entry
   * maps a type to the packages that may use it in spite of that. Do not add entries.
   */
  private static final Map<String, String> RELEASED_BACK_REFERENCES =
      Map.of(
          "node.swarm.LocalPeer", "node.protocol",
          "node.swarm.Swarm", "node.protocol",
          "streams.KaikuException", "streams.*..",
          "streams.Registration", "streams.*..");

  private ArchitectureRules() {}

  /**
   * Maps packages below {@code io.kaiku} to the others that they may use. The longest match
   * applies.
   */
  static Map<String, List<String>> allowedDependencies() {
    Map<String, List<String>> allowed = new LinkedHashMap<>();
    allowed.put("kernel", List.of());
    allowed.put("harness", List.of());
    allowed.put("simkit", List.of("kernel"));
    allowed.put("wire", List.of("kernel"));
    allowed.put("swarm", List.of("kernel"));
    allowed.put("netty", List.of("wire", "kernel"));
    allowed.put("webtransport", List.of("netty", "wire", "kernel"));
    allowed.put("webrtc", List.of("netty", "wire", "kernel"));
    allowed.put("node", List.of("netty", "wire", "swarm", "kernel"));
    allowed.put("trust", List.of("node", "netty.tls", "kernel"));
    allowed.put("resume", List.of("node", "netty", "wire.yamux", "kernel"));
    allowed.put("shaping", List.of("node", "kernel"));
    allowed.put("consumer", List.of("node", "kernel"));
    allowed.put("json", List.of("node.config", "node.metrics", "kernel"));
    for (String protocol : List.of("identify", "kademlia", "gossipsub", "discovery")) {
      allowed.put(protocol, List.of("node", "swarm", "kernel"));
    }
    for (String protocol : List.of("pex", "mdns", "rendezvous", "standby")) {
      allowed.put("discovery." + protocol, List.of("discovery.core", "node", "swarm", "kernel"));
    }
    // The package reach holds the released API types of the module nat.
    allowed.put("reach", List.of("kernel"));
    allowed.put("nat", List.of("reach", "shaping", "node", "swarm", "kernel"));
    for (String protocol : List.of("relay", "dcutr", "autonat", "address", "portmap", "stun")) {
      allowed.put(
          "nat." + protocol,
          List.of("nat.proto", "nat.udp", "reach", "shaping", "node", "swarm", "kernel"));
    }
    // A border node is also a relay, and splices its circuits in the same way.
    allowed.put(
        "border",
        List.of("nat.relay", "resume", "shaping", "node", "netty.socket", "swarm", "kernel"));
    allowed.put("services", List.of("resume", "node", "swarm", "kernel"));
    allowed.put("queue", List.of("services", "consumer", "node", "kernel"));
    allowed.put("durable", List.of("gossipsub", "consumer", "node", "swarm", "kernel"));
    allowed.put("keepergroup", List.of("durable", "node", "kernel"));
    allowed.put("uplink", List.of("gossipsub", "shaping", "node", "swarm", "kernel"));
    // A client without Pekko reuses this package.
    allowed.put("uplink.core", List.of("kernel"));
    allowed.put("overlay", List.of("gossipsub", "node", "swarm", "kernel"));
    allowed.put(
        "streams",
        List.of(
            "identify",
            "kademlia",
            "gossipsub",
            "discovery",
            "nat",
            "border",
            "overlay",
            "services",
            "queue",
            "durable",
            "uplink",
            "reach",
            "json",
            "trust",
            "resume",
            "shaping",
            "consumer",
            "node",
            "swarm",
            "kernel"));
    allowed.put("testkit", List.of("streams", "services", "durable", "node", "swarm", "kernel"));
    allowed.put(
        "spring",
        List.of("streams", "json", "durable.actor", "node.config", "node.metrics", "kernel"));
    allowed.put("kafka", List.of("streams", "durable", "gossipsub", "consumer", "node", "kernel"));
    allowed.put("nats", List.of("streams", "services", "durable", "trust", "node", "kernel"));
    allowed.put("persona", List.of("streams", "nat", "resume", "node", "swarm", "kernel"));
    allowed.put(
        "telemetry",
        List.of(
            "streams", "durable.file", "durable.core.store", "reach", "node", "swarm", "kernel"));
    allowed.put(
        "leaf",
        List.of("uplink.core", "durable.core", "durable.file", "gossipsub.core", "wire", "kernel"));
    allowed.put(
        "payments",
        List.of(
            "streams",
            "trust",
            "uplink.core",
            "nat.relay.core",
            "nat.autonat.core",
            "node",
            "kernel"));
    allowed.put("records", List.of("streams", "kademlia", "node", "swarm", "kernel"));
    allowed.put(
        "app",
        List.of(
            "persona",
            "telemetry",
            "payments",
            "records",
            "nats",
            "streams",
            "node.config",
            "node.metrics",
            "trust",
            "reach",
            "harness",
            "kernel"));
    allowed.put("app.demo", List.of("app", "streams", "overlay.core", "harness", "kernel"));
    allowed.put("app.bridge", List.of("app", "kafka", "streams", "kernel"));
    allowed.put("app.perf.dialer", List.of("app", "identify", "trust", "node", "kernel"));
    allowed.put(
        "lab",
        List.of(
            "app",
            "payments",
            "streams",
            "durable",
            "identify",
            "kademlia",
            "gossipsub",
            "trust",
            "node",
            "wire",
            "simkit",
            "harness",
            "kernel"));
    allowed.put(
        "examples",
        List.of("kafka", "leaf", "payments", "persona", "streams", "node.traffic", "kernel"));
    return allowed;
  }

  /** Returns every rule by the name under which it is reported. */
  static Map<String, ArchRule> rules() {
    Map<String, ArchRule> rules = new LinkedHashMap<>();
    allowedDependencies()
        .forEach((from, to) -> rules.put("dependencies of " + from, dependsOnlyOn(from, to)));
    rules.put("every class belongs to a module", everyClassBelongsToAModule());
    rules.put("no package cycles", noPackageCycles());
    rules.put("no class cycles in keepers and the gateway", noClassCycles());
    rules.put("other modules use only the API and the SPI", onlyApiAndSpiAreUsed());
    rules.put("pure code uses only pure code", pureCodeUsesOnlyPureCode());
    rules.put("pure code uses only listed libraries", pureCodeUsesOnlyListedLibraries());
    rules.put("pure code uses no futures", pureCodeUsesNoFutures());
    rules.put("only transports use Netty channels", onlyTransportsUseChannels());
    rules.put("protocols and the API use no Netty types", onlyLowerLayersUseNetty());
    rules.put("only actors and the layers above use Pekko", onlyActorsUsePekko());
    rules.put("the leaf reaches neither Pekko nor virtual threads", leafNeedsNoRuntime());
    rules.put("no Java serialisation", noJavaSerialisation());
    rules.put("only keeper groups use Ratis", onlyKeeperGroupsUseRatis());
    rules.put("neither reads nor exits through Ratis", noRatisReadsOrExits());
    rules.put("messages name the cause of a general exception", noBareMessages());
    return rules;
  }

  /** The exempt classes examine the text, or cannot use the kernel's internal classes. */
  private static ArchRule noBareMessages() {
    String general =
        "java\\..*\\.(Throwable|Error|(Runtime|IO|UncheckedIO|Execution|Completion)?Exception)";
    return noClasses()
        .that()
        .resideOutsideOfPackages("io.kaiku.examples..", "io.kaiku.harness..")
        .and()
        .haveNameNotMatching(".*\\.(Causes|NativeLibrary|ErrorReporter|AdminClient)")
        .should()
        .callMethodWhere(
            DescribedPredicate.describe(
                "getMessage is called on a general exception",
                call ->
                    call.getName().equals("getMessage")
                        && call.getTargetOwner().getName().matches(general)))
        .because("that message can be null or only a path; use Causes.describe");
  }

  private static String topLevelName(JavaClass type) {
    return type.getBaseComponentType().getName().replaceAll("^io\\.kaiku\\.|\\$.*", "");
  }

  private static String[] packages(Stream<String> names) {
    return names.map(name -> "io.kaiku." + name + "..").toArray(String[]::new);
  }

  private static ArchRule dependsOnlyOn(String module, List<String> dependencies) {
    String[] allowed = packages(Stream.concat(Stream.of(module), dependencies.stream()));
    String[] withOwnRule =
        packages(
            allowedDependencies().keySet().stream().filter(name -> name.startsWith(module + ".")));
    return classes()
        .that()
        .resideInAPackage("io.kaiku." + module + "..")
        .and()
        .resideOutsideOfPackages(withOwnRule)
        .should()
        .onlyDependOnClassesThat(
            resideOutsideOfPackage("io.kaiku..").or(resideInAnyPackage(allowed)))
        .allowEmptyShould(true);
  }

  private static ArchRule everyClassBelongsToAModule() {
    return classes().should().resideInAnyPackage(packages(allowedDependencies().keySet().stream()));
  }

  private static ArchRule noPackageCycles() {
    SliceRule rule = slices().matching("io.kaiku.(**)").should().beFreeOfCycles();
    for (var reference : RELEASED_BACK_REFERENCES.entrySet()) {
      rule =
          rule.ignoreDependency(
              resideInAnyPackage("io.kaiku." + reference.getValue()),
              declaredIn(reference.getKey()));
    }
    return rule;
  }

  /** In these large packages, only the order of the classes shows which part serves which. */
  private static ArchRule noClassCycles() {
    var layered = List.of("io.kaiku.durable.core.keeper", "io.kaiku.nats.server");
    return slices()
        .assignedFrom(
            new SliceAssignment() {
              @Override
              public SliceIdentifier getIdentifierOf(JavaClass type) {
                return layered.contains(type.getPackageName())
                    ? SliceIdentifier.of(topLevelName(type))
                    : SliceIdentifier.ignore();
              }

              @Override
              public String getDescription() {
                return "the classes of " + layered;
              }
            })
        .should()
        .beFreeOfCycles();
  }

  private static DescribedPredicate<JavaClass> declaredIn(String name) {
    return DescribedPredicate.describe(name, type -> topLevelName(type).equals(name));
  }

  /** Some internal types of streams-api are public only because two of its packages share them. */
  private static ArchRule onlyApiAndSpiAreUsed() {
    List<String> api = Manual.readString(Path.of("../compat/api.txt")).lines().toList();
    return noClasses()
        .that()
        .resideOutsideOfPackage("io.kaiku.streams..")
        .should()
        .dependOnClassesThat(
            resideInAnyPackage("io.kaiku.streams..")
                .and(resideOutsideOfPackage("io.kaiku.streams.internal.spi"))
                .and(
                    DescribedPredicate.describe(
                        "are not API", type -> !api.contains("io.kaiku." + topLevelName(type))))
                .and(DescribedPredicate.not(declaredIn("streams.internal.peer.PeerRuntime"))));
  }

  private static ArchRule pureCodeUsesOnlyPureCode() {
    return classes()
        .that()
        .resideInAnyPackage(PURE)
        .should()
        .onlyDependOnClassesThat(
            resideOutsideOfPackage("io.kaiku..")
                .or(resideInAnyPackage(PURE))
                .or(resideInAnyPackage("io.kaiku..proto")))
        .allowEmptyShould(true);
  }

  private static ArchRule pureCodeUsesOnlyListedLibraries() {
    return classes()
        .that()
        .resideInAnyPackage(PURE)
        .should()
        .onlyDependOnClassesThat()
        .resideInAnyPackage(
            "java..",
            "javax.crypto..",
            "javax.security.auth.x500..",
            "org.jspecify.annotations..",
            "com.google.protobuf..",
            "org.bouncycastle..",
            "com.github.auties00.sctp..",
            "io.netty.buffer..",
            "io.netty.util..",
            "io.kaiku..")
        .allowEmptyShould(true);
  }

  /** Exempts the transport interfaces, which are asynchronous by nature. */
  private static ArchRule pureCodeUsesNoFutures() {
    return noClasses()
        .that()
        .resideInAnyPackage(PURE)
        .and()
        .resideOutsideOfPackage("io.kaiku.kernel.net..")
        .should()
        .dependOnClassesThat()
        .areAssignableTo(Future.class)
        .orShould()
        .dependOnClassesThat()
        .areAssignableTo(CompletionStage.class)
        .orShould()
        .dependOnClassesThat()
        .areAssignableTo(Executor.class)
        .allowEmptyShould(true);
  }

  private static ArchRule onlyTransportsUseChannels() {
    return noClasses()
        .that()
        .resideOutsideOfPackages(
            "io.kaiku.netty..",
            "io.kaiku.webtransport..",
            "io.kaiku.webrtc..",
            "io.kaiku.nats.transport..",
            NETTY_BASELINE)
        .should()
        .dependOnClassesThat()
        .resideInAnyPackage(
            "io.netty.channel..",
            "io.netty.bootstrap..",
            "io.netty.handler..",
            "io.netty.resolver..")
        .allowEmptyShould(true);
  }

  private static ArchRule onlyLowerLayersUseNetty() {
    return noClasses()
        .that()
        .resideOutsideOfPackages(
            "io.kaiku.wire..",
            "io.kaiku.netty..",
            "io.kaiku.webtransport..",
            "io.kaiku.webrtc..",
            "io.kaiku.node..",
            "io.kaiku.leaf.core..",
            "io.kaiku.nats..",
            "io.kaiku.lab.bench.soak..", // reads the allocator's metrics
            NETTY_BASELINE)
        .should()
        .dependOnClassesThat()
        .resideInAPackage("io.netty..")
        .allowEmptyShould(true);
  }

  private static ArchRule onlyActorsUsePekko() {
    return noClasses()
        .that()
        .resideOutsideOfPackages(MAY_USE_PEKKO)
        .should()
        .dependOnClassesThat()
        .resideInAPackage("org.apache.pekko..")
        .allowEmptyShould(true);
  }

  /** The leaf shares jars with actors, so this covers the packages that it may use. */
  private static ArchRule leafNeedsNoRuntime() {
    return noClasses()
        .that()
        .resideInAnyPackage(
            packages(Stream.concat(Stream.of("leaf"), allowedDependencies().get("leaf").stream())))
        .should()
        .dependOnClassesThat()
        .resideInAnyPackage("org.apache.pekko..", "scala..", "io.kaiku.node..", "io.kaiku..actor..")
        .orShould()
        .accessTargetWhere(
            DescribedPredicate.describe(
                "starts virtual threads",
                access ->
                    access.getTargetOwner().getPackageName().startsWith("java.")
                        && access.getName().contains("Virtual")));
  }

  private static ArchRule onlyKeeperGroupsUseRatis() {
    return noClasses()
        .that()
        .resideOutsideOfPackage("io.kaiku.keepergroup..")
        .should()
        .dependOnClassesThat()
        .resideInAPackage("org.apache.ratis..");
  }

  /**
   * A deposed leader of Ratis responds to linearizable reads with stale data. Any use of its {@code
   * ExitUtils} installs a handler of uncaught exceptions that ends the JVM.
   */
  private static ArchRule noRatisReadsOrExits() {
    return noClasses()
        .should()
        .accessTargetWhere(
            DescribedPredicate.describe(
                "reads or exits through Ratis",
                access ->
                    access
                        .getTarget()
                        .getFullName()
                        .matches(
                            "org\\.apache\\.ratis\\.(client\\.|[^(]*([rR]ead(Request|Index|After)|ExitUtils)).*")));
  }

  private static ArchRule noJavaSerialisation() {
    return noClasses()
        .should()
        .dependOnClassesThat()
        .areAssignableTo("java.io.ObjectInputStream")
        .orShould()
        .dependOnClassesThat()
        .areAssignableTo("java.io.ObjectOutputStream");
  }
}
