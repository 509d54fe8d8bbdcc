import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.lang.reflect.Proxy;
import java.util.Arrays;

/** Runs a main class for each line of its input, so that a tool stays compiled from one turn to the next. */
public class ToolRunner {
  public static void main(String[] unused) throws Exception {
    BufferedReader input = new BufferedReader(new InputStreamReader(System.in));
    try {
      for (String line; (line = input.readLine()) != null; ) {
        String[] words = line.split("\t");
        run(Class.forName(words[0]), Arrays.copyOfRange(words, 1, words.length));
        System.out.println("\n== done");
      }
    } catch (Exception error) {
      error.printStackTrace();
      System.exit(1);
    }
    System.exit(0);
  }

  private static void run(Class<?> tool, String[] args) throws Exception {
    if (!tool.getSimpleName().equals("PerfTest")) {
      tool.getMethod("main", String[].class).invoke(null, (Object) args);
      return;
    }
    // PerfTest would also end the process after a successful run. It is not on the class path of Kafka's tools.
    Class<?> exiter = Class.forName(tool.getName() + "$SystemExiter");
    Object exitOnFailure = Proxy.newProxyInstance(tool.getClassLoader(), new Class<?>[] {exiter}, (proxy, method, code) -> {
      if ((int) code[0] != 0) System.exit((int) code[0]);
      return null;
    });
    Object options = Class.forName(tool.getName() + "$PerfTestOptions").getConstructor().newInstance();
    options.getClass().getMethod("setSystemExiter", exiter).invoke(options, exitOnFailure);
    tool.getMethod("main", String[].class, options.getClass()).invoke(null, args, options);
  }
}
