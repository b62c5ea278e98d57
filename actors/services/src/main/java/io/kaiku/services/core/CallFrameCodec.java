package io.kaiku.services.core;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.proto.FieldReader;
import io.kaiku.kernel.proto.FieldWriter;
import io.kaiku.services.proto.Wire;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;

/**
 * Encodes and decodes a {@link CallFrame}. The generated code does that by reflection, which takes
 * a sixth of the time of a call.
 */
final class CallFrameCodec {
  private CallFrameCodec() {}

  static Bytes encode(CallFrame frame) {
    Map<String, String> context = frame.context();
    Bytes headers =
        context == null
            ? null
            : FieldWriter.write(
                writer -> write(writer, Wire.Headers.HEADERS_FIELD_NUMBER, context));
    Bytes call = frame.call() == null ? null : encode(frame.call());
    Bytes status = frame.status() == null ? null : encode(frame.status());
    return FieldWriter.write(
        writer -> {
          writer.bytes(Wire.Frame.CONTEXT_FIELD_NUMBER, headers);
          writer.bytes(Wire.Frame.CALL_FIELD_NUMBER, call);
          for (Bytes message : frame.messages()) {
            writer.bytes(Wire.Frame.MESSAGES_FIELD_NUMBER, message);
          }
          writer.flag(Wire.Frame.END_FIELD_NUMBER, frame.end());
          writer.bytes(Wire.Frame.STATUS_FIELD_NUMBER, status);
          write(writer, Wire.Frame.ID_FIELD_NUMBER, frame.id());
          write(
              writer,
              Wire.Frame.MULTIPLEX_MESSAGE_BYTES_FIELD_NUMBER,
              frame.multiplexMessageBytes());
        });
  }

  private static Bytes encode(CallFrame.Call call) {
    return FieldWriter.write(
        writer -> {
          write(writer, Wire.Call.METHOD_FIELD_NUMBER, call.method());
          write(writer, Wire.Call.TIMEOUT_MS_FIELD_NUMBER, call.timeoutMs());
          write(writer, Wire.Call.HEADERS_FIELD_NUMBER, call.headers());
          writer.bytes(
              Wire.Call.DECLARATION_FIELD_NUMBER,
              call.declaration().isEmpty() ? null : call.declaration());
          writer.flag(Wire.Call.LAST_RESORT_FIELD_NUMBER, call.lastResort());
        });
  }

  private static Bytes encode(Status status) {
    String text = status.description();
    return FieldWriter.write(
        writer -> {
          write(writer, Wire.Status.CODE_FIELD_NUMBER, Integer.toUnsignedLong(status.code()));
          write(
              writer,
              Wire.Status.DESCRIPTION_FIELD_NUMBER,
              text.substring(0, Math.min(text.length(), Status.MAX_DESCRIPTION_CHARS)));
          write(writer, Wire.Status.DETAILS_FIELD_NUMBER, status.details());
          writer.flag(Wire.Status.NOT_TAKEN_FIELD_NUMBER, status.notTaken());
        });
  }

  private static void write(FieldWriter writer, int field, long number) {
    if (number != 0) {
      writer.varint(field, number);
    }
  }

  private static void write(FieldWriter writer, int field, String text) {
    if (!text.isEmpty()) {
      writer.text(field, text);
    }
  }

  private static void write(FieldWriter writer, int field, Map<String, String> headers) {
    if (!headers.isEmpty()) {
      headers.forEach(
          (name, value) ->
              writer.message(
                  field,
                  header -> {
                    write(header, Wire.Header.NAME_FIELD_NUMBER, name);
                    write(header, Wire.Header.VALUE_FIELD_NUMBER, value);
                  }));
    }
  }

  /** Decodes a frame whose limits and wire types have been checked. */
  static CallFrame decode(Bytes encoded) throws MalformedException {
    Map<String, String> context = null;
    CallFrame.Call call = null;
    List<Bytes> messages = new ArrayList<>(1);
    boolean end = false;
    Status status = null;
    long id = 0;
    int multiplexMessageBytes = 0;
    try {
      for (var reader = new FieldReader(encoded); reader.next(); ) {
        switch (reader.number()) {
          case Wire.Frame.CONTEXT_FIELD_NUMBER ->
              context =
                  decodeHeaders(FieldReader.all(reader.bytes(), Wire.Headers.HEADERS_FIELD_NUMBER));
          case Wire.Frame.CALL_FIELD_NUMBER -> call = decodeCall(reader.bytes());
          case Wire.Frame.MESSAGES_FIELD_NUMBER -> messages.add(reader.bytes().compact());
          case Wire.Frame.END_FIELD_NUMBER -> end = reader.varint() != 0;
          case Wire.Frame.STATUS_FIELD_NUMBER -> status = decodeStatus(reader.bytes());
          case Wire.Frame.ID_FIELD_NUMBER -> id = reader.varint();
          case Wire.Frame.MULTIPLEX_MESSAGE_BYTES_FIELD_NUMBER ->
              multiplexMessageBytes = (int) reader.varint();
          default -> reader.skip();
        }
      }
    } catch (IOException e) {
      throw FieldReader.malformed(e);
    }
    return new CallFrame(context, call, messages, end, status, id, multiplexMessageBytes);
  }

  private static CallFrame.Call decodeCall(Bytes encoded) throws IOException, MalformedException {
    String method = "";
    long timeoutMs = 0;
    List<Bytes> headers = new ArrayList<>();
    Bytes declaration = Bytes.EMPTY;
    boolean lastResort = false;
    for (var reader = new FieldReader(encoded); reader.next(); ) {
      switch (reader.number()) {
        case Wire.Call.METHOD_FIELD_NUMBER -> method = reader.bytes().strictUtf8();
        case Wire.Call.TIMEOUT_MS_FIELD_NUMBER -> timeoutMs = reader.varint();
        case Wire.Call.HEADERS_FIELD_NUMBER -> headers.add(reader.bytes());
        case Wire.Call.DECLARATION_FIELD_NUMBER -> declaration = reader.bytes().compact();
        case Wire.Call.LAST_RESORT_FIELD_NUMBER -> lastResort = reader.varint() != 0;
        default -> reader.skip();
      }
    }
    return new CallFrame.Call(method, timeoutMs, decodeHeaders(headers), declaration, lastResort);
  }

  private static Status decodeStatus(Bytes encoded) throws IOException, MalformedException {
    if (encoded.isEmpty()) {
      return Status.OK;
    }
    return new Status(
        (int) FieldReader.varint(encoded, Wire.Status.CODE_FIELD_NUMBER),
        FieldReader.text(encoded, Wire.Status.DESCRIPTION_FIELD_NUMBER),
        decodeHeaders(FieldReader.all(encoded, Wire.Status.DETAILS_FIELD_NUMBER)),
        FieldReader.varint(encoded, Wire.Status.NOT_TAKEN_FIELD_NUMBER) != 0);
  }

  private static Map<String, String> decodeHeaders(List<Bytes> encoded)
      throws IOException, MalformedException {
    if (encoded.isEmpty()) {
      return Collections.emptyMap();
    }
    Map<String, String> headers = new LinkedHashMap<>();
    for (Bytes header : encoded) {
      headers.put(
          FieldReader.text(header, Wire.Header.NAME_FIELD_NUMBER).toLowerCase(Locale.ROOT),
          FieldReader.text(header, Wire.Header.VALUE_FIELD_NUMBER));
    }
    return Collections.unmodifiableMap(headers);
  }
}
