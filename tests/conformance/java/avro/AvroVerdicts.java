// Judges pairs of schemas with Apache's library, with the input and output of tests/unit/avro/schema_verdicts.c.
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.util.Collections;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import org.apache.avro.AvroRuntimeException;
import org.apache.avro.Schema;
import org.apache.avro.SchemaCompatibility;
import org.apache.avro.generic.GenericDatumReader;
import org.apache.avro.generic.GenericRecord;
import org.apache.avro.io.DecoderFactory;
import org.apache.avro.util.internal.Accessor;

public final class AvroVerdicts {
    static Schema parse(String text) { return new Schema.Parser().setValidateDefaults(false).parse(text); }

    // SchemaCompatibility does not look at a default's value, but a reader needs it.
    static boolean hasUnusableDefault(Schema schema, Set<Schema> seen) {
        return switch (schema.getType()) {
            case ARRAY -> hasUnusableDefault(schema.getElementType(), seen);
            case MAP -> hasUnusableDefault(schema.getValueType(), seen);
            case UNION -> schema.getTypes().stream().anyMatch(branch -> hasUnusableDefault(branch, seen));
            case RECORD -> seen.add(schema) && schema.getFields().stream().anyMatch(
                    field -> isUnusable(field) || hasUnusableDefault(field.schema(), seen));
            default -> false;
        };
    }

    static boolean isUnusable(Schema.Field field) {
        if (!field.hasDefaultValue()) {
            return false;
        }
        try {
            Schema writer = Schema.createRecord("Probe", null, null, false, List.of());
            Schema reader = Schema.createRecord("Probe", null, null, false,
                                                List.of(new Schema.Field(field, field.schema())));
            Object read = new GenericDatumReader<GenericRecord>(writer, reader)
                    .read(null, DecoderFactory.get().binaryDecoder(new byte[0], null)).get(0);
            // The reader takes any scalar for an empty array, map or record.
            boolean isContainer = read instanceof List || read instanceof Map || read instanceof GenericRecord;
            return !field.schema().isValidDefault(Accessor.defaultValue(field))
                    || isContainer != Accessor.defaultValue(field).isContainerNode();
        } catch (IOException | RuntimeException | StackOverflowError unusable) {
            return true;
        }
    }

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
                Set<Schema> seen = Collections.newSetFromMap(new IdentityHashMap<>());
                String remark = hasUnusableDefault(reader, seen) ? "unusable default" : "";
                out.println(verdict(reader, parse(second)).toLowerCase(Locale.ROOT) + "\t" + remark + "\t" + reader);
            } catch (RuntimeException invalid) {
                out.println("invalid\t" + invalid.toString().replaceAll("\\s", " ") + "\t");
            }
        }
        out.flush();
    }
}
