import { formatFactor } from './report.ts';

/** One bar. `advantage` is how many times better Polymq is, so a value below 1 is a loss. */
export interface Bar {
  readonly label: string;
  readonly peer: string;
  readonly advantage: number;
  /** The confidence interval includes 1. */
  readonly isLevel: boolean;
}

const [LABEL_LEFT, PEER_GAP, PLOT_WIDTH, RIGHT_MARGIN] = [16, 44, 380, 50];
/** The reader's system chooses the font. This is a little above the average of a wide one, DejaVu Sans. */
const CHARACTER_WIDTH = 7.4;
const [TOP, ROW_HEIGHT, BAR_HEIGHT] = [84, 22, 14];
/** Blue and orange stay distinct for colour-blind readers. The chart has its own background, so any page colour suits it. */
const STYLE = `text { font: 13px system-ui, sans-serif; fill: #1f2328 }
.title { font-size: 15px; font-weight: 600 } .muted { fill: #59636e }
.paper { fill: #fff } .grid { stroke: #d1d9e0 } .level { stroke: #1f2328 }
.ahead { fill: #0969da } .behind { fill: #bc4c00 }
@media (prefers-color-scheme: dark) {
text { fill: #f0f6fc } .muted { fill: #9198a1 }
.paper { fill: #0d1117 } .grid { stroke: #3d444d } .level { stroke: #f0f6fc }
.ahead { fill: #4493f8 } .behind { fill: #f0883e }
}`;

/** The alternative text of the chart. */
export function describeChart(bars: readonly Bar[]): string {
  const level = bars.filter(({ isLevel }) => isLevel).length;
  const behind = bars.filter(({ advantage, isLevel }) => !isLevel && advantage < 1).length;
  return `Bar chart of ${String(bars.length)} comparisons on a logarithmic scale. Polymq is ahead in ${String(bars.length - level - behind)}, level in ${String(level)} and behind in ${String(behind)}.`;
}

/** Draws the bars as SVG on a logarithmic scale: wins to the right of 1, and losses to the left. */
export function drawChart(bars: readonly Bar[]): string {
  const powers = bars.map(({ advantage }) => Math.log2(advantage));
  // The side of the losses is drawn even when it is empty.
  const low = Math.floor(Math.min(-1, ...powers));
  const high = Math.ceil(Math.max(1, ...powers));
  const longestRow = Math.max(0, ...bars.map(({ label, peer }) => `${label} ${peer}`.length));
  const plotLeft = LABEL_LEFT + Math.ceil(longestRow * CHARACTER_WIDTH) + PEER_GAP;
  const width = plotLeft + PLOT_WIDTH + RIGHT_MARGIN;
  const x = (power: number): number => Math.round(plotLeft + ((power - low) / (high - low)) * PLOT_WIDTH);
  const bottom = TOP + bars.length * ROW_HEIGHT;
  const height = bottom + 14;

  const grid = Array.from({ length: high - low + 1 }, (_, step) => low + step).flatMap((power) => [
    `<path class="${power === 0 ? 'level' : 'grid'}" d="M${x(power)} ${TOP - 4}V${bottom}"/>`,
    text([x(power), TOP - 10], `${2 ** Math.abs(power)}×`, 'middle', 'muted'),
  ]);
  const rows = bars.flatMap(({ label, peer, advantage, isLevel }, at) => {
    const y = TOP + at * ROW_HEIGHT + 4;
    const end = x(Math.log2(advantage));
    const isAhead = advantage >= 1;
    const factor = isAhead ? advantage : 1 / advantage;
    const value = `${formatFactor(factor)}×`;
    const size = `width="${Math.max(1, Math.abs(end - x(0)))}" height="${BAR_HEIGHT}"`;
    const titles = [
      ...(label === bars[at - 1]?.label ? [] : [text([LABEL_LEFT, y + 11], label, 'start')]),
      text([plotLeft - PEER_GAP, y + 11], peer, 'end', 'muted'),
    ];
    if (isLevel) return [...titles, text([x(0) + 5, y + 11], 'level', 'start', 'muted')];
    return [
      ...titles,
      `<rect class="${isAhead ? 'ahead' : 'behind'}" x="${Math.min(end, x(0))}" y="${y}" ${size}/>`,
      isAhead ? text([end + 5, y + 11], value, 'start') : text([end - 5, y + 11], value, 'end', 'behind'),
    ];
  });
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" width="${width}" height="${height}" viewBox="0 0 ${width} ${height}" role="img">`,
    `<title>${describeChart(bars)}</title>`,
    `<style>${STYLE}</style>`,
    `<rect class="paper" width="${width}" height="${height}" rx="6"/>`,
    text([LABEL_LEFT, 26], 'Polymq against each peer', 'start', 'title'),
    text([LABEL_LEFT, 48], 'Times better: higher rate, or less time or memory', 'start', 'muted'),
    text([x(0) - 8, 48], '← Peer ahead', 'end', 'behind'),
    text([x(0) + 8, 48], 'Polymq ahead →', 'start', 'ahead'),
    ...grid,
    ...rows,
    '</svg>\n',
  ].join('\n');
}

function text([x, y]: readonly [number, number], content: string, anchor: string, style?: string): string {
  const escaped = content.replaceAll('&', '&amp;').replaceAll('<', '&lt;');
  const className = style === undefined ? '' : ` class="${style}"`;
  return `<text x="${x}" y="${y}" text-anchor="${anchor}"${className}>${escaped}</text>`;
}
