import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { imported, polymq, sample, written } from './rig.ts';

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
async function encoded(
  expressions: readonly string[],
  files: Record<string, string> = { 'variables.tf': VARIABLES },
) {
  const queues = expressions.map(
    (expression, at) =>
      `resource "aws_sqs_queue" "q${at}" {\nname = "q${at}"\ntags = { v = jsonencode(${expression}) }\n}`,
  );
  const { connectors, error } = await imported({ 'main.tf': queues.join('\n'), ...files });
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

describe("Terraform's references", () => {
  it('have the values that `terraform apply` 1.11 gives them', async () => {
    const results = {
      'resource.terraform_data.one.input': '"a"',
      'resource.terraform_data.n[1].input': '"n1"',
      'resource.terraform_data.n.*.input': '["n0","n1"]',
      'resource.terraform_data.m["x"].input': '"x1"',
      '[for resource in local.l : resource.a[0]]': '[1,3]',
      '(terraform_data.one)["input"]': '"a"',
      'terraform_data.one.output': '"a"',
      'terraform_data.one[*].input': '["a"]',
      'terraform_data.one.*.input': '["a"]',
      'terraform_data.n.1.input': '"n1"',
      'terraform_data.n["1"].input': '"n1"',
      'terraform_data.n[*].input': '["n0","n1"]',
      'terraform_data.n[*]["input"]': '["n0","n1"]',
      'terraform_data.n.*.input[1]': '"n1"',
      'one(terraform_data.zero[*].input)': 'null',
      'try(terraform_data.zero[0].input, "none")': '"none"',
      'length(terraform_data.n)': '2',
      'terraform_data.m["x"].input': '"x1"',
      'values(terraform_data.m)[*].input': '["x1","y2"]',
      '[for k, v in terraform_data.chain : "${k}${v.input}"]': '["xx1","yy2"]',
      'lookup(terraform_data.one, "input")': '"a"',
      '(terraform_data.one).input': '"a"',
      'var.o': '{"a":"1","b":2}',
      'local.a-b': '"dash"',
      'local.l[*].a[0]': '[1,3]',
      'local.l.*.a[0]': '[1,2]',
      'local.l.*.a.0': '[1,3]',
      'local.l[*].a[*]': '[[1,2],[3,4]]',
      'local.grid.1[0]': '3',
      'local.grid[ /* c */ 1][0]': '3',
      'local.grid[1 /* c */][0]': '3',
      'local . grid . 1': '[3,4]',
      'null[*]': '[]',
      'module.one.n': '"d"',
      'module.one["n"]': '"d"',
      'module.one.long': '"d"',
      'module.one.whole.input': '"d"',
      'module.one.paths': '["child","."]',
      'keys(module.one)': '["long","n","paths","whole"]',
      'try(module.one["no"], "none")': '"none"',
      'lookup(module.one, "no", "none")': '"none"',
      'module.n[1].n': '1',
      'module.n[*].n': '[0,1]',
      'module.m["p"].n': '"p"',
      'module.m.q.n': '"q"',
      '{ for k, m in module.m : k => m.n }': '{"p":"p","q":"q"}',
      '{ (local.a-b) = 1, "${var.o.a}" = 2 }': '{"1":2,"dash":1}',
      '"%{ for x in terraform_data.n }${x.input}%{ endfor }"': '"n0n1"',
      '[path.module, path.root]': '[".","."]',
      'terraform.workspace': '"default"',
    };
    const { values } = await encoded(Object.keys(results), {
      'named.tf': readFileSync(sample('references/main.tf'), 'utf8'),
      'child/main.tf': readFileSync(sample('references/child/main.tf'), 'utf8'),
    });
    expect(Object.fromEntries(Object.keys(results).map((key, at) => [key, values[at]]))).toEqual(results);
  });

  it('include ephemeral values, blocks with keys, and the names of other versions', async () => {
    const { values } = await encoded(
      [
        '[tofu.workspace, terraform.env, terraform.applying]',
        '[ephemeral.acme_token.a.size, ephemeral.acme_token.b.size]',
        '[acme_host.h.device["a#b"].size, { for k, d in acme_host.h.device : k => d.size }]',
      ],
      {
        'a.tf':
          'ephemeral "acme_token" "a" { size = 1 }\nresource "acme_host" "h" {\ndevice "a#b" { size = 3 }\n}',
        'b.tf.json': '{ "ephemeral": { "acme_token": { "b": { "size": 2 } } } }',
      },
    );
    expect(values).toEqual(['["default","default",true]', '[1,2]', '[3,{"a#b":3}]']);
  });
});

describe('an import that skips something', () => {
  const strict = { STRICT_POINTS: 'import-skipped' };

  it.each([
    ['main.tf', 'resource "aws_sqs_queue" "q" { name = local.missing }'],
    ['elasticmq.conf', 'queues { q { delay = soon } }'],
  ])('from %s says so, and fails at its strict point', async (name, text) => {
    const file = written({ [name]: text });
    expect(await polymq(['import', file])).toMatchObject({
      code: 0,
      error: expect.stringContaining('is incomplete'),
    });
    const refused = {
      code: 2,
      out: '',
      error: expect.stringMatching(/skipped: .*strict point import-skipped/s),
    };
    expect(await polymq(['import', file, '--strict-points', 'import-skipped'])).toMatchObject(refused);
    expect(await polymq(['config', '--import', file], strict)).toMatchObject(refused);
  });

  it('is complete if that has nothing to do with messaging', async () => {
    const file = written({
      'main.tf': 'resource "aws_sqs_queue" "q" { name = "q" }\nresource "aws_vpc" "v" {}',
    });
    expect(await polymq(['import', file], strict)).toMatchObject({ code: 0 });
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
    'resource.google_cloud_run_service.s.status[0].url',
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
