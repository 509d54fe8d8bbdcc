import type { Coordinator } from '../../cluster/contract.ts';
import type { Broker } from '../../core/broker-api.ts';
import type { Definitions } from '../../core/recovery/definitions.ts';
import type { InstanceParts, PassedCheck } from '../instance.ts';
import { hasDeclarations } from '../serving/connectors.ts';
import type { SkippedDeclarations } from './skipped-declarations.ts';

/** A node's declarations from its start to its leadership. The code that checks them is loaded only if there are some. */
export class NodeDeclarations {
  readonly skipped: SkippedDeclarations;
  readonly #parts: InstanceParts;
  readonly #passed: PassedCheck;

  constructor(parts: InstanceParts, skipped: SkippedDeclarations) {
    this.skipped = skipped;
    this.#parts = parts;
    this.#passed = parts.passedCheck ?? {};
  }

  /** Rejects if this node must not serve. A gateway never leads, and so applies no declaration. */
  async check(coordinator: Coordinator, definitions: Definitions): Promise<void> {
    const { config } = this.#parts;
    if (this.#passed.fingerprint !== undefined || config.nats.gateway || !hasDeclarations(config)) return;
    const { checkDeclarations } = await import('./declaration-check.ts');
    this.#passed.fingerprint = await checkDeclarations(this.#parts, coordinator, definitions);
  }

  /** Call it when this node has applied its declarations as the controller's leader. Never rejects. */
  async onApplied(broker: Broker): Promise<void> {
    const { fingerprint } = this.#passed;
    this.skipped.startRetries();
    if (fingerprint === undefined) return;
    const { recordApplied } = await import('./declaration-check.ts');
    await recordApplied(broker, fingerprint).catch((error: unknown) =>
      this.#parts.log.warn('Failed to record which configuration the cluster has applied', { error }),
    );
  }
}
