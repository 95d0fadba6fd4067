import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.Callable;
import org.apache.kafka.common.security.kerberos.KerberosName;
import org.apache.kafka.common.security.kerberos.KerberosShortNamer;
import org.apache.kafka.common.security.ssl.SslPrincipalMapper;

/** Prints a table of rules and principals again, with what Kafka's classes make of each row in its last column. */
public class PrincipalRules {
    public static void main(String[] arguments) throws Exception {
        PrintStream out = new PrintStream(System.out, true, StandardCharsets.UTF_8);
        for (String line : Files.readAllLines(Path.of(arguments[0]))) {
            String[] row = line.split("\t", -1);
            out.println(line.startsWith("#") ? line : String.join("\t", row[0], row[1], row[2], outcome(row)));
        }
    }

    static String outcome(String[] row) {
        String input = row[2].replace('\u240a', '\n').replace('\u240d', '\r');
        Callable<String> name;
        try {
            if (row[0].equals("ssl")) {
                SslPrincipalMapper mapper = SslPrincipalMapper.fromRules(row[1]);
                name = () -> mapper.getName(input);
            } else {
                KerberosShortNamer namer = KerberosShortNamer.fromUnparsedRules("EXAMPLE.COM", List.of(row[1].split(",")));
                name = () -> namer.shortName(KerberosName.parse(input));
            }
        } catch (IllegalArgumentException failure) {
            return "invalid";
        }
        try {
            return "=" + name.call().replace('\n', '\u240a').replace('\r', '\u240d');
        } catch (Exception failure) {
            return "rejected";
        }
    }
}
