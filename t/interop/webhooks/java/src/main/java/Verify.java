import com.standardwebhooks.Webhook;
import com.standardwebhooks.exceptions.WebhookVerificationException;
import com.sun.net.httpserver.HttpServer;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;

/** Usage: Verify PORT SECRETS_FILE. For each delivery, prints which of the secrets verify it. */
public final class Verify {
    public static void main(String[] args) throws Exception {
        HttpServer server = HttpServer.create(new InetSocketAddress("127.0.0.1", Integer.parseInt(args[0])), 0);

        server.createContext("/", exchange -> {
            String body = new String(exchange.getRequestBody().readAllBytes(), StandardCharsets.UTF_8);
            var verdicts = new ArrayList<String>();

            for (String secret : Files.readAllLines(Path.of(args[1]))) {
                try {
                    new Webhook(secret).verify(body, exchange.getRequestHeaders());
                    verdicts.add("valid");
                } catch (WebhookVerificationException e) {
                    verdicts.add("rejected");
                } catch (Exception e) {
                    verdicts.add(e.toString());
                }
            }
            System.out.println(String.join(" ", verdicts));
            exchange.sendResponseHeaders(204, -1);
            exchange.close();
        });
        server.start();
        System.out.println("listening");
    }
}
