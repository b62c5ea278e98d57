package io.kaiku.streams.rpc;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.Int64Value;
import com.google.protobuf.StringValue;
import io.kaiku.harness.CapturedLog;
import io.kaiku.harness.Wait;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.streams.CallException;
import io.kaiku.streams.Registration;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.testing.TestBuses;
import java.lang.reflect.Method;
import java.lang.reflect.Proxy;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Flow;
import java.util.concurrent.SubmissionPublisher;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.apache.pekko.stream.javadsl.Sink;
import org.apache.pekko.stream.javadsl.Source;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.ResourceLock;
import org.reactivestreams.FlowAdapters;

/** Peers that declare different types under one name. */
@ResourceLock(CapturedLog.LOCK)
class TypeDisagreementTest {
  @AutoClose private static final TestBuses BUSES = new TestBuses();
  private static final Duration TIMEOUT = Duration.ofMinutes(1);
  private static final CallOptions OPTIONS = CallOptions.defaults().withTimeout(TIMEOUT);

  private final EventBus bank = BUSES.start("eu", "");
  private final EventBus other = BUSES.start("eu", "", bank);
  private final EventBus caller = BUSES.start("eu", "", bank, other);
  private final CapturedLog log = new CapturedLog();

  record Account(String id, long balance) {}

  record Login(String id, String email) {}

  record NewerAccount(String id, long balance, @Nullable String currency) {}

  record RenamedAccount(String id, long balance, String unit) {}

  /** Has each place where a type can appear. */
  @RpcService(name = "AccountService")
  interface Bank {
    Account find(String id);

    CompletionStage<List<Account>> list();

    Flow.Publisher<Account> watch();

    void save(Account account);

    void load(Flow.Publisher<Account> accounts);

    Int64Value total();

    void delete(String id);

    void lock(String id);

    void audit();
  }

  @RpcService(name = "AccountService")
  interface Logins {
    Login find(String id);

    CompletionStage<List<Login>> list();

    Flow.Publisher<Login> watch();

    void save(Login login);

    void load(Flow.Publisher<Login> logins);

    StringValue total();

    void delete(String id);

    void lock();
  }

  @RpcService(name = "AccountService")
  interface Copy {
    Account find(String id);
  }

  @RpcService(name = "AccountService")
  interface Newer {
    NewerAccount find(String id);
  }

  @RpcService(name = "AccountService")
  interface Renamed {
    RenamedAccount find(String id);
  }

  @AfterEach
  void stop() {
    log.close();
    BUSES.stopAll();
  }

  /** Serves an interface whose methods all fail with its name, which shows who was called. */
  private static <S> void serveName(EventBus bus, Class<S> type) {
    bus.rpc()
        .serve(
            type,
            type.cast(
                Proxy.newProxyInstance(
                    type.getClassLoader(),
                    new Class<?>[] {type},
                    (proxy, method, arguments) -> {
                      throw new CallException(CallException.Code.ABORTED, type.getSimpleName());
                    })));
  }

  private <S> S client(Class<S> type, int replicas) {
    ServiceDefinition<S> service = caller.rpc().service(type);
    Wait.value(service.ready(replicas, TIMEOUT));
    return service.client(OPTIONS);
  }

  private static List<Object> repeat(Supplier<Object> call) {
    return Stream.generate(call).limit(6).toList();
  }

  @Test
  void noKindOfMethodReachesAnUnrelatedService() {
    serveName(bank, Bank.class);
    serveName(other, Logins.class);
    Bank client = client(Bank.class, 2);
    Map<String, Supplier<CallException>> calls =
        Map.of(
            "find", () -> Failures.of(() -> client.find("a")),
            "list", () -> Failures.of(client.list()),
            "watch",
                () ->
                    Failures.of(
                        Source.fromPublisher(FlowAdapters.toPublisher(client.watch()))
                            .runWith(Sink.<Account>head(), BUSES.system())),
            "save", () -> Failures.of(() -> client.save(new Account("a", 1))),
            "load", () -> Failures.of(() -> client.load(new SubmissionPublisher<>())),
            "total", () -> Failures.of(client::total),
            "delete", () -> Failures.of(() -> client.delete("a")),
            "lock", () -> Failures.of(() -> client.lock("a")),
            "audit", () -> Failures.of(client::audit));

    assertThat(Bank.class.getMethods())
        .extracting(Method::getName)
        .hasSameElementsAs(calls.keySet());
    assertThat(MethodShape.of(Bank.class, ServiceRules.open()).values())
        .extracting(MethodShape::result)
        .contains(MethodShape.Result.values());
    calls.forEach(
        (method, call) ->
            assertThat(repeat(() -> call.get().description())).as(method).containsOnly("Bank"));
    log.awaitLine(other.id(), "AccountService", "different types");
    log.awaitLine(caller.id(), "AccountService", "different types");
  }

  @Test
  void anUnrelatedServiceIsNotCalledEvenIfItIsAloneAndHasReplacedAnother() {
    Registration first = bank.rpc().serve(Copy.class, id -> new Account(id, 7));
    Copy client =
        caller.rpc().service(Copy.class).client(OPTIONS.withTarget(bank.id()).withIdempotent(true));
    assertThat(client.find("a").balance()).isEqualTo(7);
    first.close();
    serveName(bank, Logins.class);

    for (Copy each : List.of(client, bank.rpc().service(Copy.class).client(OPTIONS))) {
      assertThat(Failures.of(() -> each.find("a")))
          .hasMessageContainingAll(
              "FAILED_PRECONDITION", "result of find", "[balance]", "[email]", "different names");
    }
  }

  @Test
  void compatibleVersionsShareTheCallsInSilence() {
    bank.rpc().serve(Copy.class, id -> new Account(id, 1));
    other.rpc().serve(Newer.class, id -> new NewerAccount(id, 2, "EUR"));
    Bank larger = client(Bank.class, 2);
    Newer newer = client(Newer.class, 2);

    Wait.until(
        "both replicas respond",
        () -> repeat(() -> larger.find("a").balance()).containsAll(List.of(1L, 2L)));
    Wait.until(
        "both replicas respond",
        () -> repeat(() -> newer.find("a").balance()).containsAll(List.of(1L, 2L)));
    assertThat(log.lines()).noneMatch(line -> line.contains("AccountService declare"));
  }

  @Test
  void aVersionWithARenamedPropertyIsTheLastResort() {
    other.rpc().serve(Renamed.class, id -> new RenamedAccount(id, 2, "EUR"));
    assertThat(client(Newer.class, 1).find("a").balance()).isEqualTo(2);
    log.awaitLine(other.id(), "[currency]", "[unit]");

    bank.rpc().serve(Newer.class, id -> new NewerAccount(id, 1, "EUR"));
    Newer client = client(Newer.class, 2);
    assertThat(repeat(() -> client.find("a").balance())).containsOnly(1L);
  }

  private <A, B> void assertRequestsAvoid(
      String name, Codec<A> own, A value, Codec<B> foreign, B wrong) {
    bank.requests(name, Codec.utf8(), own).respond(request -> value);
    other.requests(name, Codec.utf8(), foreign).respond(request -> wrong);
    RequestTopic<String, A> topic = caller.requests(name, Codec.utf8(), own);
    Wait.value(topic.ready(2, TIMEOUT));
    assertThat(repeat(() -> Wait.value(topic.request("a", OPTIONS)))).as(name).containsOnly(value);
  }

  interface Before {
    enum State {
      OPEN,
      PAID
    }
  }

  interface After {
    enum State {
      PAID,
      OPEN
    }
  }

  private static <T> Codec<T> kryo(Class<T> type) {
    return Codec.kryo(type).register(type).build();
  }

  @Test
  void requestsAvoidAResponderWithOtherTypesInEachCodec() {
    assertRequestsAvoid(
        "json",
        Codec.json(Account.class),
        new Account("a", 7),
        Codec.json(Login.class),
        new Login("a", "b"));
    assertRequestsAvoid(
        "protobuf",
        Codec.protobuf(Int64Value.class),
        Int64Value.of(7),
        Codec.protobuf(StringValue.class),
        StringValue.of("b"));
    assertRequestsAvoid(
        "kryo",
        kryo(Before.State.class),
        Before.State.OPEN,
        kryo(After.State.class),
        After.State.OPEN);
  }

  @Test
  void noOtherKryoOrProtobufTypeIsCalledEvenAsTheLastResort() {
    other.requests("states", kryo(After.State.class), Codec.utf8()).respond(request -> "run");
    serveName(bank, Logins.class);

    assertThat(
            Failures.of(
                caller
                    .requests("states", kryo(Before.State.class), Codec.utf8())
                    .request(Before.State.OPEN, OPTIONS.withTarget(other.id()))))
        .hasMessageContainingAll("FAILED_PRECONDITION", "enum constants");
    assertThat(Failures.of(client(Bank.class, 1)::total))
        .hasMessageContainingAll("FAILED_PRECONDITION", "StringValue");
  }

  @Test
  void theOtherTypesOfPeersThatDeclareNothingAreUnreadable() {
    Bytes login = Codec.json(Login.class).encode(new Login("a", "b"));
    Codec<Account> json = Codec.json(Account.class);
    other.requests("theirs", Codec.bytes(), Codec.bytes()).respond(request -> login);
    bank.requests("ours", json, json).respond(Request::value);

    assertThat(
            Failures.of(
                caller
                    .requests("theirs", json, json)
                    .request(new Account("a", 1), OPTIONS.withTarget(other.id()))))
        .hasMessageContainingAll("response cannot be decoded", "balance is missing");
    assertThat(
            Failures.of(
                caller
                    .requests("ours", Codec.bytes(), Codec.bytes())
                    .request(login, OPTIONS.withTarget(bank.id()))))
        .hasMessageContainingAll("INVALID_ARGUMENT", "balance is missing");
  }
}
