import { describe, expect, it } from 'vitest';
import { ManualClock } from '../../base/clock.js';
import { SystemIds } from '../../base/ids.js';
import { silentLog } from '../../base/log.js';
import type { Bus, Coordinator, Member } from '../../cluster/contract.js';
import { withFeatures } from '../../cluster/features.js';
import { decodeFailure } from '../../cluster/nats/frames.js';
import { Backups } from '../../ops/backup/backups.js';
import type { Peers } from '../../ops/peers.js';
import { peersOn } from './peers.js';

/** Each node's refusal of a service that it lacks. The first two are the words of the two oldest releases. */
const NODES: readonly (Member & { readonly says: string })[] = [
  { id: 'a', about: { host: 'host-a' }, says: 'nobody serves' },
  { id: 'b', about: { host: 'host-b' }, says: 'The target node does not provide service' },
  { id: 'c', about: withFeatures({}), says: 'The target node does not provide service' },
  { id: 'd', about: { host: 'host-d' }, says: 'Timed out at' },
];

function peers(): Peers {
  const request = ({ id }: Member, service: string): Promise<never> => {
    const message = `${NODES.find((one) => one.id === id)?.says} ${service}`;
    return Promise.reject(decodeFailure(Buffer.from(JSON.stringify({ kind: 'unavailable', message }))));
  };
  const coordinator = { self: { id: 'self' }, members: () => NODES };
  return peersOn(
    { request, serve: () => undefined } as unknown as Bus,
    coordinator as unknown as Coordinator,
    silentLog,
  );
}

describe('a question that another node does not know', () => {
  it('makes a backup name every node to upgrade', async () => {
    const backups = new Backups(new ManualClock(), new SystemIds());
    backups.sources = { led: () => [], partitionCount: () => 4 };
    backups.join(peers());
    await expect(backups.open()).rejects.toThrow(
      /^Cannot back up partition 0\. Node a on host-a runs an older version of Polymq\. Upgrade that node.*Node b on host-b runs an older/,
    );
  });

  it('does not blame the version of a node that is starting or silent', async () => {
    await expect(peers().ask('c', 'connections', {})).rejects.toThrow(
      'Node c cannot answer connections requests yet',
    );
    await expect(peers().ask('d', 'connections', {})).rejects.toThrow(/^Timed out/);
  });

  it('gives a warning for each older node when all are asked', async () => {
    expect(await peers().askAll('trace', {})).toEqual({
      answers: [],
      unreachable: 4,
      warnings: ['a', 'b'].map(
        (id) =>
          `Node ${id} on host-${id} runs an older version of Polymq. Upgrade that node: it cannot answer trace requests.`,
      ),
    });
  });
});
