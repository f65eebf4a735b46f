package com.example;

import com.google.cloud.spring.autoconfigure.pubsub.health.PubSubHealthIndicator;
import com.google.cloud.spring.pubsub.PubSubAdmin;
import com.google.cloud.spring.pubsub.core.PubSubTemplate;
import com.google.cloud.spring.pubsub.integration.AckMode;
import com.google.cloud.spring.pubsub.integration.inbound.PubSubInboundChannelAdapter;
import com.google.cloud.spring.pubsub.support.BasicAcknowledgeablePubsubMessage;
import com.google.cloud.spring.pubsub.support.GcpPubSubHeaders;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.context.annotation.Bean;
import org.springframework.context.event.ContextClosedEvent;
import org.springframework.context.event.EventListener;
import org.springframework.integration.dsl.IntegrationFlow;

/** A worker with Spring Cloud GCP, whose settings are those of the manual. */
@SpringBootApplication
public class SpringWorker {

    public static void main(String[] args) {
        var context = SpringApplication.run(SpringWorker.class, args);

        System.out.println(
                "health " + context.getBean(PubSubHealthIndicator.class).health().getStatus());
    }

    @Bean
    IntegrationFlow worker(PubSubAdmin admin, PubSubTemplate template) {
        admin.createTopic("jobs");
        admin.createSubscription(Jobs.SUBSCRIPTION.toBuilder());

        var jobs = new Jobs(message -> template.publish("jobs", message));
        var adapter = new PubSubInboundChannelAdapter(template, "jobs");

        jobs.publishOrdered();
        adapter.setAckMode(AckMode.AUTO);

        return IntegrationFlow.from(adapter).handle(message -> {
            var original = message.getHeaders().get(
                    GcpPubSubHeaders.ORIGINAL_MESSAGE, BasicAcknowledgeablePubsubMessage.class);

            if (!jobs.handle(original.getPubsubMessage())) {
                throw new IllegalStateException("the job failed");
            }
        }).get();
    }

    @EventListener(ContextClosedEvent.class)
    void report() {
        System.out.println("stopping");
    }
}
