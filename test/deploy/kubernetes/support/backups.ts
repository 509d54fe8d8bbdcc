import { expect } from 'vitest';
import { parse } from 'yaml';
import { codeOf } from '../../../manual/blocks.ts';
import { Ledger } from './ledger.ts';
import { Release } from './release.ts';
import { eventually } from './target.ts';

const [CLAIM = ''] = codeOf('docs/kubernetes.md', 'kind: PersistentVolumeClaim');
const claim: string = parse(CLAIM).metadata.name;

/** Builds a backlog, has the schedule back it up twice, and finds it in a new installation with the same values. */
export async function expectBackupAndRestore(release: Release): Promise<void> {
  const { namespace, values } = release;
  const backlog = new Ledger('backlog');
  const restored = new Release(namespace, 'polymq-new');
  try {
    await backlog.send(await release.endpoint());
    await backlog.stop();

    await namespace.apply(CLAIM);
    await release.change({ backup: { schedule: '* * * * *', claim, keep: 1 } });
    await eventually('two backups', async () => {
      const succeeded = await namespace.kubectl([
        'get',
        'jobs',
        '--output=jsonpath={.items[*].status.succeeded}',
      ]);
      return succeeded.split(' ').length >= 2;
    });
    await release.deploy(values);

    await expect(release.change({ restore: { claim } })).rejects.toThrow('only for a new installation');
    await restored.deploy({ ...values, restore: { claim, path: 'wrong' } }, { waits: false });
    const job = `job/${restored.name}-restore`;
    const offered = await eventually('the import to fail', async () => {
      const output = await namespace.kubectl(['logs', job]);
      return output.includes('.polymq') && output;
    });
    expect(offered.match(/\/backups\/polymq\/.*\.polymq/g)).toHaveLength(1);
    await expect(restored.deploy(values)).rejects.toThrow('The backup has not been imported');

    expect(await restored.pods()).toEqual([]);
    await namespace.helm(['uninstall', restored.name, '--wait']);
    await namespace.kubectl([
      'delete',
      'persistentvolumeclaim',
      `data-${restored.name}-0`,
      '--ignore-not-found',
    ]);

    await release.follow('restore.claim=');
    await restored.rolledOut();

    backlog.receive(await restored.endpoint());
    await backlog.expectArrival();
  } finally {
    await backlog.stop();
    await namespace.helm(['uninstall', restored.name, '--ignore-not-found']);
  }
}
