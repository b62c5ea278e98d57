package io.kaiku.durable.core.keeper;

import io.kaiku.durable.core.rpc.Definition;
import io.kaiku.durable.core.rpc.DurableMessage;
import io.kaiku.durable.core.rpc.DurableMessage.Append;
import io.kaiku.durable.core.rpc.DurableMessage.Define;
import io.kaiku.durable.core.rpc.DurableMessage.Heartbeat;
import io.kaiku.durable.core.rpc.DurableMessage.Inspect;
import io.kaiku.durable.core.rpc.DurableMessage.Intervene;
import io.kaiku.durable.core.rpc.DurableMessage.Locate;
import io.kaiku.durable.core.rpc.DurableMessage.Page;
import io.kaiku.durable.core.rpc.DurableMessage.PagePart;
import io.kaiku.durable.core.rpc.DurableMessage.Read;
import io.kaiku.durable.core.rpc.Manifest;
import io.kaiku.durable.core.rpc.Refusal;
import io.kaiku.kernel.id.PeerId;
import org.jspecify.annotations.Nullable;

/** Decides whether a keeper serves a request. {@link Appender} decides that for batches. */
final class RequestGuard {
  private final KeeperContext context;
  private final SubscriptionTable subscriptions;

  RequestGuard(KeeperContext context, SubscriptionTable subscriptions) {
    this.context = context;
    this.subscriptions = subscriptions;
  }

  /** Returns why the request is refused, or null if it is served. */
  @Nullable Refusal refusalOf(PeerId from, DurableMessage message) {
    Manifest manifest = context.manifest;
    Refusal denial = denialOf(from, message);
    if (denial != null) {
      return denial;
    }
    Refusal unfit = unfitnessOf(message);
    if (unfit != null) {
      return unfit;
    }
    if ((message instanceof Heartbeat || message instanceof Define || message instanceof Intervene)
        && !manifest.isKeeper(context.self)) {
      return Refusal.RETIRED;
    }
    // Such a member would repeat removed events, and a gateway would finish those of other filters.
    if (message instanceof Heartbeat beat
        && beat.subjectsTag() == 0
        && context.order.trimming().isWorkQueue()) {
      return Refusal.WORK_QUEUE_UNKNOWN;
    }
    if (!(message instanceof Define request)) {
      return null;
    }
    return changesWorkQueue(request.definition())
        ? Refusal.SUBJECTS_FIXED
        : subscriptions.refusalOf(request.definition());
  }

  /** Returns why the topic's order cannot serve a request that its sender may make, or null. */
  private @Nullable Refusal unfitnessOf(DurableMessage request) {
    TopicOrder order = context.order;
    if (request instanceof Locate locate && locate.start().offset() > 0) {
      if (context.isPostbox || order.isSealed()) {
        return Refusal.NO_OFFSETS;
      }
      return locate.start().offset() > order.endOffset() + 1 ? Refusal.BEYOND_END : null;
    }
    // During a conversion, the publisher sends its batches again when the topic is ordered.
    return request instanceof Append && order.isSealed() ? order.refusal(context.manifest) : null;
  }

  /** The events that a position has passed would count as handled under the new subjects. */
  private boolean changesWorkQueue(Definition next) {
    Definition known = subscriptions.definitionOf(next.name());
    return context.order.trimming().isWorkQueue()
        && known != null
        && known.generation().equals(next.generation())
        && !known.subjects().equals(next.subjects());
  }

  /** Returns why the peer lacks permission for a request, or null. */
  private @Nullable Refusal denialOf(PeerId from, DurableMessage message) {
    Manifest manifest = context.manifest;
    KeeperRights rights = context.rights;
    return switch (message) {
      case Read request when request.replica() ->
          context.copiesTopic(from) || manifest.retired().contains(from)
              ? rights.check(from, rights.keep)
              : Refusal.DENIED;
      case Page response -> rights.check(from, rights.keep);
      case PagePart response -> rights.check(from, rights.keep);
      case Read request -> rights.check(from, rights.read);
      case DurableMessage.GetRow request -> rights.check(from, rights.read);
      case Heartbeat request ->
          context.isOwner(from, request.name())
              ? rights.check(from, rights.consume(request.name()))
              : Refusal.DENIED;
      case Locate request ->
          rights.check(
              from,
              request.name().isEmpty() ? rights.read : rights.consume(request.name()),
              rights.read,
              rights.manage,
              rights.define(""),
              context.isPostbox ? rights.publish : rights.read);
      // Retries in a postbox would let a subscription read the streams of another.
      case Intervene request
          when !rights.isOverseer(from) || (context.isPostbox && !request.retries().isEmpty()) ->
          Refusal.DENIED;
      case Intervene request when request.applies() ->
          rights.mayOverrule(from)
              ? rights.check(from, rights.manage, rights.define(request.name()))
              : Refusal.DENIED;
      case Intervene request -> rights.check(from, rights.read, rights.manage, rights.define(""));
      case Define request when context.isPostbox -> denialInPostbox(from, request.definition());
      case Define request when destroys(request.definition()) ->
          rights.check(from, rights.manage, rights.destroy(request.definition().name()));
      case Define request ->
          rights.check(from, rights.define(request.definition().name()), rights.manage);
      case Inspect request when !rights.isOverseer(from) -> Refusal.DENIED;
      case Inspect request when request.givesUp() ->
          rights.mayOverrule(from) ? rights.check(from, rights.manage) : Refusal.DENIED;
      case Inspect request ->
          rights.check(
              from,
              rights.read,
              rights.manage,
              rights.define(""),
              manifest.isKeeper(from) ? rights.keep : rights.read);
      default -> null;
    };
  }

  /** Consumers that create a subscription at the same time count the same number of changes. */
  private boolean destroys(Definition next) {
    Definition known = subscriptions.definitionOf(next.name());
    return next.deleted()
        || (known != null
            && !known.deleted()
            && next.generation().changes() > known.generation().changes());
  }

  /** In a postbox, each reader manages its own subscription, which must have a key. */
  private @Nullable Refusal denialInPostbox(PeerId from, Definition definition) {
    KeeperRights rights = context.rights;
    if (definition.deleted() && rights.isOverseer(from)) {
      return rights.check(from, rights.manage, rights.consume(definition.name()));
    }
    boolean isOwn =
        context.isOwner(from, definition.name())
            && (definition.deleted()
                || (!definition.key().isEmpty()
                    && definition.start().keySet().stream()
                        .allMatch(subscriptions.mayHaveOffset(definition.name()))));
    return isOwn ? rights.check(from, rights.consume(definition.name())) : Refusal.DENIED;
  }
}
