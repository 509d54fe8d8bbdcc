// Connects the reconciler to a node: to its configuration, its connectors and its routes.
import type { Connector } from '../../connectors/kit/connector.ts';
import type { Broker } from '../../core/broker-api.ts';
import { DeclarationHost } from '../../ops/declarations/host.ts';
import type { KindGroup, NodeConfiguration } from '../../ops/declarations/types.ts';
import { digestOfLists } from '../../ops/declarations/versions.ts';
import type { RouteHost } from '../../ops/routes/host.ts';
import type { InstanceParts } from '../instance.ts';
import { checkLists, readDeclarationFiles } from '../sources/declaration-files.ts';
import { CHANNELS, enabledConnectors } from './connectors.ts';

export function createDeclarationHost(
  parts: InstanceParts,
  audit: (changes: readonly string[]) => void,
): DeclarationHost {
  const { config, clock, ids, log } = parts;
  return new DeclarationHost({
    checkLists: (lists) => checkLists(lists, enabledConnectors(config)),
    audit,
    clock,
    ids,
    log: log.child({ component: 'declarations' }),
  });
}

/** What the node's configuration declares now. A node that joins its cluster again has what it had last. */
export async function readNodeConfiguration({
  config,
  declarationSources,
  configWatch,
  clock,
  log,
}: Pick<
  InstanceParts,
  'config' | 'declarationSources' | 'configWatch' | 'clock' | 'log'
>): Promise<NodeConfiguration> {
  const files = await readDeclarationFiles({
    config: configWatch?.latest ?? config,
    sources: configWatch?.latestSources ?? declarationSources,
    connectors: enabledConnectors(config),
    log,
  });
  const versions = await Promise.all(
    files.map(async (file) => ({ ...file, digest: await digestOfLists(file.lists) })),
  );
  return { versions, readAt: configWatch?.readAt(clock.now()) ?? clock.now() };
}

/** An alias must exist before a resource takes its name, and a route needs its ends. */
export function kindGroups(
  { config }: Pick<InstanceParts, 'config'>,
  node: { readonly broker: Broker; readonly running: readonly Connector[]; readonly routes: RouteHost },
): readonly KindGroup[] {
  const { broker, running, routes } = node;
  return [
    {
      name: 'aliases',
      keys: ['aliases'],
      load: async () =>
        (await import('../../ops/declarations/alias-kind.ts')).declaredAliases(broker, CHANNELS),
    },
    ...enabledConnectors(config).flatMap(({ name, declared: { keys } }) =>
      running
        .filter((one) => one.name === name)
        .map((connector) => ({ name, keys, load: () => connector.loadDeclared() })),
    ),
    {
      name: 'routes',
      keys: ['routes'],
      load: async () => (await import('../../ops/routes/declared.ts')).declaredRoutes(await routes.load()),
    },
  ];
}
