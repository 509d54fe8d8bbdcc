import { erlangType } from '../../mapping/publish-properties.ts';
import { Equivalence } from '../../topology/equivalence.ts';
import type { ExchangeDefinition, ExchangeType } from '../../model/types.ts';
import { delayedTypeOf, exchangeTypesOf } from '../../model/types.ts';
import { rulesOf } from '../../rabbitmq-versions.ts';
import { checkHashArguments } from '../../topology/consistent-hash.ts';
import type { MethodArgs } from '../../wire/methods.ts';
import { ReplyError } from '../../wire/reply.ts';
import type { AmqpChannel } from '../amqp-channel.ts';
import { cleanName, existingExchange, refuseDefaultExchange, noteChange } from '../checks.ts';
import { checkPassiveForVersion } from '../version-checks.ts';

/**
 * exchange.declare creates an exchange, or checks that the existing one is equivalent. With
 * `passive`, it only checks that the exchange exists.
 */
export async function exchangeDeclare(
  channel: AmqpChannel,
  args: MethodArgs<'exchange.declare'>,
): Promise<void> {
  const { host } = channel;
  const name = cleanName(args.exchange);
  refuseDefaultExchange(name);
  if (args.passive) {
    checkPassiveForVersion(host, 'exchange', name);
    existingExchange(channel, name);
  } else {
    const types = exchangeTypesOf(rulesOf(host.config));
    const wanted: ExchangeDefinition = {
      name,
      type: exchangeType(args.type, types),
      durable: args.durable,
      autoDelete: args.autoDelete,
      internal: args.internal,
      arguments: args.arguments,
    };
    checkTypeArguments(wanted, types);
    checkAlternate(channel, wanted);
    const redeclaring = host.remoteUses?.redeclare(host.vhost, { kind: 'exchange', name });
    if (redeclaring !== undefined) await redeclaring;
    if (!host.vhost.exchanges.has(name)) {
      if (name.startsWith('amq.'))
        throw new ReplyError(403, `exchange name '${name}' contains reserved prefix 'amq.*'`);
      await host.topology.createExchange(host.vhost, wanted);
      noteChange(host, 'exchange.declare', name);
    }
    checkEquivalent(existingExchange(channel, name), wanted, host.vhost.name);
  }
  if (!args.nowait) channel.answer('exchange.declare-ok', {});
}

function checkAlternate({ host }: AmqpChannel, { name, arguments: table }: ExchangeDefinition): void {
  const field = table.get('alternate-exchange');
  if (field === undefined) return;
  if (field.tag !== 'S') {
    throw new ReplyError(
      406,
      `invalid type '${erlangType(field)}' for arg 'alternate-exchange' in exchange '${name}' in vhost '${host.vhost.name}'`,
    );
  }
}

function exchangeType(text: string, types: readonly ExchangeType[]): ExchangeType {
  const type = types.find((known) => known === text);
  if (type !== undefined) return type;
  throw new ReplyError(
    406,
    text === '' ? "invalid exchange type ''" : `unknown exchange type '${text}'`,
    text === 'x-modulus-hash' ? { setting: 'CONNECTORS_AMQP_RABBITMQ_VERSION' } : {},
  );
}

function checkTypeArguments(
  { type, arguments: table }: ExchangeDefinition,
  types: readonly ExchangeType[],
): void {
  const delayedType = type === 'x-delayed-message' ? delayedTypeOf(table) : undefined;
  if (type === 'x-delayed-message' && !types.some((one) => one === delayedType)) {
    throw new ReplyError(406, "Invalid argument, 'x-delayed-type' must be an existing exchange type");
  }
  if ((delayedType ?? type) === 'x-consistent-hash') checkHashArguments(table);
}

function checkEquivalent(current: ExchangeDefinition, wanted: ExchangeDefinition, vhost: string): void {
  const same = new Equivalence(`exchange '${current.name}' in vhost '${vhost}'`);
  same.same('type', wanted.type, current.type);
  same.same('durable', wanted.durable, current.durable);
  same.same('auto_delete', wanted.autoDelete, current.autoDelete);
  same.same('internal', wanted.internal, current.internal);
  same.sameArguments(['alternate-exchange'], wanted.arguments, current.arguments);
}
