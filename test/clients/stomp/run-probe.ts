import { setTimeout } from 'node:timers/promises';
import { frame, RawStomp, type RawFrame } from '../../support/protocol-helpers/raw-stomp.ts';
import { PROBES } from './probes.ts';

/** For each step, and for the DISCONNECT of each connection that follows them, the frames that arrived, sorted. */
export type Answers = readonly (readonly string[])[];

/** A recording takes what has arrived after this time. */
const RECORDING_WAIT_MS = 400;
/** Polymq names itself, drops the headers of the sender's frame, and says which frame an ERROR answers. */
const IGNORED: Readonly<Record<string, readonly string[]>> = {
  CONNECTED: ['server'],
  MESSAGE: ['receipt', 'transaction'],
  ERROR: ['receipt-id', 'content-length'],
};

function described({ command, headers, body }: RawFrame): string {
  const shown = Object.entries(headers).filter(([name]) => IGNORED[command]?.includes(name) !== true);
  const lines = shown.map(([name, value]) => `${name}:${value}`).sort();
  return [command, ...lines, ...(body.length > 0 ? ['|', body.toString()] : [])]
    .join(' ')
    .replace(/(session|amq\.gen|stomp-subscription)-[\w-]{22}/g, '$1-…');
}

/** Runs a probe. With `expected`, each step waits for that many frames instead of for a time. */
export async function runProbe(name: string, port: number, expected?: Answers): Promise<Answers> {
  const steps = PROBES[name] ?? [];
  const queue = name.replace(/\W+/g, '-');
  const clients = new Map<string, { client: RawStomp; messages: RawFrame[]; isReported: boolean }>();
  const answers: string[][] = [];
  const collect = (into: string[]): void => {
    for (const [on, one] of clients) {
      for (const got of one.client.frames.splice(0)) {
        if (got.command === 'MESSAGE') one.messages.push(got);
        into.push(`${on}: ${described(got).replaceAll(queue, '$q')}`);
      }
      if (one.client.isClosed && !one.isReported) into.push(`${on}: closed`);
      one.isReported = one.client.isClosed;
    }
  };
  const text = frame('DISCONNECT', ['receipt:bye']);
  const ends = [...new Set(steps.map(({ on }) => on))].map((on) => ({ on, text }));
  for (const step of [...steps, ...ends]) {
    const own = clients.get(step.on) ?? {
      client: await RawStomp.open(port),
      messages: [],
      isReported: false,
    };
    clients.set(step.on, own);
    own.client.socket.write(
      step.text
        .replaceAll('$q', queue)
        .replace('$reply', () => own.messages[0]?.headers['reply-to'] ?? '')
        .replace(/\$(\d)/, (_, number) => own.messages[Number(number) - 1]?.headers['message-id'] ?? ''),
    );
    const got: string[] = [];
    const count = expected?.[answers.length]?.length;
    const deadline = Date.now() + (count === undefined ? RECORDING_WAIT_MS : 5000);
    while (got.length < (count ?? Infinity) && Date.now() < deadline) {
      await setTimeout(1);
      collect(got);
    }
    answers.push(got.sort());
  }
  for (const { client } of clients.values()) client.socket.destroy();
  return answers;
}
