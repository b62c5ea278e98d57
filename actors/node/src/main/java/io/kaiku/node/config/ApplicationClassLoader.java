package io.kaiku.node.config;

/** Chooses the class loader through which Kaiku finds configuration files and plug-ins. */
public final class ApplicationClassLoader {

  private ApplicationClassLoader() {}

  /**
   * Returns the thread's context class loader if it sees this copy of Kaiku, and Kaiku's own loader
   * otherwise. The former finds an application's files when Kaiku is in a shared parent loader. The
   * latter is needed on threads that belong to a container or to the JDK.
   */
  public static ClassLoader get() {
    Class<?> own = ApplicationClassLoader.class;
    ClassLoader context = Thread.currentThread().getContextClassLoader();
    try {
      return context != null && Class.forName(own.getName(), false, context) == own
          ? context
          : own.getClassLoader();
    } catch (ClassNotFoundException e) {
      return own.getClassLoader();
    }
  }
}
