package shop;

import io.awspring.cloud.sqs.operations.SqsTemplate;
import org.springframework.amqp.rabbit.annotation.Queue;
import org.springframework.amqp.rabbit.annotation.RabbitListener;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.kafka.annotation.KafkaListener;

/** Passes messages from Kafka and RabbitMQ on to SQS. It is given no address. */
@SpringBootApplication
public class Shop {
  @Autowired SqsTemplate sqs;

  @KafkaListener(topics = "placed", groupId = "shop", properties = "auto.offset.reset=earliest")
  @RabbitListener(queuesToDeclare = @Queue("placed"))
  public void forward(String order) {
    sqs.send("orders", order);
  }
}
