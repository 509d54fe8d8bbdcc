import polymq.testing.TestBroker;

public class Killed {
  public static void main(String[] arguments) {
    TestBroker.builder().configFile(System.getenv("KILLED_CONFIG")).start();
    System.out.println("The broker is running");
    Runtime.getRuntime().halt(1);
  }
}
