package io.kaiku.spring;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.support.DefaultListableBeanFactory;

class LateHandlersTest {
  static class Billing {
    @KaikuListener(topic = "orders")
    void bill(String order) {}
  }

  @Test
  void aClassWithHandlersIsReportedOnce() {
    List<String> errors = new ArrayList<>();
    var beans = new DefaultListableBeanFactory();
    beans.addBeanPostProcessor(new LateHandlers(errors::add));

    List.of(Object.class, Billing.class, Billing.class).forEach(beans::createBean);

    assertThat(errors).singleElement().asString().contains("do not run", Billing.class.getName());
  }
}
