import { useState } from 'preact/hooks';
import { api, queuePath, resourcePath } from '../api/client.ts';
import type { Resource, Stats } from '../api/types.ts';
import { nameOf, plural } from '../lib/format.ts';
import { linkTo } from '../lib/route.ts';
import { FormDialog } from '../ui/dialog.tsx';
import { notify } from '../ui/states.tsx';
import { NameField } from './form-fields.tsx';
import { listOf } from './lists.tsx';

/** The most messages that the API moves in one request. */
const MOVE_MESSAGES_MAX = 1000;

interface Props {
  readonly resource: Resource;
  readonly close: () => void;
}

function depthOf({ ready = 0, delayed = 0, inFlight = 0, events = 0 }: Stats): number {
  return ready + delayed + inFlight + events;
}

export function PurgeDialog({ resource, close }: Props) {
  const purge = async (): Promise<void> => {
    const { purged } = await api<{ purged: Stats }>(`${resourcePath(resource)}/purge`, { body: {} });
    notify(`Deleted ${plural(depthOf(purged))}.`);
  };
  return (
    <FormDialog
      title={`Purge ${nameOf(resource)}?`}
      button="Delete all messages"
      isDangerous
      submit={purge}
      close={close}
    >
      <p>
        This {resource.type} holds {plural(depthOf(resource.stats))}. A purge cannot be undone.
      </p>
    </FormDialog>
  );
}

/** Pauses a route, or resumes a paused one. */
export function PauseDialog({ resource, close }: Props) {
  const [paused] = useState(resource.definition['paused'] !== true);
  const verb = paused ? 'Pause' : 'Resume';
  const change = async (): Promise<void> => {
    await api(resourcePath(resource), { method: 'PATCH', body: { paused } });
    notify(`${verb}d ${nameOf(resource)}.`);
  };
  return (
    <FormDialog title={`${verb} ${nameOf(resource)}?`} button={verb} submit={change} close={close}>
      <p>Messages wait while a route is paused. It has {plural(resource.stats.backlog ?? 0)} to deliver.</p>
    </FormDialog>
  );
}

export function DeleteDialog({ resource, close }: Props) {
  const remove = async (): Promise<void> => {
    await api(resourcePath(resource), { method: 'DELETE' });
    notify(`Deleted ${resource.type} ${nameOf(resource)}.`);
    location.replace(linkTo(listOf(resource.kind)?.page ?? ''));
  };
  const depth = depthOf(resource.stats);
  const { subscriptions = 0 } = resource;
  return (
    <FormDialog
      title={`Delete ${nameOf(resource)}?`}
      button={`Delete ${resource.type}`}
      isDangerous
      submit={remove}
      close={close}
    >
      <p>
        This deletes the {resource.type}
        {depth > 0 && ` and its ${plural(depth)}`}.{' '}
        {subscriptions > 0 && `${plural(subscriptions, 'subscription')} will get no more messages. `}
        {resource.role === 'reader' && 'Its committed offsets are lost. '}
        It cannot be undone.
      </p>
    </FormDialog>
  );
}

export function MoveDialog({ resource, close }: Props) {
  const [to, setTo] = useState('');
  const [moved, setMoved] = useState(0);
  const move = async (signal: AbortSignal): Promise<void> => {
    const path = queuePath(resource.channel ?? '');
    // Messages that arrive during the move stay. Otherwise a move to a topic that feeds this queue would never end.
    const { ready } = await api<{ ready: number }>(path);
    const warnings = new Set<string>();
    let total = 0;
    do {
      const body = { to, max: Math.max(1, Math.min(ready - total, MOVE_MESSAGES_MAX)) };
      const step = await api<{ moved: number; warnings?: readonly string[] }>(`${path}/move`, { body });
      for (const warning of step.warnings ?? []) warnings.add(`Warning: ${warning}`);
      if (step.moved === 0) break;
      setMoved((total += step.moved));
    } while (total < ready && !signal.aborted);
    notify([`Moved ${plural(total)}.`, ...warnings].join(' '));
  };
  return (
    <FormDialog title="Move all ready messages" button="Move" submit={move} close={close}>
      <NameField
        label="Target queue or topic"
        help="Its channel name, with its protocol's prefix."
        filter={{ role: 'queue,topic' }}
        use="channel"
        required
        value={to}
        set={setTo}
      />
      <p role="status">{moved > 0 && `${plural(moved)} so far…`}</p>
    </FormDialog>
  );
}
