import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { describe, expect, it } from 'vitest';
import { useServer } from '../../../support/broker/server.ts';
import { RawMqtt } from '../../../support/protocol-helpers/mqtt-wire.ts';
import { program, pythonWithSdk } from '../../../support/harness/foreign.ts';
import { PYTHON_SDKS } from '../../../support/harness/sdks.ts';

const python = pythonWithSdk(PYTHON_SDKS.mqtt);
const server = useServer({ connectors: ['mqtt'] });
const portOf = (listener: string): string => String(server().address(listener).port);

/** The empty environment keeps the programs from reading a user's default options. */
async function run(command: string | undefined, args: readonly string[]): Promise<string> {
  return (await promisify(execFile)(command ?? '', args, { env: {}, timeout: 120_000 })).stdout;
}

const mosquitto = (tool: string, options: string): Promise<string> =>
  run(program(`mosquitto_${tool}`, ''), ['-h', '127.0.0.1', '-p', portOf('mqtt'), ...options.split(' ')]);

it.skipIf(python === undefined)(
  'Paho gets queued, retained and live messages and a will, in both versions and over both transports',
  async () => {
    const output = await run(python, [
      join(import.meta.dirname, 'scenario.py'),
      portOf('mqtt'),
      portOf('mqtt-ws'),
    ]);
    const seen = [true, ['while away', 2, false], ['grüße', 1, true], ['live', 0, false], ['gone', 1, false]];
    expect(JSON.parse(output)).toEqual([seen, seen, seen, seen]);
  },
);

describe.skipIf(program('mosquitto_rr', '') === undefined)("Mosquitto's clients", () => {
  it.each(['311', '5'])('keep a session and a retained message with -V %s', async (version) => {
    const session = `-V ${version} -c -i reader${version} -q 2 -t v${version}/+`;
    await mosquitto('sub', `${session} -E`);
    await mosquitto('pub', `-V ${version} -t v${version}/a.b -q 2 -m queued`);
    expect(await mosquitto('sub', `${session} -C 1 -F %t,%q,%p`)).toBe(`v${version}/a.b,2,queued\n`);
    await mosquitto('pub', `-V ${version} -t kept${version}//x -q 1 -r -m 21.5`);
    expect(await mosquitto('sub', `-V ${version} -t kept${version}/# -C 1 -F %r,%p`)).toBe('1,21.5\n');
  });

  it('ask a member of a shared subscription', async () => {
    const responder = await RawMqtt.open(Number(portOf('mqtt')));
    await responder.subscribe('$share/g/ask');
    const answer = mosquitto(
      'rr',
      '-V 5 -q 1 -t ask -e answers/1 -m ping -D publish user-property colour red',
    );
    const { properties } = await responder.receive({
      payload: 'ping',
      properties: { userProperties: { colour: 'red' } },
    });
    await responder.publish(properties?.responseTopic ?? '', 'pong');
    expect(await answer).toBe('pong\n');
  });
});
