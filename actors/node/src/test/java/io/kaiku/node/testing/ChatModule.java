package io.kaiku.node.testing;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.bytes.Varint;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.In;
import io.kaiku.kernel.machine.Machine;
import io.kaiku.kernel.machine.Outbox;
import io.kaiku.node.carrier.CompressingCodec;
import io.kaiku.node.carrier.FrameReader;
import io.kaiku.node.carrier.LinkCarrier;
import io.kaiku.node.carrier.LinkConfig;
import io.kaiku.node.carrier.SparseAcks;
import io.kaiku.node.protocol.Carrier;
import io.kaiku.node.protocol.CarrierEvent;
import io.kaiku.node.protocol.MachineActor;
import io.kaiku.node.protocol.MachineShell;
import io.kaiku.node.protocol.ProtocolContext;
import io.kaiku.node.protocol.ProtocolModule;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import org.apache.pekko.actor.typed.Behavior;

/** A minimal protocol on a {@link LinkCarrier} that sends text to peers and logs all its events. */
public final class ChatModule implements ProtocolModule<ChatModule.Command> {

  public static final String ID = "/chat/1.0.0";
  public static final String COMPRESSED_ID = "/kaiku/compressed-chat/1.0.0";

  /** The text of a message that is expendable. */
  public static final String HEARTBEAT = "heartbeat";

  /** A message to the actor. */
  public sealed interface Command {}

  /** Sends text to a peer. */
  public record Send(PeerId to, String text) implements Command {}

  /** Starts a timer, which is logged when it fires. */
  public record StartTimer(long delayMs, String timer) implements Command {}

  /** Logs whether the carrier considers a peer slow. */
  public record IsSlow(PeerId peer) implements Command {}

  /** Makes the state machine throw. */
  public record Crash() implements Command {}

  /** Flushes the carrier. */
  public record Flush(Runnable flushed) implements Command {}

  /** The logged events in order, across all restarts of the actor. */
  public final BlockingQueue<String> log = new LinkedBlockingQueue<>();

  private final LinkConfig config;

  public ChatModule() {
    this(new LinkConfig(List.of(ID), 1_000, 10, new FrameReader.Credit(100, 4, 200), 10_000));
  }

  public ChatModule(LinkConfig config) {
    this.config = config;
  }

  @Override
  public String name() {
    return "chat";
  }

  @Override
  public List<String> protocols() {
    return config.protocols();
  }

  @Override
  public Behavior<Command> behavior(ProtocolContext context) {
    return MachineActor.<Command, Command, String, String, String>create(
        Command.class, context, (actor, driver) -> new ActorAdapter(driver));
  }

  @Override
  public Optional<Command> farewell(Runnable flushed) {
    return Optional.of(new Flush(flushed));
  }

  private final class ActorAdapter
      implements MachineShell<Command, Command, String, String, String> {
    private final MachineActor.Driver<Command> driver;
    private final LinkCarrier<String> carrier = new LinkCarrier<>(config, new Codec());

    ActorAdapter(MachineActor.Driver<Command> driver) {
      this.driver = driver;
      log.add("started");
    }

    @Override
    public Machine<Command, String, String, String> machine() {
      return this::handle;
    }

    @Override
    public Carrier<String> carrier() {
      return carrier;
    }

    @Override
    public List<String> protocols() {
      return config.protocols();
    }

    @Override
    public void asked(Command request) {
      if (request instanceof Flush(Runnable flushed)) {
        carrier.flush(flushed);
      } else if (request instanceof IsSlow(PeerId peer)) {
        log.add("slow " + carrier.isSlow(peer));
      } else if (request instanceof Send(PeerId to, String text) && text.startsWith("cancel ")) {
        carrier.cancel(to, text.substring(7));
      } else {
        driver.command(request);
      }
    }

    @Override
    public void emitted(String event) {
      log.add(event);
    }

    @Override
    public void connectedAgain(PeerId peer) {
      log.add("again " + name(peer));
    }

    @Override
    public void carried(PeerId peer, CarrierEvent event) {
      log.add(
          switch (event) {
            case CarrierEvent.Received(Object key) -> "received " + key;
            case CarrierEvent.Written(Object key) -> "written " + key;
            case CarrierEvent.Lost(Object key, CarrierEvent.Cause cause) ->
                "lost " + key + " " + cause;
          });
    }

    @Override
    public void violated(PeerId peer, MalformedException cause) {
      log.add("violated " + name(peer));
    }

    @Override
    public void stopped() {
      log.add("stopped");
    }

    private void handle(
        In<Command, String, String> in, long nowMs, Outbox<String, String, String> out) {
      switch (in) {
        case In.Do<Command, String, String>(Send(PeerId to, String text)) -> out.send(to, text);
        case In.Do<Command, String, String>(StartTimer(long delayMs, String timer)) ->
            out.after(delayMs, timer);
        case In.Do<Command, String, String>(Crash()) ->
            throw new IllegalStateException("crashed on a local command");
        case In.Do<Command, String, String>(Flush bye) ->
            throw new AssertionError("handled by the shell");
        case In.Received<Command, String, String>(PeerId from, String text) -> {
          if (text.equals("crash")) {
            throw new IllegalStateException("crashed on a remote message");
          }
          out.emit(name(from) + ": " + text);
        }
        case In.Fired<Command, String, String>(String timer) -> out.emit("fired " + timer);
        case In.PeerUp<Command, String, String>(PeerId peer, var link) -> {
          out.emit("up " + name(peer));
          out.send(peer, "hello");
        }
        case In.PeerDown<Command, String, String>(PeerId peer) -> out.emit("down " + name(peer));
        default -> throw in.unexpected();
      }
    }
  }

  /** Returns the last characters of a PeerId. */
  public static String name(PeerId peer) {
    String text = peer.toString();
    return text.substring(text.length() - 4);
  }

  private final class Codec implements CompressingCodec<String>, SparseAcks {
    @Override
    public long ackIntervalMs() {
      return 0;
    }

    @Override
    public boolean isExpendable(Frame frame) {
      return HEARTBEAT.equals(frame.key());
    }

    @Override
    public boolean hasDataCentre() {
      return config.protocols().contains(COMPRESSED_ID);
    }

    @Override
    public String remoteDataCentreOf(PeerId peer) {
      return "far";
    }

    @Override
    public List<Bytes> sectionsOf(String text, Bytes encoded) {
      return List.of(encoded);
    }

    @Override
    public String decode(PeerId from, String protocol, Bytes message) throws MalformedException {
      String text = message.utf8();
      if (text.startsWith("bad")) {
        throw new MalformedException("a bad message");
      }
      return text;
    }

    @Override
    public Frame encode(String text, String protocol) {

      int priority = text.equals("hello") ? 0 : 1;
      Bytes framed = Varint.delimited(Bytes.utf8(text));
      return new Frame(framed, priority, 10_000, text, !text.equals("hello"));
    }
  }
}
