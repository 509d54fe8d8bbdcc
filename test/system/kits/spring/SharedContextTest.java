package shop;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.fail;

import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.boot.test.context.SpringBootTest;
import org.springframework.core.env.Environment;
import polymq.testing.PolymqTest;
import polymq.testing.TestBroker;

@PolymqTest(configFile = "polymq.yaml")
@SpringBootTest
class SharedContextTest {
  @Test
  void placeholders(@Autowired TestBroker mq, @Value("${MQTT_URL}") String url, @Autowired Environment properties) {
    assertEquals(mq.env("MQTT_URL"), url);
    assertEquals(mq.ports().get("amqp"), properties.getProperty("spring.amqp.port", Integer.class));
    assertEquals(mq.ports().get("amqp"), properties.getProperty("spring.amqp.rabbitmq.port", Integer.class));
    assertEquals(1, ProcessHandle.current().children().count());
  }

  @Test
  void assertion(@Autowired Shop shop) {
    shop.forward("evidence");
    fail("on purpose");
  }
}
