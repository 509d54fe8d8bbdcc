import com.azure.messaging.servicebus.*;

/** Microsoft's SDK for Service Bus. README.md describes what each client does. */
public class ServiceBus {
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
    var builder = new ServiceBusClientBuilder().connectionString("Endpoint=sb://127.0.0.1:" + System.getenv("PORT_service_bus")
        + ";SharedAccessKeyName=app;SharedAccessKey=" + secretOf(name) + ";UseDevelopmentEmulator=true");
    builder.processor().queueName(name)
        .processMessage(context -> received(name, context.getMessage().getBody().toString()))
        .processError(context -> System.out.println(name + ": " + context.getException()))
        .buildProcessorClient().start();
    var sender = builder.sender().queueName(name).buildClient();
    return body -> sender.sendMessage(new ServiceBusMessage(body));
  }
}
