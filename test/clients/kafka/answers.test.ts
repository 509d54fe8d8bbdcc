import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { useServer } from '../../support/broker/server.ts';
import { DIFFERENCES } from './kafka-differences.ts';
import { Dialogue, type Answers } from './probe.ts';
import { PROBES } from './probes/index.ts';
import { STRICT_PROBES } from './probes/tools.ts';

const RECORDED = JSON.parse(
  readFileSync(new URL('kafka-4.4-answers.json', import.meta.url), 'utf8'),
) as Record<string, Answers>;

describe('compared with a recording of Kafka 4.4', () => {
  const kafka = { groupInitialRebalanceDelayMs: 0 };
  const server = useServer({ connectors: ['kafka'], config: { connectors: { kafka } }, alone: true });

  it.each(Object.entries(PROBES))('answers the probe %s', async (name, probe) => {
    const dialogue = new Dialogue(name, server().address('kafka').port);
    await probe(dialogue);
    const expected = { ...RECORDED[name] };
    for (const [owner, label, answer] of DIFFERENCES) if (owner === name) expected[label] = answer;
    expect(dialogue.answers).toEqual(expected);
  });

  it('lists only answers that differ', () => {
    for (const [name, label, answer] of DIFFERENCES)
      expect([undefined, answer], `${name}: ${label}`).not.toContain(RECORDED[name]?.[label]);
  });
});

describe.each([true, false])('with strict mode set to %s', (enable) => {
  const server = useServer({ connectors: ['kafka'], config: { strict: { enable } }, alone: true });

  it.each(Object.entries(STRICT_PROBES))('answers the probe %s', async (name, probe) => {
    const dialogue = new Dialogue(name, server().address('kafka').port);
    await probe(dialogue);
    const refusals = /INVALID_|TOO_LARGE/;
    expect(JSON.stringify(RECORDED[name])).toMatch(refusals);
    if (enable) expect(dialogue.answers).toEqual(RECORDED[name]);
    else expect(JSON.stringify(dialogue.answers)).not.toMatch(refusals);
  });
});
