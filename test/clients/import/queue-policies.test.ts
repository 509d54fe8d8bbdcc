import { expect, it } from 'vitest';
import { allowsSender } from '../../../src/connectors/aws/shared/access/policy-evaluation.ts';
import { arnOf } from '../eventbridge/rig.ts';
import { imported } from './rig.ts';

/** The imported queues that the topic `news` and the rule `r` may send to. */
async function reachable(files: Record<string, string>) {
  const { connectors, error } = await imported(files);
  const queues: { name: string; attributes?: { Policy?: Record<string, unknown> } }[] = connectors.aws.queues;
  const from = (source: string) =>
    queues
      .filter(({ name, attributes }) => allowsSender(attributes?.Policy, source, arnOf('sqs', name)))
      .map(({ name }) => name);
  return { topic: from(arnOf('sns', 'news')), rule: from(arnOf('events', 'rule/r')), error };
}

it("carries CloudFormation's queue policies, those that SAM generates, and a target's role", async () => {
  const statement =
    '{ Effect: Allow, Principal: { Service: sns.amazonaws.com }, Action: "sqs:SendMessage", Resource: "*", Condition: { ArnEquals: { "aws:SourceArn": !Ref news } } }';
  const found = await reachable({
    'template.yaml': `Resources:
  news: { Type: AWS::SNS::Topic }
${['a', 'b', 'inline', 'role', 'closed'].map((name) => `  ${name}: { Type: AWS::SQS::Queue }`).join('\n')}
  Both:
    Type: AWS::SQS::QueuePolicy
    Properties:
      Queues: [!Ref a, !Ref b, elsewhere]
      PolicyDocument: { Statement: [${statement}, { Principal: !ImportValue unknown }] }
  Inline:
    Type: AWS::SQS::QueueInlinePolicy
    Properties: { Queue: !Ref inline, PolicyDocument: { Statement: ${statement} } }
  r:
    Type: AWS::Events::Rule
    Properties:
      EventPattern: { source: [shop] }
      Targets: [{ Id: a, Arn: !GetAtt role.Arn, RoleArn: !GetAtt Role.Arn }, { Id: b, Arn: !GetAtt closed.Arn }]
  Work:
    Type: AWS::Serverless::Function
    Properties: { Events: { News: { Type: SNS, Properties: { Topic: !Ref news, SqsSubscription: true } } } }
`,
  });
  expect(found).toMatchObject({ topic: ['a', 'b', 'inline', 'WorkNewsQueue'], rule: ['role'] });
  expect(found.error).toContain('Both.PolicyDocument.Statement[1]: skipped');
  expect(found.error).toContain("the queue 'elsewhere' is not imported");
});

it("carries Terraform's queue policies and a target's role", async () => {
  const found = await reachable({
    'main.tf': `resource "aws_sns_topic" "t" { name = "news" }
resource "aws_sqs_queue" "a" { name = "a" }
resource "aws_sqs_queue" "role" { name = "role" }
resource "aws_sqs_queue_policy" "a" {
  queue_url = aws_sqs_queue.a.id
  policy = jsonencode({ Statement = [{ Effect = "Allow", Principal = "*", Action = "sqs:SendMessage", Resource = aws_sqs_queue.a.arn,
    Condition = { ArnEquals = { "aws:SourceArn" = aws_sns_topic.t.arn } } }] })
}
resource "aws_cloudwatch_event_rule" "r" {
  name = "r"
  event_pattern = jsonencode({ source = ["shop"] })
}
resource "aws_cloudwatch_event_target" "role" {
  rule = "r"
  arn = aws_sqs_queue.role.arn
  role_arn = data.terraform_remote_state.iam.outputs.role
}`,
  });
  expect(found).toMatchObject({ topic: ['a'], rule: ['role'] });
});
