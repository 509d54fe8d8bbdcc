import com.rabbitmq.client.amqp.impl.AmqpEnvironmentBuilder;
import jakarta.jms.*;
import org.apache.qpid.jms.JmsConnectionFactory;

/** RabbitMQ's AMQP 1.0 client, and Qpid JMS. README.md describes what each client does. */
public class Amqp10 {
  public static void main(String[] names) throws Exception {
    for (String name : names) {
      Sender sender = name.startsWith("qpid") ? qpid(name) : rabbit(name);
      new Thread(() -> {
        while (true) {
          try {
            Thread.sleep(1000);
            sender.send(String.valueOf(System.currentTimeMillis()));
          } catch (Exception error) {
            System.out.println(name + ": " + error);
          }
        }
      }).start();
    }
  }

  interface Sender {
    void send(String body) throws Exception;
  }

  static String secretOf(String name) {
    return System.getenv("SECRET_" + name.split("-")[1]);
  }

  static void received(String name, String body) {
    System.out.println("received " + name + " " + body);
  }

  static Sender rabbit(String name) {
    var connection = new AmqpEnvironmentBuilder().build().connectionBuilder()
        .host("127.0.0.1").port(Integer.parseInt(System.getenv("PORT_amqp"))).username("app").password(secretOf(name)).build();
    var management = connection.management();
    management.queue(name).exclusive(true).declare();
    management.binding().sourceExchange("amq.direct").destinationQueue(name).key(name).bind();
    connection.consumerBuilder().queue(name).messageHandler((context, message) -> {
      context.accept();
      received(name, new String(message.body()));
    }).build();
    var publisher = connection.publisherBuilder().exchange("amq.direct").key(name).build();
    return body -> publisher.publish(publisher.message(body.getBytes()), context -> {});
  }

  static Sender qpid(String name) throws JMSException {
    var factory = new JmsConnectionFactory("failover:(amqp://127.0.0.1:" + System.getenv("PORT_amqp") + ")");
    Connection connection = factory.createConnection("app", secretOf(name));
    Session receiving = connection.createSession();
    Queue queue = receiving.createQueue(name);
    receiving.createConsumer(queue).setMessageListener(message -> {
      try {
        received(name, message.getBody(String.class));
      } catch (JMSException error) {
        throw new RuntimeException(error);
      }
    });
    connection.start();
    Session sending = connection.createSession();
    MessageProducer producer = sending.createProducer(queue);
    return body -> producer.send(sending.createTextMessage(body));
  }
}
