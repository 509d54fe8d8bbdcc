import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { parse } from 'yaml';

const FOLDER = join(import.meta.dirname, '../../../deploy/monitoring');
export const RULES_FILE = join(FOLDER, 'alerts.yaml');

interface Rule {
  readonly alert: string;
  readonly expr: string;
  readonly annotations: { readonly summary: string; readonly description: string };
}

interface Dashboard {
  readonly panels: readonly { title: string; targets?: { expr: string; legendFormat?: string }[] }[];
}

export const RULES: readonly Rule[] = (
  parse(readFileSync(RULES_FILE, 'utf8')) as { groups: { rules: Rule[] }[] }
).groups.flatMap(({ rules }) => rules);

/** The queries of the Grafana dashboard, with values in place of its variables. */
export const DASHBOARD_QUERIES = (
  JSON.parse(readFileSync(join(FOLDER, 'grafana-dashboard.json'), 'utf8')) as Dashboard
).panels.flatMap(({ title, targets = [] }) =>
  targets.map(({ expr, legendFormat = '' }) => ({
    title,
    legend: legendFormat,
    expr: expr.replaceAll('$__rate_interval', '5m').replaceAll('$job', 'polymq').replaceAll('$queue', '.*'),
  })),
);

export interface Series {
  readonly name: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly value: number;
}

/** Reads Prometheus's text format. Label values stay escaped. */
export function seriesOf(text: string): Series[] {
  return [...text.matchAll(/^(\w+)(?:\{(.*)\})? (\S+)$/gm)].map(([, name = '', labels = '', value]) => ({
    name,
    labels: Object.fromEntries(
      [...labels.matchAll(/(\w+)="((?:[^"\\]|\\.)*)"/g)].map(([, label = '', is = '']) => [label, is]),
    ),
    value: Number(value),
  }));
}

/** The value of a metric for each queue. */
export function byQueue(text: string, metric: string): Record<string, number> {
  const series = seriesOf(text).filter(({ name }) => name === `polymq_${metric}`);
  return Object.fromEntries(series.map(({ labels, value }) => [labels['queue'] ?? '', value]));
}

/** The expiry time of each certificate, in Unix seconds. */
export function certificateExpiries(text: string): Record<string, number> {
  const series = seriesOf(text).filter(({ name }) => name === 'polymq_certificate_expiry_timestamp_seconds');
  return Object.fromEntries(series.map(({ labels, value }) => [labels['certificate'] ?? '', value]));
}
