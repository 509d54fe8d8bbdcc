import { describe, expect, it } from 'vitest';
import { imported, polymq, written } from './rig.js';

const VARIABLES = `variable "none" {
  type = list(string)
  default = []
}
variable "mixed" {
  type = map(any)
  default = { a = 1, b = "x" }
}
variable "id" {
  type = number
  default = 1234567890123456789
}
variable "missing" {}`;

/** Imports one queue for each expression, whose tag is the expression as JSON. */
async function encoded(expressions: readonly string[]) {
  const queues = expressions.map(
    (expression, at) =>
      `resource "aws_sqs_queue" "q${at}" {\nname = "q${at}"\ntags = { v = jsonencode(${expression}) }\n}`,
  );
  const { connectors, error } = await imported({ 'main.tf': queues.join('\n'), 'variables.tf': VARIABLES });
  return { values: connectors.aws.queues.map((queue: { tags?: { v: string } }) => queue.tags?.v), error };
}

describe("Terraform's types and numbers", () => {
  it('gives the results of `terraform console` 1.11', async () => {
    const results = {
      'var.none == []': 'false',
      'tolist(["a"]) == ["a"]': 'false',
      'split(",", "a") == tolist(["a"])': 'true',
      'toset(["a"]) == ["a"]': 'false',
      'concat(["a"], var.none) == ["a"]': 'true',
      'merge({ a = 1 }, {}) == { a = 1 }': 'true',
      'keys(var.mixed) == ["a", "b"]': 'false',
      '[for x in var.none : x] == []': 'true',
      'jsondecode("[[1]]") == [[1]]': 'true',
      '1 == "1"': 'false',
      'true ? 1 : "a"': '"1"',
      'true ? 1 : null': '1',
      'true ? [1, "a"] : []': '["1","a"]',
      'true ? [1, "a"] : [2, "b"]': '[1,"a"]',
      'true ? { a = true, b = 1 } : { a = "x", b = 2 }': '{"a":"true","b":1}',
      'true ? 1 : var.none[0]': '1',
      'var.mixed': '{"a":"1","b":"x"}',
      'toset([1, "1", "a"])': '["1","a"]',
      'coalesce(1, "a")': '"1"',
      'compact([1])': '["1"]',
      '[1234567890123456789, -9007199254740993, 0.12345678901234567891]':
        '[1234567890123456789,-9007199254740993,0.12345678901234567891]',
      '[var.id, tostring(var.id), format("%d", var.id)]':
        '[1234567890123456789,"1234567890123456789","1234567890123456789"]',
      'jsondecode("[1234567890123456789]")': '[1234567890123456789]',
      'var.id == 1234567890123456788': 'false',
      '[30 * 1.5, 1 / 10, floor(100 / 3), ceil(31 * 1.1), min(10 / 3, 2)]': '[45,0.1,33,35,2]',
      '"${0.0000001}s"': '"0.0000001s"',
    };
    const { values, error } = await encoded(Object.keys(results));
    expect(Object.fromEntries(Object.keys(results).map((key, at) => [key, values[at]]))).toEqual(results);
    expect(error).toBe('');
  });

  it('points to a plan where it cannot be sure', async () => {
    const unsure = [
      'ceil(1.1 * 100)',
      '0.1 + 0.2',
      '1 / 3',
      '0.1 + 0.2 == 0.3',
      'var.id + 1',
      '9007199254740991 + 2',
      'pow(2, 64)',
      'var.none == compact([""])',
    ];
    const { values, error } = await encoded([...unsure, 'true ? 1 : var.missing']);
    expect(values).toEqual([...unsure.map(() => undefined), '1']);
    expect(error.match(/cannot be sure of .*terraform show -json/g)).toHaveLength(unsure.length + 1);
  });

  it('keeps a long number in a filter policy, also in the JSON syntax', async () => {
    const { connectors } = await imported({
      'main.tf': `resource "aws_cloudwatch_event_rule" "r" {
  name = "r"
  event_pattern = jsonencode({ detail = { id = local.ids } })
}`,
      'ids.tf.json': '{ "locals": { "ids": [1234567890123456789] } }',
    });
    expect(connectors.aws.buses[0].rules[0].pattern).toBe('{"detail":{"id":[1234567890123456789]}}');
  });
});

describe('values that only a deployment has', () => {
  it.each([
    'google_cloud_run_service.s.status[0].url',
    'google_cloud_run_service.s.template[0].uri',
    'one(google_cloud_run_service.s.status[*].url)',
    'data.terraform_remote_state.r.outputs["a b"]',
    'lookup(data.terraform_remote_state.r.outputs, "url", "")',
    'module.remote.urls.first',
  ])('takes %s from the parameter that the note suggests', async (endpoint) => {
    const files = {
      'main.tf': `resource "google_cloud_run_service" "s" {
  template { size = 1 }
}
data "terraform_remote_state" "r" {}
module "remote" { source = "acme/service/google" }
resource "google_pubsub_subscription" "s" {
  name = "pushed"
  topic = "jobs"
  push_config { push_endpoint = ${endpoint} }
}`,
    };
    const [, name] = /push_endpoint: .*--parameter '?(.*)=VALUE/.exec((await imported(files)).error) ?? [];
    const { connectors } = await imported(files, '--parameter', `${name}=http://127.0.0.1:1/push`);
    expect(connectors.pubSub.subscriptions[0].pushConfig).toEqual({
      pushEndpoint: 'http://127.0.0.1:1/push',
    });
  });

  it('renders a template_file', async () => {
    const { connectors } = await imported({
      'main.tf': `resource "aws_sqs_queue" "dead" { name = "dead" }
data "template_file" "policy" {
  template = file("policy.json")
  vars = { arn = aws_sqs_queue.dead.arn, count = 2 }
}
resource "aws_sqs_queue" "q" {
  name = "q"
  redrive_policy = data.template_file.policy.rendered
}`,
      'policy.json': '{"deadLetterTargetArn":"${arn}","maxReceiveCount":${count}}',
    });
    expect(connectors.aws.queues[1].deadLetter).toEqual({ queue: 'dead', maxReceiveCount: 2 });
  });
});

describe('a placeholder in jsonencode', () => {
  const target = (template: string) => ({
    'main.tf': `resource "aws_sqs_queue" "q" { name = "q" }
resource "aws_cloudwatch_event_rule" "r" {
  name = "r"
  event_pattern = jsonencode({ detail = { n = [{ numeric = [">", 1] }] } })
}
resource "aws_cloudwatch_event_target" "t" {
  rule = "r"
  arn = aws_sqs_queue.q.arn
  input_transformer {
    input_paths = { id = "$.id" }
    input_template = ${template}
  }
}`,
  });
  const ENCODED = 'jsonencode({ id = "<id>" })';

  it.each([
    [ENCODED, true],
    [String.raw`replace(replace(${ENCODED}, "\\u003c", "<"), "\\u003e", ">")`, false],
  ])('is filled, with a note if AWS would not fill it: %s', async (template, hasNote) => {
    const { connectors, error } = await imported(target(template));
    const [rule] = connectors.aws.buses[0].rules;
    expect(rule.pattern).toContain('">"');
    expect(JSON.stringify(rule.targets)).toContain('<id>');
    expect(error.includes('AWS never fills it')).toBe(hasNote);
  });

  it('stays escaped in strict mode', async () => {
    const { out, error } = await polymq(['config', '--import', written(target(ENCODED))], {
      STRICT_ENABLE: 'true',
    });
    expect(out + error).toMatch(/AWS never fills it\. Use a heredoc instead(?!\. Polymq)/);
    expect(out).not.toContain('<id>');
  });
});
