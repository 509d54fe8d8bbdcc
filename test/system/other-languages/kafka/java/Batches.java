import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.ByteArrayOutputStream;
import java.io.OutputStream;
import java.util.Arrays;
import java.util.LinkedHashMap;
import net.jpountz.lz4.LZ4FrameOutputStream;
import net.jpountz.lz4.LZ4FrameOutputStream.FLG.Bits;
import org.apache.kafka.common.compress.Compression;
import org.apache.kafka.common.header.Header;
import org.apache.kafka.common.header.internals.RecordHeader;
import org.apache.kafka.common.record.internal.*;
import org.apache.kafka.common.utils.Utils;

/** Prints test/support/kafka/java-batches.golden.json. `sampleRecords` in batches.ts beside it makes the same records. */
public class Batches {
  static final long TIME = 1_700_000_000_000L;

  static SimpleRecord[] records(int count) {
    var records = new SimpleRecord[count];
    for (int i = 0; i < count; i++) {
      var value = new StringBuilder();
      for (int n = 0; n < i; n++) value.append(n * n % 97);
      value.append(("value " + i).repeat(i * i / 2));
      Header[] headers = {
        new RecordHeader("h", new byte[] {0, -1}), new RecordHeader("h", null), new RecordHeader("\u00e9", new byte[0])
      };
      records[i] = new SimpleRecord(
        TIME + (i * 7 % 11 - 3) * 10_000_000_000L,
        i % 3 == 1 ? null : ("key " + i).getBytes(),
        i % 5 == 2 ? null : value.toString().getBytes(),
        i % 4 == 0 ? headers : new Header[0]);
    }
    return records;
  }

  static byte[] batch(Compression compression, int count) {
    return Utils.toArray(MemoryRecords.withTransactionalRecords(compression, 1L << 40, (short) 3, 17, records(count)).buffer());
  }

  public static void main(String[] args) throws Exception {
    var out = new LinkedHashMap<String, byte[]>();
    out.put("none", batch(Compression.NONE, 8));
    for (var name : new String[] {"gzip", "snappy", "lz4", "zstd"}) out.put(name, batch(Compression.of(name).build(), 44));
    for (var type : new ControlRecordType[] {ControlRecordType.COMMIT, ControlRecordType.ABORT}) {
      var marker = MemoryRecords.withEndTransactionMarker(9, TIME, 2, 1L << 40, (short) 3, new EndTransactionMarker(type, 5));
      out.put(type.name().toLowerCase(), Utils.toArray(marker.buffer()));
    }
    // The records of "none", compressed as other clients do it.
    var payload = Arrays.copyOfRange(out.get("none"), 61, out.get("none").length);
    out.put("bareSnappy", org.xerial.snappy.Snappy.compress(payload));
    out.put("sizedZstd", com.github.luben.zstd.Zstd.compress(payload));
    var frame = new ByteArrayOutputStream();
    try (OutputStream lz4 = new LZ4FrameOutputStream(frame, LZ4FrameOutputStream.BLOCKSIZE.SIZE_4MB, payload.length,
        Bits.BLOCK_INDEPENDENCE, Bits.BLOCK_CHECKSUM, Bits.CONTENT_CHECKSUM, Bits.CONTENT_SIZE)) {
      lz4.write(payload);
    }
    out.put("checkedLz4", frame.toByteArray());
    System.out.println(new ObjectMapper().writerWithDefaultPrettyPrinter().writeValueAsString(out));
  }
}
