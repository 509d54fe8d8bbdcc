import jakarta.jms.*;
import org.apache.qpid.jms.JmsConnectionFactory;

/** Qpid JMS with the addresses of RabbitMQ and of KubeMQ on one connection. */
public class Jms {
  static final long WAIT_MS = 60_000;

  public static void main(String[] args) throws Exception {
    try (Connection connection = new JmsConnectionFactory(args[0]).createConnection("guest", "guest")) {
      connection.start();
      Session session = connection.createSession(Session.CLIENT_ACKNOWLEDGE);
      Queue queue = session.createQueue("jms");
      MessageConsumer consumer = session.createConsumer(queue);
      System.out.println("empty " + consumer.receiveNoWait());

      TemporaryQueue replies = session.createTemporaryQueue();
      TextMessage text = session.createTextMessage("ping");
      text.setIntProperty("size", 3);
      text.setJMSReplyTo(replies);
      session.createProducer(queue).send(text);
      TextMessage request = (TextMessage) consumer.receive(WAIT_MS);
      request.acknowledge();
      System.out.println("text " + request.getText() + " " + request.getObjectProperty("size"));

      MapMessage map = session.createMapMessage();
      map.setLong("answer", 42);
      map.setJMSCorrelationID(request.getJMSMessageID());
      session.createProducer(null).send(request.getJMSReplyTo(), map);
      MessageConsumer replyConsumer = session.createConsumer(replies);
      MapMessage reply = (MapMessage) replyConsumer.receive(WAIT_MS);
      reply.acknowledge();
      System.out.println("map " + reply.getLong("answer") + " " + reply.getJMSCorrelationID().equals(text.getJMSMessageID()));
      replyConsumer.close();
      replies.delete();

      Topic topic = session.createTopic("events/jms");
      MessageConsumer subscriber = session.createConsumer(topic, "size > 1");
      MessageProducer producer = session.createProducer(topic);
      for (int size = 1; size <= 2; size++) {
        TextMessage event = session.createTextMessage("size-" + size);
        event.setIntProperty("size", size);
        producer.send(event);
      }
      System.out.println("selected " + subscriber.receive(WAIT_MS).getBody(String.class));
    }
  }
}
