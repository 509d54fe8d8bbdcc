import com.rabbitmq.client.Channel;
import com.rabbitmq.client.ConnectionFactory;
import org.springframework.amqp.core.*;
import org.springframework.amqp.rabbit.connection.CachingConnectionFactory;
import org.springframework.amqp.rabbit.core.*;
import org.springframework.amqp.rabbit.listener.SimpleMessageListenerContainer;
import org.springframework.context.support.GenericApplicationContext;

/** Spring AMQP, and RabbitMQ's client by itself. README.md describes what each client does. */
public class Amqp {
  public static void main(String[] names) throws Exception {
    for (String name : names) {
      Sender sender = name.startsWith("spring") ? spring(name) : plain(name);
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

  static Sender plain(String name) throws Exception {
    var factory = new ConnectionFactory();
    factory.setUri(urlOf(name));
    Channel channel = factory.newConnection().createChannel();
    String queue = channel.queueDeclare().getQueue();
    channel.queueBind(queue, "amq.direct", name);
    channel.basicConsume(queue, true, (tag, delivery) -> received(name, new String(delivery.getBody())), tag -> {});
    return body -> channel.basicPublish("amq.direct", name, null, body.getBytes());
  }

  static Sender spring(String name) throws Exception {
    ((ch.qos.logback.classic.Logger) org.slf4j.LoggerFactory.getLogger("ROOT")).setLevel(ch.qos.logback.classic.Level.WARN);
    var factory = new CachingConnectionFactory(new java.net.URI(urlOf(name)));
    var queue = new AnonymousQueue();
    var container = new SimpleMessageListenerContainer(factory);
    container.setQueues(queue);
    container.setMessageListener(message -> received(name, new String(message.getBody())));
    var context = new GenericApplicationContext();
    context.registerBean(RabbitAdmin.class, () -> new RabbitAdmin(factory));
    context.registerBean(Queue.class, () -> queue);
    context.registerBean(Binding.class, () -> BindingBuilder.bind(queue).to(new DirectExchange("amq.direct")).with(name));
    context.registerBean(SimpleMessageListenerContainer.class, () -> container);
    context.refresh();
    var template = new RabbitTemplate(factory);
    return body -> template.convertAndSend("amq.direct", name, body);
  }

  static String urlOf(String name) {
    return "amqp://app:" + secretOf(name) + "@127.0.0.1:" + System.getenv("PORT_amqp");
  }
}
