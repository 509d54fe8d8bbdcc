import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { CONNECTOR_WORDS, expandConnectors, listTestFiles } from '../../scripts/connector-tests.ts';

const root = join(import.meta.dirname, '../..');
const files = listTestFiles(root);
const NAMES = [...CONNECTOR_WORDS.keys()];

describe('npm test -- --connector', () => {
  it('knows every connector', () => {
    const folders = readdirSync(join(root, 'src/connectors'), { withFileTypes: true })
      .filter((entry) => entry.isDirectory() && entry.name !== 'kit')
      .map(({ name }) => name);
    expect(NAMES).toEqual(folders.sort());
  });

  it.each(NAMES)('selects the unit and client tests of %s, and none of the core', (name) => {
    const selected = expandConnectors(['--connector', name], files);
    for (const folder of [`src/connectors/${name}/`, `test/clients/${name}/`]) {
      const own = files.filter((path) => path.startsWith(folder));
      expect(own).not.toEqual([]);
      expect(selected).toEqual(expect.arrayContaining(own));
    }
    expect(selected.filter((path) => /^src\/(core|cluster|journal)\//.test(path))).toEqual([]);
  });

  it("matches whole words, including the names of a connector's protocols", () => {
    const matching = ['test/clients/eventbridge/rules.test.ts', 'test/clients/security/policy-sqs.test.ts'];
    const others = ['test/property/laws.test.ts', 'test/clients/kafka/groups.test.ts'];
    expect(expandConnectors(['--connector=aws'], [...matching, ...others])).toEqual(matching);
  });

  it('takes several connectors, and passes other arguments on', () => {
    const args = ['--connector', 'mqtt', '-t', 'retains', '--connector', 'kafka'];
    expect(expandConnectors(args, ['test/kafka/a.test.ts', 'test/mqtt/b.test.ts'])).toEqual([
      'test/mqtt/b.test.ts',
      '-t',
      'retains',
      'test/kafka/a.test.ts',
    ]);
  });

  it('lists the connectors when the name is unknown or missing', () => {
    expect(() => expandConnectors(['--connector', 'sqs'], files)).toThrow(/one of amqp, aws, .* got 'sqs'/);
    expect(() => expandConnectors(['--connector'], files)).toThrow(/one of amqp, aws/);
  });
});
