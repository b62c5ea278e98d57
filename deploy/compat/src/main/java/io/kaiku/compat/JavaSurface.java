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
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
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

  @Override
  public String name() {
    return "java";
  }

  @Override
  public List<String> describe(Build build) throws IOException {
    return ApiText.write(ApiTypes.of(build).values());
  }

  @Override
  public Comparison compare(Build current) throws IOException {
    Map<String, byte[]> classes = current.classFiles();
    return released -> {
      SortedSet<String> changes = new TreeSet<>();
      Map<String, byte[]> before = new TreeMap<>();
      Map<String, byte[]> after = new TreeMap<>();
      for (ClassNode type : ApiText.read(released)) {
        ClassWriter stub = new ClassWriter(0);
        type.accept(stub);
        before.put(type.name, stub.toByteArray());
        byte[] now = classes.get(type.name);
        if (now != null) {
          after.put(type.name, now);
          addPatternChanges(type, ApiTypes.read(now), changes);
        }
      }
      japicmp(before, after, current).forEach(type -> addChanges(type, changes));
      after.values().forEach(type -> allowDefaultedElements(ApiTypes.read(type), changes));
      return List.copyOf(changes);
    };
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
    type.getConstructors().forEach(one -> addBehavior(name + parameters(one), one, changes));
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
      changes.add(name + ": RECORD_COMPONENTS_CHANGED");
    }
    if (old.permittedSubclasses != null) {
      orEmpty(now.permittedSubclasses).stream()
          .filter(subtype -> !old.permittedSubclasses.contains(subtype))
          .forEach(subtype -> changes.add(subtype.replace('/', '.') + ": SEALED_SUBTYPE_ADDED"));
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
