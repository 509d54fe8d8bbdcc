import { beforeAll, describe, expect, it, vi } from 'vitest';
import { ResourceManager } from '../../../src/connectors/kit/resources/resource-manager.ts';
import { startServer, urlOf } from '../../support/broker/server.ts';
import { Explorer } from '../explorer.ts';
import { hasRestarts } from '../generate/compose.ts';
import { SHAPES } from '../generate/shapes/index.ts';
import { declaredOptions } from './declared.ts';
import { generatedOptions } from './generated.ts';
import { EXEMPT } from './left-out.ts';

/** The sample has as many seeds as there are shapes, and then grows until it has every option. */
const SCRIPTS_MAX = 1_500;

const ENTRIES = Object.values(EXEMPT).flat();

/** An entry also stands for the fields inside its field, and `*` for any kind. */
function covers(entry: string, option: string): boolean {
  return `${option}.`.startsWith(`${entry.replace('*', option.split(' ')[0]!)}.`);
}

/** The admin API builds the only manager that has all kinds. */
async function readDeclarations(): Promise<Set<string>> {
  const extend = vi.spyOn(ResourceManager.prototype, 'with');
  const server = await startServer({ alone: true });
  try {
    const response = await fetch(`${urlOf(server, 'api')}/api/v1/resource-kinds`);
    const { kinds } = (await response.json()) as { kinds: { kind: string }[] };
    const manager: ResourceManager = extend.mock.results.at(-1)!.value;
    expect(manager.kinds).toEqual(kinds.map(({ kind }) => kind));
    return declaredOptions(manager);
  } finally {
    extend.mockRestore();
    await server.stop();
  }
}

describe("the explorer's scripts", () => {
  const generated = new Set<string>();
  let declared: string[];
  let missing: string[];

  beforeAll(async () => {
    const explorer = new Explorer();
    declared = [...(await readDeclarations())];
    missing = declared.filter((option) => !ENTRIES.some((entry) => covers(entry, option)));
    for (const option of generatedOptions(await new Explorer({ isCluster: true }).generate(0)))
      generated.add(option);
    for (let seed = 0; seed < (missing.length > 0 ? SCRIPTS_MAX : SHAPES.length); seed++) {
      // Such a script has the same shapes, and takes much longer to generate.
      if (hasRestarts(seed)) continue;
      for (const option of generatedOptions(await explorer.generate(seed))) generated.add(option);
      missing = missing.filter((option) => !generated.has(option));
    }
  }, 600_000);

  it('have every kind, field and setting that left-out.ts does not list', () => {
    expect(missing).toEqual([]);
  });

  it('have none that it lists', () => {
    expect(
      declared.filter((option) => generated.has(option) && ENTRIES.some((entry) => covers(entry, option))),
    ).toEqual([]);
  });

  it('leave out only what the product still has', () => {
    expect(ENTRIES.filter((entry) => !declared.some((option) => covers(entry, option)))).toEqual([]);
  });
});
