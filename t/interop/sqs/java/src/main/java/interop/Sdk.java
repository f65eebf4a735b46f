package interop;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import software.amazon.awssdk.core.SdkBytes;
import software.amazon.awssdk.services.sqs.SqsAsyncClient;
import software.amazon.awssdk.services.sqs.SqsClient;
import software.amazon.awssdk.services.sqs.batchmanager.SqsAsyncBatchManager;
import software.amazon.awssdk.services.sqs.model.Message;
import software.amazon.awssdk.services.sqs.model.MessageAttributeValue;
import software.amazon.awssdk.services.sqs.model.QueueAttributeName;
import software.amazon.awssdk.services.sqs.model.QueueDoesNotExistException;
import software.amazon.awssdk.services.sqs.model.QueueNameExistsException;
import software.amazon.awssdk.services.sqs.model.ReceiptHandleIsInvalidException;
import software.amazon.awssdk.services.sqs.model.ReceiveMessageResponse;
import software.amazon.awssdk.services.sqs.model.SendMessageBatchResponse;
import software.amazon.awssdk.services.sqs.model.SqsException;

/** The main paths of AWS's SDK for Java, which verifies the digests of bodies and attributes. */
public final class Sdk {
    private static final String BODY = "<é\"\r\n😀>".repeat(90000);
    private static final Map<String, MessageAttributeValue> ATTRIBUTES = Map.of(
            "bytes", MessageAttributeValue.builder().dataType("Binary")
                    .binaryValue(SdkBytes.fromByteArray(new byte[] {0, -1})).build(),
            "Number", MessageAttributeValue.builder().dataType("Number.int").stringValue("-7").build());

    private Sdk() { }

    static void same(Object got, Object expected) {
        if (!got.equals(expected)) {
            throw new AssertionError(String.format("got %.200s, expected %.200s", got, expected));
        }
    }

    static void fails(Class<?> expected, Runnable request) {
        try {
            request.run();
        } catch (SqsException | CompletionException e) {
            same((e instanceof SqsException ? e : e.getCause()).getClass(), expected);
            return;
        }
        throw new AssertionError("expected " + expected);
    }

    static void synchronous(SqsClient sqs) {
        String url = sqs.createQueue(r -> r.queueName("java")).queueUrl();
        same(sqs.listQueuesPaginator(r -> r.queueNamePrefix("java")).queueUrls().stream().toList(), List.of(url));

        SendMessageBatchResponse sent = sqs.sendMessageBatch(r -> r.queueUrl(url).entries(
                e -> e.id("good").messageBody(BODY).messageAttributes(ATTRIBUTES),
                e -> e.id("bad").messageBody("\0")));
        same(sent.failed().get(0).code(), "InvalidMessageContents");

        Message message = sqs.receiveMessage(r -> r.queueUrl(url).messageAttributeNames("All")).messages().get(0);
        same(message.body(), BODY);
        same(message.messageAttributes(), ATTRIBUTES);
        sqs.changeMessageVisibility(r -> r.queueUrl(url).receiptHandle(message.receiptHandle()).visibilityTimeout(60));
        sqs.deleteMessage(r -> r.queueUrl(url).receiptHandle(message.receiptHandle()));

        fails(ReceiptHandleIsInvalidException.class, () -> sqs.deleteMessage(r -> r.queueUrl(url).receiptHandle("x")));
        fails(QueueNameExistsException.class, () -> sqs.createQueue(
                r -> r.queueName("java").attributes(Map.of(QueueAttributeName.DELAY_SECONDS, "1"))));
        sqs.deleteQueue(r -> r.queueUrl(url));
    }

    static void asynchronous(SqsAsyncClient sqs) {
        String url = sqs.createQueue(r -> r.queueName("async")).join().queueUrl();
        CompletableFuture<ReceiveMessageResponse> poll =
                sqs.receiveMessage(r -> r.queueUrl(url).waitTimeSeconds(20).messageAttributeNames("All"));

        sqs.sendMessage(r -> r.queueUrl(url).messageBody(BODY).messageAttributes(ATTRIBUTES)).join();
        same(poll.join().messages().get(0).body(), BODY);
        sqs.deleteQueue(r -> r.queueUrl(url)).join();
        fails(QueueDoesNotExistException.class, () -> sqs.purgeQueue(r -> r.queueUrl(url)).join());
    }

    static void batched(SqsAsyncClient sqs, SqsAsyncBatchManager batches) {
        String url = sqs.createQueue(r -> r.queueName("batched")).join().queueUrl();
        List<CompletableFuture<?>> requests = new ArrayList<>();
        Set<String> missing = new TreeSet<>();

        for (int i = 0; i < 25; i++) {
            String body = "message " + i;
            missing.add(body);
            requests.add(batches.sendMessage(r -> r.queueUrl(url).messageBody(body).messageAttributes(ATTRIBUTES)));
        }
        fails(SqsException.class, () -> batches.sendMessage(r -> r.queueUrl(url).messageBody("\0")).join());

        while (!missing.isEmpty()) {
            for (Message message : batches.receiveMessage(r -> r.queueUrl(url)).join().messages()) {
                String handle = message.receiptHandle();
                missing.remove(message.body());
                requests.add(batches
                        .changeMessageVisibility(r -> r.queueUrl(url).receiptHandle(handle).visibilityTimeout(60))
                        .thenCompose(changed -> batches.deleteMessage(r -> r.queueUrl(url).receiptHandle(handle))));
            }
        }
        requests.forEach(CompletableFuture::join);
    }

    public static void main(String[] args) {
        try (SqsClient sqs = SqsClient.create();
                SqsAsyncClient async = SqsAsyncClient.create();
                SqsAsyncBatchManager batches = async.batchManager()) {
            synchronous(sqs);
            asynchronous(async);
            batched(async, batches);
        }
    }
}
