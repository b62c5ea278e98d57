package io.kaiku.durable.core.group;

import io.kaiku.durable.core.keeper.KeeperEvent;
import io.kaiku.durable.core.order.LogCommand;
import io.kaiku.durable.core.order.Sequencer;
import io.kaiku.durable.core.rpc.CatalogueReply;
import io.kaiku.durable.core.rpc.CatalogueRequest;
import io.kaiku.durable.core.rpc.Manifest;
import io.kaiku.durable.core.rpc.Refusal;
import io.kaiku.durable.core.rpc.TopicEntry;
import io.kaiku.durable.core.rpc.TopicSite;
import io.kaiku.durable.core.rpc.TopicSpec;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Turns the topics in the leader's settings into commands to the catalogue. */
final class ConfiguredTopics {
  /** The most changes that it proposes at a time, because each takes several syncs. */
  private static final int MAX_OPEN_CHANGES = 4;

  private final GroupContext context;
  private final Barriers barriers;
  private final CatalogueRules rules;

  /** The revision of the catalogue in which no age was left to restate. */
  private long restatedRevision = -1;

  ConfiguredTopics(GroupContext context, Barriers barriers, CatalogueRules rules) {
    this.context = context;
    this.barriers = barriers;
    this.rules = rules;
  }

  /**
   * Refuses settings that change the limits of a group's topic without a higher version. They would
   * not apply, and events could expire that they promise to keep.
   */
  void check() {
    context
        .config
        .configured()
        .forEach(
            (name, configured) -> {
              TopicEntry entry = context.catalogue.entries().get(name);
              if (context.membership.isMember()
                  && entry != null
                  && entry.isOrdered()
                  && differInLimits(entry.spec(), configured.spec())) {
                throw new IllegalArgumentException(
                    "the limits of the topic "
                        + name
                        + " differ from version "
                        + entry.spec().settingsVersion()
                        + " of its settings, which its keeper group has; give them a higher"
                        + " version");
              }
            });
  }

  private static boolean differInLimits(TopicSpec stored, TopicSpec settings) {
    Manifest.Retention kept = stored.retention();
    Manifest.Retention wanted = settings.retention();
    // Another member may state the week that this one leaves at its default.
    boolean isSameRetention =
        kept.equals(wanted) || kept.isStatedBy(wanted) || wanted.isStatedBy(kept);
    return stored.settingsVersion() == settings.settingsVersion()
        && !(isSameRetention && stored.deduplicationMs() == settings.deduplicationMs());
  }

  /**
   * Creates, converts and changes the topics of the settings. In a group, a change needs a higher
   * version, because the leaders' settings can differ.
   */
  void apply() {
    for (String name : context.config.configured().keySet()) {
      if (context.host.sealedTopics().contains(name)
          && context.host.status(name).refusal() == Refusal.UNCONVERTED) {
        context.warn(name, "it takes no events until you run: kaiku topics convert " + name);
      }
    }
    Sequencer sequencer = context.sequencer();
    if (sequencer != null
        && (context.leads() || context.storedRevision() == sequencer.revision())) {
      context.config.configured().forEach((name, configured) -> apply(name, configured, sequencer));
      if (context.leads() && restatedRevision != sequencer.revision()) {
        restateAges(sequencer);
      }
    }
  }

  /**
   * Turns a stored {@code auto} into the seven days that the settings state. The two were one value
   * when the topic was stored.
   */
  private void restateAges(Sequencer sequencer) {
    List<TopicEntry> stated =
        sequencer.entries().values().stream()
            .filter(entry -> entry.isOrdered() && rules.overridesAuto(entry.name(), entry.spec()))
            .limit(MAX_OPEN_CHANGES)
            .toList();
    restatedRevision = stated.isEmpty() ? sequencer.revision() : -1;
    for (TopicEntry entry : stated) {
      barriers.proposeOnce(
          entry.name(),
          new LogCommand.Put(entry.version(), entry.with(entry.spec().withStatedAge())));
    }
  }

  private void apply(String name, CatalogueConfig.Configured configured, Sequencer sequencer) {
    TopicEntry entry = sequencer.entries().get(name);
    TopicSpec spec = configured.spec();
    if (entry == null) {
      if (context.leads() && context.host.sealedTopics().contains(name)) {
        // A lone keeper has no other copy to wait for, and no rule to weaken.
        boolean isAlone = context.host.manifest(name).hasOneKeeper();
        CatalogueRules.Decision decision =
            rules.decide(CatalogueRequest.convert(name, isAlone), sequencer);
        if (decision.command() != null) {
          context.emit(name, new KeeperEvent.Notice("it converts the topic to an ordered one"));
        }
        carryOut(name, decision);
      } else if (context.leads()) {
        carryOut(name, rules.create(name, spec, TopicSite.NONE, sequencer));
      }
    } else if (entry.isOrdered()
        && !entry.spec().equals(spec)
        && !rules.overridesAuto(name, entry.spec())) {
      String objection = objectionTo(spec, entry.spec());
      if (objection != null) {
        context.warn(name, "its settings are ignored, because they differ from " + objection);
      } else if (context.leads()) {
        carryOut(
            name,
            rules.put(
                entry.version(),
                new TopicEntry(name, 0, 0, spec, entry.origin(), entry.site()),
                sequencer));
      }
    }
  }

  /** Version 1 is the default, so it shows no intention to replace what a manager has defined. */
  private @Nullable String objectionTo(TopicSpec settings, TopicSpec current) {
    if (current.settingsVersion() == 0
        && settings.settingsVersion() <= 1
        && !settings.withSettingsVersion(0).equals(current)) {
      return "what was defined at run time; remove the topic from them, or set version = 2";
    }
    return settings.settingsVersion() >= current.settingsVersion() + (context.isLone() ? 0 : 1)
        ? null
        : "those of version "
            + current.settingsVersion()
            + ", which the topic has; give them a higher version";
  }

  private void carryOut(String name, CatalogueRules.Decision decision) {
    if (decision.command() != null) {
      barriers.proposeOnce(name, decision.command());
    } else if (decision.reply().outcome() == CatalogueReply.Outcome.REFUSED) {
      context.warn(name, "its settings cannot be applied: " + decision.reply().text());
    }
  }
}
