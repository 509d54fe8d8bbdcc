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
    // Each alternative gets its own machine. In a shared one, Ruler misses some matches of `$or` alternatives that share a value, and a
    // negated wildcard can change the answer of another operator on its field.
    for (Map<String, List<Patterns>> combination : JsonRuleCompiler.compile(pattern)) {
      if (combination.size() > 1) {
        if (matches(combination, event)) return "true";
        continue;
      }
      var field = combination.entrySet().iterator().next();
      for (Patterns operator : field.getValue())
        if (matches(Map.of(field.getKey(), List.of(operator)), event)) return "true";
    }
    return "false";
  }

  static boolean matches(Map<String, List<Patterns>> rule, String event) throws Exception {
    Machine machine = Machine.builder().build();
    machine.addPatternRule("rule", rule);
    return !machine.rulesForJSONEvent(event).isEmpty();
  }
}
