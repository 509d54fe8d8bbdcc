import { describe, expect, it } from 'vitest';
import { imported, polymq, written } from './rig.ts';

const arm = (resources: object, more: object = {}): string =>
  JSON.stringify({ $schema: 'deploymentTemplate.json#', languageVersion: '2.0', resources, ...more });
const NAMESPACES = 'Microsoft.ServiceBus/namespaces';

describe('missing parameters', () => {
  it.each<[string, string]>([
    [
      'main.tf',
      `${['a', 'b', 'c', 'd', 'unused'].map((name) => `variable "${name}" {}`).join('\n')}
resource "aws_sqs_queue" "q" {
  count = var.a == "" ? 0 : length(var.b)
  name = "\${count.index}-\${upper(var.c)}"
  tags = { team = var.d }
}
resource "aws_db_instance" "db" { password = var.unused }`,
    ],
    [
      'template.yaml',
      `Parameters: { a: {}, b: {}, c: {}, unused: {} }
Conditions: { Wanted: !Equals [!Ref a, x] }
Resources:
  Queue:
    Type: AWS::SQS::Queue
    Condition: Wanted
    Properties: { QueueName: !Join ['-', [!Sub '\${b}-\${c}', !ImportValue d]] }
  Table: { Type: AWS::DynamoDB::Table, Properties: { TableName: !Ref unused } }`,
    ],
    [
      'serverless.yml',
      `service: shop
provider: { name: aws, role: '\${param:unused}' }
resources:
  Resources:
    Queue:
      Type: AWS::SQS::Queue
      Properties: { QueueName: '\${opt:a}-\${param:b}-\${opt:c}', DelaySeconds: '\${param:d}' }`,
    ],
    [
      'main.json',
      arm(
        {
          queue: {
            type: `${NAMESPACES}/queues`,
            condition: "[equals(parameters('a'), parameters('b'))]",
            name: "[variables('name')]",
          },
          site: { type: 'Microsoft.Web/sites', name: "[parameters('unused')]" },
        },
        {
          parameters: { a: {}, b: {}, c: {}, d: {}, unused: {} },
          variables: { name: "[concat('ns/', parameters('c'), parameters('d'))]" },
        },
      ),
    ],
  ])('are asked for at once in %s', async (name, text) => {
    const lastLine = (await imported({ [name]: text })).error.trim().split('\n').at(-1) ?? '';
    expect(lastLine.match(/\w+(?==VALUE)/g)?.sort()).toEqual(['a', 'b', 'c', 'd']);
    const given = await imported(
      { [name]: text },
      ...['a', 'b', 'c', 'd'].flatMap((one) => ['--parameter', `${one}=x`]),
    );
    expect([given.code, given.error]).toEqual([0, expect.not.stringContaining('--parameter')]);
  });
});

describe('other resources', () => {
  const typed = (key: string, ...types: string[]) =>
    Object.fromEntries(types.map((type, at) => [`R${at}`, { [key]: type }]));
  it.each([
    [
      'main.tf',
      ['aws_s3_bucket', 'aws_s3_bucket', 'aws_vpc', 'aws_pipes_pipe']
        .map((type, at) => `resource "${type}" "r${at}" {}`)
        .join('\n'),
      'aws_s3_bucket (2), aws_vpc',
      'aws_pipes_pipe.r3: skipped',
    ],
    [
      'template.json',
      JSON.stringify({
        Resources: typed('Type', 'AWS::S3::Bucket', 'AWS::S3::Bucket', 'AWS::EC2::VPC', 'AWS::Pipes::Pipe'),
      }),
      'AWS::S3::Bucket (2), AWS::EC2::VPC',
      'R3 (AWS::Pipes::Pipe): skipped',
    ],
    [
      'main.json',
      arm(
        typed(
          'type',
          'Microsoft.Web/sites',
          'Microsoft.Web/sites',
          'Microsoft.Sql/servers',
          'Microsoft.EventGrid/topics',
        ),
      ),
      'Microsoft.Web/sites (2), Microsoft.Sql/servers',
      'Microsoft.EventGrid/topics: skipped',
    ],
  ])('are summed up in one line for %s, unless they concern messaging', async (name, text, types, own) => {
    const { error } = await imported({ [name]: text });
    expect(error.match(/\d+ skipped as not a messaging resource.*/g)).toEqual([
      `3 skipped as not a messaging resource: ${types}`,
    ]);
    expect(error).toContain(own);
  });

  it('are named if they are in a Terraform file beside the given one', async () => {
    const file = written({
      'main.tf': 'resource "azurerm_servicebus_topic" "t" { name = "t" }',
      'rules.tf': 'resource "azurerm_servicebus_subscription_rule" "r" {}',
    });
    expect((await polymq(['import', file])).error).toMatch(
      /rules\.tf: azurerm_servicebus_subscription_rule\.r: skipped/,
    );
  });
});

describe('Service Bus entities', () => {
  const REGIONS = ['eu', 'us'];
  const each = (parent: string): string => `for_each = azurerm_servicebus_${parent}\nname = "a"`;
  it.each([
    [
      'main.tf',
      `resource "azurerm_servicebus_namespace" "n" {\nfor_each = toset(["eu", "us"])\nname = each.key\n}
resource "azurerm_servicebus_topic" "t" {\n${each('namespace.n')}\nnamespace_id = each.value.id\n}
resource "azurerm_servicebus_subscription" "s" {\n${each('topic.t')}\ntopic_id = each.value.id\n}
resource "azurerm_servicebus_subscription_rule" "r" {
for_each = azurerm_servicebus_subscription.s
name = each.key
subscription_id = each.value.id
filter_type = "SqlFilter"
sql_filter = "1=1"
}`,
    ],
    [
      'Config.json',
      JSON.stringify({
        UserConfig: {
          Namespaces: REGIONS.map((Name) => {
            const Rules = [{ Name, Properties: { SqlFilter: { SqlExpression: '1=1' } } }];
            return { Name, Topics: [{ Name: 'a', Subscriptions: [{ Name: 'a', Rules }] }] };
          }),
        },
      }),
    ],
    [
      'main.json',
      arm(
        REGIONS.flatMap((name) => [
          { type: `${NAMESPACES}/topics/subscriptions`, name: `${name}/a/a` },
          {
            type: `${NAMESPACES}/topics/subscriptions/rules`,
            name: `${name}/a/a/${name}`,
            properties: { sqlFilter: { sqlExpression: '1=1' } },
          },
        ]),
      ),
    ],
  ])('of the first namespace win in %s, and get no rules of the second', async (name, text) => {
    const { connectors, error } = await imported({ [name]: text });
    expect(connectors.serviceBus.subscriptions).toEqual([
      { name: 'a', topic: 'a', rules: [{ name: 'eu', sqlFilter: '1=1' }] },
    ]);
    expect(error).toContain("the namespaces 'eu' and 'us' both have");
  });

  it('have a slash for each tilde, also as forwarding targets', async () => {
    const Queues = [{ Name: 'shop~orders' }, { Name: 'in', Properties: { ForwardTo: 'shop~orders' } }];
    const { connectors } = await imported({
      'Config.json': JSON.stringify({ UserConfig: { Namespaces: [{ Queues }] } }),
    });
    expect(connectors.serviceBus.queues).toEqual([
      { name: 'shop/orders' },
      { name: 'in', forwardTo: 'shop/orders' },
    ]);
  });

  it.each([
    [{ sku: { name: 'Premium' } }, { maxMessageSizeInKilobytes: 2048 }, ''],
    [{ existing: true }, {}, 'maxMessageSizeInKilobytes: skipped'],
  ])('keep their settings if one depends on the namespace %j', async (namespace, settings, note) => {
    const premium = "equals(reference('ns', '2021-11-01', 'full').sku.name, 'Premium')";
    const size = `if(${premium}, createObject('maxMessageSizeInKilobytes', 2048), createObject())`;
    const { connectors, error } = await imported({
      'main.json': arm({
        ns: { type: NAMESPACES, name: 'ns', ...namespace },
        topic: {
          type: `${NAMESPACES}/topics`,
          name: 'ns/t',
          properties: `[union(createObject('requiresDuplicateDetection', true()), ${size})]`,
        },
      }),
    });
    expect(connectors.serviceBus.topics).toEqual([
      { name: 't', requiresDuplicateDetection: true, ...settings },
    ]);
    expect(error).toContain(note);
  });
});
