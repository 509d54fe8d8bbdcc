/* The part of the script language that only routes use. */

export type Wanted = string | number | readonly (string | number)[];

/** An event pattern over the fields `colour` and `total`. */
export type BodyFilter = 'red' | 'large' | 'blue-and-small' | 'not-red' | 'listed';

export interface RouteOptions {
  readonly attributes?: Readonly<Record<string, Wanted>> | undefined;
  readonly keys?: Wanted | undefined;
  readonly body?: BodyFilter | undefined;
  /** A number stands for that minute of the script. */
  readonly start?: 'new' | 'first' | number | undefined;
  readonly paused?: boolean | undefined;
  readonly keepTypes?: boolean | undefined;
  readonly encode?: boolean | undefined;
  readonly decode?: boolean | undefined;
  readonly standardJson?: boolean | undefined;
  /** It has `fromKind` and `toKind`. */
  readonly namesKinds?: boolean | undefined;
  /** Its `to` is the MQTT topic that the key names. */
  readonly followsKey?: boolean | undefined;
}

export interface RouteSteps<Resource, Send> {
  /** Tells the model of a resource that does not exist yet, so that a route can name it. */
  foresee: { readonly resource: Resource };
  /** Creates a resource and sends to it at once. */
  launch: { readonly resource: Resource; readonly send: Send };
  /** Registers the schemas of `model/routes/schemas.ts`. */
  register: object;
  /** Reads a full queue until the route that waits for it has caught up. With `isInterrupted`, a consumer first takes messages and leaves. */
  drain: { readonly from: string; readonly isInterrupted?: boolean | undefined };
}
