/** A client that uses this much of its core limits the rate. */
const SATURATED_CORES = 0.9;
const REASON_CHARACTERS_MAX = 800;

export interface Usage {
  readonly perSecond: number;
  readonly serverCores: number;
  readonly clientCores: number;
}

/** The server's CPU time for each message. */
export function microsPerMessage({ serverCores, perSecond }: Usage): number {
  return (serverCores / perSecond) * 1e6;
}

/** Says where the CPU time went. When the client is the bottleneck, the server's time per message still tells servers apart. */
export function usageNote(usage: Usage): string {
  const { serverCores, clientCores } = usage;
  const cores = `cores: server ${serverCores.toFixed(2)} client ${clientCores.toFixed(2)}`;
  const cost = `server ${microsPerMessage(usage).toFixed(1)} µs a message`;
  return [cores, cost, ...(clientCores >= SATURATED_CORES ? ['the client was the bottleneck'] : [])].join(
    ', ',
  );
}

/** An error as one line of a note. A long one loses its middle, because a server's output ends with the cause. */
export function reasonOf(error: unknown): string {
  const text = error instanceof Error ? error.message : String(error);
  const line = text.replaceAll(/[\s;]+/g, ' ');
  const half = REASON_CHARACTERS_MAX / 2;
  return line.length <= REASON_CHARACTERS_MAX ? line : `${line.slice(0, half)} … ${line.slice(-half)}`;
}
