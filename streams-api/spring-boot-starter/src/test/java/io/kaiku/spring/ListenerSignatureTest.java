package io.kaiku.spring;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.spring.HandlerScanner.Annotated;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.bus.AcknowledgeableMessage;
import io.kaiku.streams.bus.Message;
import java.lang.reflect.Method;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.springframework.scheduling.annotation.Async;
import org.springframework.transaction.annotation.Propagation;
import org.springframework.transaction.annotation.Transactional;

class ListenerSignatureTest {
  static class Base<T> {
    @KaikuDurableListener(topic = "t", subscription = "s", maxBatch = 9)
    public void inherited(List<Message<T>> events) {}
  }

  static class Methods extends Base<Set<Long>> {
    @KaikuDurableListener(topic = "t", subscription = "s")
    public void listPayload(List<String> input) {}

    @KaikuDurableListener(topic = "t", subscription = "s", maxBatch = 9)
    public void batchOfLists(List<List<String>> input) {}

    @KaikuListener(topic = "t", maxBatch = 9)
    public void wildcards(List<? extends Message<? extends Number>> input) {}

    @Async
    @KaikuDurableListener(topic = "t", subscription = "s")
    public void asyncAcknowledgement(AcknowledgeableMessage<String> input) {}

    @Transactional(propagation = Propagation.NOT_SUPPORTED)
    @KaikuDurableListener(topic = "t", subscription = "s")
    public void outsideTransaction(AcknowledgeableMessage<String> input) {}

    @Transactional
    @KaikuDurableListener(topic = "t", subscription = "s", maxBatch = 9)
    public void transactionalBatch(List<String> input) {}

    @KaikuDurableListener(topic = "t", subscription = "s")
    public void noMaxBatch(List<Message<String>> input) {}

    @KaikuDurableListener(topic = "t", subscription = "s", maxBatch = 9)
    public void noList(Message<List<String>> input) {}

    @KaikuDurableListener(topic = "t", subscription = "s", maxBatch = 9)
    public void unknownElements(List<?> input) {}

    @KaikuDurableListener(topic = "t", subscription = "s", maxBatch = 9)
    public void acknowledgedBatch(List<AcknowledgeableMessage<String>> input) {}

    @KaikuDurableListener(topic = "t", subscription = "s", maxBatch = 9, exactlyOnce = true)
    public void exactlyOnceBatch(List<String> input) {}

    @KaikuDurableListener(topic = "t", subscription = "s", exactlyOnce = true)
    public void exactlyOnceAcknowledgement(AcknowledgeableMessage<String> input) {}

    @Transactional
    @KaikuDurableListener(topic = "t", subscription = "s")
    public void transactionalAcknowledgement(AcknowledgeableMessage<String> input) {}

    @KaikuDurableListener(topic = "t", subscription = "s", maxUnacknowledged = 9)
    public void unusedLimit(String input) {}

    @Async
    @KaikuDurableListener(topic = "t", subscription = "s", maxBatch = 9)
    public void asyncBatch(List<String> input) {}

    @KaikuListener(topic = "t")
    public void liveAcknowledgement(AcknowledgeableMessage<String> input) {}

    @Async
    @KaikuListener(topic = "t", attempts = 2)
    public void asyncRetries(String input) {}
  }

  @ParameterizedTest
  @CsvSource({
    "listPayload, java.util.List<java.lang.String>, NONE, false",
    "batchOfLists, java.util.List<java.lang.String>, NONE, true",
    "wildcards, java.lang.Number, MESSAGE, true",
    "inherited, java.util.Set<java.lang.Long>, MESSAGE, true",
    "asyncAcknowledgement, java.lang.String, ACKNOWLEDGEABLE, false",
    "outsideTransaction, java.lang.String, ACKNOWLEDGEABLE, false",
    "transactionalBatch, java.lang.String, NONE, true"
  })
  void theParameterAndTheAnnotationDecideThePayload(
      String method, String payload, ListenerSignature.Envelope envelope, boolean isBatch) {
    ListenerSignature signature = signatureOf(method);

    assertThat(signature.payload().getTypeName()).isEqualTo(payload);
    assertThat(signature.envelope()).isEqualTo(envelope);
    assertThat(signature.isBatch()).isEqualTo(isBatch);
  }

  @ParameterizedTest
  @CsvSource({
    "noMaxBatch, has no maxBatch, set maxBatch",
    "noList, takes no List, List<Message<T>>",
    "unknownElements, cannot take java.util.List<?>, List<T>",
    "acknowledgedBatch, acknowledged by returning, List<Message<T>>",
    "exactlyOnceBatch, a transaction for each event, remove maxBatch",
    "exactlyOnceAcknowledgement, the commit is the acknowledgement, take a Message",
    "transactionalAcknowledgement, commit can still fail, TransactionTemplate",
    "unusedLimit, has maxUnacknowledged, take an AcknowledgeableMessage",
    "asyncBatch, acknowledged before it is handled, remove @Async",
    "liveAcknowledgement, live events are not acknowledged, @KaikuDurableListener",
    "asyncRetries, would have no effect, remove @Async"
  })
  void aCombinationThatCannotWorkIsRejected(String method, String problem, String remedy) {
    assertThatThrownBy(() -> signatureOf(method))
        .isInstanceOf(KaikuException.Misconfigured.class)
        .hasMessageContainingAll("Methods." + method, problem, remedy);
  }

  private static ListenerSignature signatureOf(String name) {
    Method method =
        Stream.of(Methods.class.getMethods())
            .filter(each -> each.getName().equals(name))
            .findFirst()
            .orElseThrow();
    KaikuListener live = method.getAnnotation(KaikuListener.class);
    return live != null
        ? ListenerSignature.ofLive(new Annotated<>(live, new Methods(), method))
        : ListenerSignature.ofDurable(
            new Annotated<>(
                method.getAnnotation(KaikuDurableListener.class), new Methods(), method));
  }
}
