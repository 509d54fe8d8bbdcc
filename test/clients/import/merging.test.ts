import { describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import { polymq, sample, written } from './rig.ts';

interface Shown {
  readonly connectors: {
    readonly aws: { readonly port: number; readonly queues: object[]; readonly topics: object[] };
  };
  readonly functions: object[];
}

/** What `polymq config` prints, which is what `polymq dev` and `polymq serve` would run with. */
async function configured(
  args: readonly string[],
  environment: Record<string, string> = {},
): Promise<Shown & { readonly warnings: string }> {
  const { code, out, error } = await polymq(['config', ...args], environment);
  if (code !== 0) throw new Error(error);
  return { ...(parse(out) as Shown), warnings: error };
}

describe('--import', () => {
  it('joins several files, and reports a setting that they disagree on', async () => {
    const { connectors, warnings } = await configured([
      '--import',
      sample('elasticmq.conf'),
      '--import',
      sample('goaws.yaml'),
    ]);
    expect(connectors.aws.port).toBe(9400);
    expect(connectors.aws.queues).toHaveLength(7);
    expect(warnings).toContain(
      'conflict: connectors.aws.port has another value in an earlier file, which is used',
    );
  });

  it('merges with the configuration file field by field, and that file wins a conflict', async () => {
    const config = written({
      'polymq.yaml': `connectors:
  aws:
    queues: [own, { name: jobs, attributes: { VisibilityTimeout: 1, DelaySeconds: 2 } }, audit]
    topics: [{ name: alerts, subscriptions: [own, audit] }]`,
    });
    const { connectors, warnings } = await configured(['--config', config, '--import', sample('goaws.yaml')]);
    expect(connectors.aws.queues).toMatchObject([
      { name: 'own' },
      {
        name: 'jobs',
        attributes: { VisibilityTimeout: '1', DelaySeconds: '2' },
        deadLetter: { queue: 'jobs-failed' },
      },
      { name: 'audit', attributes: { VisibilityTimeout: '12' } },
      { name: 'jobs-failed' },
    ]);
    expect(connectors.aws.topics).toMatchObject([
      { subscriptions: [{ queue: 'own' }, { queue: 'audit' }, { queue: 'jobs' }] },
    ]);
    expect(warnings.match(/conflict: .*/g)).toEqual([
      expect.stringMatching(
        /queues \(jobs\).attributes.VisibilityTimeout has another value in .*polymq.yaml:3/,
      ),
    ]);
  });

  it('keeps a configured function whose URL excludes the imported endpoint', async () => {
    const own = { name: 'Worker', url: 'http://localhost/own' };
    const { functions, warnings } = await configured([], {
      FUNCTIONS: JSON.stringify([own]),
      POLYMQ_IMPORT: sample('template.yaml'),
      POLYMQ_IMPORT_LAMBDA_ENDPOINT: 'http://localhost:3001',
    });
    expect(functions).toEqual([own]);
    expect(warnings).toContain('conflict: functions (Worker)');
  });

  it('is read from variables, which win over an imported port', async () => {
    const { connectors, warnings } = await configured([], {
      POLYMQ_IMPORT: `${sample('goaws.yaml')}, ${sample('template.yaml')}`,
      POLYMQ_IMPORT_STAGE: 'Staging',
      POLYMQ_IMPORT_PARAMETERS: 'Teams=a,b,Env=live',
      CONNECTORS_AWS_PORT: '4566',
    });
    expect(connectors.aws).toMatchObject({
      port: 4566,
      queues: [{ name: 'staged' }, { name: 'live-tickets-us-east-1', tags: { team: 'b' } }, {}, {}],
    });
    expect(warnings).not.toContain('is not a setting');
  });

  it('adds the flag to the variable', async () => {
    const { connectors } = await configured(['--import', sample('elasticmq.conf')], {
      POLYMQ_IMPORT: sample('goaws.yaml'),
    });
    expect(connectors.aws.queues).toHaveLength(7);
  });

  it('does not hide an error in the list that it merges with', async () => {
    const config = written({ 'polymq.yaml': 'connectors: { aws: { queues: [{ nmae: a }] } }' });
    await expect(configured(['--config', config, '--import', sample('goaws.yaml')])).rejects.toThrow(
      /Did you mean name/,
    );
  });
});

describe('--config', () => {
  it.for([
    ['elasticmq.conf', 'an ElasticMQ file'],
    ['goaws.yaml', 'a GoAws file'],
    ['template.yaml', 'a CloudFormation template'],
    ['Shop.template.json', 'a CloudFormation template'],
    ['serverless.yml', 'a Serverless Framework file'],
    ['definitions.json', 'a RabbitMQ definitions file'],
  ] as const)('points from %s to polymq import', async ([name, format]) => {
    const file = sample(name);
    const { code, error } = await polymq(['config', '--config', file]);
    expect(code).toBe(2);
    expect(error.trimEnd().split('\n')).toEqual([
      expect.stringContaining(
        `polymq: ${file} looks like ${format}. Convert it with \`polymq import ${file}\``,
      ),
    ]);
  });
});
