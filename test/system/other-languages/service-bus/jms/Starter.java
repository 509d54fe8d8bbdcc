import com.azure.servicebus.jms.ServiceBusJmsConnectionFactory;
import com.azure.spring.cloud.autoconfigure.jms.AzureServiceBusJmsConnectionFactoryCustomizer;
import jakarta.jms.ConnectionFactory;
import jakarta.jms.JMSException;
import jakarta.jms.Session;
import jakarta.jms.TextMessage;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import org.apache.qpid.jms.JmsConnectionFactory;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.jms.annotation.JmsListener;
import org.springframework.jms.core.JmsTemplate;

/** A Spring Boot application with Spring Cloud Azure's JMS starter. It prints one line for each step: its name and what it saw. */
@Configuration(proxyBeanMethods = false)
@EnableAutoConfiguration
public class Starter {
  static final long WAIT_MS = 30_000;
  static final BlockingQueue<String> seen = new LinkedBlockingQueue<>();

  /** The library always connects to port 5671, and the test's broker has a port from the operating system. */
  @Bean
  static AzureServiceBusJmsConnectionFactoryCustomizer brokerPort() {
    return factory -> {
      try {
        var field = ServiceBusJmsConnectionFactory.class.getDeclaredField("factory");
        field.setAccessible(true);
        var inner = (JmsConnectionFactory) field.get(factory);
        inner.setRemoteURI(inner.getRemoteURI().replace("//localhost", "//localhost:" + System.getenv("AMQP_TLS_PORT")));
      } catch (ReflectiveOperationException e) {
        throw new IllegalStateException(e);
      }
    };
  }

  @JmsListener(destination = "orders", containerFactory = "jmsListenerContainerFactory")
  void onOrder(String text) {
    seen.add(text);
  }

  @JmsListener(destination = "events", subscription = "audit", containerFactory = "topicJmsListenerContainerFactory")
  void onEvent(String text) {
    seen.add(text);
  }

  /** Sends in the listener's transaction, and fails at the first delivery. */
  @JmsListener(destination = "payments", containerFactory = "jmsListenerContainerFactory")
  void onPayment(TextMessage message, Session session) throws JMSException {
    int count = message.getIntProperty("JMSXDeliveryCount");
    session.createProducer(session.createQueue("receipts")).send(session.createTextMessage("attempt " + count));
    if (count == 1) throw new IllegalStateException("The first attempt fails.");
  }

  static String next() throws InterruptedException {
    return seen.poll(WAIT_MS, TimeUnit.MILLISECONDS);
  }

  static String readText(jakarta.jms.Message message) throws JMSException {
    return message == null ? "none" : message.getBody(String.class);
  }

  static String transactions(ConnectionFactory factory) throws JMSException {
    try (var connection = factory.createConnection()) {
      connection.start();
      var session = connection.createSession(true, Session.SESSION_TRANSACTED);
      var queue = session.createQueue("ledger");
      var consumer = session.createConsumer(queue);
      var producer = session.createProducer(null);
      List<String> texts = new ArrayList<>();
      producer.send(queue, session.createTextMessage("undone"));
      session.rollback();
      producer.send(queue, session.createTextMessage("kept"));
      session.commit();
      texts.add(readText(consumer.receive(WAIT_MS)));
      session.rollback();
      var again = consumer.receive(WAIT_MS);
      texts.add(readText(again) + " " + again.getJMSRedelivered());
      session.commit();
      texts.add(readText(consumer.receiveNoWait()));
      return String.join(", ", texts);
    }
  }

  static String shared(ConnectionFactory factory) throws JMSException {
    try (var connection = factory.createConnection()) {
      connection.start();
      var session = connection.createSession(false, Session.AUTO_ACKNOWLEDGE);
      var topic = session.createTopic("events");
      var first = session.createSharedDurableConsumer(topic, "archive");
      var second = session.createSharedDurableConsumer(topic, "archive");
      return readText(second.receive(WAIT_MS)) + ", " + readText(first.receiveNoWait());
    }
  }

  static String delayed(ConnectionFactory factory) throws JMSException {
    try (var connection = factory.createConnection()) {
      connection.start();
      var session = connection.createSession(false, Session.AUTO_ACKNOWLEDGE);
      var queue = session.createQueue("reminders");
      var producer = session.createProducer(null);
      producer.setDeliveryDelay(3_600_000);
      producer.send(queue, session.createTextMessage("later"));
      producer.setDeliveryDelay(0);
      producer.send(queue, session.createTextMessage("now"));
      var consumer = session.createConsumer(queue);
      return readText(consumer.receive(WAIT_MS)) + ", " + readText(consumer.receiveNoWait());
    }
  }

  public static void main(String[] args) throws Exception {
    try (var context = SpringApplication.run(Starter.class, args)) {
      var template = context.getBean(JmsTemplate.class);
      var factory = context.getBean(ConnectionFactory.class);
      template.setReceiveTimeout(WAIT_MS);
      template.convertAndSend("orders", "order");
      System.out.println("queue: " + next());
      template.convertAndSend("events", "event");
      System.out.println("topic: " + next());
      template.convertAndSend("payments", "payment");
      System.out.println("listenerTransaction: " + template.receiveAndConvert("receipts"));
      System.out.println("transactions: " + transactions(factory));
      System.out.println("shared: " + shared(factory));
      System.out.println("delayed: " + delayed(factory));
      try {
        template.convertAndSend("missing", "lost");
        System.out.println("missing: sent");
      } catch (RuntimeException e) {
        System.out.println("missing: " + e.getClass().getSimpleName());
      }
    }
    System.exit(0);
  }
}
