// The protocols, and what joins them.
import { codeOf } from '../blocks.ts';
import { devWith, WITH_AWSL, WITH_KAFKA_TOOLS, withKit, type Recipes } from './common.ts';

const REGISTER_ORDER = codeOf('docs/protocols/schema-registry.md', 'curl localhost:8081')
  .join('')
  .split('terminal:\n')[1]!;
const RABBITMQADMIN = '"$CACHE"/rabbitmq/lib/rabbitmq/plugins/rabbitmq_management-*/priv/www/cli';

const CERTIFICATE = codeOf('docs/protocols/service-bus-clients.md', 'openssl req').join('');

const WITH_ARCHIVER = devWith(
  'connectors: { mqtt: { sessions: [{ name: archiver, subscriptions: [{ filter: "sensors/#", qos: 1 }] }] } }',
);

export const PROTOCOLS: Recipes = {
  'docs/protocols/aws.md': { blocks: { 'awsl() {': { needs: ['aws'] } } },
  'docs/protocols/inspecting-aws.md': {
    ...WITH_AWSL,
    blocks: { 'one coffee': { prints: '<Body>one coffee' }, 'sms-messages': { prints: 'Your code is 1234' } },
  },
  'docs/protocols/eventbridge.md': { ...WITH_AWSL, blocks: { 'put-events': { prints: 'total\\":150' } } },
  'docs/protocols/scheduler.md': WITH_AWSL,
  'docs/reference/scheduler.md': {
    blocks: {
      'mq.clock.advance': withKit(
        `const { Scheduler } = await import('@aws-sdk/client-scheduler');
        await new Scheduler().createSchedule({
          Name: 'daily',
          ScheduleExpression: 'rate(1 day)',
          StartDate: new Date(Date.now() + 3_600_000),
          FlexibleTimeWindow: { Mode: 'OFF' },
          Target: { Arn: 'arn:aws:sqs:us-east-1:000000000000:orders', RoleArn: 'arn:aws:iam::000000000000:role/any' },
        });`,
        'assert.equal(Messages.length, 3);',
      ),
    },
  },
  'docs/protocols/triggers.md': {
    setUp: '',
    blocks: {
      'node handler.mjs': {
        needs: ['aws'],
        replace: { 'handler.mjs &': 'handler.mjs > handled &' },
        after: 'await_text hello handled',
      },
      filterCriteria: { within: 'BLOCK\nconnectors: { aws: { queues: [orders] } }' },
      ReportBatchItemFailures: { within: 'BLOCK\nconnectors: { aws: { queues: [orders] } }' },
      'subscriptions:': {
        within: "BLOCK\nfunctions: [{ name: ProcessOrder, endpoint: 'http://localhost:3001' }]",
      },
    },
  },
  'docs/protocols/other-aws-services.md': {
    needs: ['aws', '"$CACHE/sdks/python-other-services/bin/moto_server"'],
    setUp: `${WITH_AWSL.setUp}\nawslocal() { awsl "$@"; }\n. "$CACHE/sdks/python-other-services/bin/activate"`,
    blocks: {
      // The set-up installs only moto's S3.
      moto_server: { replace: { '[server]': '[s3]' }, after: 'eventually curl -f 127.0.0.1:5000' },
      'put-bucket-notification': {
        after: 'echo x | awslocal s3 cp - s3://pictures/a.jpg\npolymq peek sqs.thumbnails --json',
        prints: 'ObjectCreated:Put',
      },
    },
  },
  'docs/protocols/namespaces.md': {
    setUp: 'NAMESPACES_ENABLE=true polymq dev',
    blocks: { 'list-queues': { needs: ['aws'], prints: '111111111111/orders' } },
  },
  'docs/protocols/pubsub.md': {
    blocks: { 'gcloud pubsub': { needs: ['gcloud'], after: 'polymq resources get pubsub-topic orders' } },
  },
  'docs/reference/service-bus.md': {
    setUp: 'export ADMIN_KEY=admin-key SHOP_KEY=shop-key',
  },
  'docs/protocols/service-bus-clients.md': {
    blocks: {
      processMessage: {
        within: `BLOCK
          const handle = () => Promise.reject(new Error('handled badly'));
          await processMessage({}).catch(console.error);`,
        prints: 'handled badly',
      },
      'openssl req': { after: 'curl -fsS --cacert cert.pem https://localhost:5300/health' },
      ServiceBusAdministrationClientBuilder: {
        needs: ['java', '"$CACHE/sdks/service-bus/pom.xml"'],
        within: `import com.azure.core.util.UrlBuilder;
          import com.azure.messaging.servicebus.administration.*;
          class Admin { public static void main(String[] arguments) {
            var connectionString = "Endpoint=sb://localhost:5300;SharedAccessKeyName=any;SharedAccessKey=any;UseDevelopmentEmulator=true";
            BLOCK
            admin.createQueue("from-java");
            System.exit(0);
          } }`,
        run: 'java -cp "$CACHE/sdks/service-bus/*" "$FILE"\npolymq resources get servicebus-queue from-java',
      },
      'celery -A': {
        needs: ['"$CACHE/sdks/python-examples"', '"$CACHE/sdks/python-service-bus"'],
        before: `. "$CACHE/sdks/python-examples/bin/activate"
          cp -rn "$CACHE"/sdks/python-service-bus/lib/*/site-packages "$VIRTUAL_ENV"/lib/python*
          printf 'import celery\\napp = celery.Celery()\\n@app.task(name="hello")\\ndef hello(): return 42' > tasks.py
          ${CERTIFICATE.replace('DNS:localhost', '$&,DNS:polymq.example.net').replace('polymq dev', 'CONNECTORS_SERVICE_BUS_PORT=443 $&')}`,
        replace: { ' worker': ' worker --pool solo --loglevel info > worked 2>&1 &' },
        after: `celery -A tasks --broker azureservicebus://any:any@polymq.example.net call hello
          await_text succeeded worked
          kill -KILL $!`,
      },

      'keytool -importcert': {
        needs: ['keytool', '"$CACHE/sdks/service-bus-jms/pom.xml"'],
        before:
          'polymq resources create servicebus-queue jms\njavac -proc:none -d . -cp "$CACHE/sdks/service-bus-jms/*" "$FIXTURES/JmsShop.java"',
        replace: { '-jar shop.jar': '-cp ".:$CACHE/sdks/service-bus-jms/*" JmsShop' },
        prints: 'received hello',
      },
    },
  },
  'docs/protocols/kafka-share-groups.md': {
    blocks: { 'kafka-console-share-consumer.sh': { ...WITH_KAFKA_TOOLS, prints: 'resize 42' } },
  },
  'docs/reference/amqp.md': {
    blocks: {
      rabbitmqadmin: {
        needs: [RABBITMQADMIN],
        before: `install ${RABBITMQADMIN}/rabbitmqadmin /run/bin
          echo '{"queues": [{"name": "imported", "vhost": "/", "durable": true}]}' > definitions.json`,
        after: 'polymq resources get amqp-queue imported',
      },
    },
  },
  'docs/protocols/amqp10.md': {
    blocks: {
      AmqpEnvironmentBuilder: {
        needs: ['java', '"$CACHE/sdks/amqp10/pom.xml"'],
        within: `import com.rabbitmq.client.amqp.*;
          import com.rabbitmq.client.amqp.impl.AmqpEnvironmentBuilder;
          class Send { public static void main(String[] arguments) { BLOCK } }`,
        run: 'java -cp "$CACHE/sdks/amqp10/*" "$FILE" > sent &\nawait_text ACCEPTED sent',
      },
    },
  },
  'docs/protocols/stomp.md': {
    blocks: {
      stompjs: {
        run: 'node "$FILE" > got &\nawait_text Hello got',
      },
    },
  },

  'docs/cross-protocol.md': { blocks: { 'parameters/shovel': { prints: '"name":"orders"' } } },
  'docs/protocols/mqtt.md': { setUp: WITH_ARCHIVER, blocks: { 'polymq peek': { prints: '21.5' } } },
  'docs/reference/mqtt.md': {
    setUp: WITH_ARCHIVER,
    blocks: {
      'connection central': {
        needs: ['mosquitto_pub', '"$CACHE/mosquitto/sbin/mosquitto"'],
        within: 'listener 1884\nallow_anonymous true\nuser root\nBLOCK',
        run: `"$CACHE/mosquitto/sbin/mosquitto" -c "$FILE" &
          eventually mosquitto_pub -p 1884 -t sensors/hall -m bridged -q 1 -r
          eventually polymq search mqtt.~session.archiver bridged`,
      },
    },
  },
  'docs/protocols/native.md': { blocks: { 'queue/send': { after: 'polymq peek reports', prints: ' hi\n' } } },
  'docs/protocols/cloudevents.md': { blocks: { 'ce/subscribe': { prints: '"sent":true' } } },
  'docs/protocols/schema-registry.md': {
    setUp: '',
    blocks: {
      'curl localhost:8081': { prints: '"id":1' },
      'subjects:': {
        before: `mkdir schemas
          echo '{"type": "record", "name": "Order", "fields": []}' > schemas/order.avsc
          echo 'syntax = "proto3"; message Money { int64 cents = 1; }' > schemas/money.proto
          echo 'syntax = "proto3"; import "money.proto"; message Price { Money amount = 1; }' > schemas/price.proto`,
      },
    },
  },
  'docs/schema-decoding.md': {
    setUp: `export CONNECTORS_KAFKA_SCHEMA_REGISTRY_PORT=8081\n${devWith('connectors: { kafka: { topics: [orders] } }')}\n${REGISTER_ORDER}`,
    blocks: {
      '--schema orders-value': { prints: '[Avro] {"order":"A-101","total":12}' },
      decodedKey: withKit(
        `execFileSync('sh', ['-c', ${JSON.stringify(REGISTER_ORDER.replace('localhost:8081', '$SCHEMA_REGISTRY_URL'))}]);
        execFileSync('polymq', ['send', 'kafka.orders', '{"order":"A-101","total":12}', '--schema=orders-value', '--property=key=shop-7']);`,
        'assert.ok(decoded);',
      ),
      'decode: true': {
        within: 'BLOCK\nconnectors: { kafka: { topics: [orders] }, aws: { queues: [orders] } }',
      },
      '--schema-version': {
        before: REGISTER_ORDER.replace('\\"int\\"', '\\"long\\"'),
        prints: 'long',
      },
    },
  },
};
