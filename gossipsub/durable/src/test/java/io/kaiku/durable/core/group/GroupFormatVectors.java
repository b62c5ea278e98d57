package io.kaiku.durable.core.group;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.durable.core.rpc.CatalogueReply;
import io.kaiku.durable.core.rpc.CatalogueRequest;
import io.kaiku.durable.core.rpc.CatalogueRequest.Kind;
import io.kaiku.durable.core.rpc.DurableMessage;
import io.kaiku.durable.core.rpc.DurableMessage.Ack;
import io.kaiku.durable.core.rpc.DurableMessage.Announce;
import io.kaiku.durable.core.rpc.DurableMessage.Append;
import io.kaiku.durable.core.rpc.DurableMessage.Cursor;
import io.kaiku.durable.core.rpc.DurableMessage.Description;
import io.kaiku.durable.core.rpc.DurableMessage.Forwarded;
import io.kaiku.durable.core.rpc.DurableMessage.Locate;
import io.kaiku.durable.core.rpc.DurableMessage.Manage;
import io.kaiku.durable.core.rpc.DurableMessage.Managed;
import io.kaiku.durable.core.rpc.DurableMessage.Pull;
import io.kaiku.durable.core.rpc.DurableMessage.Supply;
import io.kaiku.durable.core.rpc.Envelope;
import io.kaiku.durable.core.rpc.GroupPlan;
import io.kaiku.durable.core.rpc.GroupStatus;
import io.kaiku.durable.core.rpc.Leadership;
import io.kaiku.durable.core.rpc.Limit;
import io.kaiku.durable.core.rpc.Manifest;
import io.kaiku.durable.core.rpc.Mark;
import io.kaiku.durable.core.rpc.OriginEnd;
import io.kaiku.durable.core.rpc.OriginVector;
import io.kaiku.durable.core.rpc.Pulse;
import io.kaiku.durable.core.rpc.Receipt;
import io.kaiku.durable.core.rpc.Refusal;
import io.kaiku.durable.core.rpc.Roster;
import io.kaiku.durable.core.rpc.Shipment;
import io.kaiku.durable.core.rpc.StartPoint;
import io.kaiku.durable.core.rpc.TopicEntry;
import io.kaiku.durable.core.rpc.TopicSite;
import io.kaiku.durable.core.rpc.TopicSpec;
import io.kaiku.durable.core.store.Batches;
import io.kaiku.durable.core.store.Ranges;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;

/**
 * Pins the messages of ordered topics, and the stored membership. Keepers of different releases
 * exchange these during an upgrade, so never regenerate a vector.
 */
class GroupFormatVectors {
  private static final Path VECTORS = Path.of("src/test/resources/log-v1");
  private static final long CLOCK_MS = 1_800_000_000_000L;
  private static final PeerId KEEPER = Batches.stream("", 1).author();
  private static final PeerId OTHER = Batches.stream("", 2).author();
  private static final Bytes EPOCH = Batches.stream("", 3).epoch();
  private static final Bytes GROUP = Bytes.utf8("0123456789abcdef");
  private static final Bytes STORE = Bytes.utf8("fedcba9876543210");
  private static final GroupPlan PLAN =
      new GroupPlan(new TreeMap<>(Map.of(KEEPER, "east", OTHER, "west")), "west");
  private static final Roster ROSTER =
      new Roster(4, GroupPlan.of(KEEPER, "east").keepers(), PLAN, true);
  private static final Leadership LEADER = new Leadership(KEEPER, 5);
  private static final GroupStatus.Member MEMBER =
      new GroupStatus.Member(KEEPER, "east", new Mark(6, 7), 8, 9, "slow");
  private static final TopicSpec SPEC =
      new TopicSpec(
          new Manifest.Retention(86_400_000, 1 << 30, true, 1_000),
          new Manifest.Access(null, List.of(OTHER), List.of()),
          1,
          1,
          120_000,
          7);
  private static final TopicEntry TOPIC =
      new TopicEntry("orders", 2, 3, SPEC, TopicEntry.Origin.CREATED);

  @Test
  void messagesAreEncodedAndDecodedAsReleased() throws Exception {
    Map<String, Envelope> messages = messages();
    List<String> lines = new ArrayList<>(Files.readAllLines(VECTORS.resolve("messages.txt")));
    lines.addAll(Files.readAllLines(VECTORS.resolveSibling("log-v2").resolve("messages.txt")));
    lines.addAll(Files.readAllLines(VECTORS.resolveSibling("log-v3").resolve("messages.txt")));
    for (String line : lines) {
      String name = line.substring(0, line.indexOf(' '));
      Bytes encoded = Bytes.fromHex(line.substring(name.length() + 1));
      Envelope message = Objects.requireNonNull(messages.remove(name), name);

      assertThat(message.encode()).as(name).isEqualTo(encoded);
      assertThat(Envelope.decode(encoded)).as(name).isEqualTo(message);
    }
    assertThat(messages).as("messages without a vector").isEmpty();
  }

  @Test
  void aMembershipIsEncodedAndDecodedAsReleased() throws Exception {
    var membership = new StoredMembership();
    membership.serial = 1;
    membership.group = GROUP;
    membership.isFounding = true;
    membership.formerGroup = STORE;
    membership.revision = 5;
    membership.roster = ROSTER;
    membership.mark = new Mark(6, 7);
    membership.hasStoppedCleanly = true;
    membership.isReplaced = true;
    membership.divergence = "diverged";
    membership.deleted = List.of(2L, 3L);
    Bytes encoded = Bytes.fromHex(Files.readString(VECTORS.resolve("membership.hex")).strip());

    assertThat(membership.encode()).isEqualTo(encoded);
    assertThat(StoredMembership.decode(encoded).encode()).isEqualTo(encoded);
  }

  private static Map<String, Envelope> messages() {
    Map<String, Envelope> messages = new TreeMap<>();
    ofTopic().forEach((name, message) -> messages.put(name, new Envelope("orders", message)));
    ofSites().forEach((name, message) -> messages.put(name, new Envelope("orders", message)));
    ofGroup().forEach((name, message) -> messages.put(name, new Envelope(Envelope.GROUP, message)));
    messages.putAll(ofSharedIds());
    return messages;
  }

  private static Map<String, Envelope> ofSharedIds() {
    List<String> sites = List.of("east", "west");
    var held = new OriginVector();
    var inventory = new Shipment.Inventory(held, KEEPER, 1, List.of(), Refusal.DISK_FULL, true, 2);
    TopicEntry topic = TOPIC.with(new TopicSite("east", sites, 1, TopicSite.State.NEW, 2));
    Manifest manifest = topic.manifestOf("orders", ROSTER);
    return Map.of(
        "request.JOIN",
        new Envelope(
            "", new Manage(1, 2, CatalogueRequest.join("orders", 3, null, sites, 4, true))),
        "description.waiting",
        new Envelope("orders", new Description(1, 2, manifest, 3, STORE, null, null, null, sites)),
        "pull.parking",
        new Envelope(
            "orders", new Pull(1, "west", false, held, List.of(), 2, 3, sites, true, false)),
        "supply.paused",
        new Envelope("orders", new Supply(1, 2, Shipment.EMPTY, inventory, Refusal.OTHER_TOPIC)),
        "idle.check",
        new Envelope("", new DurableMessage.IdleCheck()),
        "idle.report",
        new Envelope("", new DurableMessage.IdleReport(1, List.of(2L))));
  }

  private static Map<String, DurableMessage> ofTopic() {
    var receipt = new Receipt(1, 30, CLOCK_MS, Bytes.fromHex("02"));
    return Map.of(
        "description",
            new Description(
                1,
                2,
                TOPIC.manifestOf("orders", ROSTER),
                CLOCK_MS,
                STORE,
                Refusal.NO_LEADER,
                null,
                LEADER,
                List.of()),
        "forwarded", new Forwarded(OTHER, new Append(EPOCH, 4, List.of(Bytes.utf8("batch")))),
        "ack", new Ack(EPOCH, 3, STORE, Ranges.of(1, 2), null, List.of(receipt)),
        "locate", new Locate(1, 2, "billing", new StartPoint(0, 30)));
  }

  private static Map<String, DurableMessage> ofSites() {
    var end = new OriginEnd(9, "east", 70, CLOCK_MS);
    var held = new OriginVector();
    held.raise(end);
    held.forget(new OriginEnd(8, "west", 1, CLOCK_MS - 1));
    var shipment =
        new Shipment(
            List.of(Bytes.utf8("record")),
            List.of(new Shipment.Need(0, end.upTo(5), CLOCK_MS), new Shipment.Need(1, end, 0)));
    TopicEntry topic =
        TOPIC.with(
            new TopicSite("east", List.of("east", "west"), CLOCK_MS, TopicSite.State.RESTORED, 0));
    return Map.of(
        "describe.sites", new DurableMessage.Describe(1, 2, 3),
        "description.sites",
            new Description(
                1,
                2,
                topic.manifestOf("orders", ROSTER),
                CLOCK_MS,
                STORE,
                Refusal.SITE_RECOVERING,
                null,
                LEADER,
                List.of()),
        "pull", new Pull(1, "west", true, held, List.of(7L), 1 << 20, 0, List.of(), false, false),
        "supply",
            new Supply(
                1,
                2,
                shipment,
                new Shipment.Inventory(
                    held, KEEPER, topic.definitionDigest(), List.of(KEEPER), null, false, 0),
                null),
        "supply.refused", new Supply(1, 0, Shipment.EMPTY, null, Refusal.SITE_REMOVED));
  }

  private static Map<String, DurableMessage> ofGroup() {
    Map<String, DurableMessage> messages = new TreeMap<>();
    for (var kind : Kind.values()) {
      TopicSpec spec = kind == Kind.DECLARE || kind == Kind.CHANGE ? SPEC : null;
      GroupPlan plan = kind == Kind.FOUND || kind == Kind.PLAN ? PLAN : null;
      messages.put(
          "request." + kind,
          new Manage(
              1,
              2,
              kind == Kind.REPLICATE
                  ? CatalogueRequest.replicate("orders", 3, SPEC, List.of("east", "west"), 0, true)
                  : new CatalogueRequest(kind, "orders", 3, spec, plan, true)));
    }
    for (var outcome : CatalogueReply.Outcome.values()) {
      messages.put("reply." + outcome, new Managed(1, 2, CatalogueReply.of(outcome, "text")));
    }
    var status =
        new GroupStatus(
            GROUP,
            ROSTER,
            LEADER,
            List.of(MEMBER),
            "copying",
            List.of("shop/"),
            List.of(new Limit.Usage(Limit.SIZE, 1, 2, "holder")));
    messages.put(
        "status",
        new Managed(
            1, 2, new CatalogueReply(CatalogueReply.Outcome.DONE, "", List.of(TOPIC), status)));
    var topics =
        new Pulse.Topics(
            new Cursor(1, 2), new Cursor(3, 4), List.of("orders"), List.of("legacy"), null);
    var synced = new Pulse.Synced(5, Batches.noise(1, 16));
    for (var verdict : Pulse.Verdict.values()) {
      messages.put(
          "pulse." + verdict,
          new Announce(new Pulse(GROUP, 10, 1, CLOCK_MS, MEMBER, synced, 11, verdict, topics)));
    }
    return messages;
  }
}
