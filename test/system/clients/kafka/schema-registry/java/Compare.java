import java.io.BufferedReader;
import java.io.InputStreamReader;
import org.apache.avro.Schema;
import org.apache.avro.SchemaCompatibility;

/** Reads lines with a reader's and a writer's schema, separated by a tab, and prints the verdict of Avro's library on each. */
public class Compare {
  public static void main(String[] args) {
    new BufferedReader(new InputStreamReader(System.in)).lines().map(Compare::verdict).forEach(System.out::println);
  }

  static String verdict(String line) {
    String[] texts = line.split("\t");
    Schema reader;
    Schema writer;
    try {
      reader = new Schema.Parser().setValidateDefaults(false).parse(texts[0]);
      writer = new Schema.Parser().setValidateDefaults(false).parse(texts[1]);
    } catch (RuntimeException invalid) {
      return "INVALID";
    }
    try {
      return SchemaCompatibility.checkReaderWriterCompatibility(reader, writer).getType().name();
    } catch (RuntimeException ambiguousAlias) {
      // It throws if aliases match several fields, even in a branch of a union whose name does not match.
      return "UNDECIDED";
    }
  }
}
