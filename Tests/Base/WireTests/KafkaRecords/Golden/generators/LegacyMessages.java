import java.lang.reflect.Method;
import java.nio.ByteBuffer;
import java.nio.file.*;
import org.apache.kafka.common.record.*;

/** Writes forty messages with each codec as the client on the class path builds them: 0.9 in format 0, 0.10 in format 1. */
public class LegacyMessages {
  static byte[] key(int i) { return i % 4 == 0 ? null : ("key-" + i).getBytes(); }
  static byte[] value(int i) { return i % 7 == 6 && i % 4 != 0 ? null : ("value-" + i + "-").repeat(1 + i % 5).getBytes(); }
  static long time(int i) { return 1700000000000L + i * 10 - (i % 2) * 5; }

  public static void main(String[] arguments) throws Exception {
    for (CompressionType codec : CompressionType.values()) {
      ByteBuffer buffer = ByteBuffer.allocate(100_000);
      ByteBuffer bytes;
      if (arguments[0].equals("0.9")) {
        Object records = MemoryRecords.class.getMethod("emptyRecords", ByteBuffer.class, CompressionType.class)
            .invoke(null, buffer, codec);
        Method append = MemoryRecords.class.getMethod("append", long.class, byte[].class, byte[].class);
        for (int i = 0; i < 40; i++) append.invoke(records, (long) i, key(i), value(i));
        MemoryRecords.class.getMethod("close").invoke(records);
        bytes = (ByteBuffer) MemoryRecords.class.getMethod("buffer").invoke(records);
      } else {
        Class<?> times = Class.forName("org.apache.kafka.common.record.TimestampType");
        Object builder = MemoryRecords.class.getMethod("builder", ByteBuffer.class, CompressionType.class, times)
            .invoke(null, buffer, codec, times.getField("CREATE_TIME").get(null));
        Method append = builder.getClass().getMethod("append", long.class, byte[].class, byte[].class);
        for (int i = 0; i < 40; i++) append.invoke(builder, time(i), key(i), value(i));
        Object records = builder.getClass().getMethod("build").invoke(builder);
        bytes = (ByteBuffer) MemoryRecords.class.getMethod("buffer").invoke(records);
      }
      byte[] copy = new byte[bytes.remaining()];
      bytes.duplicate().get(copy);
      Files.write(Path.of("java-" + arguments[0] + "-" + codec.name + ".log"), copy);
    }
  }
}
