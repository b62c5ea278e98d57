package io.kaiku.embedding;

import java.lang.ref.PhantomReference;
import java.lang.ref.Reference;
import java.lang.ref.ReferenceQueue;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashSet;
import java.util.Set;
import org.apache.catalina.Context;
import org.apache.catalina.startup.Tomcat;

/**
 * Deploys and undeploys a WAR in Tomcat several times, and checks that every class loader is then
 * garbage collected. The arguments are the WAR, Tomcat's base directory and the number of times.
 *
 * <p>All deployments run on the main thread, which stays alive, so thread-local values count too.
 */
public final class Redeploy {
  private static final int MAX_COLLECTIONS = 60;

  private Redeploy() {}

  public static void main(String[] args) throws Exception {
    String war = Path.of(args[0]).toAbsolutePath().toString();
    int deployments = Integer.parseInt(args[2]);
    Files.createDirectories(Path.of(args[1], "webapps"));
    Tomcat tomcat = new Tomcat();
    tomcat.setBaseDir(args[1]);
    tomcat.setAddDefaultWebXmlToWebapp(false);
    tomcat.getHost(); // creates the default host
    // Periodic tasks adopt the application's class loader, and would be reported as leaks.
    tomcat.getEngine().setBackgroundProcessorDelay(-1);
    tomcat.start();
    try {
      ReferenceQueue<ClassLoader> collected = new ReferenceQueue<>();
      Set<Reference<ClassLoader>> loaders = new HashSet<>();
      for (int i = 0; i < deployments; i++) {
        loaders.add(new PhantomReference<>(deployAndUndeploy(tomcat, war), collected));
      }
      for (int i = 0; i < MAX_COLLECTIONS && !loaders.isEmpty(); i++) {
        System.gc();
        loaders.remove(collected.remove(1_000));
      }
      System.out.println("leaked class loaders: " + loaders.size());
    } finally {
      tomcat.stop();
      tomcat.destroy();
    }
  }

  private static ClassLoader deployAndUndeploy(Tomcat tomcat, String war) {
    Context context = tomcat.addWebapp("/app", war);
    if (!context.getState().isAvailable()) {
      throw new IllegalStateException("the web application failed to start");
    }
    ClassLoader loader = context.getLoader().getClassLoader();
    tomcat.getHost().removeChild(context);
    return loader;
  }
}
