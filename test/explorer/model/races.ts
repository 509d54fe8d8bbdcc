/* A race leaves nothing behind, so the model only says when it has a single right result: no message is lost. */
import { PUBLISH_WAYS, type Busy, type Retirement, type Traffic } from '../race-script.ts';
import { assume } from './copy.ts';
import type { Model } from './model.ts';

/** A policy for all names would apply to the race's queues. */
const hasPolicy = (model: Model): boolean => model.all('amqp-policy').length > 0;

export function isPossible(model: Model, traffic: Traffic, { first }: Busy): boolean {
  const { isCluster, isTight } = model.setup;
  if (traffic.is === 'worker') return true;
  // Its subscribers would be overfilled.
  if (traffic.via === 'mqtt' && isTight) return false;
  if (/amqp|stomp/.test(traffic.via) && hasPolicy(model)) return false;
  // Nothing orders two connections while the nodes that store their messages stop too.
  return !(traffic.is === 'relay' && traffic.to !== undefined && isCluster && first === undefined);
}

export function assumeBusy(model: Model, busy: Busy, isKill: boolean): void {
  const { traffic = [] } = busy;
  assume(
    traffic.every((one) => isPossible(model, one, busy) && (!isKill || one.is === 'worker')),
    'the traffic loses nothing by its own choice',
  );
}

export function assumeRetirement(model: Model, { ways, isMandatory }: Retirement): void {
  assume(!hasPolicy(model), 'no policy applies');
  assume(
    !isMandatory || ways.every((way) => PUBLISH_WAYS.some((one) => one === way)),
    'every message has a publisher to return to',
  );
}
