package io.kaiku.protoc;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import com.google.protobuf.DescriptorProtos.FieldDescriptorProto;
import com.google.protobuf.UnknownFieldSet;
import com.google.protobuf.compiler.PluginProtos.CodeGeneratorRequest;
import com.google.protobuf.compiler.PluginProtos.CodeGeneratorResponse;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class LimitsPluginTest {
  private static final List<String> OPTIONS = List.of("java_class", "bytes", "count");

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          OPTIONAL | ENUM    |     |   |        | .scalar(7)
          OPTIONAL | STRING  | A.B |   |        | .repeatedBytes(7, 1, A.B)
          REPEATED | BYTES   | 64  | 3 |        | .repeatedBytes(7, 3, 64)
          REPEATED | UINT64  | 80  |   |        | .bytes(7, 80)
          OPTIONAL | MESSAGE |     |   | PeerV1 | .repeated(7, 1, PEER_V1)
          REPEATED | MESSAGE |     | 3 | PeerV1 | .repeated(7, 3, PEER_V1)
          """)
  void aFieldBecomesItsLimits(
      String label, String type, String bytes, String count, String target, String call) {
    var file = generate(label, type, bytes, count, target).getFile(0);

    assertThat(file.getName()).isEqualTo("a/b/Limits.java");
    assertThat(file.getContent()).containsSubsequence("package a.b;", "ProtoLimits OUTER =", call);
  }

  @Test
  void aMessageIsDeclaredBeforeItsUse() {
    assertThat(generate("OPTIONAL", "MESSAGE", null, null, "PeerV1").getFile(0).getContent())
        .containsOnlyOnce("PEER_V1 =")
        .containsSubsequence("PEER_V1 =", "OUTER =");
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          OPTIONAL | STRING  |   |   |        | Outer.value needs (limits.bytes)
          REPEATED | BYTES   | 1 |   |        | Outer.value needs (limits.count)
          REPEATED | MESSAGE |   |   | PeerV1 | Outer.value needs (limits.count)
          REPEATED | UINT64  | 1 | 1 |        | Outer.value needs (limits.bytes), and no count
          OPTIONAL | BOOL    | 1 |   |        | Outer.value is a scalar
          OPTIONAL | MESSAGE | 1 |   | PeerV1 | Outer.value takes its size from
          OPTIONAL | MESSAGE |   |   | Outer  | Outer contains itself
          OPTIONAL | MESSAGE |   |   | Other  | test.Other has no limits
          """)
  void aMissingOrIneffectiveLimitFailsTheBuild(
      String label, String type, String bytes, String count, String target, String error) {
    assertThat(generate(label, type, bytes, count, target).getError())
        .startsWith("test.proto: " + error);
  }

  private static CodeGeneratorResponse generate(
      String label, String type, String bytes, String count, String target) {
    var request = CodeGeneratorRequest.newBuilder().addFileToGenerate("test.proto");
    var limits = request.addProtoFileBuilder().setName("kaiku/limits.proto");
    OPTIONS.forEach(name -> limits.addExtensionBuilder().setName(name).setNumber(numberOf(name)));
    var schema =
        request.addProtoFileBuilder().setName("test.proto").setPackage("test").setSyntax("proto3");
    schema.getOptionsBuilder().mergeUnknownFields(option("java_class", "a.b.Limits"));
    schema
        .addMessageTypeBuilder()
        .setName("Outer")
        .addFieldBuilder()
        .setName("value")
        .setNumber(7)
        .setLabel(FieldDescriptorProto.Label.valueOf("LABEL_" + label))
        .setType(FieldDescriptorProto.Type.valueOf("TYPE_" + type))
        .setTypeName(".test." + target)
        .getOptionsBuilder()
        .mergeUnknownFields(option("bytes", bytes))
        .mergeUnknownFields(option("count", count));
    schema.addMessageTypeBuilder().setName("PeerV1");
    return LimitsPlugin.respond(request.build());
  }

  private static UnknownFieldSet option(String name, String value) {
    var fields = UnknownFieldSet.newBuilder();
    if (value != null) {
      fields.mergeLengthDelimitedField(numberOf(name), ByteString.copyFromUtf8(value));
    }
    return fields.build();
  }

  private static int numberOf(String option) {
    return 50_000 + OPTIONS.indexOf(option);
  }
}
