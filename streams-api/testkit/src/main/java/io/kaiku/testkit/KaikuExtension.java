package io.kaiku.testkit;

import io.kaiku.streams.bus.EventBus;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.jupiter.api.extension.ParameterContext;
import org.junit.jupiter.api.extension.ParameterResolver;

/**
 * A JUnit 5 extension that gives each test a {@link TestNetwork}, and closes it afterwards.
 *
 * <p>A parameter of a test or of a lifecycle method may be the network, or an {@link EventBus} in
 * it, which is named after the parameter. The parameters of a {@code @BeforeAll} method belong to a
 * network that all tests of the class share.
 */
public final class KaikuExtension implements ParameterResolver {
  private static final ExtensionContext.Namespace NAMESPACE =
      ExtensionContext.Namespace.create(KaikuExtension.class);

  /** JUnit closes the first type before version 5.13, and the second from then on. */
  @SuppressWarnings("deprecation")
  private record Resource(TestNetwork network)
      implements ExtensionContext.Store.CloseableResource, AutoCloseable {
    @Override
    public void close() {
      network.close();
    }
  }

  /** Creates the extension. JUnit calls this. */
  public KaikuExtension() {}

  @Override
  public boolean supportsParameter(ParameterContext parameter, ExtensionContext context) {
    Class<?> type = parameter.getParameter().getType();
    return type == TestNetwork.class || type == EventBus.class;
  }

  @Override
  public Object resolveParameter(ParameterContext parameter, ExtensionContext context) {
    TestNetwork network =
        context
            .getStore(NAMESPACE)
            .getOrComputeIfAbsent(
                Resource.class, key -> new Resource(new TestNetwork()), Resource.class)
            .network();
    return parameter.getParameter().getType() == TestNetwork.class
        ? network
        : network.bus(parameter.getParameter().getName());
  }
}
