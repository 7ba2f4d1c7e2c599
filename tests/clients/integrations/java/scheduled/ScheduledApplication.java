package scheduled;

import net.javacrumbs.shedlock.spring.annotation.EnableSchedulerLock;
import net.javacrumbs.shedlock.spring.annotation.SchedulerLock;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.context.annotation.Bean;
import org.springframework.scheduling.annotation.EnableScheduling;
import org.springframework.scheduling.annotation.Scheduled;
import tidelock.shedlock.TidelockLockProvider;

/** A worker for faults.py. */
@SpringBootApplication
@EnableScheduling
@EnableSchedulerLock(defaultLockAtMostFor = "8s")
public class ScheduledApplication {
    public static void main(String[] args) {
        SpringApplication.run(ScheduledApplication.class, args);
    }

    @Bean
    public TidelockLockProvider lockProvider() {
        return new TidelockLockProvider(); // or (client, "/shedlock")
    }

    @Scheduled(fixedDelay = 30)
    @SchedulerLock(name = "report", lockAtLeastFor = "70ms")
    public void report() throws InterruptedException {
        String hold = System.getenv("WORKER") + " " + lockProvider().fence("report").token();
        System.out.println("enter " + hold);
        Thread.sleep(50);
        System.out.println("exit " + hold);
    }
}
