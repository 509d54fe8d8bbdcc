import { useState } from 'preact/hooks';
import { api, queuePath, resourcePath } from '../api/client.ts';
import type { ActionReport, ActionStatement, MoveResult, PauseReport } from '../api/gen/responses.ts';
import type { Resource } from '../api/types.ts';
import { nameOf, plural } from '../lib/format.ts';
import { linkTo } from '../lib/route.ts';
import { RateField } from '../messages/selection-bar.tsx';
import { ConfirmDialog } from '../ui/confirm-dialog.tsx';
import { dryRun, reported } from './actions.ts';
import { NameField } from './form-fields.tsx';
import { listOf } from './lists.tsx';

interface Props {
  readonly resource: Resource;
  readonly close: () => void;
}

export function PurgeDialog({ resource, close }: Props) {
  const { kind, id } = resource;
  const scope = { inFlight: true };
  return (
    <ConfirmDialog
      title={`Purge ${nameOf(resource)}?`}
      button="Delete all messages"
      isDangerous
      dryRun={(signal) => dryRun({ action: 'purge', kind, id, ...scope }, signal)}
      act={async () => (await reported(`${resourcePath(resource)}/purge`, 'POST', scope)).report}
      close={close}
    />
  );
}

/** Pauses a route, or resumes a paused one. */
export function RoutePauseDialog({ resource, close }: Props) {
  const { kind, id } = resource;
  const [paused] = useState(resource.definition['paused'] !== true);
  const verb = paused ? 'Pause' : 'Resume';
  const definition = { paused };
  return (
    <ConfirmDialog
      title={`${verb} ${nameOf(resource)}?`}
      button={verb}
      isDangerous={false}
      dryRun={(signal) => dryRun({ action: 'update', kind, id, definition }, signal)}
      act={async () => (await reported(resourcePath(resource), 'PATCH', definition)).report}
      close={close}
    >
      <p>Messages wait while a route is paused. It has {plural(resource.stats.backlog ?? 0)} to deliver.</p>
    </ConfirmDialog>
  );
}

export function DeleteDialog({ resource, close }: Props) {
  const { kind, id } = resource;
  const remove = async (): Promise<ActionReport> => {
    const { report } = await reported(resourcePath(resource), 'DELETE');
    location.replace(linkTo(listOf(kind)?.page ?? ''));
    return report;
  };
  return (
    <ConfirmDialog
      title={`Delete ${nameOf(resource)}?`}
      button={`Delete ${resource.type}`}
      isDangerous
      dryRun={(signal) => dryRun({ action: 'delete', kind, id }, signal)}
      act={remove}
      close={close}
    />
  );
}

/** Pauses the deliveries of a queue, stream, subscription or consumer group, or resumes them. */
export function PauseDialog({ resource, close }: Props) {
  const [action] = useState(resource.stats.pausedAt === undefined ? 'pause' : 'resume');
  const path = `${resourcePath(resource)}/${action}`;
  const verb = action === 'pause' ? 'Pause' : 'Resume';
  return (
    <ConfirmDialog
      title={`${verb} ${nameOf(resource)}?`}
      button={verb}
      isDangerous={false}
      dryRun={(signal) => api<PauseReport>(path, { body: { dryRun: true }, signal })}
      act={() => api<PauseReport>(path, { body: {} })}
      close={close}
    />
  );
}

const NO_TARGET = { dryRun: true, summary: 'Choose a target to see what would be moved.', details: [] };

export function MoveDialog({ resource, close }: Props) {
  const [to, setTo] = useState('');
  const [rate, setRate] = useState('');
  const [moved, setMoved] = useState(0);
  const path = queuePath(resource.channel ?? '');
  const rehearse = async (signal: AbortSignal): Promise<ActionStatement> => {
    if (to === '') return NO_TARGET;
    const body = { to, dryRun: true };
    return (await api<{ report: ActionStatement }>(`${path}/move`, { body, signal })).report;
  };
  const move = async (signal: AbortSignal): Promise<ActionStatement> => {
    // Messages that arrive during the move stay. Otherwise a move to a topic that feeds this queue would never end.
    const { ready } = await api<{ ready: number }>(path);
    const warnings = new Set<string>();
    let total = 0;
    do {
      const body = { to, max: Math.max(1, ready - total), ...(rate !== '' && { rate: Number(rate) }) };
      const step = await api<MoveResult>(`${path}/move`, { body });
      for (const warning of step.warnings ?? []) warnings.add(`Warning: ${warning}`);
      if (step.moved === 0) break;
      setMoved((total += step.moved));
    } while (total < ready && !signal.aborted);
    return { dryRun: false, summary: `Moved ${plural(total)}.`, details: [...warnings] };
  };
  return (
    <ConfirmDialog
      title="Move all ready messages"
      button="Move"
      isDangerous={false}
      dryRun={rehearse}
      dryRunKey={to}
      act={move}
      close={close}
    >
      <NameField
        label="Target queue or topic"
        help="The channel name of a queue, topic or exchange, with its protocol's prefix."
        filter={{ role: 'queue,topic' }}
        use="channel"
        required
        value={to}
        set={setTo}
      />
      <RateField value={rate} set={setRate} />
      <p role="status">{moved > 0 && `${plural(moved)} so far…`}</p>
    </ConfirmDialog>
  );
}
