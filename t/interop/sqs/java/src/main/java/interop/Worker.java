package interop;

import io.awspring.cloud.sqs.annotation.SqsListener;
import io.awspring.cloud.sqs.operations.SqsTemplate;
import java.io.File;
import java.util.Scanner;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.annotation.Profile;
import org.springframework.stereotype.Component;

/** A sender and a worker. t/interop/sqs.t describes their commands, and adds the manual's settings. */
@SpringBootApplication
public class Worker {
    record Job(String name) { }

    @Component
    @Profile("work")
    static class Listeners {
        @SqsListener("jobs")
        void standard(Job job) throws InterruptedException {
            run(job.name());
        }

        @SqsListener("jobs.fifo")
        void fifo(Job job) throws InterruptedException {
            run(job.name());
        }
    }

    static void run(String job) throws InterruptedException {
        System.out.println("started " + job);
        if (job.startsWith("fail")) {
            throw new IllegalStateException(job);
        }
        while (job.startsWith("hold") && !new File(job).delete()) {
            Thread.sleep(50);
        }
        System.out.println("finished " + job);
    }

    static void send(SqsTemplate template) {
        for (Scanner words = new Scanner(System.in); words.hasNext();) {
            String queue = words.next();
            Job job = new Job(words.next());

            template.send(to -> {
                to.queue(queue).payload(job).header("attempt", 1L).header("bytes", new byte[] {0, -1});
                if (queue.endsWith(".fifo")) {
                    to.messageGroupId(job.name().substring(0, 1));
                }
            });
        }
    }

    public static void main(String[] args) {
        ConfigurableApplicationContext context =
                SpringApplication.run(Worker.class, "--spring.profiles.active=" + args[0]);

        if (args[0].equals("send")) {
            send(context.getBean(SqsTemplate.class));
            context.close();
        }
    }
}
