package shipping;

import static polymq.testing.Query.channel;

import java.time.Duration;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.context.SpringBootTest;
import org.springframework.kafka.core.KafkaTemplate;
import polymq.testing.Fault;
import polymq.testing.PolymqTest;
import polymq.testing.TestBroker;

@SpringBootTest
@PolymqTest
class ShippingTest {
  /** A wait returns as soon as it is met, so a long limit costs nothing. */
  static final Duration TIMEOUT = Duration.ofSeconds(30);

  @Autowired TestBroker mq;
  @Autowired Shipping shipping;
  @Autowired KafkaTemplate<String, String> kafka;

  @BeforeEach
  void waitForTheListener() {
    // A new group starts at the end of the topic, so it would miss an earlier record.
    mq.waitForConsumer(channel("kafka.orders").group("shipping"));
    shipping.shipped.clear();
  }

  @Test
  void shipsAnOrder() {
    process("A-1", "1 Mill Lane");

    mq.waitForMessage(channel("kafka.shipments").text("1 Mill Lane"));
    mq.expectNoMessage(channel("kafka.orders-dlt"));
  }

  @Test
  void shipsADuplicateOnce() {
    mq.addFault(Fault.of("kafka.orders", "duplicate").count(1));
    process("A-2", "2 Mill Lane");

    mq.waitForMessage(channel("kafka.orders").event("acked").count(2));
    mq.waitForMessage(channel("kafka.shipments").text("2 Mill Lane"));
    mq.expectNoMessage(channel("kafka.shipments").count(2));
  }

  @Test
  void setsAnOrderWithoutAnAddressAside() {
    process("A-3", " ");

    mq.waitForMessage(channel("kafka.orders-dlt"));
    mq.expectNoMessage(channel("kafka.shipments"));
  }

  @Test
  void retriesARefusedShipment() {
    mq.addFault(Fault.of("kafka.shipments", "error").error("TOPIC_AUTHORIZATION_FAILED").count(1));
    process("A-4", "4 Mill Lane");

    mq.waitForMessage(channel("kafka.shipments").text("4 Mill Lane"));
  }

  /** Spring commits after the listener has returned, so an idle topic means that the work is done. */
  void process(String id, String address) {
    kafka.send("orders", id, address).join();
    mq.waitUntilIdle(channel("kafka.orders").timeout(TIMEOUT));
  }
}
