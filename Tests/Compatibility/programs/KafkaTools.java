import java.io.*;
import java.lang.reflect.InvocationTargetException;
import java.net.*;
import java.nio.charset.StandardCharsets;
import java.util.*;
import java.util.spi.ToolProvider;
import org.apache.kafka.common.utils.Exit;

/**
 * Runs Kafka's own tools one after the other, and programs with its older clients: to start a JVM for each takes longer than what
 * they do.
 *
 * A line of standard input is a command, its words separated by unit separators: the class path (nothing for this program's own,
 * `javac` for the compiler), the class, and its arguments. The answer is a line with the exit status and the sizes of what was
 * written to the standard output and to the standard error, and then both.
 */
public class KafkaTools {
  static final ByteArrayOutputStream output = new ByteArrayOutputStream(), errors = new ByteArrayOutputStream();

  /** How the tool that runs has ended; null before it has. */
  static volatile End end;

  /** What the tool that runs wants to do when its JVM ends. */
  static final List<Runnable> hooks = Collections.synchronizedList(new ArrayList<>());

  /** Each class path has classes of its own, which are loaded once. */
  static final Map<String, ClassLoader> loaders = new HashMap<>();

  static class End extends Error {
    final int status;
    final byte[] output = KafkaTools.output.toByteArray(), errors = KafkaTools.errors.toByteArray();

    End(int status) {
      super("ended with " + status, null, false, false);
      this.status = status;
    }
  }

  /** A tool may catch what ends it and exit once more; what counts is the first time. */
  static void exit(int status, String message) {
    throw end(status);
  }

  static End end(int status) {
    if (end == null) {
      while (!hooks.isEmpty()) hooks.remove(0).run();
      end = new End(status);
    }
    return end;
  }

  /** Some tools close the streams of their process. */
  static PrintStream stream(OutputStream target) {
    return new PrintStream(target, true) {
      @Override
      public void close() {
        flush();
      }
    };
  }

  public static void main(String[] arguments) throws Exception {
    PrintStream answers = System.out;
    BufferedReader commands = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
    // Set once: libraries keep the streams that they find first.
    System.setIn(InputStream.nullInputStream());
    System.setOut(stream(output));
    System.setErr(stream(errors));
    Exit.setExitProcedure(KafkaTools::exit);
    Exit.setHaltProcedure(KafkaTools::exit);
    Exit.setShutdownHookAdder((name, hook) -> hooks.add(hook));
    for (String line; (line = commands.readLine()) != null;) {
      String[] words = line.split("\u001f", -1);
      output.reset();
      errors.reset();
      hooks.clear();
      end = null;
      End ended = run(words[0], words[1], Arrays.copyOfRange(words, 2, words.length));
      answers.printf("%d %d %d%n", ended.status, ended.output.length, ended.errors.length);
      answers.write(ended.output);
      answers.write(ended.errors);
      answers.flush();
    }
    Runtime.getRuntime().halt(0);
  }

  static ClassLoader loader(String path) {
    if (path.isEmpty()) return KafkaTools.class.getClassLoader();
    return loaders.computeIfAbsent(path, found -> new URLClassLoader(
        Arrays.stream(found.split(":")).map(KafkaTools::url).toArray(URL[]::new), ClassLoader.getPlatformClassLoader()));
  }

  static URL url(String file) {
    try {
      return new File(file).toURI().toURL();
    } catch (MalformedURLException failure) {
      throw new IllegalArgumentException(file, failure);
    }
  }

  static End run(String path, String program, String[] arguments) throws ReflectiveOperationException {
    if (path.equals("javac")) return end(ToolProvider.findFirst(path).get().run(System.out, System.err, arguments));
    ClassLoader loader = loader(path);
    Thread.currentThread().setContextClassLoader(loader);
    try {
      Class.forName(program, true, loader).getMethod("main", String[].class).invoke(null, (Object) arguments);
    } catch (InvocationTargetException failure) {
      if (end == null) failure.getCause().printStackTrace();
      return end(1);
    }
    return end(0);
  }
}
