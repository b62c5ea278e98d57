package io.kaiku.protoc;

import com.google.protobuf.ByteString;
import com.google.protobuf.DescriptorProtos.FileDescriptorProto;
import com.google.protobuf.Message;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;

/** Reads the options of {@code kaiku/limits.proto}, which arrive as unknown fields, by name. */
final class LimitOptions {
  private final Map<String, Integer> numbers = new HashMap<>();

  LimitOptions(List<FileDescriptorProto> schemas) {
    schemas.stream()
        .filter(schema -> schema.getName().equals("kaiku/limits.proto"))
        .flatMap(schema -> schema.getExtensionList().stream())
        .forEach(option -> numbers.put(option.getName(), option.getNumber()));
  }

  Optional<String> get(Message options, String name) {
    return all(options, name).findFirst();
  }

  Stream<String> all(Message options, String name) {
    return Stream.ofNullable(numbers.get(name))
        .flatMap(
            number -> options.getUnknownFields().getField(number).getLengthDelimitedList().stream())
        .map(ByteString::toStringUtf8);
  }
}
