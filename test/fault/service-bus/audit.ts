import { setTimeout } from 'node:timers/promises';
import { of } from '../../../src/transport/amqp10/types/value.js';
import type { WirePeer } from '../../interop/service-bus/wire-peer.js';
import {
  ORDERS,
  problemsIn,
  RECEIPT_QUEUES,
  RECEIPT_TOPIC,
  REMINDERS,
  SESSIONS,
  type Books,
  type Held,
  type History,
  type SessionState,
} from './books.js';
import { acceptSession, manage, messagesIn, receiveDeferred, withPeer } from './connection.js';

const AUDIT_MS_MAX = 60_000;
const PROBLEMS_SHOWN_MAX = 20;

/** Reads a broker that no other client uses. It tries again while locks end and receipts are on their way. */
export async function audit(
  ports: () => readonly number[],
  history: Pick<History, 'confirmed' | 'requested'>,
): Promise<string[]> {
  const deadline = performance.now() + AUDIT_MS_MAX;
  for (let attempt = 0; ; attempt++) {
    const port = ports()[attempt % ports().length]!;
    const problems = await readBooks(port).then(
      (books) => problemsIn(books, history),
      (error: unknown) => [`the audit failed: ${String(error)}`],
    );
    if (problems.length === 0 || performance.now() > deadline) return problems.slice(0, PROBLEMS_SHOWN_MAX);
    await setTimeout(200);
  }
}

async function readBooks(port: number): Promise<Books> {
  const peek = async (...paths: readonly string[]): Promise<Held[]> =>
    (
      await Promise.all(paths.map((path) => withPeer(port, (peer) => peekAll(peer, path), AUDIT_MS_MAX)))
    ).flat();
  const states: Record<string, SessionState> = {};
  for (const session of SESSIONS)
    states[session] = await withPeer(port, (peer) => readSession(peer, session), AUDIT_MS_MAX);
  return {
    states,
    orders: await peek(ORDERS),
    receipts: await peek(
      ...RECEIPT_QUEUES,
      `${RECEIPT_TOPIC}/Subscriptions/audit`,
      `${ORDERS}/$DeadLetterQueue`,
    ),
    reminders: await peek(REMINDERS),
  };
}

/** Also checks that a deferred order can be received. It stays deferred when the session's lock ends. */
async function readSession(peer: WirePeer, session: string): Promise<SessionState> {
  const { state } = await acceptSession(peer, session);
  const [deferred] = Object.values(state.deferred);
  if (deferred !== undefined) await receiveDeferred(peer, session, deferred);
  return state;
}

async function peekAll(peer: WirePeer, path: string): Promise<Held[]> {
  const all: Held[] = [];
  for (;;) {
    const request = {
      'from-sequence-number': of.long((all.at(-1)?.sequence ?? 0) + 1),
      'message-count': of.int(1_000),
    };
    const page = messagesIn(await manage(peer, path, 'peek-message', request));
    if (page.length === 0) return all;
    all.push(...page);
  }
}
