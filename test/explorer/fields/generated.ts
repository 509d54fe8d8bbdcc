/* The options that a script sets, under the names of `declared.ts`. */
import { findConversation } from '../conversations/index.ts';
import { KINDS } from '../model/kinds/index.ts';
import { Model } from '../model/model.ts';
import { predict } from '../model/steps.ts';
import { PROPERTIES, type Message, type Resource, type Script, type Send, type Step } from '../script.ts';
import { ALL_VARIATIONS } from '../variations/table.ts';
import { environmentOf } from '../world/broker.ts';
import { apiKind } from '../world/resources.ts';
import { withVariableName } from './declared.ts';
import { optionsOf } from './paths.ts';

const TYPES: Readonly<Record<string, string>> = {
  int: 'integer',
  long: 'integer',
  decimal: 'number',
  bytes: 'binary',
};

function resourceOptions(self: Resource, model: Model): string[] {
  const kind = model.kind(self.name);
  return [
    ...optionsOf(apiKind(self.name), kind.define?.(self, model)),
    ...optionsOf('amqp-policy', { definition: kind.policy?.(self) }),
    ...(kind.role === 'alias' ? optionsOf('alias', { alias: self.name, channel: self.to }) : []),
  ];
}

function messageOptions(message: Message, { via }: Send, target: Resource): string[] {
  const properties = PROPERTIES.map((name) => [name.replace(/[A-Z]/, '-$&').toLowerCase(), message[name]]);
  return optionsOf('message', {
    ...message,
    attributes: message.attributes?.map(([, value, type = 'text']) => ({ [TYPES[type] ?? type]: value })),
    properties: { ...Object.fromEntries(properties), expiry: message.ttlMinutes },
    correlationData: via === 'mqtt' ? message.correlationId : undefined,
    partition: target.partitions,
    policy:
      via === 'servicebus'
        ? { dueAt: message.delayMinutes }
        : via === 'native' && {
            delayMs: message.delayMinutes,
            expirationMs: message.ttlMinutes,
            maxReceiveCount: target.maxDeliveries,
            maxReceiveQueue: target.deadLetter,
          },
  });
}

const withParents = (option: string): string[] =>
  option.split('.').map((_, i, parts) => parts.slice(0, i + 1).join('.'));

function stepOptions(step: Step, model: Model): string[] {
  if (step.do === 'converse') return (findConversation(step.about).sets ?? []).flatMap(withParents);
  if (step.do === 'consume') return ['kafka-group'];
  if (step.do === 'seek' && apiKind(step.name) === 'sns-subscription')
    return ['sns-subscription attributes.ReplayPolicy'];
  if (step.do === 'receive') return [apiKind(step.from)];
  if (step.do === 'send')
    return step.messages.flatMap((one) => messageOptions(one, step, model.get(step.to)));
  return step.do === 'create' || step.do === 'edit' ? resourceOptions(step, model) : [];
}

export function generatedOptions(script: Script): string[] {
  const model = new Model(KINDS, script);
  const ofSteps = script.steps.flatMap((step) => {
    predict(model, step);
    return stepOptions(step, model);
  });
  const environment = environmentOf(
    { ...script, variations: ALL_VARIATIONS },
    script.isCluster ? 'nats://127.0.0.1' : undefined,
  );
  return [...ofSteps.map(withVariableName), ...optionsOf('setting', environment)];
}
