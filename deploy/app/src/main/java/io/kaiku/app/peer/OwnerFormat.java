package io.kaiku.app.peer;

import io.kaiku.app.cli.JsonFields;
import io.kaiku.kernel.access.OwnedName;
import io.kaiku.kernel.error.Causes;
import io.kaiku.streams.bus.ConsumerStatus;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.LogStatus;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.internal.spi.ApiStages;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.stream.Stream;

/** Who owns what, as the HTTP API and the commands show it. */
public final class OwnerFormat {
  private OwnerFormat() {}

  /**
   * A running candidate, or with an empty peer, a name that has none.
   *
   * @param site that of the keepers which decide, or an empty string
   */
  public record Candidate(
      OwnedName name, String site, String peer, String dataCentre, int buckets) {
    public JsonFields addTo(JsonFields fields) {
      return fields
          .put("kind", name.kind().keyword())
          .put("name", name.name())
          .put("site", EventFormat.emptyToNull(site))
          .put("peer", EventFormat.emptyToNull(peer))
          .put("dataCentre", EventFormat.emptyToNull(dataCentre))
          .put("buckets", buckets);
    }

    public String describeShare() {
      if (peer.isEmpty()) {
        return "no candidate is running";
      }
      return buckets == 0
          ? "stands by"
          : name.kind() == OwnedName.Kind.LEADER ? "leads" : buckets + " of 64";
    }
  }

  /** The candidates, and why the keepers of some sites have not reported theirs. */
  public record Report(List<Candidate> candidates, List<String> problems) {}

  /** Asks the keepers of the owners' topics among some. The stage never fails. */
  public static CompletionStage<Report> inspect(EventBus bus, Collection<String> topics) {
    CompletionStage<Report> all =
        CompletableFuture.completedFuture(new Report(List.of(), List.of()));
    for (String topic : topics) {
      String site = OwnedName.siteOf(topic);
      if (site != null) {
        CompletionStage<Report> one =
            bus.topic(topic, Codec.bytes())
                .durable()
                .status()
                .thenApply(
                    status ->
                        new Report(
                            status.subscriptions().stream()
                                .flatMap(each -> candidatesOf(site, each))
                                .toList(),
                            List.of()))
                .exceptionally(
                    failure ->
                        new Report(List.of(), List.of(Causes.describe(ApiStages.cause(failure)))));
        all =
            all.thenCombine(
                one,
                (some, more) ->
                    new Report(
                        concat(some.candidates, more.candidates),
                        concat(some.problems, more.problems)));
      }
    }
    return all;
  }

  private static <T> List<T> concat(List<T> first, List<T> second) {
    return Stream.concat(first.stream(), second.stream()).toList();
  }

  private static Stream<Candidate> candidatesOf(String site, LogStatus.Subscription subscription) {
    OwnedName name = OwnedName.parse(subscription.name());
    if (name == null) {
      return Stream.empty();
    }
    return subscription.consumers() == 0
        ? Stream.of(new Candidate(name, site, "", "", 0))
        : subscription.members().stream()
            .sorted(
                Comparator.comparingInt(ConsumerStatus::buckets)
                    .reversed()
                    .thenComparing(ConsumerStatus::peer))
            .map(
                member ->
                    new Candidate(
                        name, site, member.peer(), member.dataCentre(), member.buckets()));
  }
}
