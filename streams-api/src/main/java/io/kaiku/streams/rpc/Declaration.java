package io.kaiku.streams.rpc;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.kaiku.json.Difference;
import io.kaiku.json.Shape;
import io.kaiku.json.Shaped;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.text.ContentTypes;
import io.kaiku.services.core.CallFrame;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.internal.spi.KryoLayout;
import java.io.IOException;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The types that one peer declares for an RPC service or a request topic. A caller sends them, and
 * the server compares them with its own before a handler runs. Codecs are examined at the first
 * call, because those of Spring do not exist earlier. Thread-safe.
 */
final class Declaration {
  private static final ObjectMapper JSON = new ObjectMapper();
  private static final String INTERFACE = "interface";
  private static final String METHODS = "methods";
  private static final String ARGUMENTS = "arguments";
  private static final String RESULT = "result";
  private static final String TYPE = "type";
  private static final String FIELDS = "fields";
  private static final String LAYOUT = "layout";
  private static final String SHAPE = "shape";

  /** The levels that are sent of the methods that are not called. */
  private static final int OUTLINE_DEPTH = 2;

  private final int interfaceHash;
  private final Map<String, Signature> methods;
  private final Map<String, Bytes> encoded = new ConcurrentHashMap<>();
  private final Map<String, JsonNode> served = new ConcurrentHashMap<>();

  /**
   * The codecs of one method.
   *
   * @param arguments those of the parameters, including a final stream
   * @param since the minor version that has added the method
   */
  record Signature(List<? extends Codec<?>> arguments, Codec<?> result, int since) {}

  /** Creates a declaration. The interface and the only method of a request topic have no name. */
  Declaration(String interfaceName, Map<String, Signature> methods) {
    this.interfaceHash = interfaceName.hashCode();
    this.methods = new TreeMap<>(methods);
  }

  /** Returns what a caller sends with a call: that method, and as many others as fit. */
  Bytes forCall(String method) {
    return methods.containsKey(method)
        ? cached(encoded, method, () -> encode(method))
        : Bytes.EMPTY;
  }

  /** Returns how a caller's declaration disagrees with this one of a server, or null. */
  @Nullable Difference compare(String method, Bytes declaration) {
    JsonNode caller;
    try {
      caller = JSON.readTree(declaration.array(), declaration.offset(), declaration.size());
    } catch (IOException e) {
      return new Difference("the caller's declaration is not JSON");
    }
    if (!methods.containsKey(method)) {
      return new Difference("the server has no method " + method);
    }
    JsonNode declared = caller.path(METHODS);
    Difference found = compareMethod(method, declared.path(method));
    return found != null || caller.path(INTERFACE).asInt() == interfaceHash
        ? found
        : compareOtherMethods(declared);
  }

  /** Recognises another interface although the called method fits, as {@code delete(id)} would. */
  private @Nullable Difference compareOtherMethods(JsonNode declared) {
    Set<String> names = new HashSet<>();
    for (var method : declared.properties()) {
      names.add(method.getKey());
      Difference found =
          methods.containsKey(method.getKey())
              ? compareMethod(method.getKey(), method.getValue())
              : null;
      if (found != null && found.degree() != Difference.Degree.VERSIONS) {
        return found.asRelated();
      }
    }
    return Shape.areUnrelated(names, methods.keySet())
        ? new Difference("the interfaces have few methods in common")
        : null;
  }

  private @Nullable Difference compareMethod(String method, JsonNode caller) {
    JsonNode server =
        cached(
            served,
            method,
            () -> describe(method, Shape.Use.READ, Shape.Use.WRITE, Shape.MAX_DEPTH));
    Difference found =
        Difference.in(
            method.isEmpty() ? "the response" : "the result of " + method,
            compareValue(server.path(RESULT), caller.path(RESULT)));
    JsonNode sent = caller.path(ARGUMENTS);
    JsonNode expected = server.path(ARGUMENTS);
    if (sent.size() != expected.size()) {
      return Difference.worse(
          found,
          new Difference(
              method
                  + " has "
                  + expected.size()
                  + " parameters at the server, but "
                  + sent.size()
                  + " at the caller"));
    }
    for (int i = 0; i < expected.size(); i++) {
      String place = method.isEmpty() ? "the request" : "argument " + (i + 1) + " of " + method;
      found =
          Difference.worse(
              found, Difference.in(place, compareValue(sent.path(i), expected.path(i))));
    }
    return found;
  }

  private static @Nullable Difference compareValue(JsonNode writer, JsonNode reader) {
    String written = writer.path(TYPE).asText(ContentTypes.JSON);
    String read = reader.path(TYPE).asText(ContentTypes.JSON);
    String problem = ContentTypes.mismatch(written, read);
    if (problem != null) {
      // One format can have two names, as when a protobuf message has moved to another package.
      return new Difference(
          problem,
          isBinary(read) && !simpleName(written).equals(simpleName(read))
              ? Difference.Degree.UNRELATED
              : Difference.Degree.VERSIONS);
    }
    String kryo = layoutOf(written, writer).readAs(layoutOf(read, reader));
    return kryo != null
        ? new Difference(kryo, Difference.Degree.UNRELATED)
        : new Shape(writer.path(SHAPE)).readAs(new Shape(reader.path(SHAPE)));
  }

  /** Returns whether a format decodes most bytes as some value. */
  private static boolean isBinary(String contentType) {
    return contentType.startsWith(ContentTypes.PROTOBUF)
        || contentType.startsWith(ContentTypes.KRYO);
  }

  /** Returns the name of a protobuf message without its package, or the end of another type. */
  private static String simpleName(String contentType) {
    return contentType.substring(
        Math.max(contentType.lastIndexOf('.'), contentType.lastIndexOf('=')) + 1);
  }

  private static KryoLayout layoutOf(String contentType, JsonNode value) {
    return KryoLayout.declared(
        contentType, value.path(FIELDS).textValue(), value.path(LAYOUT).textValue());
  }

  private Bytes encode(String method) {
    ObjectNode root = JSON.createObjectNode().put(INTERFACE, interfaceHash);
    ObjectNode declared = root.putObject(METHODS);
    int depth = Shape.MAX_DEPTH;
    do {
      if (depth < 0) {
        return Bytes.EMPTY;
      }
      declared.set(method, describe(method, Shape.Use.WRITE, Shape.Use.READ, depth--));
    } while (!fits(root));
    for (var other : methods.entrySet()) {
      String name = other.getKey();
      // An older server rightly lacks the methods of later versions.
      if (other.getValue().since() == 0 && !name.equals(method)) {
        declared.set(name, describe(name, Shape.Use.WRITE, Shape.Use.READ, OUTLINE_DEPTH));
        if (!fits(root)) {
          declared.remove(name);
          break;
        }
      }
    }
    return Bytes.utf8(root.toString());
  }

  private static boolean fits(JsonNode root) {
    return Bytes.utf8(root.toString()).size() <= CallFrame.MAX_DECLARATION_BYTES;
  }

  private JsonNode describe(String method, Shape.Use ofArguments, Shape.Use ofResult, int depth) {
    Signature signature = Objects.requireNonNull(methods.get(method));
    ObjectNode node = JSON.createObjectNode();
    ArrayNode arguments = node.putArray(ARGUMENTS);
    signature.arguments().forEach(codec -> arguments.add(describe(codec, ofArguments, depth)));
    return node.set(RESULT, describe(signature.result(), ofResult, depth));
  }

  private static JsonNode describe(Codec<?> codec, Shape.Use use, int depth) {
    String type = Objects.requireNonNullElse(codec.contentType(), ContentTypes.BYTES);
    ObjectNode node = JSON.createObjectNode();
    Map<String, String> kryo = KryoLayout.of(codec).headers();
    if (!kryo.isEmpty()) {
      node.put(FIELDS, kryo.get(KryoLayout.FIELDS_HEADER));
      node.put(LAYOUT, kryo.get(KryoLayout.LAYOUT_HEADER));
    }
    return type.equals(ContentTypes.JSON)
        ? node.set(SHAPE, Shaped.shapeOf(codec, use).limit(depth).json())
        : node.put(TYPE, type);
  }

  /** Unlike {@code computeIfAbsent}, holds no monitor while a codec runs, which may block. */
  private static <T> T cached(Map<String, T> cache, String method, Supplier<T> source) {
    T value = cache.get(method);
    if (value == null) {
      value = source.get();
      cache.put(method, value);
    }
    return value;
  }
}
