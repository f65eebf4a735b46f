package com.example;

import com.google.protobuf.ByteString;
import com.google.pubsub.v1.DeadLetterPolicy;
import com.google.pubsub.v1.PubsubMessage;
import com.google.pubsub.v1.Subscription;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.function.Function;

/** What both workers do with their client. t/interop/pubsub.t describes it. */
final class Jobs {

    static final String TOPIC = "projects/shop/topics/jobs";

    static final Subscription SUBSCRIPTION = Subscription.newBuilder()
            .setName("projects/shop/subscriptions/jobs")
            .setTopic(TOPIC)
            .setEnableMessageOrdering(true)
            .setDeadLetterPolicy(
                    DeadLetterPolicy.newBuilder().setDeadLetterTopic("projects/shop/topics/dead"))
            .build();

    private final Function<PubsubMessage, Future<String>> publisher;

    Jobs(Function<PubsubMessage, Future<String>> publisher) {
        this.publisher = publisher;
    }

    void publishOrdered() {
        for (int i = 0; i < 60; i++) {
            String key = "key" + i % 3;

            publisher.apply(job(key + "-" + i).setOrderingKey(key).build());
        }
    }

    /** Returns whether to acknowledge the message. */
    boolean handle(PubsubMessage message) {
        String name = message.getAttributesOrThrow("name");

        System.out.println("start " + name);

        if (name.startsWith("fail")) {
            return false;
        }

        try {
            while (name.startsWith("slow") && !Files.exists(Path.of(name))) {
                Thread.sleep(20);
            }

            if (name.startsWith("relay-")) {
                publisher.apply(job(name.substring(6)).setData(message.getData()).build()).get();
            }
        } catch (InterruptedException | ExecutionException error) {
            System.out.println("error " + name + " " + error);
            return false;
        }

        System.out.println("end " + name + " " + message.getData().size());
        return true;
    }

    private static PubsubMessage.Builder job(String name) {
        return PubsubMessage.newBuilder()
                .setData(ByteString.copyFromUtf8("job"))
                .putAttributes("name", name);
    }
}
