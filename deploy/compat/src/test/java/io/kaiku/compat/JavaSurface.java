package io.kaiku.compat;

import static io.kaiku.compat.ApiText.orEmpty;

import japicmp.cmp.JApiCmpArchive;
import japicmp.cmp.JarArchiveComparator;
import japicmp.cmp.JarArchiveComparatorOptions;
import japicmp.model.AccessModifier;
import japicmp.model.JApiBehavior;
import japicmp.model.JApiChangeStatus;
import japicmp.model.JApiClass;
import japicmp.model.JApiCompatibility;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.Collection;
import java.util.Deque;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.NavigableSet;
import java.util.Set;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import java.util.zip.ZipEntry;
import java.util.zip.ZipOutputStream;
import org.objectweb.asm.ClassWriter;
import org.objectweb.asm.Opcodes;
import org.objectweb.asm.tree.ClassNode;

/**
 * The Java API. japicmp compares class files that are rebuilt from a release's snapshot with the
 * current classes of the same names, so types outside the API may change or move.
 */
final class JavaSurface implements Surface {
  private static final String CONSTRUCTOR = "<init>";

  @Override
  public String name() {
    return "java";
  }

  @Override
  public List<String> describe(Build build) throws IOException {
    return ApiText.write(ApiTypes.of(build).values());
  }

  /**
   * A type is shown if its name is, or if it is a supertype of a shown type, or in the signature of
   * a shown member. A member of such a type is shown if its name is. A constructor or the pattern
   * of a record is shown if a parenthesis follows the name of the type.
   */
  @Override
  public List<String> shown(List<String> released, UserDocs docs) {
    Set<String> words = docs.words("\\w+");
    Set<String> constructed = docs.words("\\w+(?=(<[^()\\n]*>)?\\(|::new)");
    Map<String, ClassNode> types = new TreeMap<>();
    ApiText.read(released).forEach(type -> types.put(type.name, type));
    Deque<String> pending = new ArrayDeque<>(types.keySet());
    pending.removeIf(name -> !words.contains(simpleName(name)));
    NavigableSet<String> shown = new TreeSet<>();
    while (!pending.isEmpty()) {
      ClassNode type = types.get(pending.remove());
      if (type != null && shown.add(type.name.replace('/', '.'))) {
        boolean isConstructed = constructed.contains(simpleName(type.name));
        type.fields.removeIf(field -> !words.contains(field.name));
        type.methods.removeIf(
            method ->
                method.name.equals(CONSTRUCTOR) ? !isConstructed : !words.contains(method.name));
        membersOf(type).forEach(shown::add);
        pending.addAll(ApiTypes.namedBy(type));
      }
    }
    return List.copyOf(shown);
  }

  @Override
  public List<Break> breaks(List<String> released, Build current) throws IOException {
    Map<String, byte[]> classes = current.classFiles();
    SortedSet<String> changes = new TreeSet<>();
    Set<String> members = new HashSet<>();
    Map<String, byte[]> before = new TreeMap<>();
    Map<String, byte[]> after = new TreeMap<>();
    for (ClassNode type : ApiText.read(released)) {
      ClassWriter stub = new ClassWriter(0);
      type.accept(stub);
      before.put(type.name, stub.toByteArray());
      membersOf(type).forEach(members::add);
      byte[] now = classes.get(type.name);
      if (now != null) {
        after.put(type.name, now);
        addPatternChanges(type, ApiTypes.read(now), changes);
      }
    }
    japicmp(before, after, current).forEach(type -> addChanges(type, changes));
    after.values().forEach(type -> allowDefaultedElements(ApiTypes.read(type), changes));
    return changes.stream()
        // The change of a supertype is reported for that type itself.
        .filter(change -> !change.matches(".*_IN_(SUPERCLASS|IMPLEMENTED_INTERFACE)"))
        .map(change -> breakOf(change, members))
        .toList();
  }

  /** Attributes a change to its member if the release has that member, and else to its type. */
  private static Break breakOf(String change, Set<String> releasedMembers) {
    String element = change.replaceFirst("[(:].*", "");
    String item = releasedMembers.contains(element) ? element : element.replaceFirst("#.*", "");
    String name =
        element
            .substring(element.lastIndexOf('.') + 1)
            .replace("#" + CONSTRUCTOR, "")
            .replaceAll("[$#]", ".");
    // A subtype that a sealed type has gained need not be nested in it.
    return new Break(
        item,
        change,
        change.endsWith("SEALED_SUBTYPE_ADDED")
            ? List.of(name, name.replaceFirst(".*\\.", ""))
            : List.of(name));
  }

  private static Stream<String> membersOf(ClassNode type) {
    return Stream.concat(
            type.fields.stream().map(field -> field.name),
            type.methods.stream().map(method -> method.name))
        .map(member -> type.name.replace('/', '.') + "#" + member);
  }

  private static String simpleName(String internalName) {
    return internalName.replaceFirst(".*[/$]", "");
  }

  /**
   * An annotation may gain an element with a default, which japicmp takes for an abstract method.
   */
  private static void allowDefaultedElements(ClassNode type, Collection<String> changes) {
    type.methods.stream()
        .filter(method -> method.annotationDefault != null)
        .forEach(
            method ->
                changes.remove(
                    type.name.replace('/', '.')
                        + "#"
                        + method.name
                        + "(): METHOD_ABSTRACT_ADDED_TO_CLASS"));
  }

  private static List<JApiClass> japicmp(
      Map<String, byte[]> before, Map<String, byte[]> after, Build current) throws IOException {
    Path oldJar = jar(before);
    Path newJar = jar(after);
    try {
      var options = new JarArchiveComparatorOptions();
      options.setAccessModifier(AccessModifier.PROTECTED);
      options.setNoAnnotations(true);
      // The test kit implements an interface of JUnit, which its users provide.
      options
          .getIgnoreMissingClasses()
          .setIgnoreMissingClassRegularExpression(List.of(Pattern.compile("org\\.junit\\..*")));
      options.setClassPathMode(JarArchiveComparatorOptions.ClassPathMode.TWO_SEPARATE_CLASSPATHS);
      options.setOldClassPath(entries(current.with(oldJar)));
      options.setNewClassPath(entries(current));
      return new JarArchiveComparator(options)
          .compare(
              new JApiCmpArchive(oldJar.toFile(), "released"),
              new JApiCmpArchive(newJar.toFile(), "current"));
    } finally {
      Files.delete(oldJar);
      Files.delete(newJar);
    }
  }

  private static void addChanges(JApiClass type, Collection<String> changes) {
    String name = type.getFullyQualifiedName();
    add(name, type, changes);
    if (type.getChangeStatus() == JApiChangeStatus.REMOVED) {
      return;
    }
    add(name, type.getSuperclass(), changes);
    type.getInterfaces().forEach(parent -> add(name, parent, changes));
    type.getFields().forEach(field -> add(name + "#" + field.getName(), field, changes));
    type.getGenericTemplates().forEach(variable -> add(name, variable, changes));
    type.getConstructors()
        .forEach(one -> addBehavior(name + "#" + CONSTRUCTOR + parameters(one), one, changes));
    for (var method : type.getMethods()) {
      String element = name + "#" + method.getName() + parameters(method);
      addBehavior(element, method, changes);
      add(element, method.getReturnType(), changes);
    }
  }

  private static void addBehavior(
      String element, JApiBehavior behavior, Collection<String> changes) {
    add(element, behavior, changes);
    behavior.getParameters().forEach(parameter -> add(element, parameter, changes));
    behavior.getGenericTemplates().forEach(variable -> add(element, variable, changes));
  }

  private static void add(String element, JApiCompatibility compared, Collection<String> changes) {
    for (var change : compared.getCompatibilityChanges()) {
      if (!change.isBinaryCompatible() || !change.isSourceCompatible()) {
        changes.add(element + ": " + change.getType());
      }
    }
  }

  private static String parameters(JApiBehavior behavior) {
    return behavior.getParameters().stream()
        .map(parameter -> parameter.getType().replaceFirst(".*\\.", ""))
        .collect(Collectors.joining(", ", "(", ")"));
  }

  /**
   * Adds the changes that break record patterns and exhaustive switches, which japicmp does not
   * report.
   */
  private static void addPatternChanges(ClassNode old, ClassNode now, Collection<String> changes) {
    String name = old.name.replace('/', '.');
    if (old.recordComponents != null && !components(old).equals(components(now))) {
      changes.add(name + "#" + CONSTRUCTOR + ": RECORD_COMPONENTS_CHANGED");
    }
    if (old.permittedSubclasses != null) {
      orEmpty(now.permittedSubclasses).stream()
          .filter(subtype -> !old.permittedSubclasses.contains(subtype))
          .forEach(
              subtype -> changes.add(name + "#" + simpleName(subtype) + ": SEALED_SUBTYPE_ADDED"));
    } else if (now.permittedSubclasses != null && (old.access & Opcodes.ACC_FINAL) == 0) {
      changes.add(name + ": CLASS_NOW_SEALED");
    }
    List<String> released = enumConstants(old);
    enumConstants(now).stream()
        .filter(constant -> !released.contains(constant))
        .forEach(constant -> changes.add(name + "#" + constant + ": ENUM_CONSTANT_ADDED"));
  }

  private static List<String> components(ClassNode type) {
    return orEmpty(type.recordComponents).stream().map(one -> one.name + one.descriptor).toList();
  }

  private static List<String> enumConstants(ClassNode type) {
    return type.fields.stream()
        .filter(field -> (field.access & Opcodes.ACC_ENUM) != 0)
        .map(field -> field.name)
        .toList();
  }

  private static List<String> entries(Build build) {
    return build.classPath().stream().map(Path::toString).toList();
  }

  private static Path jar(Map<String, byte[]> classes) throws IOException {
    Path jar = Files.createTempFile("kaiku-api", ".jar");
    try (var out = new ZipOutputStream(Files.newOutputStream(jar))) {
      for (var type : classes.entrySet()) {
        out.putNextEntry(new ZipEntry(type.getKey() + ".class"));
        out.write(type.getValue());
      }
    }
    return jar;
  }
}
