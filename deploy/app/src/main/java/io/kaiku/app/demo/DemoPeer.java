package io.kaiku.app.demo;

import com.fasterxml.jackson.databind.JsonNode;
import io.kaiku.app.cli.ChildJvm;
import java.io.IOException;
import java.net.URI;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Future;
import java.util.function.BiConsumer;

/**
 * A peer of the demo over its lives: a process each, which may be killed and started again, and the
 * events that it should have got in them. Confined to one thread, but for {@link #process}.
 */
final class DemoPeer {
  /**
   * Peers that all leave at once miss one another, which nobody need be told. That six processes
   * start quickly counts more than how fast each can be.
   */
  private static final List<String> JVM =
      List.of("-Dkaiku.log=ERROR", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC");

  /** The file in which who serves the page finds its token. */
  static final String TOKEN = "token";

  final String name;

  /** The present life. */
  volatile DemoPeerProcess process;

  private final List<String> arguments;
  private final BiConsumer<DemoPeerProcess, JsonNode> orders;

  /** The first life, whose addresses the later ones have, too. */
  private final DemoPeerProcess first;

  private DemoStats before = DemoStats.NOTHING;
  private boolean killed;
  private boolean taking;
  private long owed;

  /** Troubles that people have made and that are not over. */
  private int troubles;

  /** What it did not get in its troubles, and will not get any more. */
  private long lost;

  private DemoPeer(
      String name,
      List<String> arguments,
      List<String> more,
      BiConsumer<DemoPeerProcess, JsonNode> orders)
      throws IOException {
    this.name = name;
    this.arguments = arguments;
    this.orders = orders;
    this.first = begin(more);
    this.process = first;
  }

  /**
   * Starts a peer.
   *
   * @param name that of its data centre, and a number
   * @param folder where it keeps its key, by which it is the same in its next life
   * @param orders hears what people want to break who use its page
   */
  static DemoPeer start(
      String name, Path folder, BiConsumer<DemoPeerProcess, JsonNode> orders, List<String> more)
      throws IOException {
    var arguments = new ArrayList<>(List.of("demo-member", "--json"));
    arguments.addAll(List.of("--data-centre", name.replaceFirst("-.*", ""), "--name", name));
    arguments.addAll(List.of("--key", folder.resolve(name + ".key").toString()));
    arguments.addAll(List.of("--admin-token-file", folder.resolve(TOKEN).toString()));
    return new DemoPeer(name, arguments, more, orders);
  }

  private DemoPeerProcess begin(List<String> more) throws IOException {
    var all = new ArrayList<>(arguments);
    all.addAll(more);
    return DemoPeerProcess.start(name, ChildJvm.command(JVM, all), orders);
  }

  /** Where it can be dialed, once it listens. */
  String address() {
    return first.address.join();
  }

  String id() {
    return address().replaceFirst(".*/", "");
  }

  /** Where it serves the page, if it does. */
  Optional<URI> page() {
    return first.page.state() == Future.State.SUCCESS
        ? Optional.of(URI.create(first.page.join()))
        : Optional.empty();
  }

  /** From the event of this number on it should get all that others publish. */
  void take(long next) {
    taking = true;
    process.tell("take " + next);
  }

  /** Whether it should get events, and may be given some to publish. */
  boolean isTaking() {
    return taking;
  }

  /** Another one publishes an event. */
  void owe() {
    owed += taking ? 1 : 0;
  }

  /** How many events it should have got; while it is down, no more than it has. */
  long owed() {
    return taking ? owed : settled();
  }

  /** How many events others should wait for it to get; for who is in trouble they do not. */
  long underWay() {
    return taking && troubles == 0 ? owed - settled() - lost : 0;
  }

  /** It is made slow or cut off, so that others do not wait for it. */
  void trouble() {
    troubles++;
  }

  void troubleOver() {
    troubles--;
    lost = owed() - settled();
  }

  boolean isInTrouble() {
    return troubles > 0;
  }

  private long settled() {
    var report = report();
    return report.delivered() + report.missed();
  }

  /** What it did in all its lives. */
  DemoStats report() {
    return before.plus(process.report);
  }

  /** No event is given to it any more, since nobody could tell whether it was published. */
  void retire() {
    taking = false;
    killed = true;
  }

  /** Starts the next life, some time after the end of the last one. */
  void startAgain(List<String> more) throws IOException {
    owed = owed();
    lost = 0;
    before = report();
    process = begin(more);
    killed = false;
  }

  /** Whether it has ended though nobody wanted that. */
  boolean isGone() {
    return !killed && !process.isAlive();
  }
}
