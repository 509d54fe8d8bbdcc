/* A broker with tracing off, whose clock moves in steps, and real clients of it. */
import { expect, onTestFinished } from 'vitest';
import type { ConfigOverrides } from '../../../../src/app/read-config.ts';
import { SystemClock, type Clock } from '../../../../src/base/clock.ts';
import type { Json } from '../../../../src/ops/api/responses/json.ts';
import type { Client, Consumer, Delivery, Login, Protocol } from '../../../support/uniform-clients/client.ts';
import { useServer } from '../../../support/broker/server.ts';
import { AdminApi } from '../../../support/protocol-helpers/admin-api.ts';
import { KafkaWireClient } from '../../../support/protocol-helpers/kafka-wire.ts';
import { setGroup, ShareMember } from '../../../support/kafka/share-member.ts';

export type Problem = Json<'ProblemList'>['problems'][number];
export type Scene = ReturnType<ReturnType<typeof useScenes>>;

/** Longer than a lease of `LEASE_MS`. The fourth step shows a problem that the first one has seen begin. */
export const STEP_MS = 35_000;
export const LEASE_MS = 30_000;
const HOUR_MS = 3_600_000;
const ADMIN: Login = { user: 'admin', token: 'password-of-the-tests' };

export const WITH_LOGINS: ConfigOverrides = {
  authentication: { enable: true, users: [{ name: ADMIN.user, password: ADMIN.token, admin: true }] },
};

/** Only the steps move time and take samples, however slow the machine is. Short timers still fire, because clients wait for them. */
function standingClock(): Clock {
  const system = new SystemClock();
  const now = system.now();
  return {
    now: () => now,
    after: (ms, run) => (ms < 5_000 ? system.after(ms, run) : { cancel: () => undefined }),
  };
}

export function bodies(count: number, more: object = {}) {
  return Array.from({ length: count }, (_, i) => ({ body: `body-${i}`, ...more }));
}

/** Waits for exactly this many deliveries. */
export async function take<D extends Delivery>(consumer: Consumer<D>, count: number): Promise<D[]> {
  const taken: D[] = [];
  await expect
    .poll(async () => taken.push(...(await consumer.take(count - taken.length, 1_000))), {
      interval: 1,
      timeout: 60_000,
    })
    .toBe(count);
  return taken;
}

/** Returns the function that gives a test its own resource name on the file's broker. */
export function useScenes(config: ConfigOverrides = {}) {
  const server = useServer({
    alone: true,
    clock: standingClock(),
    config: {
      store: { engine: 'memory' },
      ...config,
      testApi: { enable: true },
      trace: { enable: false },
      connectors: {
        stomp: { enable: true },
        kafka: { groupInitialRebalanceDelayMs: 0 },
        ...config.connectors,
      },
    },
  });
  const ownLogin = config.authentication === undefined ? undefined : ADMIN;
  let scenes = 0;
  return () => {
    const api = new AdminApi(server(), ADMIN.user, ownLogin?.token);
    const name = `scene-${++scenes}-x`;
    let search = name;
    const port = (listener: string): number => server().address(listener).port;
    const problems = async (): Promise<readonly Problem[]> =>
      (await api.call<Json<'ProblemList'>>('GET', `problems?search=${search}`)).problems;
    const jump = (advanceMs: number) => api.call('POST', 'test/clock', { advanceMs });
    /** Moves the clock, and returns the problems of the sample that follows. */
    const step = async (advanceMs = STEP_MS): Promise<readonly Problem[]> => {
      await jump(advanceMs);
      return problems();
    };
    return {
      api,
      port,
      login: ownLogin,
      name,
      server: server(),
      problems,
      /** For a resource that the broker's settings name. */
      lookAt: (other: string) => void (search = other),
      jump,
      step,
      /** Acts before each step, and returns the problems of all of them. */
      async steps(count: number, act?: () => Promise<unknown>): Promise<Problem[]> {
        const seen: Problem[] = [];
        for (let i = 0; i < count; i++) {
          await act?.();
          seen.push(...(await step()));
        }
        return seen;
      },
      async connect<C extends Client>(protocol: Protocol<C>, login = ownLogin): Promise<C> {
        const client = await protocol.connect({ port, login });
        onTestFinished(() => client.cut());
        return client;
      },
      async kafkaWire(clientId: string): Promise<KafkaWireClient> {
        const wire = await KafkaWireClient.connect(port('kafka'), clientId);
        onTestFinished(() => wire.close());
        return wire;
      },
      /** Joins the share group that has the scene's name, for the topic of that name. */
      async shareMember(clientId: string, settings: Record<string, string> = {}): Promise<ShareMember> {
        const wire = await this.kafkaWire(clientId);
        const all = {
          'share.auto.offset.reset': 'earliest',
          'share.session.timeout.ms': `${HOUR_MS}`,
          ...settings,
        };
        expect(await setGroup(wire, name, all)).toBe('NONE');
        return new ShareMember(wire, clientId, name).join(name);
      },
    };
  };
}
