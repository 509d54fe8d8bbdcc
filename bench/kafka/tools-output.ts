const OUTPUT_CHARACTERS_MAX = 300;

/** The rate after the warm-up, from the output of ProducerPerformance. */
export function producedPerSecond(output: string): number {
  const rate = /^\d+ steady state records sent, ([\d.]+) records\/sec/m.exec(output)?.[1];
  if (rate === undefined)
    throw new Error(`ProducerPerformance printed no summary: ${output.slice(-OUTPUT_CHARACTERS_MAX)}`);
  return Number(rate);
}

/** A rate from the output of either consumer's tool, by default that after joining the group. Throws unless exactly `records` arrived. */
export function consumedPerSecond(output: string, records: number, column = 'fetch.nMsg.sec'): number {
  const lines = output.split('\n').map((line) => line.trim().split(', '));
  const at = lines.findIndex(([first]) => first === 'start.time');
  const names = lines[at] ?? [];
  const values = lines.slice(at + 1).find((line) => line.length === names.length);
  if (values === undefined)
    throw new Error(`ConsumerPerformance printed no summary: ${output.slice(-OUTPUT_CHARACTERS_MAX)}`);
  const figure = (name: string): number => Number(values[names.indexOf(name)]);
  const arrived = figure('data.consumed.in.nMsg');
  if (arrived !== records) throw new Error(`${String(arrived)} of ${String(records)} records arrived`);
  return figure(column);
}
