package io.kaiku.compat;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import org.objectweb.asm.Opcodes;
import org.objectweb.asm.tree.ClassNode;

/**
 * Converts between the declarations in class files and text, so that a release's API can be
 * committed without its jars.
 *
 * <p>A line holds one declaration. Access flags are hexadecimal, and descriptors and generic
 * signatures are written as in chapter 4 of the JVM specification; {@code -} is no signature.
 *
 * <pre>
 * type NAME FLAGS SIGNATURE SUPERCLASS [INTERFACE...]
 *   nested OUTER SIMPLE-NAME FLAGS
 *   permits NAME
 *   component NAME DESCRIPTOR SIGNATURE
 *   field NAME DESCRIPTOR FLAGS SIGNATURE
 *   method NAME DESCRIPTOR FLAGS SIGNATURE [EXCEPTION...]
 * </pre>
 */
final class ApiText {
  private static final String NONE = "-";

  private ApiText() {}

  static List<String> write(Collection<ClassNode> types) {
    List<String> lines = new ArrayList<>();
    for (ClassNode type : types) {
      lines.add(
          line("type", type.name, hex(type.access), type.signature, type.superName)
              + list(type.interfaces));
      for (var nested : type.innerClasses) {
        if (nested.name.equals(type.name)) {
          lines.add(line("  nested", nested.outerName, nested.innerName, hex(nested.access)));
        }
      }
      orEmpty(type.permittedSubclasses).forEach(name -> lines.add(line("  permits", name)));
      for (var component : orEmpty(type.recordComponents)) {
        lines.add(line("  component", component.name, component.descriptor, component.signature));
      }
      List<String> members = new ArrayList<>();
      for (var field : type.fields) {
        members.add(line("  field", field.name, field.desc, hex(field.access), field.signature));
      }
      for (var method : type.methods) {
        members.add(
            line("  method", method.name, method.desc, hex(method.access), method.signature)
                + list(method.exceptions));
      }
      members.stream().sorted().forEach(lines::add);
    }
    return lines;
  }

  /** Returns the described types. Their methods have no code. */
  static List<ClassNode> read(List<String> lines) {
    List<ClassNode> types = new ArrayList<>();
    for (String line : lines) {
      String[] w = line.strip().split(" ");
      if (w[0].equals("type")) {
        types.add(new ClassNode());
      }
      ClassNode type = types.getLast();
      switch (w[0]) {
        case "type" -> type.visit(Opcodes.V21, flags(w[2]), w[1], nullable(w[3]), w[4], from(5, w));
        case "nested" -> type.visitInnerClass(type.name, w[1], w[2], flags(w[3]));
        case "permits" -> type.visitPermittedSubclass(w[1]);
        case "component" -> type.visitRecordComponent(w[1], w[2], nullable(w[3]));
        case "field" -> type.visitField(flags(w[3]), w[1], w[2], nullable(w[4]), null);
        case "method" -> type.visitMethod(flags(w[3]), w[1], w[2], nullable(w[4]), from(5, w));
        default -> throw new IllegalArgumentException("not a declaration: " + line);
      }
    }
    return types;
  }

  /** Converts null, with which ASM represents an absent attribute, to an empty list. */
  static <T> List<T> orEmpty(@Nullable List<T> attribute) {
    return attribute == null ? List.of() : attribute;
  }

  private static String line(@Nullable String... words) {
    return String.join(
        " ", Arrays.stream(words).map(word -> Objects.requireNonNullElse(word, NONE)).toList());
  }

  private static String list(List<String> names) {
    return names.isEmpty() ? "" : " " + String.join(" ", names);
  }

  private static String hex(int flags) {
    return Integer.toHexString(flags);
  }

  private static int flags(String hex) {
    return Integer.parseInt(hex, 16);
  }

  private static @Nullable String nullable(String word) {
    return word.equals(NONE) ? null : word;
  }

  private static String[] from(int index, String[] words) {
    return Arrays.copyOfRange(words, index, words.length);
  }
}
