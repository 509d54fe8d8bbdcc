// Finds where the resources are not what the files have declared, for `polymq problems`.
import { inSlices } from '../../base/slices.ts';
import { isAdministrator } from '../../connectors/kit/access/administrator.ts';
import type { Present } from '../../connectors/kit/declared/declared-kinds.ts';
import type { Client } from '../../core/access/gatekeeper.ts';
import { Kinds } from './kinds.ts';
import type { Leader } from './leader.ts';
import { allMarks, declaringFiles, IMPLIED, type Mark } from './marks.ts';
import { changesBetween } from './states.ts';
import { describeValue } from './step-text.ts';
import { ENVIRONMENT, type Difference } from './types.ts';

const DIFFERENCES_MAX = 100;
const FIELDS_NAMED_MAX = 3;

/** The first few that the client may see. */
export async function findDifferences(
  leader: Leader,
  client: Client,
  hasText: (name: string) => boolean,
): Promise<readonly Difference[]> {
  const { live } = leader;
  await leader.awaitRuns();
  const mayAdminister = isAdministrator(client);
  const found: Difference[] = (mayAdminister ? leader.unapplied : []).map((reason) => ({
    code: 'declarations-not-applied',
    message: `A node's configuration is not the one that runs, because ${reason.replace(/\.$/, '')}.`,
  }));
  const groups = new Set<string>();
  await inSlices(allMarks(live.broker.registry), ({ group }) => groups.add(group));
  const kinds = await Kinds.load(live, groups);
  await inSlices(allMarks(live.broker.registry), (mark) => {
    const { kind, id, name } = mark;
    const type = kinds.find(kind)?.declared.type;
    if (type === undefined || !hasText(name) || found.length >= DIFFERENCES_MAX) return;
    const present = kinds.present(mark);
    const difference = differenceOf(mark, present);
    if (difference !== undefined && (present?.isVisibleTo(client) ?? mayAdminister))
      found.push({ ...difference, resource: { kind, type, name, ...(present && { id }) } });
  });
  return found;
}

function differenceOf(mark: Mark, present: Present | undefined): Difference | undefined {
  const nameOf = (files: readonly string[]): string =>
    files.map((file) => (file === ENVIRONMENT ? "the broker's configuration" : file)).join(' and ');
  const files = declaringFiles(mark);
  if (files.length === 0) {
    const former = nameOf(mark.claims.map(([file]) => file));
    return present && { code: 'no-longer-declared', message: `It has left ${former}, and was kept.` };
  }
  if (mark.claims.every(([, claim]) => claim === IMPLIED)) return undefined;
  if (present === undefined && mark.isTemporary === true) return undefined;
  const code = 'not-as-declared';
  if (present === undefined) return { code, message: `It is declared in ${nameOf(files)}, but was deleted.` };
  if (mark.fixedFields !== undefined) {
    const message = `It differs from ${nameOf(files)} in ${mark.fixedFields.join(', ')}, which only creating it again can change.`;
    return { code: 'needs-replacement', message };
  }
  const changes = changesBetween(mark.state, present.state);
  if (changes.length === 0) return undefined;
  const named = changes
    .slice(0, FIELDS_NAMED_MAX)
    .map(({ field, from, to }) => `${field} is ${describeValue(to)} instead of ${describeValue(from)}`);
  const more =
    changes.length > named.length ? `, and ${changes.length - named.length} more fields differ` : '';
  return { code, message: `It is not as declared in ${nameOf(files)}: ${named.join(', ')}${more}.` };
}
