package javax.xml.bind;

import java.util.Base64;

/** What clients before Kafka 1.0 use of a package that Java has no longer contained since version 11. */
public class DatatypeConverter {
  public static String printBase64Binary(byte[] bytes) { return Base64.getEncoder().encodeToString(bytes); }

  public static byte[] parseBase64Binary(String text) { return Base64.getDecoder().decode(text); }
}
