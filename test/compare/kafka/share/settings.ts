import { codeName } from '../client.ts';
import type { Context } from '../context.ts';
import { MEMBER_TIMEOUT_MS } from '../members.ts';
import { alterSettings } from '../topics.ts';

export const LOCK = 'share.record.lock.duration.ms';
export const SESSION_TIMEOUT = 'share.session.timeout.ms';
export const LIMIT = 'share.delivery.count.limit';
export const RESET = 'share.auto.offset.reset';
export const ISOLATION = 'share.isolation.level';
export const WINDOW = 'share.partition.max.record.locks';
export const DEAD_LETTERS = 'errors.deadletterqueue.topic.name';
export const HEARTBEAT_MS = 100;
/** The shortest that Kafka allows. */
export const LOCK_MS_MIN = 1_000;

const GROUP_RESOURCE = 32;
const DEFAULT_LIMIT = 5;

/** A share group's settings, as its clients know them. */
export class Settings {
  readonly #context: Context;
  readonly #resource: { resourceType: number; resourceName: string };
  readonly #values = new Map<string, string | undefined>();

  constructor(context: Context, group: string) {
    this.#context = context;
    this.#resource = { resourceType: GROUP_RESOURCE, resourceName: context.full(group) };
  }

  get limit(): number {
    return Number(this.get(LIMIT) ?? DEFAULT_LIMIT);
  }

  get isCommitted(): boolean {
    return this.get(ISOLATION) === 'read_committed';
  }

  get(name: string): string | undefined {
    return this.#values.get(name);
  }

  /** Nothing times out unless a step asks for it. */
  async open(): Promise<void> {
    const long = String(MEMBER_TIMEOUT_MS);
    await this.set({
      [LOCK]: long,
      [SESSION_TIMEOUT]: long,
      'share.heartbeat.interval.ms': String(HEARTBEAT_MS),
    });
  }

  async set(values: Readonly<Record<string, string | undefined>>): Promise<void> {
    if ((await alterSettings(this.#context, this.#resource, values)) !== 0) return;
    for (const [name, value] of Object.entries(values)) this.#values.set(name, value);
  }

  /** A lock or a member's time-out that begins in `action` keeps the short duration. */
  async shortened(name: string, ms: number, action: () => Promise<unknown>): Promise<void> {
    await this.set({ [name]: String(ms) });
    await action();
    await this.set({ [name]: String(MEMBER_TIMEOUT_MS) });
  }

  async describe(): Promise<void> {
    const context = this.#context;
    const { results } = await context.admin.call(context.anyNode(), 'DescribeConfigs', 4, {
      resources: [{ ...this.#resource, configurationKeys: null }],
    });
    const { errorCode, configs } = results[0]!;
    // The reference's own configuration changes those of the assignor.
    const lines = configs
      .filter(({ name }) => /^(share\.(?!assign)|errors\.)/.test(name))
      .map(
        ({ name, value, configSource, configType }) =>
          `${name}=${value}, source ${configSource}, type ${configType}`,
      );
    context.note('settings', codeName(errorCode), ...lines.sort());
  }

  /** Settings outlive their group. */
  async close(): Promise<void> {
    await this.set(Object.fromEntries([...this.#values.keys()].map((name) => [name, undefined])));
  }
}
