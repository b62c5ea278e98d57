package io.kaiku.protoc;

import com.google.protobuf.DescriptorProtos.FileDescriptorProto;
import com.google.protobuf.compiler.PluginProtos.CodeGeneratorRequest;
import com.google.protobuf.compiler.PluginProtos.CodeGeneratorResponse;
import java.io.IOException;
import java.util.Optional;

/** The protoc plugin for the options of {@code kaiku/limits.proto}. */
public final class LimitsPlugin {
  private LimitsPlugin() {}

  /** Reads protoc's request from the standard input, and responds on the standard output. */
  public static void main(String[] arguments) throws IOException {
    respond(CodeGeneratorRequest.parseFrom(System.in)).writeTo(System.out);
    System.out.flush();
  }

  static CodeGeneratorResponse respond(CodeGeneratorRequest request) {
    var response =
        CodeGeneratorResponse.newBuilder()
            .setSupportedFeatures(CodeGeneratorResponse.Feature.FEATURE_PROTO3_OPTIONAL_VALUE);
    var options = new LimitOptions(request.getProtoFileList());
    for (FileDescriptorProto schema : request.getProtoFileList()) {
      Optional<String> name = options.get(schema.getOptions(), "java_class");
      if (name.isPresent() && request.getFileToGenerateList().contains(schema.getName())) {
        try {
          String source = new LimitsGenerator(schema, options).source(name.get());
          response
              .addFileBuilder()
              .setName(name.get().replace('.', '/') + ".java")
              .setContent(source);
        } catch (IllegalArgumentException e) {
          return response.setError(schema.getName() + ": " + e.getMessage()).build();
        }
      }
    }
    return response.build();
  }
}
