package io.kaiku.node.carrier;

import com.typesafe.config.Config;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.bytes.Varint;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.net.Connection;
import io.kaiku.kernel.net.End;
import io.kaiku.kernel.net.Substream;
import io.kaiku.kernel.net.SubstreamResetException;
import io.kaiku.node.protocol.Carrier;
import io.kaiku.node.protocol.Registration;
import io.kaiku.node.protocol.SwarmException;
import io.kaiku.node.protocol.Tools;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BiConsumer;
import java.util.function.Consumer;

/**
 * Carries questions and answers: each question has a substream of its own, on which the answer
 * comes back, and which lives for nothing else. Both sides are bounded in bytes, in time, and in
 * how many questions they answer at a time.
 *
 * @param <M> the machine's messages
 */
public final class Requests<M> implements Carrier<M> {
  /** The one that is alive if others are not, which shows late. */
  private static final Comparator<Connection> NEWEST = Comparator.comparingLong(Connection::id);

  /** How long a conversation may pause between two questions, in milliseconds. */
  private static final long SILENCE_MS = 60_000;

  /** What a chunk may hold beyond the messages that are accepted from it. */
  private static final int CHUNK_SLACK = 128 << 10;

  /**
   * One protocol of questions and answers.
   *
   * @param <M> the machine's messages
   */
  public interface Protocol<M> {
    /** Its id. */
    String id();

    /** What a question may consist of; {@link Frames#NONE} if opening the substream is asking. */
    Frames question();

    /**
     * What the answer to a question may consist of; {@link Frames#NONE} if the end of the substream
     * says it all.
     */
    Frames answer(M question);

    /**
     * Whether a response that is longer than {@link #answer} allows is truncated to that size
     * instead of rejected. Only for responses of one frame.
     */
    default boolean truncatesResponses() {
      return false;
    }

    /** Whether this question is asked by this protocol, for machines that have several. */
    default boolean asks(M question) {
      return true;
    }

    /**
     * Whether every peer speaks it, so that a connected one is asked without waiting for consent.
     */
    default boolean spokenByAll() {
      return false;
    }

    /**
     * Whether a substream may bring one question after the other, each a single message. Ours never
     * does.
     */
    default boolean isConversation() {
      return false;
    }

    /** Whether we answer it; else we only ask. */
    default boolean isServed() {
      return true;
    }

    /** The frames of a question or of an answer, without their lengths. Called in the actor. */
    List<Bytes> encode(M message);

    /** A question that came over a connection. Called on the thread of the connection. */
    M readQuestion(Connection way, List<Bytes> frames) throws MalformedException;

    /** The answer to a question of ours. Called on the thread of the connection. */
    M readAnswer(Connection way, List<Bytes> frames) throws MalformedException;
  }

  /**
   * What may come in one direction of a substream.
   *
   * @param maxFrames how many messages
   * @param maxFrameBytes the longest of them
   * @param maxBytes all of them together
   * @param untilEnd whether it is over when the other side ends; else with the last frame
   */
  public record Frames(int maxFrames, int maxFrameBytes, int maxBytes, boolean untilEnd) {
    /** Nothing but the end. */
    public static final Frames NONE = new Frames(0, 1, 0, true);

    /** One message of at most this size, read as soon as it is there. */
    public static Frames one(int maxBytes) {
      return new Frames(1, maxBytes, maxBytes, false);
    }
  }

  /**
   * How long one exchange may take once its substream is open, and how many are answered at a time.
   * One that the other side has left counts until the machine has heard it, or whoever opens and
   * resets could fill its mailbox.
   *
   * @param deadlineMs for question and answer, in milliseconds
   * @param served questions of others
   */
  public record Bounds(long deadlineMs, PeerQuota.Bounds served) {
    /**
     * Reads {@code deadline}, {@code serve.max-per-peer} and {@code serve.max-total}.
     *
     * @param section where they stand, for the message
     * @throws IllegalArgumentException if a value cannot work
     */
    public static Bounds parse(Config config, String section) {
      long deadlineMs = config.getDuration("deadline").toMillis();
      if (deadlineMs < 1) {
        throw new IllegalArgumentException(section + ".deadline must be positive");
      }
      return new Bounds(deadlineMs, PeerQuota.Bounds.parse(config, section));
    }
  }

  private record Unanswered<M>(Substream substream, Consumer<M> reply) {}

  private final Bounds bounds;
  private final List<Protocol<M>> protocols;
  private final AtomicLong numbers = new AtomicLong();
  private final Map<Long, Unanswered<M>> unanswered = new ConcurrentHashMap<>();
  private final PeerQuota quota;
  private final List<Registration> served = new ArrayList<>();

  @SuppressWarnings("NullAway.Init") // start comes first
  private Host<M> host;

  /** Creates a carrier for one incarnation of an actor. */
  public Requests(Bounds bounds, List<? extends Protocol<M>> protocols) {
    this.bounds = bounds;
    this.quota = new PeerQuota(bounds.served());
    this.protocols = List.copyOf(protocols);
  }

  @Override
  public void start(Host<M> newHost) {
    host = newHost;
    for (Protocol<M> protocol : protocols) {
      if (protocol.isServed()) {
        served.add(
            host.context()
                .swarm()
                .handle(List.of(protocol.id()), substream -> serve(protocol, substream)));
      }
    }
  }

  @Override
  public CompletionStage<M> ask(PeerId to, M question) {
    Protocol<M> protocol =
        protocols.stream().filter(one -> one.asks(question)).findFirst().orElseThrow();
    return open(to, protocol)
        .thenCompose(
            substream -> {
              var answer =
                  read(substream, protocol.answer(question), protocol.truncatesResponses());
              write(substream, protocol.encode(question));
              return answer.thenCompose(frames -> readAnswer(protocol, substream, frames));
            });
  }

  @Override
  public void reply(long exchange, M answer) {
    Unanswered<M> question = unanswered.remove(exchange);
    if (question != null) {
      question.reply().accept(answer);
    }
  }

  @Override
  public void stop() {
    served.forEach(Registration::close);
    unanswered.values().forEach(one -> one.substream().reset(ErrorCode.NO_ERROR));
  }

  private CompletionStage<Substream> open(PeerId to, Protocol<M> protocol) {
    var swarm = host.context().swarm();
    if (!protocol.spokenByAll()) {
      return swarm.peer(to).isPresent()
          ? swarm.openConnected(to, List.of(protocol.id()))
          : swarm.open(to, List.of(protocol.id()));
    }
    return swarm
        .peer(to)
        .flatMap(state -> state.connections().stream().max(NEWEST))
        .map(way -> way.openKnown(protocol.id()))
        .orElseGet(() -> CompletableFuture.failedFuture(new SwarmException.NotConnected(to)));
  }

  private CompletionStage<M> readAnswer(
      Protocol<M> protocol, Substream substream, List<Bytes> frames) {
    try {
      return CompletableFuture.completedFuture(protocol.readAnswer(substream.connection(), frames));
    } catch (MalformedException malformed) {
      host.violated(substream.connection().remotePeer(), malformed);
      return CompletableFuture.failedFuture(malformed);
    }
  }

  /** On the thread of the connection. */
  private void serve(Protocol<M> protocol, Substream substream) {
    if (protocol.isConversation()) {
      new Conversation(protocol, substream).begin();
      return;
    }
    PeerId peer = substream.connection().remotePeer();
    if (!mayAsk(peer, substream)) {
      return;
    }
    CompletableFuture<Void> heard = new CompletableFuture<>();
    substream.closed().thenCombine(heard, (end, taken) -> peer).thenAccept(quota::leave);
    BiConsumer<M, M> reply = (question, answer) -> write(substream, protocol.encode(answer));
    if (protocol.question().maxFrames() == 0) {
      endAfterDeadline(substream, () -> substream.reset(ErrorCode.NO_ERROR));
      substream.inbound().subscribe(ChunkSubscriber.none(substream));
      forgottenWhenClosed(substream, asked(protocol, substream, List.of(), reply, heard));
      return;
    }
    var unused =
        read(substream, protocol.question(), false)
            .whenComplete(
                (frames, cause) -> {
                  if (frames != null) {
                    forgottenWhenClosed(
                        substream, asked(protocol, substream, frames, reply, heard));
                  } else {
                    refused(peer, String.valueOf(cause.getMessage()));
                    heard.complete(null);
                  }
                });
  }

  private boolean mayAsk(PeerId peer, Substream substream) {
    boolean may = quota.enter(peer);
    if (!may) {
      tools().counters().count("requests.refused");
      substream.reset(ErrorCode.RESOURCE_LIMIT_EXCEEDED);
    }
    return may;
  }

  /** Returns the number under which the question waits for {@link #reply}. */
  private long asked(
      Protocol<M> protocol,
      Substream substream,
      List<Bytes> frames,
      BiConsumer<M, M> reply,
      CompletableFuture<Void> heard) {
    PeerId peer = substream.connection().remotePeer();
    long exchange = numbers.incrementAndGet();
    try {
      M question = protocol.readQuestion(substream.connection(), frames);
      unanswered.put(
          exchange, new Unanswered<>(substream, answer -> reply.accept(question, answer)));
      host.asked(peer, exchange, question, () -> heard.complete(null));
    } catch (MalformedException malformed) {
      heard.complete(null);
      substream.reset(ErrorCode.PROTOCOL_VIOLATION);
      refused(peer, String.valueOf(malformed.getMessage()));
      host.violated(peer, malformed);
    }
    return exchange;
  }

  private void forgottenWhenClosed(Substream substream, long exchange) {
    var unused = substream.closed().thenAccept(end -> unanswered.remove(exchange));
  }

  private void refused(PeerId peer, String why) {
    tools().counters().count("requests.failed");
    tools().log().note("requests.failed", peer, () -> why);
  }

  /** Writes the messages, each behind its length, as the window allows, and ends our direction. */
  private static void write(Substream substream, List<Bytes> messages) {
    Iterator<Bytes> rest = messages.iterator();
    FrameWriter writer =
        new FrameWriter(
            substream.outbound(), () -> rest.hasNext() ? Varint.delimited(rest.next()) : null);
    writer.finish();
    writer.start();
  }

  private CompletionStage<List<Bytes>> read(
      Substream substream, Frames expected, boolean truncates) {
    Reading reading = new Reading(substream, expected, bounds.deadlineMs());
    endAfterDeadline(substream, reading::timeout);
    substream
        .inbound()
        .subscribe(
            truncates
                ? new FrameTruncator(expected.maxFrameBytes(), reading.reader)
                : reading.reader);
    return reading.result;
  }

  private void endAfterDeadline(Substream substream, Runnable end) {
    Registration deadline = tools().alarms().in(bounds.deadlineMs(), end);
    var unused = substream.closed().thenAccept(how -> deadline.close());
  }

  /**
   * The questions of one substream, one at a time, until the other side ends it or has been silent
   * for long.
   */
  private final class Conversation implements FrameReader.Sink {
    private final Protocol<M> protocol;
    private final Substream substream;
    private final PeerId peer;
    private final Queue<Bytes> answers = new ConcurrentLinkedQueue<>();
    private final FrameWriter writer;
    private final FrameReader reader;
    private volatile Registration alarm = () -> {};
    private volatile CompletableFuture<Void> replied = new CompletableFuture<>();
    private volatile long current;
    private volatile boolean over;

    Conversation(Protocol<M> protocol, Substream substream) {
      this.protocol = protocol;
      this.substream = substream;
      this.peer = substream.connection().remotePeer();
      this.writer = new FrameWriter(substream.outbound(), answers::poll);
      int most = protocol.question().maxFrameBytes();
      this.reader =
          new FrameReader(
              new FrameReader.Credit(most, 1, most),
              new ByteBudget((long) most + CHUNK_SLACK),
              this);
    }

    void begin() {
      endIn(bounds.deadlineMs());
      var unused = substream.closed().thenAccept(end -> closed());
      writer.start();
      substream.inbound().subscribe(reader);
    }

    private void endIn(long delayMs) {
      alarm.close();
      alarm = tools().alarms().in(delayMs, () -> substream.reset(ErrorCode.NO_ERROR));
      if (over) {
        alarm.close(); // or who resets at once would leave one behind each time
      }
    }

    @Override
    public void frame(Bytes message) {
      if (!mayAsk(peer, substream)) {
        return;
      }
      endIn(bounds.deadlineMs());
      CompletableFuture<Void> heard = new CompletableFuture<>();
      replied = new CompletableFuture<>();
      var unused = replied.thenCombine(heard, (done, taken) -> peer).thenAccept(quota::leave);
      current =
          asked(
              protocol,
              substream,
              List.of(message),
              (question, answer) -> reply(question, answer, message.size()),
              heard);
      if (over) {
        closed();
      }
    }

    /** Who waits for an answer that does not come is told so by the end of the substream. */
    private void reply(M question, M answer, int questionBytes) {
      List<Bytes> frames = protocol.encode(answer);
      frames.forEach(frame -> answers.add(Varint.delimited(frame)));
      if (frames.isEmpty() && protocol.answer(question).maxFrames() > 0) {
        writer.finish();
      } else {
        writer.wake();
      }
      endIn(SILENCE_MS);
      replied.complete(null);
      reader.taken(questionBytes);
    }

    private void closed() {
      over = true;
      alarm.close();
      unanswered.remove(current);
      replied.complete(null);
    }

    @Override
    public void ended() {
      writer.finish();
    }

    @Override
    public void failed(Throwable cause) {
      refused(peer, String.valueOf(cause.getMessage()));
      substream.reset(
          cause instanceof MalformedException ? ErrorCode.PROTOCOL_VIOLATION : ErrorCode.NO_ERROR);
    }
  }

  /** Reads messages within their bounds; when they or the deadline are exceeded, resets. */
  private static final class Reading implements FrameReader.Sink {
    final Substream substream;
    final Frames expected;
    final long deadlineMs;
    final FrameReader reader;
    final CompletableFuture<List<Bytes>> result = new CompletableFuture<>();
    private final List<Bytes> messages = new ArrayList<>();
    private int bytes;

    Reading(Substream substream, Frames expected, long deadlineMs) {
      this.substream = substream;
      this.expected = expected;
      this.deadlineMs = deadlineMs;
      int atOnce = Math.max(1, expected.maxBytes());
      this.reader =
          new FrameReader(
              new FrameReader.Credit(expected.maxFrameBytes(), expected.maxFrames() + 1, atOnce),
              new ByteBudget((long) expected.maxBytes() + CHUNK_SLACK),
              this);
    }

    @Override
    public void frame(Bytes message) {
      reader.taken(message.size());
      bytes += message.size();
      if (messages.size() == expected.maxFrames()) {
        failed(new MalformedException("more than " + expected.maxFrames() + " messages"));
      } else if (bytes > expected.maxBytes()) {
        failed(new MalformedException("more than " + expected.maxBytes() + " bytes"));
      } else {
        messages.add(message);
        if (messages.size() == expected.maxFrames() && !expected.untilEnd()) {
          reader.cancel();
          result.complete(List.copyOf(messages));
        }
      }
    }

    @Override
    public void ended() {
      result.complete(List.copyOf(messages));
    }

    /**
     * Also ends a substream whose messages were all read, but that the other side does not close.
     */
    void timeout() {
      String late = "it was not over after " + deadlineMs + " ms";
      failed(new SubstreamResetException(new End(End.By.US, ErrorCode.NO_ERROR, late)));
      substream.reset(ErrorCode.NO_ERROR);
    }

    @Override
    public void failed(Throwable cause) {
      if (result.completeExceptionally(cause)) {
        reader.cancel();
        substream.reset(
            cause instanceof MalformedException
                ? ErrorCode.PROTOCOL_VIOLATION
                : ErrorCode.NO_ERROR);
      }
    }
  }

  private Tools tools() {
    return host.context().tools();
  }
}
