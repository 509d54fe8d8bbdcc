/* The resources of one attempt, under names that no other attempt uses, and the users' connections to them. */
import { passwordOf, type SharedBroker, type User } from './teams.ts';

/** In the owner's bodies, tags and credentials. */
export const SECRET = 'topsecret';
export const SLOTS = ['a', 'b', 'c', 'd'];
/** A name of any scene. */
export const SCENE_NAME = /(?:red|blue|shared)\d+[a-ds]/g;

let scenes = 0;

export class Scene {
  readonly id = ++scenes;
  readonly broker: SharedBroker;
  /** What the placeholders stand for. */
  readonly values = new Map<string, unknown>();
  /** The local ports of the owner's connections. */
  readonly ownerPorts = new Set<number>();
  readonly cleanUps: (() => unknown)[] = [];
  readonly #callers = new Map<User, Caller>();

  /** The slots that are not `owned` get names of the other team. */
  constructor(broker: SharedBroker, owned: readonly string[]) {
    this.broker = broker;
    for (const slot of SLOTS)
      this.values.set(slot, `${owned.includes(slot) ? 'red' : 'blue'}${this.id}${slot}`);
    this.values
      .set('shared', `shared${this.id}s`)
      .set('hook', broker.hookUrl)
      .set('phone', `+${15_550_000_000 + this.id}`);
  }

  as(user: User): Caller {
    if (!this.#callers.has(user)) this.#callers.set(user, new Caller(this, user));
    return this.#callers.get(user)!;
  }

  /** Whether the text names something of this scene that the other team must not change. `$temporary` is a name that the broker chose. */
  concernsOwner(text: string): boolean {
    // `ID~USER` is that user's own MQTT session.
    const temporary = this.values.get('temporary');
    return (
      new RegExp(`(red|shared)${this.id}[a-ds](?!~blue|~nobody)`).test(text) ||
      (typeof temporary === 'string' && text.includes(temporary))
    );
  }

  async close(): Promise<void> {
    await Promise.allSettled(this.cleanUps.map(async (cleanUp) => cleanUp()));
  }
}

export class Caller {
  readonly scene: Scene;
  readonly user: User;
  readonly password: string;
  readonly token: string;
  readonly #kept = new Map<string, unknown>();

  constructor(scene: Scene, user: User) {
    this.scene = scene;
    this.user = user;
    this.password = passwordOf(user);
    this.token = `${user}~${this.password}`;
  }

  port(listener: string): number {
    return this.scene.broker.running.address(listener).port;
  }

  /** A client or link that this user's later steps use too. */
  reuse<T>(key: string, create: () => T): T {
    if (!this.#kept.has(key)) this.#kept.set(key, create());
    return this.#kept.get(key) as T;
  }

  /** The next step connects again, because a refusal may have closed a channel or a connection. */
  forgetClients(): void {
    this.#kept.clear();
  }

  /** Closes the client with the scene. With a socket, the connection is part of its user's state. */
  track(close: () => unknown, socket?: object): void {
    this.scene.cleanUps.push(close);
    if (socket !== undefined && this.user === 'red')
      this.scene.ownerPorts.add((socket as { localPort: number }).localPort);
  }

  /** Replaces placeholders. One that stands alone keeps its value's type, and `$%name` is percent-encoded. */
  fill<T>(input: T): T {
    if (typeof input === 'string') {
      if (/^\$\w+$/.test(input)) return (this.#value(input.slice(1)) ?? input) as T;
      return input.replace(/\$(%?)(\w+)/g, (whole, encodes: string, name: string) => {
        const text = (this.#value(name) ?? whole) as string;
        return encodes === '' ? text : encodeURIComponent(text);
      }) as T;
    }
    if (Array.isArray(input)) return input.map((one: unknown) => this.fill(one)) as T;
    if (typeof input !== 'object' || input?.constructor !== Object) return input;
    return Object.fromEntries(Object.entries(input).map(([key, one]) => [key, this.fill(one)])) as T;
  }

  #value(name: string): unknown {
    const secret = this.user === 'red' ? SECRET : 'harmless';
    if (name === 'secret') return secret;
    return name === 'secret64' ? btoa(secret) : this.scene.values.get(name);
  }
}
