package interop;

import java.time.Duration;
import java.util.Scanner;
import software.amazon.awssdk.services.sqs.SqsClient;
import software.amazon.awssdk.services.sqs.model.SqsException;

/** The SDK for Java with its defaults. t/interop/sqs_outage.t describes the output. */
public final class Sender {
    private Sender() { }

    public static void main(String[] args) {
        try (SqsClient sqs = SqsClient.create(); Scanner lines = new Scanner(System.in)) {
            while (lines.hasNextLine()) {
                String body = lines.nextLine();
                String result = "sent";
                long start = System.nanoTime();

                try {
                    sqs.sendMessage(request -> request.queueUrl("jobs").messageBody(body));
                } catch (SqsException e) {
                    result = "failed";
                }
                System.out.println(body + " " + result + " " + Duration.ofNanos(System.nanoTime() - start).toMillis());
            }
        }
    }
}
