package io.kaiku.persona.core;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.crypto.HpkeKeyPair;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.In;
import io.kaiku.kernel.machine.Machine;
import io.kaiku.kernel.machine.Outbox;
import io.kaiku.persona.core.CallMessage.Kind;
import io.kaiku.persona.core.CallState.Phase;
import io.kaiku.persona.core.SignalEvent.Cause;
import io.kaiku.persona.core.SignalEvent.Failure;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.function.Predicate;
import java.util.random.RandomGenerator;

/**
 * Sets up the calls of one persona over public channels that may lose, repeat and delay messages.
 *
 * <pre>
 * caller                                  callee
 *   REQUEST: service, one-time key      →        sealed to the card key
 *   ← ANSWER: one-time key, disclosure           sealed to the caller's one-time key
 *   CONFIRM: disclosure                 →        sealed to the callee's one-time key
 *   ← SYNC                                       sealed to the caller's one-time key
 * </pre>
 *
 * <p>Each side retransmits its latest message on a timer, sealed afresh. Only SYNC is retransmitted
 * in response to a message, a CONFIRM with an unused tag. A replayed message therefore never causes
 * a response, which would show an observer who its recipient is.
 *
 * <p>The time must be in milliseconds since the epoch, because requests and offers carry it.
 */
public final class Signalling implements Machine<SignalCommand, Void, SignalTimer, SignalEvent> {
  /** The size of every sealed message. */
  public static final int SEALED_BYTES = Seals.BYTES;

  /** The number of messages without a known tag that are decrypted per second and channel. */
  static final int TRIALS_PER_SECOND = 1_000;

  /** The maximum number of calls that are being set up, in each direction. */
  public static final int MAX_PENDING_CALLS = 128;

  static final int MAX_PENDING_PER_CALLER = 8;

  /** The maximum number of requests that are remembered in order to recognize their replays. */
  static final int MAX_REQUESTS = 4_096;

  static final int MAX_REQUESTS_PER_CALLER = 256;

  /** The number of personas, in each direction, for whose next REQUEST a tag key is kept. */
  private static final int MAX_TAG_KEYS = 256;

  /** The time that a hole punch has to itself, before an ordinary dial begins. */
  static final long PUNCH_HEAD_START_MS = 3_000;

  /** The time by which the caller's dial precedes the callee's. */
  private static final long CALLER_HEAD_START_MS = 1_000;

  /** The time for a dial, in addition to the timeout of a phase. */
  private static final long DIAL_MS = 10_000;

  private final PersonaKeys keys;
  private final Predicate<PeerId> isContact;
  private final long startedMs;
  private final Seals seals;
  private final Offers offers;
  private final Tags tags = new Tags();
  private final WorkLimiter trials = new WorkLimiter(TRIALS_PER_SECOND);
  private final CallerQuota requests = new CallerQuota(MAX_REQUESTS, MAX_REQUESTS_PER_CALLER);

  /**
   * Stored requests are remembered for much longer, and must not use up the share of the other
   * channels.
   */
  private final CallerQuota storedRequests = new CallerQuota(MAX_REQUESTS, MAX_REQUESTS_PER_CALLER);

  /**
   * The stored requests that wait until fewer calls are being set up, because they are not
   * transmitted again.
   */
  private final Map<Bytes, Deferred> deferred = new LinkedHashMap<>();

  private record Deferred(ChannelRoute route, Seals.Opened request) {}

  private final CallerQuota pendingInbound =
      new CallerQuota(MAX_PENDING_CALLS, MAX_PENDING_PER_CALLER);
  private final Set<Bytes> pendingOutbound = new LinkedHashSet<>();

  /** The calls by ID. That of an inbound call is the digest of its REQUEST. */
  private final Map<Bytes, CallState> calls = new LinkedHashMap<>();

  private final Map<Bytes, CallState> byReceivingTagKey = new LinkedHashMap<>();

  // The digest of the latest SYNC of each persona. It is the tag key of the caller's next REQUEST,
  // which thereby bypasses the limit on trial decryptions.
  private final LruMap<PeerId, Bytes> tagKeysOfCallers = new LruMap<>(MAX_TAG_KEYS);
  private final LruMap<PeerId, Bytes> tagKeysForCallees = new LruMap<>(MAX_TAG_KEYS);

  /**
   * The hints in the backlog of each channel that stores messages. The tag of an ANSWER derives
   * from its request, so they show which requests an earlier run has answered.
   */
  private final Map<String, Set<Bytes>> storedHints = new HashMap<>();

  // The time and the outbox of the input that is being handled
  private long nowMs;
  private Outbox<Void, SignalTimer, SignalEvent> out = new Outbox<>();

  /**
   * Creates a state machine without calls.
   *
   * @param isContact tests whether a persona is in the address book
   * @param random a secure source, from which keys are generated
   * @param startedMs the current time. Older requests are dropped, because a previous state machine
   *     may have answered them, unless a {@link SignalCommand.Backlog} shows that it has not
   */
  public Signalling(
      PersonaKeys keys, Predicate<PeerId> isContact, RandomGenerator random, long startedMs) {
    this.keys = keys;
    this.isContact = isContact;
    this.startedMs = startedMs;
    this.seals = new Seals(keys.identity(), random);
    this.offers = new Offers(keys.identity());
  }

  @Override
  public void handle(
      In<SignalCommand, Void, SignalTimer> in,
      long timeMs,
      Outbox<Void, SignalTimer, SignalEvent> effects) {
    nowMs = timeMs;
    out = effects;
    int pending = pendingInbound.size();
    switch (in) {
      case In.Do<SignalCommand, Void, SignalTimer>(SignalCommand command) -> onCommand(command);
      case In.Fired<SignalCommand, Void, SignalTimer>(SignalTimer timer) -> onTimer(timer);
      default -> throw in.unexpected();
    }
    if (pendingInbound.size() < pending) {
      List<Deferred> waiting = List.copyOf(deferred.values());
      deferred.clear();
      waiting.forEach(next -> onRequest(next.route, next.request));
    }
  }

  /** Returns the number of entries that calls occupy. The tag keys of past callers do not count. */
  int entries() {
    return calls.size()
        + byReceivingTagKey.size()
        + requests.size()
        + storedRequests.size()
        + deferred.size()
        + pendingInbound.size()
        + pendingOutbound.size();
  }

  private void onCommand(SignalCommand command) {
    switch (command) {
      case SignalCommand.Deliver(ChannelRoute route, Bytes message) ->
          onMessage(route, message, false);
      case SignalCommand.Backlog(ChannelRoute route, List<Bytes> messages) -> {
        storedHints.putIfAbsent(route.channel(), Tags.hintsOf(messages));
        messages.reversed().forEach(message -> onMessage(route, message, true));
      }
      case SignalCommand.Offer offer -> offers.add(offer, nowMs, out);
      case SignalCommand.Withdraw(String service) -> offers.withdraw(service);
      case SignalCommand.Request request -> request(request);
      case SignalCommand.Answer answer ->
          find(answer.call(), Phase.DECIDING).ifPresent(call -> answer(call, answer));
      case SignalCommand.Confirm confirm ->
          find(confirm.call(), Phase.PREPARING_CONFIRM).ifPresent(call -> confirm(call, confirm));
      case SignalCommand.Sync sync ->
          find(sync.call(), Phase.PREPARING_SYNC).ifPresent(call -> sync(call, sync.isPunching()));
      case SignalCommand.Connected(Bytes id) ->
          find(id).filter(call -> !call.isConnected).ifPresent(this::onConnected);
      case SignalCommand.End(Bytes id) -> find(id).ifPresent(this::remove);
    }
  }

  private void onTimer(SignalTimer timer) {
    switch (timer) {
      case SignalTimer.Retransmit(Bytes id, Phase phase) ->
          find(id, phase).ifPresent(this::transmit);
      case SignalTimer.Timeout(Bytes id, Phase phase) -> find(id, phase).ifPresent(this::onTimeout);
      case SignalTimer.Dial(Bytes id) ->
          find(id)
              .filter(call -> !call.isConnected)
              .ifPresent(call -> out.emit(new SignalEvent.Dial(id)));
      case SignalTimer.Forget(Bytes id) -> {
        requests.remove(id);
        storedRequests.remove(id);
      }
      case SignalTimer.Republish republish -> offers.publish(republish, nowMs, out);
    }
  }

  // Inbound messages

  /**
   * The channel limits the size of a backlog, so the limit on trial decryptions does not apply to
   * it.
   */
  private void onMessage(ChannelRoute route, Bytes message, boolean isBacklog) {
    try {
      if (SignedOffer.isOffer(message)) {
        offers.receive(route, message, nowMs, out);
      } else if (message.size() == Seals.BYTES) {
        onSealed(route, message, isBacklog);
      } else {
        drop(Cause.MALFORMED);
      }
    } catch (MalformedException e) {
      drop(Cause.MALFORMED);
    }
  }

  private void onSealed(ChannelRoute route, Bytes sealed, boolean isBacklog)
      throws MalformedException {
    Optional<Bytes> tagKey = tags.match(sealed, key -> isExpectedOn(route, key));
    Optional<CallState> call = tagKey.map(byReceivingTagKey::get);
    if (call.isPresent()) {
      onResponse(call.get(), sealed);
    } else if (tagKey.isPresent() || isBacklog || trials.take(route, nowMs)) {
      Optional<Bytes> plaintext = Seals.decrypt(route.channel(), keys.cardKey(), sealed);
      if (plaintext.isPresent()) {
        onRequest(
            route,
            seals.verify(
                route.channel(), plaintext.get(), Kind.REQUEST, Optional.empty(), Bytes.EMPTY));
      }
    } else {
      drop(Cause.RATE_LIMITED);
    }
  }

  /**
   * A response counts only on the channel of its call. Otherwise a seed could withhold it, deliver
   * it to the door of a card, and see from the next message whether that persona is on the call.
   */
  private boolean isExpectedOn(ChannelRoute route, Bytes tagKey) {
    CallState call = byReceivingTagKey.get(tagKey);
    return call == null || call.route.channel().equals(route.channel());
  }

  private void onResponse(CallState call, Bytes sealed) throws MalformedException {
    switch (call.phase) {
      case AWAITING_ANSWER -> onAnswer(call, open(call, Kind.ANSWER, sealed));
      case AWAITING_CONFIRM -> onConfirm(call, open(call, Kind.CONFIRM, sealed));
      case AWAITING_SYNC -> onSync(call, open(call, Kind.SYNC, sealed));
      case CALLEE_CONNECTING -> transmit(call); // a further CONFIRM, so SYNC was lost
      case PREPARING_CONFIRM, CALLER_CONNECTING, DECIDING, PREPARING_SYNC -> drop(Cause.REPEATED);
    }
  }

  private Seals.Opened open(CallState call, Kind kind, Bytes sealed) throws MalformedException {
    String channel = call.route.channel();
    Bytes plaintext =
        Seals.decrypt(channel, Objects.requireNonNull(call.oneTimeKey), sealed)
            .orElseThrow(
                () -> new MalformedException("the message is not sealed to the one-time key"));
    return seals.verify(channel, plaintext, kind, Optional.of(call.remote), call.receivingTagKey);
  }

  // The caller

  private void request(SignalCommand.Request request) {
    if (pendingOutbound.size() >= MAX_PENDING_CALLS) {
      out.emit(new SignalEvent.Failed(request.call(), Failure.TOO_MANY_CALLS));
      return;
    }
    SignedCard callee = request.callee();
    // A tag key serves one call, because a repeated hint would link the requests.
    Bytes tagKey = tagKeysForCallees.remove(callee.id()).orElse(Bytes.EMPTY);
    var call =
        new CallState(
            request.call(),
            request.route(),
            callee.persona(),
            Phase.AWAITING_ANSWER,
            callee.cardKey(),
            tagKey);
    calls.put(call.id, call);
    pendingOutbound.add(call.id);
    var message =
        CallMessage.request(keys.identity().publicKey(), request.service(), newOneTimeKey(call));
    send(call, Phase.AWAITING_ANSWER, message, Optional.empty());
  }

  private void onAnswer(CallState call, Seals.Opened answer) {
    call.recipientKey = answer.message().oneTimeKey();
    onDisclosure(call, Phase.PREPARING_CONFIRM, answer);
  }

  private void confirm(CallState call, SignalCommand.Confirm confirm) {
    call.isPunching = confirm.isPunching();
    send(
        call,
        Phase.AWAITING_SYNC,
        CallMessage.confirm(confirm.disclosure()),
        Optional.of(confirm.transport()));
  }

  private void onSync(CallState call, Seals.Opened sync) {
    call.oneTimeKey = null;
    tagKeysForCallees.put(call.remoteId(), sync.digest());
    enter(call, Phase.CALLER_CONNECTING);
    if (call.isConnected) {
      establish(call);
    } else {
      out.emit(new SignalEvent.Synced(call.id));
      out.after(call.isPunching ? PUNCH_HEAD_START_MS : 0, new SignalTimer.Dial(call.id));
    }
  }

  // The callee

  private void onRequest(ChannelRoute route, Seals.Opened request) {
    Bytes id = request.digest();
    PeerId caller = request.sender();
    boolean isKnown = isContact.test(caller);
    CallerQuota remembered = route.isStored() ? storedRequests : requests;
    Set<Bytes> stored = storedHints.get(route.channel());
    boolean mayBeAnswered =
        stored == null ? request.issuedMs() < startedMs : Tags.isAmong(id, stored);
    if (mayBeAnswered || !route.isAwaited(request.issuedMs(), nowMs)) {
      drop(Cause.EXPIRED);
    } else if (remembered.contains(id)) {
      drop(Cause.REPEATED);
    } else if (route.isStored()
        && !pendingInbound.hasRoom(caller, isKnown)
        && deferred.size() < MAX_REQUESTS) {
      deferred.put(id, new Deferred(route, request));
    } else if (!remembered.hasRoom(caller, isKnown) || !pendingInbound.hasRoom(caller, isKnown)) {
      drop(Cause.TOO_MANY_CALLS);
    } else {
      remembered.add(id, caller, isKnown);
      pendingInbound.add(id, caller, isKnown);
      // The caller's clock may be ahead, and its last transmission is issued before its timeout.
      out.after(
          route.timeoutMs()
              + Math.max(route.lifetimeMs(), route.waitMs())
              + 2 * ChannelRoute.SKEW_MS,
          new SignalTimer.Forget(id));
      CallMessage message = request.message();
      var call =
          new CallState(
              id, route, message.persona().orElseThrow(), Phase.DECIDING, message.oneTimeKey(), id);
      calls.put(id, call);
      enter(call, Phase.DECIDING);
      out.emit(new SignalEvent.Requested(id, route, caller, message.service()));
    }
  }

  private void answer(CallState call, SignalCommand.Answer answer) {
    var message = CallMessage.answer(newOneTimeKey(call), answer.disclosure());
    send(call, Phase.AWAITING_CONFIRM, message, Optional.of(answer.transport()));
  }

  private void onConfirm(CallState call, Seals.Opened confirm) {
    call.oneTimeKey = null;
    onDisclosure(call, Phase.PREPARING_SYNC, confirm);
  }

  private void sync(CallState call, boolean isPunching) {
    Bytes tagKey = send(call, Phase.CALLEE_CONNECTING, CallMessage.sync(), Optional.empty());
    tagKeysOfCallers.put(call.remoteId(), tagKey).ifPresent(tags::forget);
    tags.expect(tagKey);
    long punchMs = isPunching ? call.route.maxDelayMs() + PUNCH_HEAD_START_MS : 0;
    out.after(punchMs + CALLER_HEAD_START_MS, new SignalTimer.Dial(call.id));
  }

  // Both sides

  private Bytes newOneTimeKey(CallState call) {
    HpkeKeyPair key = seals.newOneTimeKey();
    call.oneTimeKey = key;
    return key.publicKey();
  }

  private void onDisclosure(CallState call, Phase next, Seals.Opened opened) {
    call.sendingTagKey = opened.digest();
    enter(call, next);
    // The time for which a callee was offline is no round trip.
    long maxRttMs = call.route.isStored() ? 2 * call.route.maxDelayMs() : Long.MAX_VALUE;
    out.emit(
        new SignalEvent.Disclosed(
            call.id,
            opened.message().disclosure().orElseThrow(),
            Math.min(nowMs - call.transmittedMs, maxRttMs)));
  }

  /** Enters a phase, transmits its message for the first time, and returns the message's digest. */
  private Bytes send(
      CallState call, Phase phase, CallMessage message, Optional<Identity> transport) {
    Bytes previous = message.kind() == Kind.REQUEST ? Bytes.EMPTY : call.sendingTagKey;
    Seals.Draft draft =
        seals.draft(call.route.channel(), call.remoteId(), previous, message, transport);
    call.sent = draft;
    call.transmissions = 0;
    enter(call, phase);
    if (message.kind() != Kind.SYNC) {
      forgetTags(call);
      call.receivingTagKey = draft.digest();
      byReceivingTagKey.put(draft.digest(), call);
      tags.expect(draft.digest());
      for (int retry = 1; retry < Tags.PER_KEY; retry++) {
        out.after(call.route.maxDelayMs() << retry, new SignalTimer.Retransmit(call.id, phase));
      }
    }
    transmit(call);
    return draft.digest();
  }

  private void transmit(CallState call) {
    try {
      Seals.Draft draft = Objects.requireNonNull(call.sent);
      Bytes sealed =
          seals.seal(draft, call.recipientKey, call.sendingTagKey, call.transmissions++, nowMs);
      call.transmittedMs = nowMs;
      out.emit(new SignalEvent.Publish(call.id, call.route, sealed));
    } catch (MalformedException unusableKey) {
      fail(call, Failure.UNUSABLE_KEY);
    }
  }

  private void enter(CallState call, Phase phase) {
    call.phase = phase;
    out.after(
        phase == Phase.AWAITING_ANSWER
            ? call.route.answerTimeoutMs()
            : call.route.timeoutMs() + (isConnecting(call) ? DIAL_MS : 0),
        new SignalTimer.Timeout(call.id, phase));
  }

  /**
   * The caller also waits for SYNC, before which the callee may not know whose connection it is.
   */
  private void onConnected(CallState call) {
    call.isConnected = isConnecting(call) || call.phase == Phase.AWAITING_SYNC;
    if (isConnecting(call)) {
      establish(call);
    }
  }

  /** The callee keeps the call until its timeout, in case it has to retransmit SYNC. */
  private void establish(CallState call) {
    pendingInbound.remove(call.id);
    if (call.phase == Phase.CALLER_CONNECTING) {
      remove(call);
    }
    out.emit(new SignalEvent.Established(call.id));
  }

  private void onTimeout(CallState call) {
    if (!isConnecting(call)) {
      fail(call, call.phase == Phase.AWAITING_ANSWER ? Failure.UNANSWERED : Failure.ABANDONED);
    } else if (call.isConnected) {
      remove(call);
    } else {
      fail(call, Failure.NOT_CONNECTED);
    }
  }

  private static boolean isConnecting(CallState call) {
    return call.phase == Phase.CALLER_CONNECTING || call.phase == Phase.CALLEE_CONNECTING;
  }

  private void fail(CallState call, Failure failure) {
    remove(call);
    out.emit(new SignalEvent.Failed(call.id, failure));
  }

  private void remove(CallState call) {
    calls.remove(call.id);
    pendingInbound.remove(call.id);
    pendingOutbound.remove(call.id);
    forgetTags(call);
  }

  private void forgetTags(CallState call) {
    if (byReceivingTagKey.remove(call.receivingTagKey) != null) {
      tags.forget(call.receivingTagKey);
    }
  }

  private void drop(Cause cause) {
    out.emit(new SignalEvent.Dropped(cause));
  }

  private Optional<CallState> find(Bytes id) {
    return Optional.ofNullable(calls.get(id));
  }

  private Optional<CallState> find(Bytes id, Phase phase) {
    return find(id).filter(call -> call.phase == phase);
  }
}
