import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.ByteBuffer;
import java.util.HexFormat;
import org.apache.kafka.common.message.ApiMessageType;
import org.apache.kafka.common.protocol.*;
import org.apache.kafka.common.requests.RequestHeader;
import org.apache.kafka.common.requests.ResponseHeader;
import org.apache.kafka.common.utils.Utils;

/** Reads lines of "request|response key version hex" with Kafka's codec and prints what it writes back, or "removed". */
public class Rewrite {
  static String hex(Message message, short version) {
    return HexFormat.of().formatHex(Utils.toArray(MessageUtil.toByteBufferAccessor(message, version).buffer()));
  }

  static String rewrite(String[] words) {
    var type = ApiMessageType.fromApiKey(Short.parseShort(words[1]));
    var version = Short.parseShort(words[2]);
    if (version < type.lowestSupportedVersion()) return "removed";
    var bytes = ByteBuffer.wrap(HexFormat.of().parseHex(words[3]));
    var isRequest = words[0].equals("request");
    var headerVersion = isRequest ? type.requestHeaderVersion(version) : type.responseHeaderVersion(version);
    Message header = isRequest ? RequestHeader.parse(bytes).data() : ResponseHeader.parse(bytes, headerVersion).data();
    var body = isRequest ? type.newRequest() : type.newResponse();
    body.read(new ByteBufferAccessor(bytes), version);
    return hex(header, headerVersion) + hex(body, version);
  }

  public static void main(String[] args) {
    new BufferedReader(new InputStreamReader(System.in)).lines().forEach(line -> System.out.println(rewrite(line.split(" "))));
  }
}
