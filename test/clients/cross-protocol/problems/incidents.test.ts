// Every problem that is judged by progress, with every connector: cause it, see it named, repair it, and see it go.
import { describe, expect, it } from 'vitest';
import { CONNECTORS } from '../../../../src/app/connector-list.ts';
import type { Json } from '../../../../src/ops/api/responses/json.ts';
import { WATCHED_CODES } from '../../../../src/ops/problems/codes.ts';
import { INCIDENTS, SETTINGS } from './incidents/index.ts';
import { useScenes } from './scene.ts';

const newPlainScene = useScenes();

it('has an incident or a reason for each problem and each connector', () => {
  const connectors = CONNECTORS.map(({ name }) => name).sort();
  expect(Object.keys(INCIDENTS)).toEqual(WATCHED_CODES);
  for (const row of Object.values(INCIDENTS)) expect(Object.keys(row).sort()).toEqual(connectors);
});

describe.each(WATCHED_CODES)('%s', (code) => {
  const newScene = SETTINGS[code] === undefined ? newPlainScene : useScenes(SETTINGS[code]);
  const causes = Object.entries(INCIDENTS[code]).flatMap(([connector, cell]) =>
    typeof cell === 'string'
      ? []
      : Object.entries(cell).map(([title, cause]) => [connector, title, cause] as const),
  );

  it.each(causes)('%s: %s', async (_connector, _title, cause) => {
    const scene = newScene();
    const incident = await cause(scene);
    const after = async (steps: number) =>
      (await scene.steps(steps, incident.meanwhile)).filter((one) => one.code === code);
    expect(await after(3)).toHaveLength(incident.isUrgent ? 3 : 0);
    const found = await after(1);
    expect(found).toMatchObject([{ advice: expect.any(String), ...incident.expected }]);
    if (incident.channel !== undefined) {
      const path = `connections?id=${found[0]!.connection!.id}`;
      const { connections } = await scene.api.call<Json<'ConnectionList'>>('GET', path);
      expect(connections).toMatchObject([{ receivers: [{ channel: incident.channel }] }]);
      expect(connections[0]!.receivers![0]!.unacknowledged).toBeGreaterThan(0);
      expect(found[0]!.message).toContain(connections[0]!.peer);
    }
    await incident.repair();
    expect(await scene.step()).toEqual([]);
  });
});
