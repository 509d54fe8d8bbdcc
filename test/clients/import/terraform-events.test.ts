import { describe, expect, it } from 'vitest';
import { clientsAt } from '../eventbridge/rig.ts';
import { converted, imported, written } from './rig.ts';

describe("Terraform's EventBridge and Scheduler resources", () => {
  const QUEUE = 'resource "aws_sqs_queue" "q" { name = "q" }\n';

  it('route an event to a queue', async () => {
    const { running, notes } = await converted(
      written({
        'main.tf': `${QUEUE}resource "aws_cloudwatch_event_target" "t" {
  rule = aws_cloudwatch_event_rule.r.name
  event_bus_name = aws_cloudwatch_event_rule.r.event_bus_name
  arn = aws_sqs_queue.q.arn
  role_arn = var.unknown
  input_transformer {
    input_paths = { n = "$.detail.n" }
    input_template = "{\\"big\\": <n>}"
  }
}
resource "aws_cloudwatch_event_rule" "r" {
  name = "big"
  event_bus_name = aws_cloudwatch_event_bus.b.arn
  event_pattern = jsonencode({ detail = { n = [{ numeric = [">", 5] }] } })
}
resource "aws_cloudwatch_event_bus" "b" { name = "shop" }`,
      }),
    );
    expect(notes).toEqual([]);
    const clients = clientsAt(running.address('aws').port);
    for (const n of [1, 9]) await clients.put('shop', { n });
    const { Messages = [] } = await clients.sqs.receiveMessage({
      QueueUrl: 'q',
      WaitTimeSeconds: 20,
      MaxNumberOfMessages: 10,
    });
    expect(Messages.map(({ Body }) => JSON.parse(Body!))).toEqual([{ big: 9 }]);
  });

  it('carry over schedules, archives and API destinations, and leave out a rule whose pattern is unknown', async () => {
    const { yaml, notes } = await converted(
      written({
        'main.tf': `${QUEUE}resource "aws_cloudwatch_event_rule" "unknown" {
  name = "unknown"
  event_pattern = jsonencode({ source = [var.unknown] })
}
resource "aws_cloudwatch_event_rule" "tick" {
  name = "tick"
  schedule_expression = "rate(5 minutes)"
  is_enabled = false
}
resource "aws_cloudwatch_event_target" "t" {
  rule = aws_cloudwatch_event_rule.tick.id
  arn = aws_cloudwatch_event_api_destination.d.arn
  retry_policy { maximum_retry_attempts = 0 }
  dead_letter_config { arn = aws_sqs_queue.q.arn }
}
resource "aws_cloudwatch_event_connection" "c" {
  name = "c"
  authorization_type = "BASIC"
  auth_parameters {
    basic {
      username = "u"
      password = "p"
    }
  }
}
resource "aws_cloudwatch_event_api_destination" "d" {
  name = "hook"
  invocation_endpoint = "https://hooks.invalid/x"
  http_method = "PUT"
  connection_arn = aws_cloudwatch_event_connection.c.arn
}
data "aws_cloudwatch_event_bus" "default" { name = "default" }
resource "aws_cloudwatch_event_archive" "a" {
  name = "all"
  event_source_arn = data.aws_cloudwatch_event_bus.default.arn
}
resource "aws_scheduler_schedule_group" "g" { name = "g" }
resource "aws_scheduler_schedule" "s" {
  name = "nightly"
  group_name = aws_scheduler_schedule_group.g.id
  schedule_expression = "cron(0 3 * * ? 2150)"
  flexible_time_window { mode = "OFF" }
  target {
    arn = aws_sqs_queue.q.arn
    input = "go"
  }
}`,
      }),
    );
    const targets = [{ apiDestination: 'hook', retry: { maximumRetryAttempts: 0 }, deadLetterQueue: 'q' }];
    expect(yaml.connectors.aws).toMatchObject({
      buses: [
        {
          name: 'default',
          rules: [{ name: 'tick', schedule: 'rate(5 minutes)', enabled: false, targets }],
          archives: [{ name: 'all' }],
        },
      ],
      apiDestinations: [{ name: 'hook', method: 'PUT', auth: { basic: { username: 'u', password: 'p' } } }],
      schedules: [{ name: 'nightly', group: 'g', target: { queue: 'q', input: 'go' } }],
    });
    expect(notes).toEqual([
      expect.stringContaining(
        'main.tf:2: aws_cloudwatch_event_rule.unknown: skipped: event_pattern: var.unknown',
      ),
      expect.stringContaining('the broker will send matching events to hooks.invalid'),
    ]);
  });

  it('come from the stand-in of the registry module', async () => {
    const { connectors, error } = await imported({
      'main.tf': `${QUEUE}module "e" {
  source = "terraform-aws-modules/eventbridge/aws"
  bus_name = "shop"
  rules = { new_orders = { event_pattern = "{\\"source\\":[\\"a\\"]}", state = "disabled" } }
  targets = { new_orders = [{ name = "q", arn = aws_sqs_queue.q.arn, input_path = "$.detail" }] }
  schedules = { daily = { schedule_expression = "rate(1 day)", timezone = "Europe/Paris", arn = aws_sqs_queue.q.arn } }
}`,
    });
    expect(error).toBe('');
    expect(connectors.aws).toMatchObject({
      buses: [
        {
          name: 'shop',
          rules: [
            { name: 'new-orders-rule', enabled: false, targets: [{ queue: 'q', inputPath: '$.detail' }] },
          ],
        },
      ],
      schedules: [{ name: 'daily-schedule', timezone: 'Europe/Paris', target: { queue: 'q' } }],
    });
  });
});
