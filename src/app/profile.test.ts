import { describe, expect, it } from 'vitest';
import { configFrom, readConfig } from './read-config.ts';

const read = (environment: Record<string, string>, flags: Record<string, string> = {}) =>
  readConfig({ flags: new Map(Object.entries(flags)), environment, all: false });

describe('strict mode', () => {
  const STRICT = {
    aws: { lenient: false },
    amqp: { rabbitmq4Strict: true, maxMessageSize: 16_777_216, quorumDeliveryLimit: 20 },
  };

  it('changes defaults in both profiles, however it is turned on', async () => {
    const byFlag = await read({}, { profile: 'dev', 'strict.enable': 'true' });
    expect(byFlag.config.connectors).toMatchObject(STRICT);
    expect(byFlag.origins.get('connectors.aws.lenient')).toBe('strict mode');
    expect((await read({ STRICT_ENABLE: 'true' })).config.connectors).toMatchObject(STRICT);
    expect(configFrom({ profile: 'dev', strict: { enable: true } }).connectors).toMatchObject(STRICT);
  });

  it("keeps the user's values", async () => {
    const own = { CONNECTORS_AWS_LENIENT: 'true', CONNECTORS_AMQP_RABBITMQ4_STRICT: 'false' };
    const { config } = await read({ STRICT_ENABLE: 'true', ...own });
    expect(config.connectors).toMatchObject({ aws: { lenient: true }, amqp: { rabbitmq4Strict: false } });
  });

  it('changes only the defaults of the enforced points', async () => {
    const { config } = await read({ STRICT_ENABLE: 'true', STRICT_POINTS: '-rabbitmq-delivery-limit' });
    expect(config.connectors.amqp).toMatchObject({ rabbitmq4Strict: true, quorumDeliveryLimit: -1 });
  });

  it("takes 'all' only where it already holds", async () => {
    await expect(read({ STRICT_ENABLE: 'true', STRICT_POINTS: 'all' })).resolves.toBeDefined();
    await expect(read({ STRICT_POINTS: 'all' })).rejects.toThrow("remove 'all' and turn on strict mode");
  });

  it('refuses an unknown point', async () => {
    await expect(read({ STRICT_POINTS: '-sqs-purge-recently' })).rejects.toThrow(
      "STRICT_POINTS: '-sqs-purge-recently' is not a point of strict mode. Did you mean sqs-purged-recently?",
    );
  });

  it('changes nothing while it is off', () => {
    const { connectors } = configFrom({ profile: 'dev' });
    expect(connectors).toMatchObject({ aws: { lenient: true }, amqp: { rabbitmq4Strict: false } });
  });
});

it('counts a setting as relaxed only while its value comes from the dev profile', async () => {
  const name = 'CONNECTORS_AMQP_STRICT_NAMES';
  expect((await read({}, { profile: 'dev' })).config.log.relaxedSettings).toContain(name);
  expect((await read({ [name]: 'false' }, { profile: 'dev' })).config.log.relaxedSettings).not.toContain(
    name,
  );
  expect((await read({})).config.log.relaxedSettings).toBe('');
});
