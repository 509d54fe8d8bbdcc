import type { ComponentChildren } from 'preact';
import { useState } from 'preact/hooks';
import { api, type QueueStats } from './api.js';
import { Failure } from './failure.js';
import { messageCount } from './format.js';

/** The most messages that the API moves in one request. */
const MOVE_MESSAGES_MAX = 1000;

interface Props {
  readonly name: string;
  /** Called after an action has changed the queue. */
  readonly done: () => void;
}

interface MoveResult {
  readonly moved: number;
  readonly warnings?: readonly string[];
}

interface SendResult {
  /** Present when the name is a topic's, so that the message was published to the topic. */
  readonly topic?: { readonly type: string; readonly name: string };
  readonly warnings?: readonly string[];
}

/** Sends, moves and purges messages. A purge asks for confirmation first. */
export function QueueActions({ name, done }: Props) {
  const [said, setSaid] = useState('');
  const [error, setError] = useState<unknown>();
  const path = `queues/${encodeURIComponent(name)}`;
  const run = (work: () => Promise<string>): void => {
    setError(undefined);
    setSaid('');
    work().then(
      (result) => {
        setSaid(result);
        done();
      },
      (failure: unknown) => setError(failure),
    );
  };
  const send = async (form: FormData): Promise<string> => {
    const body = { messages: [{ body: text(form, 'body') }] };
    const { topic, warnings = [] } = await api<SendResult>(`${path}/messages`, { method: 'POST', body });
    const outcome =
      topic === undefined ? 'Sent 1 message.' : `Published 1 message to ${topic.type} ${topic.name}.`;
    return withWarnings(outcome, warnings);
  };
  const move = async (form: FormData): Promise<string> => {
    // Messages that arrive during the move stay. Otherwise a move to a topic that feeds this queue would never end.
    const { ready } = await api<QueueStats>(path);
    const warnings = new Set<string>();
    let all = 0;
    do {
      const body = { to: text(form, 'to'), max: Math.max(1, Math.min(ready - all, MOVE_MESSAGES_MAX)) };
      const result = await api<MoveResult>(`${path}/move`, { method: 'POST', body });
      for (const warning of result.warnings ?? []) warnings.add(warning);
      if (result.moved === 0) break;
      all += result.moved;
      setSaid(`Moved ${messageCount(all)} so far…`);
    } while (all < ready);
    return withWarnings(`Moved ${messageCount(all)}.`, [...warnings]);
  };
  const purge = async (): Promise<string> => {
    const gone = await api<{ ready: number; delayed: number }>(`${path}/purge`, { method: 'POST', body: {} });
    return `Deleted ${messageCount(gone.ready + gone.delayed)}.`;
  };
  return (
    <div class="actions">
      <Action title="Send a message" button="Send" submit={(form) => run(() => send(form))}>
        <textarea name="body" rows={4} aria-label="Body" required />
      </Action>
      <Action title="Move all ready messages" button="Move" submit={(form) => run(() => move(form))}>
        <input name="to" aria-label="Target queue or topic" placeholder="Target queue or topic" required />
      </Action>
      <Action
        title="Purge"
        button="Delete all messages"
        submit={() => {
          if (confirm(`Permanently delete all ready and delayed messages in ${name}?`)) run(purge);
        }}
      >
        <span class="quiet">Deletes ready and delayed messages. Messages in flight are kept.</span>
      </Action>
      <p role="status">{said}</p>
      <Failure error={error} />
    </div>
  );
}

function Action(props: {
  readonly title: string;
  readonly button: string;
  readonly submit: (form: FormData) => void;
  readonly children: ComponentChildren;
}) {
  return (
    <details>
      <summary>{props.title}</summary>
      <form
        onSubmit={(event) => {
          event.preventDefault();
          props.submit(new FormData(event.currentTarget));
        }}
      >
        {props.children} <button type="submit">{props.button}</button>
      </form>
    </details>
  );
}

function withWarnings(outcome: string, warnings: readonly string[]): string {
  return [outcome, ...warnings.map((warning) => `Warning: ${warning}`)].join(' ');
}

function text(form: FormData, field: string): string {
  const value = form.get(field);
  return typeof value === 'string' ? value : '';
}
