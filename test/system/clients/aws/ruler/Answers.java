import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Map;
import software.amazon.event.ruler.JsonRuleCompiler;
import software.amazon.event.ruler.Machine;
import software.amazon.event.ruler.Patterns;

/** Reads lines with a pattern, a tab and an event, and prints true, false or invalid for each. */
public class Answers {
  public static void main(String[] arguments) throws Exception {
    var input = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
    var output = new StringBuilder();
    for (String line; (line = input.readLine()) != null; ) {
      String[] parts = line.split("\t");
      output.append(answer(parts[0], parts[1])).append('\n');
    }
    System.out.print(output);
  }

  static String answer(String pattern, String event) throws Exception {
    if (JsonRuleCompiler.check(pattern) != null) return "invalid";
    // Each combination of $or gets its own machine. In a shared one, Ruler misses some matches of alternatives that share a value.
    for (Map<String, List<Patterns>> combination : JsonRuleCompiler.compile(pattern)) {
      Machine machine = Machine.builder().build();
      machine.addPatternRule("rule", combination);
      if (!machine.rulesForJSONEvent(event).isEmpty()) return "true";
    }
    return "false";
  }
}
