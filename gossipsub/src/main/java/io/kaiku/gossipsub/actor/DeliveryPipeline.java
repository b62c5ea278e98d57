package io.kaiku.gossipsub.actor;

import io.kaiku.gossipsub.core.GossipsubCommand.ValidationResult;
import io.kaiku.gossipsub.core.GossipsubEvent.Validate;
import io.kaiku.gossipsub.core.rpc.MessageVerifier;
import io.kaiku.node.protocol.Children;
import io.kaiku.node.protocol.Tools;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.ObjLongConsumer;
import org.apache.pekko.actor.typed.ActorRef;
import org.jspecify.annotations.Nullable;

/**
 * Finds the verdict on each message that the router of one incarnation asks for: its signature
 * first, beside the router, then the validator of its topic, by the {@link ValidatorActor}.
 *
 * <p>Signatures are verified in lanes: messages of one author go through one lane, so they stay in
 * order. What waits is bounded by what the router lets wait.
 */
final class DeliveryPipeline {
  /** After so many signatures a lane makes way for others on its thread. */
  private static final int BATCH = 16;

  private final GossipsubSettings settings;
  private final PubSub locals;
  private final Tools tools;
  private final Executor cpu;
  private final Children judges;
  private final ObjLongConsumer<ValidationResult> answers;
  private final List<Lane> lanes = new ArrayList<>();
  private volatile boolean closed;

  /**
   * Judges nothing yet.
   *
   * @param cpu runs what takes time on it
   * @param judges the children of the router
   * @param answers takes each verdict with the ticket of its message, on any thread
   */
  DeliveryPipeline(
      GossipsubSettings settings,
      PubSub locals,
      Tools tools,
      Executor cpu,
      Children judges,
      ObjLongConsumer<ValidationResult> answers) {
    this.settings = settings;
    this.locals = locals;
    this.tools = tools;
    this.cpu = cpu;
    this.judges = judges;
    this.answers = answers;
    for (int i = 0; i < settings.verifiers(); i++) {
      lanes.add(new Lane());
    }
  }

  /**
   * The credit of one RPC, which its sender has back when the signatures of all of its messages are
   * verified: so a peer that sends faster than we can verify is slowed down, and nothing is lost.
   * Thread-safe.
   */
  static final class Credit {
    private final Runnable taken;
    private final AtomicInteger holders = new AtomicInteger(1);

    /** Held once, by who creates it. */
    Credit(Runnable taken) {
      this.taken = taken;
    }

    /** Holds it once more. */
    void hold() {
      holders.incrementAndGet();
    }

    void release() {
      if (holders.decrementAndGet() == 0) {
        taken.run();
      }
    }
  }

  /**
   * Judges a message; called in the router's actor.
   *
   * @param credit of the RPC that it came in, held until its signature is verified; a validator
   *     takes the time that it takes
   */
  void judge(Validate asked, Credit credit) {
    Check check = new Check(asked, credit, asked.runValidator() ? judgeOf(asked) : null);
    if (asked.verifySignature()) {
      credit.hold();
      int author = Objects.hashCode(asked.message().from());
      lanes.get(Math.floorMod(author, lanes.size())).add(check);
    } else {
      validate(check);
    }
  }

  private @Nullable ActorRef<ValidatorActor.Request> judgeOf(Validate asked) {
    return judges
        .child(
            asked.message().topic(),
            () -> ValidatorActor.create(settings.maxConcurrentValidations(), tools, locals.executor))
        .orElse(null);
  }

  /** The topic has no validator any more. */
  void leave(String topic) {
    judges.retire(topic, new ValidatorActor.Retire());
  }

  /** Nobody waits for verdicts any more. */
  void close() {
    closed = true;
  }

  private void validate(Check check) {
    Validate asked = check.asked();
    long ticket = asked.ticket();
    PubSub.TopicValidator validator = locals.topics.validator(asked.message().topic());
    if (!asked.runValidator() || validator == null) {
      answers.accept(ValidationResult.ACCEPT, ticket);
      return;
    }
    if (check.judge() == null) { // which would take more topics than can be used
      answers.accept(ValidationResult.IGNORE, ticket);
      return;
    }
    check
        .judge()
        .tell(
            new ValidatorActor.ValidateMessage(asked, validator, verdict -> answers.accept(verdict, ticket)));
  }

  private record Check(
      Validate asked, Credit credit, @Nullable ActorRef<ValidatorActor.Request> judge) {}

  private final class Lane implements Runnable {
    private final MessageVerifier verifier = new MessageVerifier();
    private final Deque<Check> waiting = new ArrayDeque<>();
    private boolean running;

    void add(Check check) {
      synchronized (this) {
        waiting.add(check);
        if (running) {
          return;
        }
        running = true;
      }
      cpu.execute(this);
    }

    /** What is thrown stops this run, never the lane. */
    @Override
    public void run() {
      boolean more = true;
      try {
        more = verifySome();
      } finally {
        if (more) {
          cpu.execute(this);
        }
      }
    }

    private boolean verifySome() {
      for (int i = 0; i < BATCH; i++) {
        Check next = next();
        if (next == null) {
          return false;
        }
        try {
          if (verifier.verify(next.asked().message())) {
            validate(next);
          } else {
            answers.accept(ValidationResult.FORGED, next.asked().ticket());
          }
        } finally {
          next.credit().release();
        }
      }
      return true;
    }

    private synchronized @Nullable Check next() {
      if (closed) {
        waiting.clear();
      }
      Check next = waiting.poll();
      running = next != null;
      return next;
    }
  }
}
