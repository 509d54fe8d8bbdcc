/** Values of the Helm chart, by their paths. */
export type ChartValues = readonly (readonly [path: readonly string[], value: unknown])[];
