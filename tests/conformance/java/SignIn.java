import java.util.Properties;
import java.util.concurrent.ExecutionException;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.serialization.StringSerializer;

/**
 * Signs in with Kafka's own client: see clients/sign_in.py for what it prints.
 *
 * <pre>SignIn BOOTSTRAP MECHANISM USER PASSWORD</pre>
 */
public final class SignIn {
    private static String jaas(String mechanism, String user, String password) {
        String folder = "org.apache.kafka.common.security.";
        String module = mechanism.equals("PLAIN") ? "plain.PlainLoginModule" : "scram.ScramLoginModule";
        return folder + module + " required username=\"" + user + "\" password=\"" + password + "\";";
    }

    /** Kafka's own callback handler obtains tokens by the client credentials grant. */
    private static void useTokens(Properties properties, String client, String url) {
        String folder = "org.apache.kafka.common.security.oauthbearer.";
        System.setProperty("org.apache.kafka.sasl.oauthbearer.allowed.urls", url);
        properties.put("sasl.jaas.config", folder + "OAuthBearerLoginModule required extension_trace=\"1\";");
        properties.put("sasl.login.callback.handler.class", folder + "OAuthBearerLoginCallbackHandler");
        properties.put("sasl.oauthbearer.token.endpoint.url", url);
        properties.put("sasl.oauthbearer.client.credentials.client.id", client);
        properties.put("sasl.oauthbearer.client.credentials.client.secret", "unused");
        properties.put("sasl.login.refresh.window.factor", "0.5");
        properties.put("sasl.login.refresh.min.period.seconds", "0");
        properties.put("sasl.login.refresh.buffer.seconds", "0");
    }

    public static void main(String[] arguments) throws InterruptedException {
        Properties properties = new Properties();
        properties.put("bootstrap.servers", arguments[0]);
        properties.put("security.protocol", "SASL_PLAINTEXT");
        String authority = System.getenv("AUTHORITY");
        if (authority != null) {
            properties.put("security.protocol", "SASL_SSL");
            properties.put("ssl.truststore.type", "PEM");
            properties.put("ssl.truststore.location", authority);
        }
        properties.put("sasl.mechanism", arguments[1]);
        properties.put("sasl.jaas.config", jaas(arguments[1], arguments[2], arguments[3]));
        if (arguments[1].equals("OAUTHBEARER")) {
            useTokens(properties, arguments[2], arguments[3]);
        }
        properties.put("max.block.ms", "40000");
        properties.put("key.serializer", StringSerializer.class.getName());
        properties.put("value.serializer", StringSerializer.class.getName());
        try (KafkaProducer<String, String> producer = new KafkaProducer<>(properties)) {
            producer.send(new ProducerRecord<>("signed-in", "x")).get();
            long seconds = Long.parseLong(System.getenv().getOrDefault("WRITE_SECONDS", "0"));
            for (long end = System.nanoTime() + seconds * 1_000_000_000L; System.nanoTime() < end; Thread.sleep(100)) {
                producer.send(new ProducerRecord<>("signed-in", "x")).get();
            }
            System.out.println("in");
        } catch (ExecutionException | KafkaException error) {
            System.out.println("refused " + error.getMessage());
        }
    }
}
