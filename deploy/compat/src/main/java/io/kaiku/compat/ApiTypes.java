package io.kaiku.compat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import org.objectweb.asm.ClassReader;
import org.objectweb.asm.Opcodes;
import org.objectweb.asm.tree.ClassNode;
import org.objectweb.asm.tree.MethodNode;

/**
 * Computes the Java API of a build: the types that are reachable from the entry points, or from the
 * types that the guides use, through supertypes, nested types and the signatures of public and
 * protected members.
 */
final class ApiTypes {
  /**
   * The roots of the API: Peer and EventBus, the types that users need although no signature
   * mentions them, and those of the Spring Boot starter and the test kit.
   */
  private static final List<String> ENTRY_POINTS =
      List.of(
          "io/kaiku/streams/Peer",
          "io/kaiku/streams/bus/EventBus",
          "io/kaiku/streams/KaikuException",
          "io/kaiku/streams/Keys",
          "io/kaiku/streams/RecordException",
          "io/kaiku/streams/codec/CodecException",
          "io/kaiku/kernel/net/SubstreamResetException",
          "io/kaiku/spring/CodecResolver",
          "io/kaiku/spring/EventBusCustomizer",
          "io/kaiku/spring/KaikuDeadLetterListener",
          "io/kaiku/spring/KaikuDurableListener",
          "io/kaiku/spring/KaikuListener",
          "io/kaiku/spring/KaikuOutbox",
          "io/kaiku/spring/KaikuResponder",
          "io/kaiku/spring/KaikuService",
          "io/kaiku/spring/KaikuTemplate",
          "io/kaiku/kafka/KafkaBridge",
          "io/kaiku/leaf/Leaf",
          "io/kaiku/persona/Persona",
          "io/kaiku/telemetry/TelemetryAggregator",
          "io/kaiku/telemetry/TelemetryReporter",
          "io/kaiku/records/Records",
          "io/kaiku/testkit/Inbox",
          "io/kaiku/testkit/KaikuExtension",
          "io/kaiku/testkit/TestNetwork");

  /**
   * Matches the descriptor of a constructor or static method that is public only because Peer calls
   * it from another package. Users cannot call it: no API returns a PubSub or an internal type.
   */
  private static final Pattern WIRING = Pattern.compile(".*(/PubSub;|/internal/).*");

  /**
   * Matches the paths of the source files from which the code in the guides is copied. Tests check
   * that the copies match.
   */
  private static final Pattern GUIDE_SOURCE =
      Pattern.compile(".*/(src/main/java/io/kaiku/examples|src/test/java/.*/guide)/\\w+\\.java");

  private static final Pattern GUIDE_LINK = Pattern.compile("]\\([\\w./]*/guide/\\w+\\.java\\)");
  private static final Pattern IMPORT =
      Pattern.compile("(?m)^import (?:static )?(io\\.kaiku(?:\\.[a-z]\\w*)*\\.[A-Z]\\w*)");
  private static final Pattern TYPE_IN_PROSE = Pattern.compile("(?:`|-> )([A-Z]\\w+)[.`]");
  private static final Pattern TYPE_IN_SIGNATURE = Pattern.compile("L(io/kaiku/[\\w/$]+)");
  private static final Pattern TEST_SUPPORT = Pattern.compile(".*/(testing|guide)/.*");

  private ApiTypes() {}

  /** Returns the API types by internal name, without their inaccessible members. */
  static SortedMap<String, ClassNode> of(Build build) throws IOException {
    Map<String, byte[]> classes = build.classFiles();
    SortedMap<String, ClassNode> api = new TreeMap<>();
    Deque<String> pending = new ArrayDeque<>(ENTRY_POINTS);
    pending.addAll(usedByGuides(build.source(), classes));
    while (!pending.isEmpty()) {
      String name = pending.remove();
      byte[] file = classes.get(name);
      if (file != null && !api.containsKey(name)) {
        ClassNode type = read(file);
        api.put(name, type);
        pending.addAll(reachableFrom(type));
      }
    }
    return api;
  }

  /** Parses a class file, and drops the members that users cannot access. */
  static ClassNode read(byte[] classFile) {
    ClassNode type = new ClassNode();
    new ClassReader(classFile).accept(type, ClassReader.SKIP_CODE | ClassReader.SKIP_DEBUG);
    type.fields.removeIf(field -> !isAccessible(field.access));
    type.methods.removeIf(method -> !isAccessible(method.access) || isWiring(method));
    return type;
  }

  private static boolean isWiring(MethodNode method) {
    return (method.name.equals("<init>") || (method.access & Opcodes.ACC_STATIC) != 0)
        && WIRING.matcher(method.desc).matches();
  }

  private static boolean isAccessible(int access) {
    return (access & (Opcodes.ACC_PUBLIC | Opcodes.ACC_PROTECTED)) != 0;
  }

  private static List<String> reachableFrom(ClassNode type) {
    List<String> names = new ArrayList<>(type.interfaces);
    names.add(type.superName);
    addTypes(type.signature, names);
    names.addAll(ApiText.orEmpty(type.permittedSubclasses));
    for (var nested : type.innerClasses) {
      if (type.name.equals(nested.outerName) && isAccessible(nested.access)) {
        names.add(nested.name);
      }
    }
    for (var field : type.fields) {
      addTypes(field.desc, names);
      addTypes(field.signature, names);
    }
    for (var method : type.methods) {
      addTypes(method.desc, names);
      addTypes(method.signature, names);
      names.addAll(method.exceptions);
    }
    return names;
  }

  private static void addTypes(@Nullable String signature, List<String> names) {
    if (signature != null) {
      TYPE_IN_SIGNATURE.matcher(signature).results().forEach(type -> names.add(type.group(1)));
    }
  }

  /**
   * Returns the types that the guides' code imports, and the types that are named on the pages that
   * link to that code.
   */
  private static List<String> usedByGuides(Path source, Map<String, byte[]> classes)
      throws IOException {
    List<String> names = new ArrayList<>();
    for (Path file : SourceTree.files(source)) {
      String path = file.toUri().getPath();
      if (GUIDE_SOURCE.matcher(path).matches()) {
        IMPORT
            .matcher(Files.readString(file))
            .results()
            .forEach(type -> names.add(type.group(1).replace('.', '/')));
      } else if (path.endsWith(".md") && GUIDE_LINK.matcher(Files.readString(file)).find()) {
        TYPE_IN_PROSE
            .matcher(Files.readString(file))
            .results()
            .forEach(type -> names.addAll(publicTypesNamed(type.group(1), classes)));
      }
    }
    names.removeIf(TEST_SUPPORT.asMatchPredicate());
    return names;
  }

  private static List<String> publicTypesNamed(String simpleName, Map<String, byte[]> classes) {
    return classes.keySet().stream()
        .filter(name -> name.endsWith("/" + simpleName))
        .filter(name -> isAccessible(new ClassReader(classes.get(name)).getAccess()))
        .toList();
  }
}
