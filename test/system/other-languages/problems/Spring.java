import org.springframework.amqp.rabbit.connection.CachingConnectionFactory;
import org.springframework.amqp.rabbit.listener.SimpleMessageListenerContainer;

/** Arguments: the port and the queue. A listener's exception requeues its message. */
public class Spring {
  public static void main(String[] args) {
    ((ch.qos.logback.classic.Logger) org.slf4j.LoggerFactory.getLogger("ROOT")).setLevel(ch.qos.logback.classic.Level.OFF);
    var container = new SimpleMessageListenerContainer(new CachingConnectionFactory("127.0.0.1", Integer.parseInt(args[0])));
    container.setQueueNames(args[1]);
    container.setMessageListener(message -> {
      if (new String(message.getBody()).equals("fail")) throw new IllegalStateException("The listener has failed");
    });
    container.start();
  }
}
