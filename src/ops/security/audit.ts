import type { Clock } from '../../base/clock.ts';
import type { Log } from '../../base/log.ts';
import { containsIgnoringCase } from '../../base/text-search.ts';
import type { Origin } from '../../core/access/resource.ts';
import type { Json } from '../api/responses/json.ts';
import { SINGLE_NODE, type NodeBus } from '../../core/ports/node-bus.ts';
import { AUDIT } from '../services.ts';

export const AUDIT_TYPES = ['login', 'login-failed', 'denied', 'resource', 'user', 'read'] as const;
type AuditType = (typeof AUDIT_TYPES)[number];

/** Each type has its own limits, so that a flood of failed logins cannot push out a change. */
export const AUDIT_LIMITS = {
  entriesMax: 2_000,
  textCharsMax: 512,
  mergeMs: 60_000,
  linesPerSecondMax: 200,
} as const;

const CONFIGURATION: Origin = { protocol: 'configuration', address: '' };

export interface AuditQuery {
  readonly type?: AuditType | undefined;
  readonly search: string;
  readonly max: number;
}

type Entry = Omit<Json<'AuditEntry'>, 'count'> & { count: number };

interface Section {
  readonly entries: { readonly key: string; readonly entry: Entry; readonly sequence: number }[];
  /** The newest entry of each content. */
  readonly latest: Map<string, Entry>;
  second: number;
  lines: number;
  skipped: number;
}

/** The latest logins, refusals and changes on this node. */
export class AuditLog {
  readonly #clock: Clock;
  readonly #log: Log | undefined;
  readonly #sections: Partial<Record<AuditType, Section>> = {};
  #sequence = 0;
  #bus: NodeBus = SINGLE_NODE;

  constructor(clock: Clock, log: Log | undefined) {
    this.#clock = clock;
    this.#log = log;
  }

  join(bus: NodeBus): void {
    this.#bus = bus;
    AUDIT.serve(bus, (query) => this.#find(query));
  }

  /** Records changes of users and rights that a reloaded file has made. */
  recordReload(changes: readonly string[]): void {
    for (const change of changes) this.record('user', '', CONFIGURATION, change);
  }

  /** The changes of resources that a changed configuration has caused. */
  recordDeclared(changes: readonly string[]): void {
    for (const change of changes) this.record('resource', '', CONFIGURATION, change);
  }

  /** A repeat within a minute only raises the count, because HTTP clients log in with every request. */
  record(
    type: AuditType,
    user: string,
    origin: Origin,
    about: string | Pick<Entry, 'detail' | 'operation' | 'channel'> = '',
  ): void {
    const { detail: what, operation, channel } = typeof about === 'string' ? { detail: about } : about;
    const section = (this.#sections[type] ??= {
      entries: [],
      latest: new Map(),
      second: 0,
      lines: 0,
      skipped: 0,
    });
    const { entries, latest } = section;
    const { protocol, address } = origin;
    const key = `${protocol}\n${address}\n${shorten(user)}\n${shorten(what)}\n${shorten(operation ?? channel ?? '')}`;
    const at = this.#clock.now();
    const same = type === 'user' ? undefined : latest.get(key);
    // The order of changes matters, so a change merges only with the one just before it.
    if (
      same !== undefined &&
      at - same.at < AUDIT_LIMITS.mergeMs &&
      (type !== 'resource' || same === entries.at(-1)?.entry)
    ) {
      same.count++;
      return;
    }
    const fields = {
      type,
      user: detach(shorten(user)),
      protocol,
      address,
      detail: detach(shorten(what)),
      ...(operation !== undefined && { operation: detach(shorten(operation)) }),
      ...(channel !== undefined && { channel: detach(shorten(channel)) }),
    };
    const entry = { at, ...fields, count: 1 };
    entries.push({ key, entry, sequence: this.#sequence++ });
    latest.set(key, entry);
    const oldest = entries.length > AUDIT_LIMITS.entriesMax ? entries.shift() : undefined;
    if (oldest !== undefined && latest.get(oldest.key) === oldest.entry) latest.delete(oldest.key);
    this.#write(section, fields);
  }

  /** The entries of all nodes, newest first. */
  async list(query: AuditQuery): Promise<Json<'AuditList'>> {
    const { answers, unreachable } = await AUDIT.askAll(this.#bus, query);
    const entries = [this.#find(query), ...answers.values()].flat().sort((a, b) => b.at - a.at);
    return { entries: entries.slice(0, query.max), unreachableNodes: unreachable };
  }

  #find({ type, search, max }: AuditQuery): Entry[] {
    const hasText = containsIgnoringCase(search);
    return (type === undefined ? AUDIT_TYPES : [type])
      .flatMap((one) => this.#sections[one]?.entries ?? [])
      .filter(({ key }) => hasText(key))
      .sort((a, b) => b.sequence - a.sequence)
      .slice(0, max)
      .map(({ entry }) => ({ ...entry, node: this.#bus.label }));
  }

  /** Every change is written. Of the other types, the next line says how many were skipped. */
  #write(section: Section, fields: Omit<Entry, 'at' | 'count'>): void {
    const second = Math.floor(this.#clock.now() / 1000);
    section.lines = second === section.second ? section.lines + 1 : 1;
    section.second = second;
    if (
      section.lines > AUDIT_LIMITS.linesPerSecondMax &&
      fields.type !== 'resource' &&
      fields.type !== 'user'
    ) {
      section.skipped++;
      return;
    }
    this.#log?.info('audit', { ...fields, ...(section.skipped > 0 && { skipped: section.skipped }) });
    section.skipped = 0;
  }
}

function shorten(text: string): string {
  return text.slice(0, AUDIT_LIMITS.textCharsMax);
}

/** Copies the text, because a slice would keep its whole request in memory. */
function detach(text: string): string {
  return Buffer.from(text).toString();
}
