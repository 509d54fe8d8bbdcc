import java.util.*;
import org.springframework.messaging.simp.SimpMessagingTemplate;
import org.springframework.messaging.simp.stomp.StompBrokerRelayMessageHandler;
import org.springframework.messaging.support.ExecutorSubscribableChannel;

/** The system session of Spring's broker relay. README.md describes what each client does. */
public class Stomp {
  public static void main(String[] names) throws Exception {
    for (String name : names) {
      Sender sender = start(name);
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

  static Sender start(String name) {
    var fromApplication = new ExecutorSubscribableChannel();
    var relay = new StompBrokerRelayMessageHandler(
        new ExecutorSubscribableChannel(), new ExecutorSubscribableChannel(), fromApplication, List.of("/topic"));
    relay.setRelayHost("127.0.0.1");
    relay.setRelayPort(Integer.parseInt(System.getenv("PORT_stomp")));
    relay.setSystemLogin("app");
    relay.setSystemPasscode(secretOf(name));
    relay.setSystemSubscriptions(Map.of("/topic/" + name, message -> received(name, new String((byte[]) message.getPayload()))));
    relay.start();
    var template = new SimpMessagingTemplate(fromApplication);
    return body -> template.convertAndSend("/topic/" + name, body.getBytes());
  }
}
