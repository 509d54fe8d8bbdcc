import { dirname, join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import { converted, imported, polymq, written } from './rig.ts';

describe('Terraform', () => {
  it('expands variables, for_each and references, and lists other resources', async () => {
    const { connectors, error } = await imported({
      'main.tf': `variable "stage" { default = "x" }
resource "aws_sns_topic" "t" { name = "t-\${var.stage}" }
resource "aws_sqs_queue" "dead" { name = "dead" }
resource "aws_sqs_queue" "q" {
  for_each = toset(["a"])
  name = "\${each.key}-\${var.stage}"
  redrive_policy = jsonencode({ deadLetterTargetArn = aws_sqs_queue.dead.arn, maxReceiveCount = 4 })
}
resource "aws_sns_topic_subscription" "s" {
  for_each = aws_sqs_queue.q
  topic_arn = aws_sns_topic.t.arn
  protocol = "sqs"
  endpoint = each.value.arn
}
resource "aws_sns_topic_subscription" "filtered" {
  topic_arn = aws_sns_topic.t.arn
  protocol = "sqs"
  endpoint = aws_sqs_queue.dead.arn
  filter_policy = data.other.x.value
}
resource "aws_s3_bucket" "files" {}`,
      'terraform.tfvars': 'stage = "dev"',
    });
    expect(connectors.aws.queues).toEqual([
      { name: 'dead' },
      { name: 'a-dev', deadLetter: { queue: 'dead', maxReceiveCount: 4 } },
    ]);
    expect(connectors.aws.topics).toEqual([{ name: 't-dev', subscriptions: [{ queue: 'a-dev' }] }]);
    expect(error).toContain('main.tf:15: aws_sns_topic_subscription.filtered: skipped: filter_policy');
    expect(error).toContain('1 skipped as not a messaging resource: aws_s3_bucket');
  });

  it.each([
    ['1 + 2 * 3 > 6 ? "y" : "n"', 'y'],
    ['join(",", [for k, v in { b = 1, a = 2 } : "${k}${v}" if v > 0])', 'a2,b1'],
    ['join("", [{ n = "a" }, { n = "b" }][*].n)', 'ab'],
    ['format("%s-%03d", upper("q"), 7)', 'Q-007'],
    ['replace("a.b", "/(\\\\w)\\\\./", "$1-")', 'a-b'],
    ['try({ a = 1 }.b, "fallback")', 'fallback'],
    ['"%%{a}%{ for x in [1, 2] ~} ${x}%{ endfor }"', '%{a}12'],
    ['<<E\n\\n%{ if true }\\t%{ else }b%{ endif }\nE', '\\n\\t\n'],
    ['<<-E\n    a\n      ${1}\n    E', 'a\n  1\n'],
    [String.raw`csvdecode("a,b\r\n\"x,\"\"y\",\n\n")[0].a`, 'x,"y'],
    ['yamldecode("a: [x, z]").a[1]', 'z'],
    ['join("", values(merge(zipmap(["b"], ["1"]), { a = "2" })))', '21'],
    ['join("", [for pair in setproduct(["a", "b"], [1]) : "${pair[0]}${pair[1]}"])', 'a1b1'],
    ['coalesce(null, "", lookup({}, "a", "z"))', 'z'],
    ['templatefile("${path.module}/t.tftpl", { x = 1 })', 'x=1'],
  ])('evaluates %s', async (expression, value) => {
    const main = `resource "aws_sqs_queue" "q" {\nname = "q"\ntags = {\nv = ${expression}\n}\n}`;
    const { connectors } = await imported({ 'main.tf': main, 't.tftpl': 'x=${x}' });
    expect(connectors.aws.queues[0].tags.v).toBe(value);
  });

  it('starts a broker from the resources of the other providers', async () => {
    const file = written({
      'main.tf': `module "p" {
  source = "terraform-google-modules/pubsub/google"
  project_id = "shop"
  topic = "orders"
  schema = { name = "order", type = "AVRO", encoding = "JSON", definition = jsonencode({ type = "record", name = "O", fields = [] }) }
  pull_subscriptions = [{ name = "billing", filter = "attributes:a" }]
}
resource "rabbitmq_queue" "q" {
  name = "jobs"
  settings { arguments = { x-message-ttl = "5" } }
}`,
    });
    const { yaml } = await converted(file);
    expect(yaml.connectors).toMatchObject({
      pubSub: {
        topics: [{ name: 'orders', schemaSettings: { schema: 'projects/shop/schemas/order' } }],
        subscriptions: [{ name: 'billing', topic: 'orders', filter: 'attributes:a' }],
      },
      amqp: { queues: [{ name: 'jobs', durable: false, arguments: { 'x-message-ttl': 5 } }] },
    });
  });

  it('reads the JSON syntax', async () => {
    const topic = { name: '${lower("A")}', partitions: 3, config: { 'retention.ms': '9', bad: '1' } };
    const { connectors, error } = await imported({
      'a.tf.json': JSON.stringify({ resource: { kafka_topic: { t: topic } } }),
    });
    expect(connectors.kafka.topics).toEqual([{ name: 'a', partitions: 3, configs: { 'retention.ms': '9' } }]);
    expect(error).toContain('kafka_topic.t.config.bad: skipped');
  });

  const kafkaAcl = (label: string, permission: string, name: string) => `resource "kafka_acl" "${label}" {
  resource_name = ${name}
  resource_type = "Topic"
  acl_principal = "User:CN=shop,O=Example"
  acl_host = "*"
  acl_operation = "Read"
  acl_permission_type = "${permission}"
}
`;

  it("imports Kafka's ACLs and quotas, and does not turn on the authorizer", async () => {
    const { connectors, error } = await imported({
      'main.tf': `${kafkaAcl('a', 'Allow', '"orders"')}${kafkaAcl('unknown', 'Allow', 'data.other.x.name')}
resource "confluent_kafka_acl" "b" {
  resource_type = "TRANSACTIONAL_ID"
  resource_name = "tx-"
  pattern_type = "PREFIXED"
  principal = "User:sa-1"
  host = "*"
  operation = "DESCRIBE_CONFIGS"
  permission = "DENY"
}
resource "kafka_quota" "q" {
  entity_type = "client-id"
  config = { producer_byte_rate = "1000", request_percentage = "5" }
}`,
    });
    const common = { host: '*', optional: true };
    expect(connectors.kafka).toEqual({
      enable: true,
      acls: [
        {
          ...common,
          principal: 'User:sa-1',
          resourceType: 'transaction',
          resourceName: 'tx-',
          patternType: 'prefixed',
          deny: ['DescribeConfigs'],
        },
        { ...common, principal: 'User:shop', resourceType: 'topic', resourceName: 'orders', allow: ['Read'] },
      ],
      quotas: [{ clientId: '<default>', producerByteRate: 1000, optional: true }],
    });
    expect(error).toContain('kafka_acl.unknown: skipped');
    expect(error).toContain('config.request_percentage: skipped');
    expect(error).toContain('are imported for User:shop');
  });

  it('imports no allowing ACL of Kafka if a denying one is skipped', async () => {
    const { connectors, error } = await imported({
      'main.tf': kafkaAcl('a', 'Allow', '"*"') + kafkaAcl('b', 'Deny', 'data.other.x.name'),
    });
    expect(connectors.kafka.acls).toBeUndefined();
    expect(error).toContain('No allowing Kafka ACL is imported');
  });

  it('follows the references of a plan', async () => {
    const resource = (type: string, values: object) => ({ address: `${type}.a`, type, name: 'a', values });
    const subscription = resource('aws_sns_topic_subscription', { protocol: 'sqs' });
    const to = (type: string) => ({ references: [`${type}.a.arn`, `${type}.a`] });
    const expressions = { topic_arn: to('aws_sns_topic'), endpoint: to('aws_sqs_queue') };
    const resources = [
      resource('aws_sqs_queue', { name: 'q' }),
      resource('aws_sns_topic', { name: 't' }),
      subscription,
    ];
    const { connectors } = await imported({
      'plan.json': JSON.stringify({
        terraform_version: '1.9.0',
        planned_values: { root_module: { resources } },
        resource_changes: [
          { ...subscription, change: { after_unknown: { topic_arn: true, endpoint: true } } },
        ],
        configuration: { root_module: { resources: [{ ...subscription, expressions }] } },
      }),
    });
    expect(connectors.aws.topics).toEqual([{ name: 't', subscriptions: [{ queue: 'q' }] }]);
  });

  it.each([
    ['count = 1000000', 'more than 3000000 steps'],
    ['name = 1 +* 2', 'main.tf:2: not valid HCL'],
    ['name = <<E \nq\nE', 'main.tf:2: not valid HCL: the line must end after the marker of a heredoc'],
    [`name = ${'('.repeat(300)}`, 'nested more than 200 levels'],
  ])('refuses %.20s', async (line, message) => {
    const { code, error } = await imported({ 'main.tf': `resource "aws_sqs_queue" "q" {\n${line}\n}` });
    expect([code, error]).toEqual([2, expect.stringContaining(message)]);
  });

  it('skips a Service Bus subscription whose rule is unknown', async () => {
    const { connectors } = await imported({
      'main.tf': `resource "azurerm_servicebus_topic" "t" { name = "t" }
resource "azurerm_servicebus_subscription" "s" {
  name = "s"
  topic_id = azurerm_servicebus_topic.t.id
}
resource "azurerm_servicebus_subscription_rule" "r" {
  name = "r"
  subscription_id = azurerm_servicebus_subscription.s.id
  filter_type = "SqlFilter"
  sql_filter = var.missing
}`,
    });
    expect(connectors.serviceBus).toEqual({ enable: true, topics: [{ name: 't' }] });
  });

  it('takes a variable from the source with the highest rank', async () => {
    const names = ['a', 'b', 'c', 'd', 'e', 'f'];
    const set = (count: number, value: string): string =>
      names
        .slice(0, count)
        .map((name) => `${name} = "${value}"\n`)
        .join('');
    const folder = dirname(
      written({
        'main.tf': `${names.map((name) => `variable "${name}" { default = "default" }`).join('\n')}
resource "aws_sqs_queue" "q" { name = join("-", [${names.map((name) => `var.${name}`).join(', ')}, terraform.workspace]) }`,
        'terraform.tfvars': set(4, 'file'),
        'x.auto.tfvars': set(3, 'auto'),
        'given.tfvars': set(2, 'given'),
      }),
    );
    const { out } = await polymq(
      ['import', folder, join(folder, 'given.tfvars'), '--parameter', 'a=flag', '--stage', 'test'],
      { TF_VAR_d: 'env', TF_VAR_e: 'env' },
    );
    expect(parse(out).connectors.aws.queues).toEqual([{ name: 'flag-given-auto-file-env-default-test' }]);
  });

  it('follows local and downloaded modules, and names one that is not downloaded', async () => {
    const module = `variable "queue" { type = object({ name = string, delay = optional(number, 7) }) }
resource "aws_sqs_queue" "q" {
  name = var.queue.name
  delay_seconds = var.queue.delay
}
output "name" { value = aws_sqs_queue.q.name }`;
    const { connectors, error } = await imported({
      'main.tf': `module "missing" { source = "git::https://user:secret@example.test/m.git?sshkey=secret" }
module "local" {
  source = "./queue"
  count = 2
  queue = { name = "q\${count.index}" }
}
module "remote" {
  source = "acme/queue/aws"
  queue = { name = "after-\${module.local[1].name}", delay = "1" }
}`,
      'queue/main.tf': module,
      '.terraform/modules/remote/main.tf': module,
      '.terraform/modules/modules.json': '{"Modules":[{"Key":"remote","Dir":".terraform/modules/remote"}]}',
    });
    expect(connectors.aws.queues).toEqual([
      { name: 'q0', attributes: { DelaySeconds: 7 } },
      { name: 'q1', attributes: { DelaySeconds: 7 } },
      { name: 'after-q1', attributes: { DelaySeconds: 1 } },
    ]);
    expect(error).toMatch(/main\.tf:1: module\.missing: skipped: the remote module .* Run `terraform init`/);
    expect(error).not.toContain('secret');
  });

  it('lists each unknown value with its file and line, and takes it from --parameter', async () => {
    const files = {
      'main.tf': `resource "aws_sqs_queue" "named" { name = "q-\${random_pet.p.id}" }
resource "aws_sqs_queue" "slow" {
  name = "slow"
  delay_seconds = try(var.delay, 1)
  tags = { a = "1", at = timestamp() }
}
resource "aws_sqs_queue" "many" { count = var.delay }
resource "aws_sqs_queue" "loop" { name = local.a }`,
      'other.tf': 'resource "random_pet" "p" {}\nvariable "delay" {}\nlocals { a = local.a }',
    };
    const { connectors, error } = await imported(files);
    expect(connectors.aws.queues).toEqual([{ name: 'slow', tags: { a: '1' } }]);
    for (const line of [
      /main\.tf:1: aws_sqs_queue\.named: skipped: .*--parameter random_pet\.p\.id=VALUE/,
      /main\.tf:4: aws_sqs_queue\.slow\.delay_seconds: skipped: var\.delay \(.*other\.tf:2\) has no value/,
      /main\.tf:5: aws_sqs_queue\.slow\.tags\.at: skipped: timestamp\(\) changes with every run/,
      /main\.tf:7: aws_sqs_queue\.many: skipped: var\.delay/,
      /main\.tf:8: aws_sqs_queue\.loop: skipped: .*local\.a refers to itself/,
    ])
      expect(error).toMatch(line);
    const given = await imported(files, '--parameter', 'random_pet.p.id=cat');
    expect(given.connectors.aws.queues[0]).toEqual({ name: 'q-cat' });
  });

  it('stops a text that doubles at the step limit, and a module that calls itself at the depth limit', async () => {
    const locals = Array.from({ length: 40 }, (_, at) => `v${at + 1} = "\${local.v${at}}\${local.v${at}}"`);
    const doubled = await imported({
      'main.tf': `locals {\nv0 = "x"\n${locals.join('\n')}\n}\nresource "aws_sqs_queue" "q" { name = local.v40 }`,
    });
    expect([doubled.code, doubled.error]).toEqual([2, expect.stringContaining('more than 3000000 steps')]);
    const { error } = await imported({ 'main.tf': 'module "m" { source = "./" }' });
    expect(error).toContain('modules are nested more than 16 levels deep');
  });

  it('suggests the root modules below a folder that has no Terraform files', async () => {
    const folder = dirname(written({ README: '', 'modules/a.tf': '', 'environments/dev/main.tf': '' }));
    const { code, error } = await polymq(['import', folder]);
    expect([code, error.trim().split('root module: ')[1]]).toEqual([2, join(folder, 'environments', 'dev')]);
  });

  it('reads files from Windows, with a byte-order mark and CRLF', async () => {
    const text =
      '\ufeffresource "aws_sqs_queue" "q" {\r\n  name = trimspace(<<-E\r\n    jobs\r\n  E\r\n  )\r\n}\r\n';
    expect((await imported({ 'main.tf': text })).connectors.aws.queues).toEqual([{ name: 'jobs' }]);
  });

  it("reads Terraform 0.11's maps and references", async () => {
    const { connectors } = await imported({
      'main.tf': `variable "env" {
  type = "string"
  default = "dev"
}
resource "aws_sqs_queue" "q" {
  name = "q"
  tags { Environment = "\${var.env}" }
}`,
    });
    expect(connectors.aws.queues).toEqual([{ name: 'q', tags: { Environment: 'dev' } }]);
  });

  it('keeps a dead-letter queue of the other type for a lenient broker', async () => {
    const file = written({
      'main.tf': `resource "aws_sqs_queue" "dead" { name = "dead" }
resource "aws_sqs_queue" "q" {
  name = "q.fifo"
  fifo_queue = true
  redrive_policy = jsonencode({ deadLetterTargetArn = aws_sqs_queue.dead.arn, maxReceiveCount = 2 })
}`,
    });
    const { out, error } = await polymq(['config', '--profile', 'dev', '--import', file]);
    expect(out + error).toContain('kept, but AWS would refuse it');
  });

  it("builds queues, topics and triggers from the stand-ins of AWS's registry modules", async () => {
    const file = written({
      'main.tf': `module "q" {
  source = "terraform-aws-modules/sqs/aws"
  name = "jobs"
  create_dlq = true
  create_queue_policy = true
  unknown_option = true
  queue_policy_statements = { news = {
    actions = ["sqs:SendMessage"]
    principals = [{ type = "Service", identifiers = ["sns.amazonaws.com"] }]
    condition = [{ test = "ArnEquals", variable = "aws:SourceArn", values = [module.t.topic_arn] }]
  } }
}
module "t" {
  source = "terraform-aws-modules/sns/aws"
  name = "news"
  subscriptions = { q = { protocol = "sqs", endpoint = module.q.queue_arn } }
}
module "f" {
  source = "terraform-aws-modules/lambda/aws"
  function_name = "work"
  timeout = 9
  event_source_mapping = { q = { event_source_arn = module.q.queue_arn, filter_criteria = { pattern = jsonencode({ body = { a = [1] } }) } } }
}`,
    });
    const { yaml, notes } = await converted(file, ['--lambda-endpoint', 'http://127.0.0.1:1']);
    expect(yaml).toMatchObject({
      connectors: {
        aws: {
          queues: [
            { name: 'jobs', deadLetter: { queue: 'jobs-dlq', maxReceiveCount: 5 } },
            { name: 'jobs-dlq' },
          ],
          topics: [{ name: 'news', subscriptions: [{ queue: 'jobs' }] }],
        },
      },
      functions: [{ name: 'work', timeout: 9 }],
      triggers: [
        { queue: 'jobs', function: 'work', filterCriteria: { filters: [{ pattern: '{"body":{"a":[1]}}' }] } },
      ],
    });
    expect(notes.join('\n')).toContain('module.q (unknown_option): skipped');
    expect(JSON.stringify(yaml)).toMatch(/"Resource":"[^"]*:jobs".*"aws:SourceArn":"[^"]*:news"/);
  });

  it('keeps Pub/Sub topics of the same name in two projects, and replaces a placeholder project', async () => {
    const file = written({
      'main.tf': `resource "google_pubsub_topic" "t" {
  for_each = toset(["<PROJECT>", "one", "two"])
  project = each.key
  name = "bills"
}
resource "google_pubsub_subscription" "s" {
  project = "two"
  name = "calc"
  topic = google_pubsub_topic.t["two"].id
  ack_deadline_seconds = 9000
  dynamic "retry_policy" {
    for_each = ["5s"]
    content { minimum_backoff = retry_policy.value }
  }
}`,
    });
    const { yaml, notes } = await converted(file);
    expect(yaml.connectors).toMatchObject({
      pubSub: {
        topics: ['polymq', 'one', 'two'].map((project) => ({ name: 'bills', project })),
        subscriptions: [
          { name: 'calc', project: 'two', topic: 'bills', retryPolicy: { minimumBackoff: '5s' } },
        ],
      },
    });
    expect(notes).toEqual([
      expect.stringContaining('main.tf:10: google_pubsub_subscription.s.ack_deadline_seconds: skipped'),
      expect.stringContaining("'<PROJECT>' is not the id of a project"),
    ]);
  });

  it("starts a broker from RabbitMQ's, Azure's and Confluent's resources", async () => {
    const file = written({
      'main.tf': `resource "rabbitmq_vhost" "v" { name = "shop" }
resource "rabbitmq_exchange" "e" {
  name = "events"
  vhost = rabbitmq_vhost.v.name
  settings { type = "topic" }
}
resource "rabbitmq_queue" "q" {
  name = "audit"
  vhost = rabbitmq_exchange.e.vhost
  settings { durable = true }
}
resource "rabbitmq_binding" "b" {
  source = rabbitmq_exchange.e.name
  vhost = rabbitmq_vhost.v.id
  destination = rabbitmq_queue.q.name
  destination_type = "queue"
  routing_key = "order.#"
}
resource "confluent_kafka_topic" "k" { topic_name = "clicks" }
resource "azurerm_servicebus_queue" "q" {
  name = "jobs"
  requires_session = true
}
resource "azurerm_servicebus_topic" "t" { name = "news" }
resource "azurerm_servicebus_subscription" "s" {
  name = "eu"
  topic_id = azurerm_servicebus_topic.t.id
  max_delivery_count = 2
}
resource "azurerm_servicebus_subscription_rule" "r" {
  name = "r"
  subscription_id = azurerm_servicebus_subscription.s.id
  filter_type = "CorrelationFilter"
  correlation_filter { properties = { n = 1 } }
}`,
    });
    const { yaml, notes } = await converted(file);
    expect(notes).toEqual([]);
    expect(yaml.connectors).toMatchObject({
      amqp: { bindings: [{ vhost: 'shop', source: 'events', destination: 'audit', routingKey: 'order.#' }] },
      kafka: { topics: [{ name: 'clicks', partitions: 6 }] },
      serviceBus: {
        queues: [{ name: 'jobs', requiresSession: true }],
        subscriptions: [
          {
            name: 'eu',
            topic: 'news',
            maxDeliveryCount: 2,
            rules: [{ correlationFilter: { properties: { n: '1' } } }],
          },
        ],
      },
    });
  });

  it.each([
    ['the log of `terraform plan -json`', '{"@level":"info","@module":"terraform.ui"}\n{"@level":"info"}\n'],
    ['a binary plan', `${'PK\x03\x04'.padEnd(30, '\0')}tfplan`],
  ])('names the right command when it is given %s', async (_, plan) => {
    const { code, error } = await imported({ plan });
    expect([code, error]).toEqual([2, expect.stringContaining('terraform show -json FILE')]);
  });

  it('reads a state, with its modules and without its data sources', async () => {
    const queue = (name: string, values = {}) => ({
      address: `aws_sqs_queue.${name}`,
      mode: 'managed',
      type: 'aws_sqs_queue',
      values: { name, name_prefix: '', fifo_queue: false, policy: '', tags: null, tags_all: {}, ...values },
    });
    const redrive_policy = '{"deadLetterTargetArn":"arn:aws:sqs:eu-west-1:1:dead","maxReceiveCount":3}';
    const root_module = {
      resources: [
        queue('dead', { arn: 'arn:aws:sqs:eu-west-1:1:dead' }),
        { ...queue('foreign'), mode: 'data' },
      ],
      child_modules: [{ address: 'module.m', resources: [queue('jobs', { redrive_policy })] }],
    };
    // Tools such as jq can change the order of the keys.
    const state = JSON.stringify({ values: { root_module }, terraform_version: '1.9.0' });
    const { connectors, error } = await imported({ 'state.json': state });
    expect(connectors.aws.region).toBe('eu-west-1');
    expect([connectors.aws.queues, error]).toEqual([
      [{ name: 'dead' }, { name: 'jobs', deadLetter: { queue: 'dead', maxReceiveCount: 3 } }],
      '',
    ]);
  });
});
