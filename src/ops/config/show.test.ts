import { describe, expect, it } from 'vitest';
import * as v from 'valibot';
import { listSetting, switchSetting, textSetting } from '../../input/schemas/settings.ts';
import { structure } from '../../input/schemas/shapes.ts';
import { loadConfig } from './load.ts';
import { settingsOf } from './setting.ts';
import { showConfig } from './show.ts';
import { environmentSource } from './source.ts';
import { yamlSource } from './yaml-source.ts';

const schema = v.object({
  host: textSetting('0.0.0.0', ''),
  connectors: v.object({
    aws: v.object({
      port: v.optional(v.number(), 4566),
      accountId: textSetting('000000000000', ''),
      password: textSetting('', '', { secret: true }),
      keys: listSetting(structure({ id: v.string(), key: v.string() }), '', { secret: true }),
      oldKeys: listSetting(v.string(), '', { secret: true }),
      endpoints: listSetting(structure({ name: v.string(), url: v.string() }), ''),
    }),
    amqp: v.object({ enable: switchSetting('') }),
  }),
});
const settings = settingsOf(schema);

describe('the effective configuration', () => {
  it('is a YAML file that says the same, with origins, without secrets', () => {
    const environment = {
      CONNECTORS_AWS_PORT: '9',
      CONNECTORS_AWS_PASSWORD: 'hunter2',
      CONNECTORS_AWS_KEYS: 'a=hunter2',
    };
    const { config, origins } = loadConfig(schema, [environmentSource(environment)]);
    const text = showConfig(settings, config, origins);
    expect(text).toBe(
      [
        'host: "0.0.0.0"',
        'connectors:',
        '  aws:',
        '    port: 9  # environment',
        '    accountId: "000000000000"',
        '    password: "********"  # environment',
        '    keys: "********"  # environment',
        '    oldKeys: []',
        '    endpoints: []',
        '  amqp:',
        '    enable: false',
        '',
      ].join('\n'),
    );
    // A hidden list is no list: such a file is refused rather than taken with other secrets.
    expect(() => loadConfig(schema, [yamlSource('shown.yaml', text, settings)])).toThrow(
      /connectors\.aws\.keys/,
    );
    const open = text.replace(/^ *keys: .*\n/m, '');
    const again = loadConfig(schema, [yamlSource('shown.yaml', open, settings)]).config;
    expect(again.connectors.aws).toMatchObject({ port: 9, accountId: '000000000000' });
  });

  it('shows addresses without the name, the password and the query in them', () => {
    const urls =
      'a=https://bob:hunter2@here:1/x@y,b=https://here/x@y,c=nats://hunter2@here,d=https://here/push?token=hunter2&x=y@z';
    const sources = [environmentSource({ CONNECTORS_AWS_ENDPOINTS: urls })];
    const { config, origins } = loadConfig(schema, sources);
    const text = showConfig(settings, config, origins);
    expect(text).not.toContain('hunter2');
    for (const url of [
      'https://********@here:1/x@y',
      'https://here/x@y',
      'nats://********@here',
      'https://here/push?********',
    ])
      expect(text).toContain(`url: "${url}"`);
  });
});
