package io.kaiku.protoc;

import com.google.protobuf.DescriptorProtos.DescriptorProto;
import com.google.protobuf.DescriptorProtos.FieldDescriptorProto;
import com.google.protobuf.DescriptorProtos.FieldDescriptorProto.Label;
import com.google.protobuf.DescriptorProtos.FileDescriptorProto;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;

/** Writes the Java class with the limits of one schema. */
final class LimitsGenerator {
  private final FileDescriptorProto schema;
  private final LimitOptions options;
  private final String scope;

  /** The messages that need limits, by qualified name. */
  private final Map<String, DescriptorProto> messages = new LinkedHashMap<>();

  /** The Java declarations of these messages. Each follows those that it uses. */
  private final Map<String, String> declarations = new LinkedHashMap<>();

  private final Set<String> started = new HashSet<>();

  LimitsGenerator(FileDescriptorProto schema, LimitOptions options) {
    this.schema = schema;
    this.options = options;
    this.scope = schema.hasPackage() ? "." + schema.getPackage() + "." : ".";
    collect(scope, schema.getMessageTypeList());
  }

  /**
   * Returns the source of the class with this qualified name.
   *
   * @throws IllegalArgumentException if a limit is missing or would have no effect
   */
  String source(String className) {
    int dot = className.lastIndexOf('.');
    require(dot > 0, "(limits.java_class) needs a package");
    messages.keySet().forEach(this::declare);
    return String.format(
        Locale.ROOT,
        """
        // Generated from %s. Do not edit.
        package %s;

        import io.kaiku.kernel.proto.ProtoLimits;
        %s
        final class %s {
        %s
          private %4$s() {}
        }
        """,
        schema.getName(),
        className.substring(0, dot),
        options
            .all(schema.getOptions(), "java_import")
            .map(type -> "import " + type + ";\n")
            .collect(Collectors.joining()),
        className.substring(dot + 1),
        String.join("\n", declarations.values()));
  }

  private void collect(String prefix, List<DescriptorProto> types) {
    for (DescriptorProto type : types) {
      if (option(type, "unchecked").isEmpty()) {
        messages.put(prefix + type.getName(), type);
      }
      collect(prefix + type.getName() + ".", type.getNestedTypeList());
    }
  }

  private void declare(String type) {
    if (declarations.containsKey(type)) {
      return;
    }
    DescriptorProto message = messages.get(type);
    if (message == null) {
      throw new IllegalArgumentException(type.substring(1) + " has no limits in this schema");
    }
    String name = message.getName();
    require(started.add(type), name + " contains itself, so its depth has no bound");
    String limits = String.join("\n          .", builderCalls(message));
    Optional<String> parameter = option(message, "parameter");
    String method = Character.toLowerCase(name.charAt(0)) + name.substring(1);
    declarations.put(
        type,
        parameter.isPresent()
            ? "  static ProtoLimits "
                + call(method, "int " + parameter.get())
                + (" {\n    return " + limits + ";\n  }\n")
            : "  static final ProtoLimits " + constant(type) + " =\n      " + limits + ";\n");
  }

  private List<String> builderCalls(DescriptorProto message) {
    List<String> calls = new ArrayList<>();
    calls.add("ProtoLimits.message(\"" + option(message, "name").orElse(message.getName()) + "\")");
    option(message, "message_bytes")
        .or(() -> options.get(schema.getOptions(), "default_message_bytes"))
        .ifPresent(bytes -> calls.add(call("maxBytes", bytes)));
    option(message, "fields").ifPresent(count -> calls.add(call("maxFields", count)));
    Optional<String> unknownFields = option(message, "unknown_fields");
    Optional<String> unknownBytes = option(message, "unknown_bytes");
    require(
        unknownFields.isPresent() == unknownBytes.isPresent(),
        message.getName() + " needs both (limits.unknown_fields) and (limits.unknown_bytes)");
    unknownFields.ifPresent(count -> calls.add(call("unknown", count, unknownBytes.orElseThrow())));
    for (FieldDescriptorProto field : message.getFieldList()) {
      calls.add(builderCall(message.getName() + "." + field.getName(), field));
    }
    calls.add(call("build"));
    return calls;
  }

  private String builderCall(String name, FieldDescriptorProto field) {
    Optional<String> bytes = options.get(field.getOptions(), "bytes");
    Optional<String> count = options.get(field.getOptions(), "count");
    boolean isRepeated = field.getLabel() == Label.LABEL_REPEATED;
    String number = Integer.toString(field.getNumber());
    return switch (field.getType()) {
      case TYPE_GROUP -> throw new IllegalArgumentException(name + " is a group; use a message");
      case TYPE_MESSAGE -> {
        require(!isRepeated || count.isPresent(), name + " needs (limits.count)");
        require(bytes.isEmpty(), name + " takes its size from (limits.message_bytes) of its type");
        declare(field.getTypeName());
        yield call("repeated", number, count.orElse("1"), constant(field.getTypeName()));
      }
      case TYPE_BYTES, TYPE_STRING -> {
        require(!isRepeated || count.isPresent(), name + " needs (limits.count)");
        require(bytes.isPresent(), name + " needs (limits.bytes)");
        yield call("repeatedBytes", number, count.orElse("1"), bytes.orElseThrow());
      }
      default -> {
        if (!isRepeated) {
          require(bytes.isEmpty() && count.isEmpty(), name + " is a scalar, which takes no limits");
          yield call("scalar", number);
        }
        require(isPacked(field), name + " needs [packed = true]");
        require(bytes.isPresent() && count.isEmpty(), name + " needs (limits.bytes), and no count");
        yield call("bytes", number, bytes.orElseThrow());
      }
    };
  }

  private boolean isPacked(FieldDescriptorProto field) {
    return field.getOptions().hasPacked()
        ? field.getOptions().getPacked()
        : schema.getSyntax().equals("proto3");
  }

  private Optional<String> option(DescriptorProto message, String name) {
    return options.get(message.getOptions(), name);
  }

  private String constant(String type) {
    return type.substring(scope.length())
        .replaceAll("\\.|(?<=[a-z0-9])(?=[A-Z])", "_")
        .toUpperCase(Locale.ROOT);
  }

  private static String call(String method, String... arguments) {
    return method + "(" + String.join(", ", arguments) + ")";
  }

  private static void require(boolean condition, String problem) {
    if (!condition) {
      throw new IllegalArgumentException(problem);
    }
  }
}
