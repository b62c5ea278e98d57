package io.kaiku.compat;

import java.io.IOException;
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
 * Reads the Java API of a build: the types in its list, and any that are reachable from them
 * through supertypes, nested types and the signatures of public and protected members.
 */
final class ApiTypes {
  /**
   * Matches the descriptor of a constructor or static method that is public only because Peer calls
   * it from another package. Users cannot call it: no API returns a PubSub or an internal type.
   */
  private static final Pattern WIRING = Pattern.compile(".*(/PubSub;|/internal/).*");

  /** The descriptor of {@code Peer.runtime()}, which only Kaiku's own modules may call. */
  private static final String RUNTIME_GETTER = "()Lio/kaiku/streams/internal/peer/PeerRuntime;";

  private static final Pattern TYPE_IN_SIGNATURE = Pattern.compile("L(io/kaiku/[\\w/$]+)");

  private ApiTypes() {}

  /** Returns the API types by internal name, without their inaccessible members. */
  static SortedMap<String, ClassNode> of(Build build) throws IOException {
    Map<String, byte[]> classes = build.classFiles();
    SortedMap<String, ClassNode> api = new TreeMap<>();
    Deque<String> pending = new ArrayDeque<>(listed(build));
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

  /** Returns the internal names of the types in the list of a build. */
  static List<String> listed(Build build) throws IOException {
    return SourceTree.entries(build.source().resolve(Build.API_LIST)).stream()
        .map(name -> name.replace('.', '/'))
        .toList();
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
    return method.desc.equals(RUNTIME_GETTER)
        || ((method.name.equals("<init>") || (method.access & Opcodes.ACC_STATIC) != 0)
            && WIRING.matcher(method.desc).matches());
  }

  private static boolean isAccessible(int access) {
    return (access & (Opcodes.ACC_PUBLIC | Opcodes.ACC_PROTECTED)) != 0;
  }

  private static List<String> reachableFrom(ClassNode type) {
    List<String> names = namedBy(type);
    names.addAll(ApiText.orEmpty(type.permittedSubclasses));
    for (var nested : type.innerClasses) {
      if (type.name.equals(nested.outerName) && isAccessible(nested.access)) {
        names.add(nested.name);
      }
    }
    return names;
  }

  /** Returns the supertypes of a type, and the types in the signatures of its members. */
  static List<String> namedBy(ClassNode type) {
    List<String> names = new ArrayList<>(type.interfaces);
    names.add(type.superName);
    addTypes(type.signature, names);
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
}
