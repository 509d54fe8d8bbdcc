import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.springframework.messaging.Message;
import org.springframework.messaging.simp.SimpMessagingTemplate;
import org.springframework.messaging.simp.broker.BrokerAvailabilityEvent;
import org.springframework.messaging.simp.stomp.StompBrokerRelayMessageHandler;
import org.springframework.messaging.simp.stomp.StompCommand;
import org.springframework.messaging.simp.stomp.StompHeaderAccessor;
import org.springframework.messaging.support.ExecutorSubscribableChannel;
import org.springframework.messaging.support.MessageBuilder;

/** Runs Spring's broker relay with one browser session, and prints what that session gets. The argument is the port. */
public class Relay {
  static final ExecutorSubscribableChannel fromBrowser = new ExecutorSubscribableChannel();
  static final BlockingQueue<Message<?>> received = new LinkedBlockingQueue<>();

  public static void main(String[] args) throws Exception {
    var toBrowser = new ExecutorSubscribableChannel();
    var fromApplication = new ExecutorSubscribableChannel();
    toBrowser.subscribe(message -> {
      if (!StompHeaderAccessor.wrap(message).isHeartbeat()) received.add(message);
    });
    var relay = new StompBrokerRelayMessageHandler(fromBrowser, toBrowser, fromApplication, List.of("/topic", "/queue"));
    relay.setRelayHost("127.0.0.1");
    relay.setRelayPort(Integer.parseInt(args[0]));
    var available = new CountDownLatch(1);
    relay.setApplicationEventPublisher(event -> {
      if (event instanceof BrokerAvailabilityEvent broker && broker.isBrokerAvailable()) available.countDown();
    });
    relay.start();
    if (!available.await(60, TimeUnit.SECONDS)) throw new IllegalStateException("The relay did not connect");
    var template = new SimpMessagingTemplate(fromApplication);

    send(StompCommand.CONNECT, headers -> {
      headers.setAcceptVersion("1.1,1.2");
      headers.setHeartbeat(10000, 10000);
    });
    print("version");
    subscribe("prices", "/topic/price.*", "auto");
    template.convertAndSend("/topic/price.gold", "42 €".getBytes(StandardCharsets.UTF_8));
    print("destination");
    // The name that Spring gives to the destination /user/queue/errors of a session.
    subscribe("errors", "/queue/errors-userbrowser", "client");
    template.convertAndSend("/queue/errors-userbrowser", "sold out".getBytes(StandardCharsets.UTF_8));
    String ack = print("subscription").getFirstNativeHeader("ack");
    send(StompCommand.ACK, headers -> headers.setNativeHeader("id", ack));
    send(StompCommand.DISCONNECT, headers -> headers.setReceipt("bye"));
    print("receipt-id");
    System.exit(0);
  }

  static void subscribe(String id, String destination, String mode) throws Exception {
    send(StompCommand.SUBSCRIBE, headers -> {
      headers.setSubscriptionId(id);
      headers.setDestination(destination);
      headers.setAck(mode);
      headers.setReceipt(id);
    });
    print("receipt-id");
  }

  static void send(StompCommand command, Consumer<StompHeaderAccessor> fill) {
    var headers = StompHeaderAccessor.create(command);
    headers.setSessionId("browser");
    fill.accept(headers);
    headers.setLeaveMutable(true);
    fromBrowser.send(MessageBuilder.createMessage(new byte[0], headers.getMessageHeaders()));
  }

  static StompHeaderAccessor print(String header) throws Exception {
    Message<?> message = received.poll(60, TimeUnit.SECONDS);
    var headers = StompHeaderAccessor.wrap(message);
    String body = new String((byte[]) message.getPayload(), StandardCharsets.UTF_8);
    String line = (headers.getCommand() + " " + headers.getFirstNativeHeader(header) + " " + body).trim() + "\n";
    System.out.write(line.getBytes(StandardCharsets.UTF_8));
    System.out.flush();
    return headers;
  }
}
