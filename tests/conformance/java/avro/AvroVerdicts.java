// Judges pairs of schemas with Apache's library, with the input and output of tests/unit/avro/schema_verdicts.c.
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.util.Locale;
import org.apache.avro.AvroRuntimeException;
import org.apache.avro.Schema;
import org.apache.avro.SchemaCompatibility;

public final class AvroVerdicts {
    static Schema parse(String text) { return new Schema.Parser().setValidateDefaults(false).parse(text); }

    static String verdict(Schema reader, Schema writer) {
        try {
            return SchemaCompatibility.checkReaderWriterCompatibility(reader, writer).getType().name();
        } catch (AvroRuntimeException ambiguousAlias) {
            return "undecided";
        }
    }

    public static void main(String[] words) throws IOException {
        BufferedReader in = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        PrintStream out = new PrintStream(System.out, false, StandardCharsets.UTF_8);
        for (String first = in.readLine(); first != null; first = in.readLine()) {
            String second = in.readLine();
            try {
                Schema reader = parse(first);
                out.println(verdict(reader, parse(second)).toLowerCase(Locale.ROOT) + "\t\t" + reader);
            } catch (RuntimeException invalid) {
                out.println("invalid\t" + invalid.toString().replaceAll("\\s", " ") + "\t");
            }
        }
        out.flush();
    }
}
