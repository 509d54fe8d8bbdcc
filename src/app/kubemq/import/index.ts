// Recognizes KubeMQ's files.
import type { ForeignFile, ImportedFile } from '../../../connectors/kit/importer.ts';
import { KUBEMQ_CONFIG } from '../../../input/files/other-formats.ts';
import { asText } from '../../../input/files/scalars.ts';
import { isTable, type Table } from '../../../input/schemas/read.ts';
import type { ChartValues } from '../../import/chart-values.ts';
import { chartValuesOf } from './chart-values.ts';
import { importConfigFile } from './config-file.ts';

/** The top of KubeMQ's chart values has at least one of the first keys, and more of all these than of others. */
const VALUES_SIGN = /^(key|license|keySecretRef|standalone|nodeSelectors)$/;
const VALUES_KEY =
  /^(replicas|volume|image|imagePullSecrets|resources|health|env|tls|api|grpc|rest|http|authentication|authorization|log|store|queue|routing|mqtt|amqp|amqp10|stomp|aws|gcp|kafka)$/;

/** Undefined for another file. An installation on Kubernetes gives `chartValues` and no settings. Throws ContentError. */
export function importKubemqFile({
  text,
  data,
}: ForeignFile): (ImportedFile & { readonly chartValues?: ChartValues }) | undefined {
  if (!isTable(data)) return undefined;
  const { kind, spec, metadata } = data;
  if (asText(kind) === 'KubemqCluster')
    return importSpec(isTable(spec) ? spec : {}, isTable(metadata) ? asText(metadata['name']) : undefined);
  if (KUBEMQ_CONFIG.test(text)) return importConfigFile(data);
  const keys = Object.keys(data);
  const others = keys.filter((key) => !VALUES_SIGN.test(key) && !VALUES_KEY.test(key));
  const isValues = keys.some((key) => VALUES_SIGN.test(key)) && others.length < keys.length / 2;
  return isValues ? importSpec(data, undefined) : undefined;
}

function importSpec(
  spec: Table,
  name: string | undefined,
): ImportedFile & { readonly chartValues: ChartValues } {
  const { values, notes } = chartValuesOf(spec, name ?? 'kubemq');
  return { settings: {}, notes, chartValues: values };
}
