import { X509Certificate } from 'node:crypto';
import type { Clock, Timer } from '../../base/clock.ts';
import type { Log } from '../../base/log.ts';
import type { TlsSource } from '../../transport/net/tls-gate.ts';
import type { MetricSet } from '../metric-set.ts';

const DAY_MS = 86_400_000;
/** Below the 30 days at which ACME clients and cert-manager renew. The alert in deploy/monitoring has the same number. */
const WARNING_DAYS = 21;

/** Expiry times in Unix ms, by the certificate's role. One that is not finite stands for no certificate. */
export type Expiries = Readonly<Record<string, number>>;

/** Every certificate in a PEM text, in order. Like OpenSSL's loader of authorities, it does not fail on a damaged one. */
export function parseCertificates(pem = ''): readonly X509Certificate[] {
  return (pem.match(/-----BEGIN [A-Z\d ]*CERTIFICATE-----[^-]*-----END [A-Z\d ]+-----/g) ?? []).flatMap(
    (block) => {
      try {
        return [new X509Certificate(block)];
      } catch {
        return [];
      }
    },
  );
}

export function expiryTimes(pem: string | undefined): readonly number[] {
  return parseCertificates(pem).map(({ validTo }) => Date.parse(validTo));
}

/** Knows when the certificates in use expire, and warns of it once a day. */
export class CertificateExpiry {
  readonly #sources: (() => Expiries)[] = [];
  readonly #clock: Clock;
  readonly #log: Log;
  #timer: Timer | undefined;

  constructor(clock: Clock, log: Log) {
    this.#clock = clock;
    this.#log = log;
  }

  watch(source: () => Expiries): void {
    this.#sources.push(source);
    this.#warn(source());
    if (this.#timer === undefined) this.#schedule();
  }

  watchListeners(tls: TlsSource): void {
    let expiries = listenerExpiries(tls);
    tls.onChange(() => {
      expiries = listenerExpiries(tls);
      this.#warn(expiries);
    });
    this.watch(() => expiries);
  }

  current(): Expiries {
    const all = this.#sources.flatMap((source) => Object.entries(source()));
    return Object.fromEntries(all.filter(([, time]) => Number.isFinite(time)));
  }

  stop(): void {
    this.#timer?.cancel();
  }

  #schedule(): void {
    this.#timer = this.#clock.after(DAY_MS, () => {
      this.#warn(this.current());
      this.#schedule();
    });
  }

  #warn(expiries: Expiries): void {
    for (const [certificate, time] of Object.entries(expiries)) {
      const leftMs = time - this.#clock.now();
      if (!Number.isFinite(time) || leftMs >= WARNING_DAYS * DAY_MS) continue;
      const state =
        leftMs > 0
          ? 'expires soon, and new connections will then fail'
          : 'has expired, so new connections fail';
      this.#log[leftMs > 0 ? 'warn' : 'error'](
        `The ${certificate} certificate ${state}. Replace its file, which needs no restart. If Polymq issued it, see \`polymq secure --help\``,
        { certificate, validTo: new Date(time).toISOString() },
      );
    }
  }
}

/** A chain ends with its first certificate to expire, and a list of trusted authorities with its last. */
function listenerExpiries({ credentials }: TlsSource): Expiries {
  const [server = NaN, ...chain] = expiryTimes(credentials.certificate);
  return {
    server,
    authority: Math.min(...chain),
    'client-authority': Math.max(...expiryTimes(credentials.authority)),
  };
}

export function certificateMetrics(metrics: MetricSet, certificates: CertificateExpiry | undefined): void {
  metrics.gauge(
    'certificate_expiry_timestamp_seconds',
    'Unix time at which a certificate in use expires, by its role.',
    () =>
      Object.entries(certificates?.current() ?? {}).map(([certificate, time]) => ({
        labels: { certificate },
        value: time / 1000,
      })),
  );
}
