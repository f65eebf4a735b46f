package com.example;

import com.google.api.gax.rpc.FixedHeaderProvider;
import com.google.api.gax.rpc.TransportChannelProvider;
import com.google.cloud.pubsub.v1.stub.SubscriberStubSettings;
import java.time.Duration;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;

/** Adds TLS and the API key to Spring Cloud GCP's Pub/Sub connections. */
@Configuration
class QueuesConfig {

    // A CredentialsProvider bean would also send the key to Google's other services.
    @Bean({"publisherTransportChannelProvider", "subscriberTransportChannelProvider"})
    TransportChannelProvider queuesChannel(
            @Value("${spring.cloud.gcp.pubsub.emulator-host}") String host,
            @Value("${QUEUES_KEY}") String key) {
        return SubscriberStubSettings.defaultGrpcTransportProviderBuilder()
                .setEndpoint(host)
                .setHeaderProvider(FixedHeaderProvider.create("authorization", "Bearer " + key))
                .setMaxInboundMetadataSize(4 * 1024 * 1024)
                .setKeepAliveTimeDuration(Duration.ofMinutes(5))
                .build();
    }
}
