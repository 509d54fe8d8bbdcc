import { inSlices } from '../../../../base/slices.js';
import type { Table } from '../../../../input/schemas/read.js';
import type { Api } from '../../management/api.js';
import { entriesOf, textOf } from '../../management/definitions/entries.js';
import { labelOf } from '../steps.js';

/** Names the topology that an import adds. `file` has no policy or parameter that exists here, and `after` is the broker with `file` imported. */
export async function describeAdditions(before: Api, after: Api, file: Table): Promise<readonly string[]> {
  const added: string[] = [];
  for (const planned of after.context.topology.vhosts.all) {
    const vhost = planned.name;
    const own = before.context.topology.vhosts.known(vhost);
    if (own === undefined) {
      added.push(`vhost '${vhost}', with its queues, exchanges and bindings`);
      continue;
    }
    await inSlices(planned.queues.keys(), (name) => {
      if (!own.queues.has(name)) added.push(labelOf({ vhost, name }));
    });
    await inSlices(planned.exchanges.keys(), (name) => {
      if (!own.exchanges.has(name)) added.push(labelOf({ vhost, name }, 'exchange'));
    });
    const bindings = [...planned.exchanges.keys()].flatMap((name) => [...planned.bindingsFrom(name)]);
    await inSlices(bindings, (binding) => {
      if (own.findBinding(binding) !== undefined) return;
      const to = labelOf({ vhost, name: binding.destination.name }, binding.destination.kind);
      added.push(`binding '${binding.routingKey}' from exchange '${binding.source}' to ${to}`);
    });
  }
  const label = (entry: Table, kind: string): string =>
    labelOf({ vhost: textOf(entry, 'vhost'), name: textOf(entry, 'name') }, kind);
  return [
    ...added,
    ...entriesOf(file, 'policies').map((one) => label(one, 'policy')),
    ...entriesOf(file, 'parameters').map((one) => label(one, textOf(one, 'component'))),
  ];
}
