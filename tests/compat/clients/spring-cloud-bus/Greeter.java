package bus;

import org.springframework.beans.factory.annotation.Value;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.cloud.context.config.annotation.RefreshScope;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.RestController;

/** Answers GET /greeting with the setting that it got from the config server at its last refresh. */
@EnableAutoConfiguration
@RefreshScope
@RestController
public class Greeter {
    @Value("${greeting}")
    private String greeting;

    public static void main(String[] arguments) {
        SpringApplication.run(Greeter.class, arguments);
    }

    @GetMapping("/greeting")
    public String greeting() {
        return greeting;
    }
}
