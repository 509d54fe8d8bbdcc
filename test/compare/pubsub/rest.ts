import type { Endpoint } from '../../support/uniform-clients/client.ts';
import type { Kind, Message, SubscriptionSettings } from './steps.ts';

const PROJECT = 'projects/compare';
const CALL_MS_MAX = 60_000;

export const AVRO_SCHEMA = JSON.stringify({
  type: 'record',
  name: 'Numbered',
  fields: [
    { name: 'n', type: 'int' },
    { name: 'text', type: 'string' },
    { name: 'note', type: 'string', default: '' },
  ],
});

const FLAWS = {
  'omits-default': { note: undefined },
  'omits-required': { text: undefined },
  'wrong-type': { text: 1 },
  'extra-field': { extra: 1 },
};

export function encodeBody({ n, flaw }: Message): string {
  return btoa(JSON.stringify({ n, text: 'a', note: 'b', ...(flaw && FLAWS[flaw]) }));
}

export interface Answer<Body> {
  /** `OK`, or the name of gRPC's status. */
  readonly status: string;
  readonly body: Partial<Body>;
}

/** Calls Pub/Sub's REST API with the resources of one run. */
export class RestClient {
  readonly #endpoints: readonly Endpoint[];
  readonly #prefix: string;
  #calls = 0;

  constructor(endpoints: readonly Endpoint[], run: string) {
    this.#endpoints = endpoints;
    this.#prefix = `${run}-`;
  }

  id(name: string): string {
    return this.#prefix + name;
  }

  path(kind: Kind, name?: string): string {
    return name === undefined ? `${PROJECT}/${kind}` : `${PROJECT}/${kind}/${this.id(name)}`;
  }

  owns(path: string): boolean {
    return path.includes(`/${this.#prefix}`);
  }

  /** Replaces the full names in a text by the script's. */
  shorten(text: string): string {
    return text.replaceAll(new RegExp(`(${PROJECT}/\\w+/)?${this.#prefix}`, 'g'), '');
  }

  withPaths({ deadLetterPolicy: policy, ...settings }: SubscriptionSettings): SubscriptionSettings {
    if (policy === undefined) return settings;
    const deadLetterTopic = this.path('topics', policy.deadLetterTopic);
    return { ...settings, deadLetterPolicy: { ...policy, deadLetterTopic } };
  }

  async call<Body = Record<string, unknown>>(
    method: string,
    path: string,
    body?: object,
  ): Promise<Answer<Body>> {
    const endpoint = this.#endpoints[this.#calls++ % this.#endpoints.length]!;
    const response = await fetch(
      `http://${endpoint.host ?? '127.0.0.1'}:${endpoint.port('gcp')}/v1/${path}`,
      {
        method,
        headers: { 'content-type': 'application/json' },
        signal: AbortSignal.timeout(CALL_MS_MAX),
        ...(body && { body: JSON.stringify(body) }),
      },
    );
    const answer = (await response.json()) as Partial<Body> & { error?: { status: string } };
    return { status: answer.error?.status ?? 'OK', body: answer };
  }
}
