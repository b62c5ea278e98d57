package io.kaiku.telemetry.core;

import static io.kaiku.kernel.proto.ProtoBytes.fromByteString;
import static io.kaiku.kernel.proto.ProtoBytes.toByteString;

import com.google.protobuf.ByteString;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.proto.ProtoBytes;
import io.kaiku.telemetry.core.TelemetryMessage.Accepted;
import io.kaiku.telemetry.core.TelemetryMessage.Collect;
import io.kaiku.telemetry.core.TelemetryMessage.Collected;
import io.kaiku.telemetry.core.TelemetryMessage.Refused;
import io.kaiku.telemetry.core.TelemetryMessage.Upload;
import io.kaiku.telemetry.core.TelemetryMessage.Verified;
import io.kaiku.telemetry.core.TelemetryMessage.Verify;
import io.kaiku.telemetry.proto.ReportSet;
import io.kaiku.telemetry.proto.TelemetryRequest;
import io.kaiku.telemetry.proto.TelemetryResponse;
import io.kaiku.telemetry.proto.VerifyRequest;
import io.kaiku.telemetry.proto.VerifyResponse;
import java.util.List;

/** Converts between {@link TelemetryMessage} and {@code telemetry.proto}. */
public final class TelemetryCodec {
  /** The protocol that the leader serves to reporters. */
  public static final String UPLOAD_PROTOCOL = "/kaiku/telemetry/upload/1.0.0";

  /** The protocol that the helper serves to the leader. */
  public static final String AGGREGATE_PROTOCOL = "/kaiku/telemetry/aggregate/1.0.0";

  public static final int MAX_UPLOAD_BYTES = 8 << 10;
  public static final int MAX_REQUEST_BYTES = 64 << 10;
  public static final int MAX_RESPONSE_BYTES = 8 << 10;

  private TelemetryCodec() {}

  public static Bytes encode(TelemetryMessage message) {
    var response = TelemetryResponse.newBuilder();
    return ProtoBytes.encode(
        switch (message) {
          case Upload upload -> request(upload).setUpload(toByteString(upload.report())).build();
          case Verify verify ->
              request(verify)
                  .setVerify(
                      VerifyRequest.newBuilder()
                          .setJob(verify.job())
                          .addAllReports(toStrings(verify.reports())))
                  .build();
          case Collect collect -> request(collect).setCollect(reportSetOf(collect)).build();
          case Accepted() -> response.setStatus(0).build();
          case Refused(RefusalCode refusal) -> response.setStatus(refusal.code()).build();
          case Verified(List<Bytes> messages) ->
              response
                  .setVerified(
                      VerifyResponse.newBuilder().addAllVerifierMessages(toStrings(messages)))
                  .build();
          case Collected(Bytes share) -> response.setAggregateShare(toByteString(share)).build();
        });
  }

  public static TelemetryMessage decodeRequest(Bytes encoded) throws MalformedException {
    TelemetryRequest request =
        TelemetryWireLimits.TELEMETRY_REQUEST.parse(encoded, TelemetryRequest.parser());
    Bytes taskId = fromByteString(request.getTaskId());
    long period = request.getPeriod();
    return switch (request.getKindCase()) {
      case UPLOAD -> new Upload(taskId, period, fromByteString(request.getUpload()));
      case VERIFY -> {
        VerifyRequest verify = request.getVerify();
        yield new Verify(taskId, period, verify.getJob(), fromStrings(verify.getReportsList()));
      }
      case COLLECT -> {
        ReportSet reports = request.getCollect();
        yield new Collect(taskId, period, reports.getSize(), fromByteString(reports.getChecksum()));
      }
      case KIND_NOT_SET -> throw new MalformedException("the request is of no known kind");
    };
  }

  public static TelemetryMessage decodeResponse(Bytes encoded) throws MalformedException {
    TelemetryResponse response =
        TelemetryWireLimits.TELEMETRY_RESPONSE.parse(encoded, TelemetryResponse.parser());
    return switch (response.getKindCase()) {
      case STATUS ->
          response.getStatus() == 0
              ? new Accepted()
              : new Refused(RefusalCode.of(response.getStatus()));
      case VERIFIED -> new Verified(fromStrings(response.getVerified().getVerifierMessagesList()));
      case AGGREGATE_SHARE -> new Collected(fromByteString(response.getAggregateShare()));
      case KIND_NOT_SET -> throw new MalformedException("the response is of no known kind");
    };
  }

  static ReportSet reportSetOf(Collect collect) {
    return ReportSet.newBuilder()
        .setSize(collect.size())
        .setChecksum(toByteString(collect.checksum()))
        .build();
  }

  private static TelemetryRequest.Builder request(TelemetryMessage.Request request) {
    return TelemetryRequest.newBuilder()
        .setTaskId(toByteString(request.taskId()))
        .setPeriod(request.period());
  }

  private static List<ByteString> toStrings(List<Bytes> values) {
    return values.stream().map(ProtoBytes::toByteString).toList();
  }

  private static List<Bytes> fromStrings(List<ByteString> values) {
    return values.stream().map(ProtoBytes::fromByteString).toList();
  }
}
