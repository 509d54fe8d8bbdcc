import { dirname, join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { converted, imported, written } from './rig.ts';

describe("Azure's files", () => {
  const config = (sql: string): string => `{ // A comment
    "UserConfig": { "Namespaces": [{ "Topics": [{ "Name": "t", "Subscriptions": [{ "Name": "s", "Rules": [
      { "Name": "r", "Properties": { "FilterType": "Sql", "SqlFilter": { "SqlExpression": "${sql}" } } }] }] }] }] } }`;

  it("reads the emulator's rules, and names one that is invalid", async () => {
    const { connectors } = await imported({ 'Config.json': config('a = 1') });
    expect(connectors.serviceBus.subscriptions).toEqual([
      { name: 's', topic: 't', rules: [{ name: 'r', sqlFilter: 'a = 1' }] },
    ]);
    const { code, error } = await imported({ 'Config.json': config('a = = 1') });
    expect([code, error]).toEqual([2, expect.stringContaining('Subscriptions[s].Rules[r]')]);
  });

  it('expands the loops of an ARM template whose namespace is unknown', async () => {
    const queue = {
      type: 'Microsoft.ServiceBus/namespaces/queues',
      copy: { name: 'all', count: "[length(parameters('queues'))]" },
      name: "[format('{0}/{1}', uniqueString(resourceGroup().id), parameters('queues')[copyIndex()])]",
      properties: { maxDeliveryCount: '[add(copyIndex(), 2)]' },
    };
    const template = {
      $schema: 'deploymentTemplate.json#',
      parameters: { queues: { defaultValue: ['a', 'b'] } },
      resources: { queue },
    };
    const { connectors } = await imported({ 'main.json': JSON.stringify(template, null, 2) });
    expect(connectors.serviceBus.queues).toEqual([
      { name: 'a', maxDeliveryCount: 2 },
      { name: 'b', maxDeliveryCount: 3 },
    ]);
  });

  const rule = (Properties: object) => ({ Rules: [{ Name: 'r', Properties }] });
  it.each([
    [rule({}), 'Rules[r]: the rule cannot be understood: it needs a FilterType'],
    [
      rule({ FilterType: 'Sql' }),
      'Rules[r]: the rule cannot be understood: its SqlFilter has no SqlExpression',
    ],
    [
      rule({ FilterType: 'Regex', SqlFilter: { SqlExpression: '1=1' } }),
      'FilterType must be Sql or Correlation',
    ],
    [rule({ FilterType: 'Correlation', CorrelationFilter: {} }), 'its CorrelationFilter has no condition'],
    [rule({ FilterType: 'Correlation', CorrelationFilter: { Lable: 'a' } }), 'Lable is not known'],
    [rule({ SqlFilter: { SqlExpression: '1=1' }, Action: { SqlExpression: 'SET' } }), 'Rules[r]: '],
    [{ Properties: rule({}) }, 'Properties.Rules: the rule cannot be understood'],
    [{ Rule: [] }, 'Subscriptions[s].Rule: the rule cannot be understood'],
  ])('refuses the subscription %j', async (fields, message) => {
    const Topics = [{ Name: 't', Subscriptions: [{ Name: 's', ...fields }] }];
    const { code, error } = await imported({
      'Config.json': JSON.stringify({ UserConfig: { Namespaces: [{ Topics }] } }),
    });
    expect([code, error]).toEqual([2, expect.stringContaining(message)]);
  });

  const nested = (properties: object): string =>
    JSON.stringify({
      $schema: 'deploymentTemplate.json#',
      parameters: { topic: { type: 'string' }, filter: { type: 'string' } },
      resources: [
        {
          type: 'Microsoft.ServiceBus/namespaces/topics',
          name: "[concat('ns/', parameters('topic'))]",
          resources: [
            { type: 'Subscriptions', name: 's', resources: [{ type: 'Rules', name: 'r', properties }] },
          ],
        },
      ],
    });

  it("reads the older form of an ARM template's rule, and a parameters file without $schema", async () => {
    const file = written({
      'main.json': nested({ filter: { sqlExpression: 'a = 1' }, action: { sqlExpression: 'set b = 2' } }),
      'values.json': '{ "parameters": { "topic": { "value": "news" } } }',
    });
    const { yaml } = await converted(file, [join(dirname(file), 'values.json')]);
    expect(yaml.connectors).toMatchObject({
      serviceBus: {
        subscriptions: [
          { name: 's', topic: 'news', rules: [{ name: 'r', sqlFilter: 'a = 1', action: 'set b = 2' }] },
        ],
      },
    });
  });

  it('refuses an ARM template whose rule has an unknown value', async () => {
    const main = nested({ filterType: 'SqlFilter', sqlFilter: { sqlExpression: "[parameters('filter')]" } });
    const { code, error } = await imported({ 'main.json': main }, '--parameter', 'topic=t');
    expect([code, error]).toEqual([
      2,
      expect.stringMatching(/rule t\/s\/r: the rule cannot be understood: .*filter/),
    ]);
  });

  it('tells how to compile Bicep', async () => {
    expect((await imported({ 'main.bicep': 'param name string' })).error).toContain('az bicep build');
  });
});
