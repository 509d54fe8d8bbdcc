import com.google.protobuf.*;
import com.google.protobuf.Descriptors.FileDescriptor;
import com.squareup.wire.schema.Location;
import com.squareup.wire.schema.internal.parser.MessageElement;
import com.squareup.wire.schema.internal.parser.ProtoParser;
import java.nio.charset.StandardCharsets;
import java.util.*;
import org.apache.avro.NameValidator;
import org.apache.avro.Schema;
import org.apache.avro.SchemaCompatibility;
import org.everit.json.schema.loader.SchemaLoader;
import org.json.JSONObject;

/** Answers the question in its argument for each line of its input, whose parts are separated by tabs. */
public class Compare {
  public static void main(String[] args) throws Exception {
    for (String line : new String(System.in.readAllBytes(), StandardCharsets.UTF_8).split("\n")) {
      String[] texts = line.split("\t");
      try {
        System.out.println(switch (args[0]) {
          case "avro-pair" -> avroVerdict(avro(texts[0], false), avro(texts[1], false));
          case "avro" -> avroValidity(texts[0]);
          case "protobuf" -> protobufValidity(texts);
          default -> jsonValidity(texts[0]);
        });
      } catch (RuntimeException invalid) {
        System.out.println("INVALID\t" + invalid.toString().replace('\n', ' '));
      }
    }
  }

  static Schema avro(String text, boolean isNew) {
    var names = isNew ? NameValidator.STRICT_VALIDATOR : NameValidator.NO_VALIDATION;
    return new Schema.Parser(names).setValidateDefaults(isNew).parse(text);
  }

  static String avroValidity(String text) {
    avro(text, false);
    try {
      avro(text, true);
      return "VALID";
    } catch (RuntimeException refused) {
      return "IMPORTABLE";
    }
  }

  static String avroVerdict(Schema reader, Schema writer) {
    try {
      return SchemaCompatibility.checkReaderWriterCompatibility(reader, writer).getType().name();
    } catch (RuntimeException ambiguousAlias) {
      // It throws if aliases match several fields, even in a branch of a union whose name does not match.
      return "UNDECIDED";
    }
  }

  static String jsonValidity(String text) {
    SchemaLoader.builder().draftV7Support().schemaJson(new JSONObject(text)).build().load().build();
    return "VALID";
  }

  /** The parts are a file, and Polymq's normalized text and descriptor of it. All three must have the same fields. */
  static String protobufValidity(String[] texts) throws Exception {
    FileDescriptor[] imports = {
      DescriptorProtos.getDescriptor(), FieldMaskProto.getDescriptor(), AnyProto.getDescriptor(),
      StructProto.getDescriptor(), TimestampProto.getDescriptor()
    };
    var proto = DescriptorProtos.FileDescriptorProto.parseFrom(Base64.getDecoder().decode(texts[2]));
    Set<String> described = new HashSet<>();
    for (var message : FileDescriptor.buildFrom(proto, imports).getMessageTypes()) {
      for (var field : message.getFields()) {
        String oneof = field.getContainingOneof() == null ? "" : field.getContainingOneof().getName();
        described.add(message.getName() + oneof + field.getName() + field.getNumber());
      }
    }
    Set<String> written;
    try {
      written = fields(texts[0]);
    } catch (IllegalStateException syntaxError) {
      // Wire lacks some forms of the Protobuf language, such as angle brackets.
      return "BEYOND_WIRE";
    }
    return written.equals(described) && written.equals(fields(texts[1])) ? "VALID" : "DIFFERENT";
  }

  static Set<String> fields(String text) {
    Set<String> fields = new HashSet<>();
    for (var type : ProtoParser.Companion.parse(Location.get(""), text).getTypes()) {
      if (!(type instanceof MessageElement message)) continue;
      for (var field : message.getFields()) fields.add(message.getName() + field.getName() + field.getTag());
      for (var oneof : message.getOneOfs()) {
        for (var field : oneof.getFields()) fields.add(message.getName() + oneof.getName() + field.getName() + field.getTag());
      }
    }
    return fields;
  }
}
