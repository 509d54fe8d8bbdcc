import type { Profiler } from 'node:inspector';

const SHARE_MIN = 0.15;

/** The call tree of a stretch of a CPU profile, without the calls that took little of it. */
export function formatCallTree(profile: Profiler.Profile, fromMicros: number, toMicros: number): string {
  const nodes = new Map(profile.nodes.map((node) => [node.id, node]));
  const parents = new Map(
    profile.nodes.flatMap(({ id, children = [] }) => children.map((child) => [child, id])),
  );
  const counts = new Map<number, number>();
  let at = profile.startTime;
  for (const [index, sample] of (profile.samples ?? []).entries()) {
    at += profile.timeDeltas?.[index] ?? 0;
    if (at < fromMicros || at > toMicros) continue;
    for (let id: number | undefined = sample; id !== undefined; id = parents.get(id))
      counts.set(id, (counts.get(id) ?? 0) + 1);
  }
  const root = profile.nodes[0]?.id ?? 0;
  const format = (id: number, indent: string, caller?: string): string[] => {
    const node = nodes.get(id);
    const share = (counts.get(id) ?? 0) / (counts.get(root) ?? 1);
    if (node === undefined || share < SHARE_MIN) return [];
    const { functionName, url } = node.callFrame;
    const isShown = id !== root && functionName !== caller && !url.startsWith('node:');
    const calls = (node.children ?? []).flatMap((child) =>
      format(child, isShown ? `${indent} ` : indent, functionName),
    );
    const line = `${indent}${Math.round(share * 100)} % ${functionName} ${url.split('/').slice(-2).join('/')}`;
    return isShown ? [line, ...calls] : calls;
  };
  return format(root, '    ').join('\n');
}
