package io.kaiku.compat;

import java.lang.invoke.MethodHandles;
import java.util.Arrays;

/** Calls package-private methods of the build under inspection. */
final class InternalMethodInvoker {
  private InternalMethodInvoker() {}

  /** Calls a static method and returns its result. */
  static Object call(Class<?> type, String method, Object... arguments)
      throws ReflectiveOperationException {
    var parameters = Arrays.stream(arguments).map(Object::getClass).toArray(Class<?>[]::new);
    var handle =
        MethodHandles.privateLookupIn(type, MethodHandles.lookup())
            .unreflect(type.getDeclaredMethod(method, parameters));
    try {
      return handle.invokeWithArguments(arguments);
    } catch (Throwable e) {
      throw new IllegalStateException(type.getName() + "." + method + " failed", e);
    }
  }
}
