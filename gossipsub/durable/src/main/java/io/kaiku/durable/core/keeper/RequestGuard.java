package io.kaiku.durable.core.keeper;

import io.kaiku.durable.core.rpc.Definition;
import io.kaiku.durable.core.rpc.DurableMessage;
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
    Refusal unfit = context.order.refusalOf(from, message);
    if (unfit != null) {
      return unfit;
    }
    if ((message instanceof Heartbeat || message instanceof Define || message instanceof Intervene)
        && !manifest.isKeeper(context.self)) {
      return Refusal.RETIRED;
    }
    return message instanceof Define request ? subscriptions.refusalOf(request.definition()) : null;
  }

  /** Returns why the peer lacks permission for a request, or null. */
  private @Nullable Refusal denialOf(PeerId from, DurableMessage message) {
    Manifest manifest = context.manifest;
    Manifest.Access access = context.access;
    KeeperRights rights = context.rights;
    return switch (message) {
      case Read request when request.replica() ->
          rights.check(
              from,
              context.order.copiesTopic(from) || manifest.retired().contains(from),
              rights.keep);
      case DurableMessage.Description response -> rights.check(from, true, rights.keep);
      case Page response -> rights.check(from, true, rights.keep);
      case PagePart response -> rights.check(from, true, rights.keep);
      case Read request -> rights.check(from, access.mayRead(from), rights.read);
      case Heartbeat request ->
          rights.check(
              from,
              access.mayRead(from) && context.isOwner(from, request.name()),
              rights.consume(request.name()));
      case Locate request ->
          rights.check(
              from,
              access.mayRead(from)
                  || access.mayManage(from)
                  || (context.isPostbox && access.mayPublish(from)),
              request.name().isEmpty() ? rights.read : rights.consume(request.name()),
              rights.read,
              rights.manage,
              context.isPostbox ? rights.publish : rights.read);
      case Intervene request when request.applies() ->
          rights.check(
              from, mayIntervene(from, request), rights.manage, rights.consume(request.name()));
      case Intervene request ->
          rights.check(from, mayIntervene(from, request), rights.read, rights.manage);
      case Define request when destroys(request.definition()) ->
          rights.check(
              from,
              mayDefine(from, request.definition()),
              rights.manage,
              rights.destroy(request.definition().name()));
      case Define request ->
          rights.check(
              from,
              mayDefine(from, request.definition()),
              rights.consume(request.definition().name()),
              rights.manage);
      case Inspect request when request.givesUp() ->
          rights.check(from, context.isOverseer(from) && access.mayManage(from), rights.manage);
      case Inspect request ->
          rights.check(
              from,
              context.isOverseer(from)
                  && (access.mayManage(from) || access.mayRead(from) || manifest.isKeeper(from)),
              rights.read,
              rights.manage);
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
  private boolean mayDefine(PeerId from, Definition definition) {
    Manifest.Access access = context.access;
    if (!context.isPostbox) {
      return access.mayManage(from);
    }
    boolean isOwner = context.isOwner(from, definition.name()) && access.mayRead(from);
    return definition.deleted()
        ? isOwner || context.isOverseer(from)
        : isOwner
            && !definition.key().isEmpty()
            && definition.start().keySet().stream()
                .allMatch(subscriptions.mayHaveOffset(definition.name()));
  }

  /**
   * A postbox has no retries, because they would let a subscription read the streams of another.
   */
  private boolean mayIntervene(PeerId from, Intervene request) {
    return context.isOverseer(from)
        && (!context.isPostbox || request.retries().isEmpty())
        && (context.access.mayManage(from) || (!request.applies() && context.access.mayRead(from)));
  }
}
