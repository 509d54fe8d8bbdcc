import type { StrictHit } from '../../../core/strict/strict-mode.ts';

/** Each rule of strict mode that was broken, with the first resource that broke it and the number of others. */
export function strictReport(hits: readonly StrictHit[]): string {
  const firsts = hits.filter((hit, index) => hits[index - 1]?.point !== hit.point);
  const lines = firsts.flatMap(({ point, rule, resource, problem, count }) => {
    const others = hits.filter((hit) => hit.point === point).length - 1;
    return [
      `${point}: ${rule}`,
      `  ${resource}${count > 1 ? ` (${count} times)` : ''}: ${problem}`,
      ...(others === 0 ? [] : [`  and ${others} more ${others === 1 ? 'resource' : 'resources'}`]),
    ];
  });
  return [
    '',
    'polymq: These broke rules of strict mode, which --strict or STRICT_POINTS can enforce:',
    ...lines,
    '',
  ].join('\n');
}
