import { nodeVersionProblem } from '../../src/app/version.ts';

/** The last day of support for each major version, from schedule.json in github.com/nodejs/Release. */
const SUPPORT_ENDS: Readonly<Record<number, string>> = {
  26: '2029-04-30',
  27: '2030-04-30',
};

/** Why this Node.js should not be shipped: it is too old for Polymq, or its support has ended, or is not known. */
export function nodeSupportProblem(version: string, now: Date): string | undefined {
  const tooOld = nodeVersionProblem(version);
  if (tooOld !== undefined) return tooOld;
  const lastDay = SUPPORT_ENDS[Number.parseInt(version, 10)];
  if (lastDay === undefined)
    return `the end of support for Node.js ${version} is unknown. Use a current LTS version, or add it to scripts/release/node-support.ts`;
  if (now.toISOString().slice(0, lastDay.length) <= lastDay) return undefined;
  return `support for Node.js ${version} ended on ${lastDay}, so it gets no security fixes. Use a current LTS version`;
}
