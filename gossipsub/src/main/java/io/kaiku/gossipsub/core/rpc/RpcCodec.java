package io.kaiku.gossipsub.core.rpc;

import io.kaiku.gossipsub.core.rpc.Rpc.Control;
import io.kaiku.gossipsub.core.rpc.Rpc.IHave;
import io.kaiku.gossipsub.core.rpc.Rpc.PeerInfo;
import io.kaiku.gossipsub.core.rpc.Rpc.Priority;
import io.kaiku.gossipsub.core.rpc.Rpc.Prune;
import io.kaiku.gossipsub.core.rpc.Rpc.SubOpts;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.proto.FieldReader;
import io.kaiku.kernel.proto.FieldWriter;
import io.kaiku.kernel.proto.ProtoLimits;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;

/**
 * Encodes and decodes RPCs. Received bytes are checked against limits first, so no objects are
 * allocated for an RPC that is rejected. Unknown fields are skipped.
 */
public final class RpcCodec {
  /** The most peers that are read from a PRUNE; the rest are skipped (v1.1, "Peer Exchange"). */
  public static final int MAX_EXCHANGED_PEERS = 16;

  /**
   * The limit for subscriptions, GRAFTs and the like. Other implementations send all of them in one
   * RPC.
   */
  private static final int MAX_TOPICS = 16_384;

  private static final int MAX_MESSAGES = 5_000;
  private static final int MAX_IDS = 16_384;
  private static final int MAX_IDS_BYTES = 1024 * 1024;
  private static final int MAX_TOPIC_BYTES = 4_096;
  private static final int MAX_ID_BYTES = 1_024;
  private static final int MAX_KEY_BYTES = 2_048;
  private static final int MAX_FIELDS = 5 * MAX_TOPICS;

  private static final int MAX_LABEL_BYTES = 64;

  // Field numbers of extensions in the RPC. The first three are also used in ControlExtensions.
  private static final int PARTIAL = 10;
  private static final int TEST = 6_492_434;
  private static final int KAIKU = 7_035_241;
  private static final int FEED = KAIKU + 1;
  private static final int REACHED = KAIKU + 2;

  /** Announces event streams in ControlExtensions, and holds their control messages in the RPC. */
  private static final int STREAMS = KAIKU + 3;

  private static final int BATCH = KAIKU + 4;

  /** Announces the digests of event streams in ControlExtensions. */
  private static final int DIGESTS = KAIKU + 5;

  private static final ProtoLimits SUBSCRIPTION =
      ProtoLimits.message("SubOpts")
          .scalar(1)
          .bytes(2, MAX_TOPIC_BYTES)
          .scalar(3)
          .scalar(4)
          .build();
  private static final ProtoLimits IWANT =
      ProtoLimits.message("ControlIWant")
          .maxBytes(MAX_IDS_BYTES)
          .repeatedBytes(1, MAX_IDS, MAX_ID_BYTES)
          .build();
  private static final ProtoLimits IHAVE =
      ProtoLimits.message("ControlIHave")
          .maxBytes(MAX_IDS_BYTES)
          .bytes(1, MAX_TOPIC_BYTES)
          .repeatedBytes(2, MAX_IDS, MAX_ID_BYTES)
          .build();
  private static final ProtoLimits GRAFT =
      ProtoLimits.message("ControlGraft").bytes(1, MAX_TOPIC_BYTES).build();

  private final ProtoLimits limits;

  /** Creates a codec that accepts RPCs of up to {@code maxBytes}. */
  public RpcCodec(int maxBytes) {
    var message =
        ProtoLimits.message("Message")
            .maxBytes(maxBytes)
            .bytes(1, MAX_KEY_BYTES)
            .bytes(2, maxBytes)
            .bytes(3, MAX_KEY_BYTES)
            .bytes(4, MAX_TOPIC_BYTES)
            .bytes(5, MAX_KEY_BYTES)
            .bytes(6, MAX_KEY_BYTES)
            .build();
    var prune =
        ProtoLimits.message("ControlPrune")
            .maxBytes(maxBytes)
            .bytes(1, MAX_TOPIC_BYTES)
            .repeatedBytes(2, MAX_FIELDS, maxBytes)
            .scalar(3)
            .build();
    var control =
        ProtoLimits.message("ControlMessage")
            .maxBytes(maxBytes)
            .repeated(1, MAX_TOPICS, IHAVE)
            .repeated(2, MAX_TOPICS, IWANT)
            .repeated(3, MAX_TOPICS, GRAFT)
            .repeated(4, MAX_TOPICS, prune)
            .repeated(5, MAX_TOPICS, IWANT)
            .nested(
                6, ProtoLimits.message("ControlExtensions").bytes(KAIKU, MAX_LABEL_BYTES).build())
            .build();
    var partial =
        ProtoLimits.message("PartialMessagesExtension")
            .maxBytes(maxBytes)
            .bytes(1, MAX_TOPIC_BYTES)
            .bytes(2, MAX_ID_BYTES)
            .bytes(3, maxBytes)
            .bytes(4, maxBytes)
            .build();
    var reached =
        ProtoLimits.message("Reached").bytes(1, MAX_ID_BYTES).bytes(2, MAX_LABEL_BYTES).build();
    this.limits =
        ProtoLimits.message("RPC")
            .maxBytes(maxBytes)
            .maxFields(MAX_FIELDS)
            .repeated(1, MAX_TOPICS, SUBSCRIPTION)
            .repeated(2, MAX_MESSAGES, message)
            .nested(3, control)
            .nested(PARTIAL, partial)
            .bytes(TEST, MAX_ID_BYTES)
            .bytes(KAIKU, Extension.Served.MAX_BYTES)
            .repeated(FEED, MAX_TOPICS, SUBSCRIPTION)
            .nested(REACHED, reached)
            .repeated(STREAMS, MAX_TOPICS, StreamControlCodec.limits(maxBytes, MAX_TOPIC_BYTES))
            .repeated(BATCH, MAX_MESSAGES, message)
            .build();
  }

  /**
   * Decodes the body of an RPC; ids and messages are slices of it. An RPC with more than a single
   * message is decoded again when it is handled. Until then only its bytes are retained, because
   * its names and ids take many times more memory as objects.
   *
   * @throws MalformedException if the body exceeds a limit or is not valid protobuf
   */
  public Rpc decode(Bytes body) throws MalformedException {
    limits.check(body);
    Rpc rpc = read(body);
    return rpc.singleMessage() != null ? rpc : Rpc.lazy(body, rpc.priority());
  }

  static Rpc read(Bytes body) throws MalformedException {
    List<SubOpts> subscriptions = new ArrayList<>(0);
    List<GossipMessage> messages = new ArrayList<>(1);
    Control control = Control.NONE;
    List<Extension> extensions = new ArrayList<>(0);
    try {
      var reader = new FieldReader(body);
      while (reader.next()) {
        if (reader.isBytes(1)) {
          Bytes item = reader.bytes();
          boolean subscribe = FieldReader.varint(item, 1) != 0;
          subscriptions.add(
              new SubOpts(
                  FieldReader.text(item, 2),
                  subscribe,
                  FieldReader.varint(item, 3) != 0,
                  FieldReader.varint(item, 4) != 0));
        } else if (reader.isBytes(2)) {
          messages.add(GossipMessage.decode(reader.bytes()));
        } else if (reader.isBytes(BATCH)) {
          messages.add(GossipMessage.decodeBatch(reader.bytes()));
        } else if (reader.isBytes(3)) {
          control = control(reader.bytes(), extensions);
        } else if (reader.isBytes(reader.number())) {
          extension(reader.number(), reader.bytes(), extensions);
        } else {
          reader.skip();
        }
      }
    } catch (IOException e) {
      throw FieldReader.malformed(e);
    }
    Priority priority = messages.isEmpty() ? Priority.CONTROL : Priority.FORWARD;
    return new Rpc(
        priority,
        null,
        Bytes.EMPTY,
        new Rpc.Contents(subscriptions, messages, control, extensions));
  }

  private static void extension(int field, Bytes body, List<Extension> into)
      throws IOException, MalformedException {
    switch (field) {
      case PARTIAL ->
          into.add(
              new Extension.Partial(
                  FieldReader.text(body, 1),
                  FieldReader.bytes(body, 2),
                  FieldReader.bytes(body, 3),
                  FieldReader.bytes(body, 4)));
      case TEST -> into.add(new Extension.TestExtension());
      case KAIKU -> into.add(new Extension.Served(body.compact()));
      case FEED -> {
        var modes = Extension.PushMode.values();
        long push = FieldReader.varint(body, 1);
        if (push >= 0 && push < modes.length) {
          into.add(new Extension.Feed(FieldReader.text(body, 2), modes[(int) push]));
        }
      }
      case REACHED ->
          into.add(
              new Extension.Reached(
                  FieldReader.bytes(body, 1).compact(), label(FieldReader.bytes(body, 2))));
      case STREAMS -> {
        StreamControl control = StreamControlCodec.read(body);
        if (control != null) {
          into.add(control);
        }
      }
      default -> {}
    }
  }

  /** Decodes a data centre label. Control characters are rejected because labels are displayed. */
  private static String label(Bytes encoded) throws MalformedException {
    String label = encoded.strictUtf8();
    if (label
        .codePoints()
        .anyMatch(
            item -> Character.isISOControl(item) || Character.getType(item) == Character.FORMAT)) {
      throw new MalformedException("the label of a data centre has control characters");
    }
    return label;
  }

  private static Control control(Bytes body, List<Extension> extensions)
      throws IOException, MalformedException {
    Control control = Control.empty();
    for (Bytes item : FieldReader.all(body, 1)) {
      control.ihave().add(new IHave(FieldReader.text(item, 1), FieldReader.all(item, 2)));
    }
    for (Bytes item : FieldReader.all(body, 2)) {
      control.iwant().addAll(FieldReader.all(item, 1));
    }
    for (Bytes item : FieldReader.all(body, 3)) {
      control.graft().add(FieldReader.text(item, 1));
    }
    for (Bytes item : FieldReader.all(body, 4)) {
      List<PeerInfo> peers = new ArrayList<>(0);
      for (Bytes peer : FieldReader.all(item, 2)) {
        if (peers.size() < MAX_EXCHANGED_PEERS) {
          peers.add(new PeerInfo(FieldReader.bytes(peer, 1), FieldReader.bytes(peer, 2)));
        }
      }
      control.prune().add(new Prune(FieldReader.text(item, 1), FieldReader.varint(item, 3), peers));
    }
    for (Bytes item : FieldReader.all(body, 5)) {
      control.idontwant().addAll(FieldReader.all(item, 1));
    }
    for (Bytes item : FieldReader.all(body, 6)) {
      List<Bytes> labels = FieldReader.all(item, KAIKU);
      extensions.add(
          new Extension.Hello(
              FieldReader.varint(item, PARTIAL) != 0,
              FieldReader.varint(item, TEST) != 0,
              labels.isEmpty() ? null : label(labels.getFirst()),
              FieldReader.varint(item, STREAMS) != 0,
              FieldReader.varint(item, DIGESTS) != 0));
    }
    return control;
  }

  /** Returns the length-prefixed encoding of an RPC. */
  static Bytes frame(Rpc rpc) {
    int size = rpc.size();
    GossipMessage single = rpc.singleMessage();
    if (single != null && single.isBatch()) {
      return single.prefixedWith(
          FieldWriter.write(
              writer -> {
                writer.varint(size);
                rpc.extensions().forEach(item -> write(writer, item));
                writer.header(BATCH, single.encodedSize());
              }));
    }
    return FieldWriter.write(
        writer -> {
          writer.varint(size);
          write(writer, rpc);
        });
  }

  static void write(FieldWriter writer, Rpc rpc) {
    rpc.subscriptions().forEach(item -> write(writer, item));
    rpc.messages().forEach(item -> write(writer, item));
    Control control = rpc.control();
    if (!control.isEmpty()) {
      writer.message(3, body -> write(body, control));
    }
    rpc.extensions().forEach(item -> write(writer, item));
  }

  @SuppressWarnings("EnumOrdinal") // the ordinals are wire values
  private static void write(FieldWriter writer, Extension extension) {
    switch (extension) {
      case Extension.Hello hello ->
          writer.message(
              3,
              control ->
                  control.message(
                      6,
                      body -> {
                        body.flag(PARTIAL, hello.partialMessages());
                        body.flag(TEST, hello.test());
                        if (hello.dataCentre() != null) {
                          body.text(KAIKU, hello.dataCentre());
                        }
                        body.flag(STREAMS, hello.streams());
                        body.flag(DIGESTS, hello.digests());
                      }));
      case StreamControl control ->
          writer.message(STREAMS, body -> StreamControlCodec.write(body, control));
      case Extension.TestExtension() -> writer.bytes(TEST, Bytes.EMPTY);
      case Extension.Partial(var topic, var group, var data, var metadata) ->
          writer.message(
              PARTIAL,
              body -> {
                body.text(1, topic);
                body.bytes(2, group);
                body.bytes(3, data.isEmpty() ? null : data);
                body.bytes(4, metadata.isEmpty() ? null : metadata);
              });
      case Extension.Served(var marks) -> writer.bytes(KAIKU, marks.isEmpty() ? null : marks);
      case Extension.Feed(var topic, var push) ->
          writer.message(
              FEED,
              body -> {
                body.varint(1, push.ordinal());
                body.text(2, topic);
              });
      case Extension.Reached(var id, var dataCentre) ->
          writer.message(
              REACHED,
              body -> {
                body.bytes(1, id);
                body.text(2, dataCentre);
              });
    }
  }

  static void write(FieldWriter writer, SubOpts subscription) {
    writer.message(
        1,
        body -> {
          body.varint(1, subscription.subscribe() ? 1 : 0);
          body.text(2, subscription.topic());
          body.flag(3, subscription.requestsPartial());
          body.flag(4, subscription.supportsPartial());
        });
  }

  static void write(FieldWriter writer, GossipMessage message) {
    writer.bytes(message.isBatch() ? BATCH : 2, message.encoded());
  }

  private static void write(FieldWriter writer, Control control) {
    for (IHave ihave : control.ihave()) {
      writer.message(
          1,
          body -> {
            body.text(1, ihave.topic());
            ihave.ids().forEach(id -> body.bytes(2, id));
          });
    }
    if (!control.iwant().isEmpty()) {
      writer.message(2, body -> control.iwant().forEach(id -> body.bytes(1, id)));
    }
    control.graft().forEach(topic -> writeGraft(writer, topic));
    control.prune().forEach(prune -> write(writer, prune));
    if (!control.idontwant().isEmpty()) {
      writer.message(5, body -> control.idontwant().forEach(id -> body.bytes(1, id)));
    }
  }

  static void writeGraft(FieldWriter writer, String topic) {
    writer.message(3, body -> body.text(1, topic));
  }

  static void write(FieldWriter writer, Prune prune) {
    writer.message(
        4,
        body -> {
          body.text(1, prune.topic());
          prune.peers().forEach(peer -> body.message(2, info -> write(info, peer)));
          if (prune.backoffSeconds() != 0) {
            body.varint(3, prune.backoffSeconds());
          }
        });
  }

  private static void write(FieldWriter writer, PeerInfo peer) {
    writer.bytes(1, peer.peerId());
    if (!peer.signedRecord().isEmpty()) {
      writer.bytes(2, peer.signedRecord());
    }
  }
}
