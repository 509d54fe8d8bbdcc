import type { ByteReader, ByteWriter } from '../../base/bytes.ts';
import type { Commit, CommittedSettlement } from '../../core/commit-types.ts';
import { COMMITTED_SETTLEMENT, LEASE_TOKEN } from './fields/queue-requests.ts';
import { sentFields } from './fields/table.ts';
import { readMessages, writeMessages } from './outgoing-codec.ts';
import { readProvenance, writeProvenance } from './provenance-codec.ts';
import { plainLock } from './request-codec.ts';
import { readValue, writeValue, type NamesIn, type NamesOut } from './values.ts';

/** A commit without its messages, which follow it: first the replacements, and then the sends. */
interface PlainCommit extends Pick<Commit, 'cancellations' | 'states'> {
  readonly settlements: readonly PlainSettlement[];
}

type PlainSettlement = CommittedSettlement & { readonly isReplaced: boolean };

function plainSettlement(settlement: CommittedSettlement): PlainSettlement {
  const { replacement, ...fields } = sentFields(COMMITTED_SETTLEMENT, settlement);
  return {
    ...fields,
    token: sentFields(LEASE_TOKEN, settlement.token),
    isReplaced: replacement !== undefined,
  };
}

export function writeCommit(w: ByteWriter, names: NamesOut, commit: Commit): void {
  const { settlements = [], sends = [] } = commit;
  const plain: PlainCommit = {
    settlements: settlements.map(plainSettlement),
    cancellations: commit.cancellations?.map(({ channel, sequence }) => ({ channel, sequence })),
    states: commit.states?.map(({ lock, bytes }) => ({ lock: plainLock(lock), bytes })),
  };
  writeValue(w, plain);
  const replacements = settlements.flatMap(({ token, replacement }) =>
    replacement === undefined ? [] : { ...replacement, channel: token.channel },
  );
  writeMessages(w, names, replacements);
  writeMessages(w, names, sends);
  writeProvenance(w, sends);
}

export function readCommit(r: ByteReader, names: NamesIn): Commit {
  const plain = readValue(r) as PlainCommit;
  const replacements = readMessages(r, names).values();
  const sends = readMessages(r, names);
  readProvenance(r, sends);
  const settlements = plain.settlements.map(({ isReplaced, ...settlement }) => ({
    ...settlement,
    replacement: isReplaced ? replacements.next().value : undefined,
  }));
  return { ...plain, settlements, sends };
}
