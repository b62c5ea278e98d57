package io.kaiku.spring;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.harness.Wait;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.bus.DeadLetter;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.EventTopic;
import io.kaiku.streams.bus.Message;
import io.kaiku.streams.bus.Meta;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.rpc.CallOptions;
import io.kaiku.testkit.Inbox;
import io.kaiku.testkit.TestNetwork;
import java.util.List;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.springframework.beans.factory.support.DefaultListableBeanFactory;
import org.springframework.beans.factory.support.RootBeanDefinition;
import org.springframework.boot.test.context.FilteredClassLoader;
import org.springframework.boot.test.util.TestPropertyValues;
import org.springframework.context.annotation.AnnotationConfigApplicationContext;
import org.springframework.core.ParameterizedTypeReference;

/** Sends payloads through one application, which has a Jackson 3 mapper with snake case. */
class HandlerPayloadTest {
  private static final List<Change> CHANGES =
      List.of(new Paid("1", Means.CARD), new Cancelled("1", Means.CARD));
  private static TestNetwork network;
  private static AnnotationConfigApplicationContext context;
  private static KaikuTemplate template;
  private static Handlers handlers;

  enum Means {
    CARD
  }

  sealed interface Change {}

  record Paid(String orderId, Means paidBy) implements Change {}

  record Cancelled(String orderId, Means paidBy) implements Change {}

  record Noted<T>(T note) implements Change {}

  interface Till {
    Mappers.Money echo(Mappers.Money money);
  }

  @KaikuService(serves = Till.class)
  static class Handlers implements Till {
    final Inbox<List<Change>> lists = new Inbox<>();
    final Inbox<Paid> paid = new Inbox<>();
    final Inbox<Noted<Long>> noted = new Inbox<>();
    final Inbox<DeadLetter> dead = new Inbox<>();
    final Inbox<byte[]> blobs = new Inbox<>();
    final Inbox<String> filtered = new Inbox<>();
    final Inbox<String> live = new Inbox<>();

    @KaikuDurableListener(topic = "lists", subscription = "s")
    void onList(Message<List<Change>> message) {
      lists.on(message);
    }

    @KaikuDurableListener(
        topic = "changes",
        subscription = "s",
        giveUpOn = KaikuException.CodecFailed.class)
    void onPaid(Message<Paid> message) {
      paid.on(message);
    }

    @KaikuDurableListener(topic = "changes", subscription = "notes")
    void onNoted(Message<Noted<Long>> message) {
      noted.on(message);
    }

    @KaikuDeadLetterListener(topic = "changes", subscription = "s")
    void onDead(Message<DeadLetter> message) {
      dead.on(message);
    }

    @KaikuListener(topic = "blobs")
    void onBlob(Message<byte[]> message) {
      blobs.on(message);
    }

    @KaikuDurableListener(
        topic = "texts",
        subscription = "s",
        subjects = {"${subjects}", "${moreSubjects:none}", "last"})
    void onFiltered(Message<String> message) {
      filtered.on(message);
    }

    @KaikuListener(topic = "#{'${topics}'}")
    void onLive(Message<String> message) {
      live.on(message);
    }

    @KaikuResponder("#{{'reverse', 'turn'}}")
    List<Change> reverse(List<Change> changes) {
      return changes.reversed();
    }

    @KaikuResponder("copy")
    byte[] copy(byte[] bytes) {
      return bytes;
    }

    @Override
    public Mappers.Money echo(Mappers.Money money) {
      return money;
    }
  }

  @BeforeAll
  static void start() {
    network = new TestNetwork();
    EventBus bus = network.start("shop", builder -> builder.keep("lists", "changes", "texts"));
    context = new AnnotationConfigApplicationContext();
    context.setClassLoader(new FilteredClassLoader("org.springframework.boot.health"));
    TestPropertyValues.of(
            "subjects=placed,paid",
            "moreSubjects[0]=sent",
            "moreSubjects[1]=lost",
            "topics=orders,refunds")
        .applyTo(context);
    context.getBeanFactory().registerSingleton("mapper", Mappers.JACKSON_3.create(true));
    context.registerBean(EventBus.class, () -> bus);
    context.register(Handlers.class, KaikuAutoConfiguration.class);
    context.refresh();
    template = context.getBean(KaikuTemplate.class);
    handlers = context.getBean(Handlers.class);
  }

  @AfterAll
  static void stop() {
    context.close();
    network.close();
  }

  @Test
  void aListOfSubtypesReachesAListener() {
    Wait.value(template.publishDurably("lists", CHANGES));

    assertThat(handlers.lists.take().value()).isEqualTo(CHANGES);
  }

  @Test
  void aListOfSubtypesReachesAResponderAndReturns() {
    for (String subject : List.of("reverse", "turn")) {
      assertThat(
              Wait.value(
                  template.request(
                      subject,
                      CHANGES,
                      new ParameterizedTypeReference<List<Change>>() {},
                      CallOptions.defaults())))
          .isEqualTo(CHANGES.reversed());
    }
  }

  @Test
  void rpcUsesTheApplicationsMapper() {
    Till till = template.client(Till.class);

    assertThat(till.echo(Mappers.Money.parse("1999"))).hasToString("1999");
    assertThat(till.echo(null)).isNull();
  }

  @Test
  void aListenerSkipsOtherSubtypesButNotAnInvalidEventOfItsOwn() {
    for (String event :
        List.of(
            "{'@type':'Shipped'}",
            "{'@type':'Cancelled','paid_by':'CASH'}",
            "{'@type':'Paid','paid_by':'CASH'}",
            "{'@type':'Paid','orderId':'1','paidBy':'CARD'}",
            "{'@type':'Noted','note':7}",
            "{'id':1,'@type':'Shipped'}",
            "{}")) {
      Wait.value(template.publishDurably("changes", event.replace('\'', '"'), Meta.key("1")));
    }

    assertThat(handlers.paid.take().value()).isEqualTo(CHANGES.getFirst());
    assertThat(handlers.noted.take().value()).isEqualTo(new Noted<>(7L));
    DeadLetter invalid = handlers.dead.take().value();
    assertThat(invalid.bytes().utf8()).contains("Paid");
    assertThat(invalid.reason()).contains("field paid_by: ", "CASH");
    assertThat(handlers.dead.take().value().bytes().utf8()).isEqualTo("{}");
  }

  @Test
  void byteArraysAreUnchangedAndThoseInBase64StayReadable() {
    Inbox<Bytes> wire = Inbox.of(network.bus("shop").topic("blobs", Codec.bytes()));
    for (String text : List.of("tea", "{\"id\":1}", "\"dGVh\"", "[1]", "")) {
      byte[] bytes = Bytes.utf8(text).toArray();
      Wait.value(template.publish("blobs", bytes));

      assertThat(wire.take().value().utf8()).isEqualTo(text);
      assertThat(handlers.blobs.take().value()).isEqualTo(bytes);
      assertThat(Wait.value(template.request("copy", bytes, byte[].class))).isEqualTo(bytes);
    }
    Wait.value(
        network.bus("shop").topic("blobs", Codec.json(byte[].class)).publish(new byte[] {1, 2}));
    assertThat(handlers.blobs.take().value()).containsExactly(1, 2);
  }

  @ParameterizedTest
  @CsvSource({"image/png", "application/json", "application/octet-stream"})
  void aByteArrayArrivesUnchangedWhateverItsContentType(String type) {
    Meta meta = Meta.none().header("content-type", type);
    Inbox<Bytes> wire = Inbox.of(network.bus("shop").topic("blobs", Codec.bytes()));
    EventTopic<byte[]> base64 = network.bus("shop").topic("blobs", Codec.json(byte[].class));
    for (String text : List.of("\"abcd\"", "\"\"", "\"a b!\"", "[1]", "tea")) {
      byte[] bytes = Bytes.utf8(text).toArray();
      Wait.value(template.publish("blobs", bytes, meta));
      Message<byte[]> raw = handlers.blobs.take();
      assertThat(raw.value()).isEqualTo(bytes);
      assertThat(raw.header("content-type")).hasValue(type);
      assertThat(wire.take().value().utf8()).isEqualTo(text);

      for (Meta sent : List.of(meta, Meta.none().headers(raw.headers()))) {
        Wait.value(base64.publish(bytes, sent));
        assertThat(handlers.blobs.take().value()).isEqualTo(bytes);
        assertThat(wire.take().value().utf8()).isNotEqualTo(text);
      }
    }
  }

  @Test
  void aPlaceholderCanListSubjects() {
    for (String subject : List.of("none", "paid", "lost", "last", "last", "last")) {
      Wait.value(template.publishDurably("texts", subject, Meta.key("1").subject(subject)));
    }

    assertThat(handlers.filtered.takeValues(3)).containsExactly("paid", "lost", "last");
  }

  @Test
  void anExpressionCanListTopics() {
    for (String topic : List.of("orders", "refunds")) {
      Wait.value(template.publish(topic, topic));

      assertThat(handlers.live.take().value()).isEqualTo(topic);
    }
  }

  @ParameterizedTest
  @CsvSource({
    "${missing}, cannot be resolved",
    "#{nothing}, cannot be resolved",
    "#{null}, is null",
    "#{{}}, is empty",
    "${missing:}, is empty",
    "eu.${subjects}, adds text to a list",
    "#{environment}, is a org.spring"
  })
  void anAttributeWithoutUsableNamesIsRejected(String text, String problem) {
    assertThatThrownBy(() -> new AttributeResolver(context).all("topic", text))
        .isInstanceOf(KaikuException.Misconfigured.class)
        .hasMessageContainingAll(text, problem);
  }

  @KaikuService(serves = {})
  static class Idle {}

  @Test
  void anAnnotationWithoutEffectFailsTheStart() {
    var beans = new DefaultListableBeanFactory();
    beans.registerBeanDefinition(
        "bean", new RootBeanDefinition(Handlers.class, "prototype", Handlers::new));
    assertThatThrownBy(() -> new HandlerScanner(beans))
        .hasMessageContaining("has the scope prototype");

    beans.registerBeanDefinition("bean", new RootBeanDefinition(Idle.class));
    assertThatThrownBy(() -> new HandlerScanner(beans)).hasMessageContaining("serves no interface");
  }
}
