import type { RunningBroker } from '../../../src/app/start.ts';
import { urlOf } from '../broker/server.ts';

type Json = Record<string, unknown>;

export interface TopologyJson {
  readonly nodes: readonly { id: string; problems: readonly { code: string; message: string }[] }[];
  readonly edges: readonly { from: string; to: string; relation: string; label?: string }[];
  readonly total: number;
  readonly truncated: boolean;
}

/** The resource routes of one node, as one client calls them. */
export class AdminApi {
  readonly #running: RunningBroker;
  readonly #clientId: string;
  readonly #password: string | undefined;

  constructor(running: RunningBroker, clientId = 'admin', password?: string) {
    this.#password = password;
    this.#running = running;
    this.#clientId = clientId;
  }

  /** Rejects with `STATUS MESSAGE` for an error. */
  async call<T = Json>(method: string, path: string, body?: unknown): Promise<T> {
    const answer = await fetch(`${urlOf(this.#running, 'api')}/api/v1/${path}`, {
      method,
      headers: {
        'x-client-id': this.#clientId,
        ...(this.#password !== undefined && {
          authorization: `Basic ${btoa(`${this.#clientId}:${this.#password}`)}`,
        }),
        ...(body !== undefined && { 'content-type': 'application/json' }),
      },
      ...(body !== undefined && { body: JSON.stringify(body) }),
    });
    const json = (answer.status === 204 ? {} : await answer.json()) as Json;
    if (!answer.ok) throw new Error(`${answer.status} ${String(json['message'])}`);
    return json as T;
  }

  create(kind: string, definition: Json): Promise<Json & { id: string }> {
    return this.call('POST', `resources/${kind}`, definition);
  }

  get(kind: string, id: string, more = ''): Promise<Json> {
    return this.call('GET', pathOf(kind, id) + more);
  }

  async names(query: string): Promise<readonly string[]> {
    const { resources } = await this.call<{ resources: { name: string }[] }>('GET', `resources?${query}`);
    return resources.map(({ name }) => name);
  }

  async send(channel: string, count = 1): Promise<void> {
    const messages = Array.from({ length: count }, () => ({ body: 'hello' }));
    await this.call('POST', `queues/${encodeURIComponent(channel)}/messages`, { messages });
  }

  topology(query = ''): Promise<TopologyJson> {
    return this.call('GET', `topology?${query}`);
  }

  /** Receives messages and acknowledges them. */
  async consume(channel: string, max = 1): Promise<void> {
    const { messages } = await this.call<{ messages: { receipt: string }[] }>(
      'POST',
      `queues/${channel}/receive`,
      { max },
    );
    const receipts = messages.map(({ receipt }) => receipt);
    if (receipts.length > 0) await this.call('POST', `queues/${channel}/settle`, { action: 'ack', receipts });
  }
}

export function pathOf(kind: string, id: string): string {
  return `resources/${kind}/${encodeURIComponent(id)}`;
}
