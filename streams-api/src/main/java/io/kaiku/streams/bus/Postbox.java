package io.kaiku.streams.bus;

import io.kaiku.consumer.PermanentException;
import io.kaiku.durable.actor.DurableFailure;
import io.kaiku.durable.core.client.MailboxCipher;
import io.kaiku.durable.core.client.SubscriptionChange;
import io.kaiku.durable.core.rpc.DeadLetterRecord;
import io.kaiku.durable.core.rpc.Definition;
import io.kaiku.durable.core.rpc.Mailbox;
import io.kaiku.durable.core.rpc.StartPoint;
import io.kaiku.gossipsub.core.rpc.Batch;
import io.kaiku.gossipsub.core.rpc.EventAttributes;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.error.Causes;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.services.PeerNames;
import io.kaiku.streams.DurableException;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.internal.NumberedEvent;
import io.kaiku.streams.internal.flow.ApiFutures;
import io.kaiku.streams.internal.observe.RunningOperation;
import io.kaiku.streams.internal.spi.ConsumerDefaults;
import io.kaiku.streams.internal.spi.HandlerRole;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import org.apache.pekko.Done;

/**
 * Messages for single peers, which keepers store until the recipient is online. It is obtained from
 * {@link EventBus#postbox}.
 *
 * <pre>{@code
 * Postbox<Note> notes = bus.postbox("notes", Codec.json(Note.class));
 * notes.receive(message -> read(message.from(), message.value()));
 * notes.send(recipient, new Note("call me"));
 * }</pre>
 *
 * <p>The postbox {@code notes} is the {@linkplain DurableTopic durable topic} {@code
 * notes.postbox}, with the same guarantees and settings. Each message is encrypted to its
 * recipient, who alone can fetch it. Keepers see who has sent how much to whom, and when. Whoever
 * steals a recipient's key can read all that was ever sent to it.
 *
 * <p>This class is thread-safe, and only {@link #send} blocks.
 *
 * @param <T> the message type
 */
public final class Postbox<T> {
  private static final int MAX_CACHED_KEYS = 1_024;

  private final EventTopic<T> plain;
  private final DurableTopic<Bytes> log;
  private final MailboxCipher cipher;
  private final Map<PeerId, Bytes> keys = new ConcurrentHashMap<>();

  Postbox(EventBus bus, String name, Codec<T> codec) {
    this.plain = bus.topic(Mailbox.topicFor(name), codec);
    this.log = bus.topic(plain.name(), Codec.bytes()).durable();
    this.cipher = log.runtime.cipherFor(plain.name());
  }

  /**
   * Sends a message of up to 64 KiB, including its key, subject and headers. The recipient must
   * have called {@link #receive} at some time. The first message to a recipient blocks for up to
   * ten seconds, while the keepers are asked for its key; otherwise this behaves like {@link
   * DurableTopic#publish(Object)}.
   *
   * @param recipient a peer ID, or a name in the address book that stands for one peer
   * @throws KaikuException.Misconfigured if it is neither
   */
  public CompletionStage<Stored> send(String recipient, T message) {
    return send(recipient, message, Meta.none());
  }

  /**
   * Sends a message like {@link #send(String, Object)}, with a key, a subject or headers, which are
   * encrypted too. An ordered postbox deduplicates the messages from this peer to one recipient by
   * their {@linkplain Meta#eventId(String) ID}, of which the keepers see only a keyed hash.
   */
  public CompletionStage<Stored> send(String recipient, T message, Meta meta) {
    PeerId to = resolve(recipient);
    RunningOperation operation = plain.publishing().start(meta.headers());
    return operation.endWith(
        () ->
            log.publish(
                () -> seal(to, encode(message, meta, operation.context()), meta.deduplicationId()),
                () -> log.runtime.module().publisher(log.name(), to, log.runtime.pubSub()),
                log.runtime.config().maxBlockMs()));
  }

  /**
   * Passes this peer's messages to a handler, first those that have waited. The first call leaves a
   * key with the keepers, so others can send once the consumer is {@linkplain DurableConsumer#ready
   * ready}.
   *
   * <p>Each message arrives at least once, in the order of the process that has sent it. The
   * handler has the {@linkplain DurableConsumerBuilder defaults of a consumer}: a message that
   * fails or cannot be decoded is tried again until it succeeds. One that cannot be decrypted goes
   * to the {@link #deadLetters}.
   *
   * @throws KaikuException.Misconfigured if this peer has no lasting key
   */
  public DurableConsumer receive(MessageHandler<T> handler) {
    return receive(ConsumerDefaults.ATTEMPTS, handler);
  }

  /**
   * Receives like {@link #receive(MessageHandler)}, but a message goes to the {@link #deadLetters}
   * after some failed attempts, or at once if it cannot be decoded.
   */
  public DurableConsumer receive(int maxAttempts, MessageHandler<T> handler) {
    Objects.requireNonNull(handler, "handler");
    if (log.peer.runtime().hasTemporaryIdentity()) {
      throw new KaikuException.Misconfigured(
          "keyFile",
          "this peer has a new PeerId at each start, so it could never read the messages for "
              + log.name()
              + " while it is stopped",
          "give it a data directory or a key file");
    }
    return log.consumer(log.peer.id().toString())
        .retry(maxAttempts, Duration.ofMillis(ConsumerDefaults.BACKOFF_MS))
        .start(new Opener(handler, maxAttempts != ConsumerDefaults.ATTEMPTS));
  }

  /**
   * Returns this peer's messages that could not be handled. They are stored encrypted, and are
   * decrypted here if that is possible.
   */
  public EventReplay<DeadLetter> deadLetters() {
    return new EventLog<>(
            DeadLetterRecord.topicFor(log.name()),
            DeadLetter.codec(log.name(), this::openIfPossible),
            log.peer,
            log.counters)
        .replay(Start.beginning());
  }

  /**
   * Removes this peer's key and position, so that its consumers end and others cannot begin to send
   * to it.
   */
  public CompletionStage<Done> unregister() {
    return log.deleteSubscription(log.peer.id().toString());
  }

  private PeerId resolve(String recipient) {
    List<PeerNames.Entry> peers;
    try {
      peers = plain.services().names().resolve(recipient);
    } catch (IllegalArgumentException e) {
      throw new KaikuException.Misconfigured("recipient", e);
    }
    if (peers.size() != 1) {
      throw new KaikuException.Misconfigured(
          "recipient",
          "the name " + recipient + " stands for " + peers.size() + " peers",
          "name one");
    }
    return peers.getFirst().peer();
  }

  /** Adds the content type and the context of the trace if they fit; both are encrypted. */
  private Batch.Entry encode(T message, Meta meta, Map<String, String> context) {
    Batch.Entry given = plain.encode(message, meta);
    Bytes attributes = given.attributes().concat(plain.optionalFor(meta, context));
    var traced = new Batch.Entry(attributes, given.payload());
    return traced.size() <= Mailbox.MAX_MESSAGE_BYTES
            && attributes.size() <= EventAttributes.MAX_BYTES
        ? traced
        : given;
  }

  /** The visible key is that of the sender, so that its messages are handled in order. */
  private Batch.Entry seal(PeerId recipient, Batch.Entry message, String eventId) {
    if (message.size() > Mailbox.MAX_MESSAGE_BYTES) {
      throw new KaikuException.PublishRefused(
          log.name(),
          "the message has "
              + message.size()
              + " bytes, but a postbox allows "
              + Mailbox.MAX_MESSAGE_BYTES
              + ": split it");
    }
    String visibleId = eventId.isEmpty() ? "" : cipher.blind(recipient, eventId);
    try {
      return new Batch.Entry(
          Meta.key(log.peer.id().toString()).eventId(visibleId).encoded(),
          cipher.seal(recipient, keyOf(recipient), message, log.runtime.tools().random()));
    } catch (MalformedException e) {
      throw new DurableException.NotStored(
          log.name(), "the key of the recipient is unusable: " + e.getMessage());
    }
  }

  private Bytes keyOf(PeerId recipient) throws MalformedException {
    Bytes key = keys.get(recipient);
    if (key == null) {
      key = MailboxCipher.keyOf(recipient, findSubscription(recipient).key());
      if (keys.size() >= MAX_CACHED_KEYS) {
        keys.clear();
      }
      keys.put(recipient, key);
    }
    return key;
  }

  private Definition findSubscription(PeerId recipient) {
    var request =
        new SubscriptionChange.Request(
            SubscriptionChange.Kind.FIND,
            recipient.toString(),
            List.of(),
            StartPoint.atTime(SubscriptionChange.NOW));
    try {
      return log.runtime.module().change(log.name(), request).toCompletableFuture().join();
    } catch (CompletionException e) {
      Throwable cause = ApiFutures.cause(e);
      throw new DurableException.NotStored(
          log.name(),
          "the key that the recipient leaves at its first receive was not found: "
              + Causes.describe(cause),
          cause instanceof DurableFailure failure && failure.isDenied());
    }
  }

  private Message<T> open(ReceivedMessage<Bytes> sealed, boolean givesUp) {
    NumberedEvent position = Objects.requireNonNull(sealed.position());
    Batch.Entry message;
    try {
      message = cipher.open(position.origin().stream().author(), sealed.value());
    } catch (MalformedException e) {
      throw new PermanentException("it cannot be decrypted: " + e.getMessage());
    }
    var opened =
        new NumberedEvent(
            position.origin(), position.index(), message.attributes(), message.payload());
    EventDecoder<T> decoder = plain.newDecoder();
    decoder.onMissed(sealed.missed());
    Delivery<T> delivery = decoder.decode(opened);
    if (delivery instanceof Delivery.Unreadable<T> unreadable) {
      throw givesUp
          ? new PermanentException(String.valueOf(unreadable.why().getMessage()))
          : unreadable.why();
    }
    return new ReceivedMessage<>(
        (Event<T>) delivery,
        EventAttributes.decode(message.attributes()),
        opened,
        Bytes.EMPTY,
        sealed.offset(),
        sealed.service(),
        sealed.turn());
  }

  private Batch.Entry openIfPossible(DeadLetterRecord letter) {
    try {
      return cipher.open(letter.stream().author(), letter.event().payload());
    } catch (MalformedException stillEncrypted) {
      return letter.event();
    }
  }

  /** Observes a message once it is decrypted, because only then is its trace known. */
  private final class Opener implements MessageHandler<Bytes>, HandlerRole {
    private final MessageHandler<T> handler;
    private final ConsumerObserver observer;
    private final boolean givesUp;

    Opener(MessageHandler<T> handler, boolean givesUp) {
      this.givesUp = givesUp;
      this.handler = handler;
      this.observer = new ConsumerObserver(log.peer, log.name(), "", handler);
    }

    @Override
    public void on(Message<Bytes> stored) throws Exception {
      observer.handle(open((ReceivedMessage<Bytes>) stored, givesUp), handler::on);
    }

    @Override
    public String role() {
      return "";
    }

    @Override
    public boolean skips(Object sealed) {
      return true;
    }
  }
}
