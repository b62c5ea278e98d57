package io.kaiku.embedding;

import io.kaiku.streams.bus.EventBus;
import jakarta.servlet.ServletContextEvent;
import jakarta.servlet.ServletContextListener;
import jakarta.servlet.annotation.WebListener;

/** Runs a bus for as long as the web application is deployed. */
@WebListener
public final class BusListener implements ServletContextListener {
  private static final String BUS = EventBus.class.getName();

  @Override
  public void contextInitialized(ServletContextEvent event) {
    EventBus bus = EventBus.builder().listen(Exchange.QUIC).startBlocking();
    event.getServletContext().setAttribute(BUS, bus);
    Exchange.with(bus);
    try (EventBus tcp = EventBus.builder().listen(Exchange.TCP).startBlocking()) {
      Exchange.with(tcp, "kaiku.netty.security = [noise]");
      Exchange.with(tcp, "kaiku.netty.security = [tls]");
    }
  }

  @Override
  public void contextDestroyed(ServletContextEvent event) {
    if (event.getServletContext().getAttribute(BUS) instanceof EventBus bus) {
      bus.close();
    }
  }
}
