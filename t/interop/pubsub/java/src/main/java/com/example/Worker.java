package com.example;

import com.google.api.gax.core.CredentialsProvider;
import com.google.api.gax.core.FixedCredentialsProvider;
import com.google.auth.oauth2.AccessToken;
import com.google.auth.oauth2.OAuth2Credentials;
import com.google.cloud.pubsub.v1.MessageReceiver;
import com.google.cloud.pubsub.v1.Publisher;
import com.google.cloud.pubsub.v1.Subscriber;
import com.google.cloud.pubsub.v1.SubscriptionAdminClient;
import com.google.cloud.pubsub.v1.SubscriptionAdminSettings;
import com.google.cloud.pubsub.v1.TopicAdminClient;
import com.google.cloud.pubsub.v1.TopicAdminSettings;
import java.io.IOException;

/** A worker with Google's client alone. */
public final class Worker {

    private Worker() {
    }

    public static void main(String[] args) throws IOException {
        String host = System.getenv("PUBSUB_HOST");
        CredentialsProvider credentials = FixedCredentialsProvider.create(
                OAuth2Credentials.create(new AccessToken(System.getenv("QUEUES_KEY"), null)));

        try (var topics = TopicAdminClient.create(TopicAdminSettings.newBuilder()
                    .setEndpoint(host).setCredentialsProvider(credentials).build());
                var subscriptions = SubscriptionAdminClient.create(
                    SubscriptionAdminSettings.newBuilder()
                        .setEndpoint(host).setCredentialsProvider(credentials).build())) {
            topics.createTopic(Jobs.TOPIC);
            subscriptions.createSubscription(Jobs.SUBSCRIPTION);
        }

        Publisher publisher = Publisher.newBuilder(Jobs.TOPIC)
                .setEndpoint(host)
                .setCredentialsProvider(credentials)
                .setEnableMessageOrdering(true)
                .build();
        Jobs jobs = new Jobs(publisher::publish);

        jobs.publishOrdered();

        MessageReceiver receiver = (message, reply) -> {
            if (jobs.handle(message)) {
                reply.ack();
            } else {
                reply.nack();
            }
        };
        Subscriber subscriber = Subscriber.newBuilder(Jobs.SUBSCRIPTION.getName(), receiver)
                .setEndpoint(host)
                .setCredentialsProvider(credentials)
                .build();

        Runtime.getRuntime().addShutdownHook(new Thread(() -> {
            subscriber.stopAsync();
            System.out.println("stopping");
            subscriber.awaitTerminated();
            System.out.println("stopped");
        }));

        subscriber.startAsync().awaitTerminated();
    }
}
