import com.rabbitmq.client.amqp.*;
import com.rabbitmq.client.amqp.impl.AmqpEnvironmentBuilder;
import java.util.concurrent.*;

/** The steps of clients.test.ts with RabbitMQ's client. */
public class Life {
  static <T> T next(BlockingQueue<T> queue) throws Exception {
    T found = queue.poll(60, TimeUnit.SECONDS);
    if (found == null) throw new TimeoutException();
    return found;
  }

  static String send(Publisher publisher, Message message) throws Exception {
    BlockingQueue<String> status = new LinkedBlockingQueue<>();
    publisher.publish(message, context -> status.add(context.status().name().toLowerCase()));
    return next(status);
  }

  public static void main(String[] args) throws Exception {
    try (Environment environment = new AmqpEnvironmentBuilder().build();
        Connection connection = environment.connectionBuilder().uri(args[0]).build()) {
      Management management = connection.management();
      management.exchange("java").type(Management.ExchangeType.TOPIC).declare();
      management.queue("java").type(Management.QueueType.QUORUM).declare();
      management.queue("java-stream").type(Management.QueueType.STREAM).declare();
      for (String queue : new String[] {"java", "java-stream"})
        management.binding().sourceExchange("java").destinationQueue(queue).key("order.*").bind();

      Publisher publisher = connection.publisherBuilder().exchange("java").key("order.new").build();
      for (String body : new String[] {"one", "two"})
        System.out.println("sent " + send(publisher, publisher.message(body.getBytes()).property("colour", "red")));
      Publisher unbound = connection.publisherBuilder().exchange("java").key("other").build();
      System.out.println("unroutable " + send(unbound, unbound.message("lost".getBytes())));

      BlockingQueue<String> lines = new LinkedBlockingQueue<>();
      Consumer consumer = connection.consumerBuilder().queue("java").messageHandler((context, message) -> {
        context.accept();
        lines.add("received " + new String(message.body()) + " " + message.property("colour"));
      }).build();
      System.out.println(next(lines) + "\n" + next(lines));
      consumer.close();

      connection.consumerBuilder().queue("java-stream").stream().offset(1).builder().messageHandler((context, message) -> {
        context.accept();
        lines.add("stream " + new String(message.body()) + " " + message.annotation("x-stream-offset"));
      }).build();
      System.out.println(next(lines));
      System.out.println("left " + management.queueInfo("java").messageCount());

      management.queue("java-requests").exclusive(true).declare();
      connection.responderBuilder().requestQueue("java-requests")
          .handler((context, request) -> context.message("pong".getBytes())).build();
      Requester requester = connection.requesterBuilder().requestAddress().queue("java-requests").requester().build();
      Message reply = requester.publish(requester.message("ping".getBytes())).get(60, TimeUnit.SECONDS);
      System.out.println("reply " + new String(reply.body()));
    }
  }
}
