import { fitReplyText } from './reply-text.ts';

/** Reply codes with the names RabbitMQ puts before its texts (AMQP 0-9-1 §1.2 and its errata). */
export const REPLY_NAMES = {
  200: 'REPLY_SUCCESS',
  311: 'CONTENT_TOO_LARGE',
  312: 'NO_ROUTE',
  313: 'NO_CONSUMERS',
  320: 'CONNECTION_FORCED',
  402: 'INVALID_PATH',
  403: 'ACCESS_REFUSED',
  404: 'NOT_FOUND',
  405: 'RESOURCE_LOCKED',
  406: 'PRECONDITION_FAILED',
  501: 'FRAME_ERROR',
  502: 'SYNTAX_ERROR',
  503: 'COMMAND_INVALID',
  504: 'CHANNEL_ERROR',
  505: 'UNEXPECTED_FRAME',
  506: 'RESOURCE_ERROR',
  530: 'NOT_ALLOWED',
  540: 'NOT_IMPLEMENTED',
  541: 'INTERNAL_ERROR',
} as const;

export type ReplyCode = keyof typeof REPLY_NAMES;

/** Codes that close one channel; all others close the connection. */
const SOFT: ReadonlySet<ReplyCode> = new Set<ReplyCode>([311, 312, 313, 403, 404, 405, 406]);

/** The method a refusal is about, as close frames name it. */
export interface Culprit {
  readonly classId: number;
  readonly methodId: number;
}

/** Tells apart the refusals that share the code 406, where AMQP 1.0 answers them differently. */
type ReplyReason = 'foreign-user-id' | 'inequivalent-argument' | 'invalid-argument' | 'queue-limit';

export interface ReplyErrorOptions extends ErrorOptions {
  readonly reason?: ReplyReason;
  /** Overrides the code's usual scope, e.g. 403 of a refused login. */
  readonly hard?: boolean;
  /**
   * Set when the refused frame names the method. Otherwise the code that runs the method supplies
   * it.
   */
  readonly culprit?: Culprit;
  /** The setting that caused the refusal. It is logged, because the reply keeps RabbitMQ's text. */
  readonly setting?: string | undefined;
}

/**
 * An error with an AMQP reply code. The connection converts it to channel.close or
 * connection.close.
 */
export class ReplyError extends Error {
  readonly code: ReplyCode;
  readonly hard: boolean;
  readonly reason: ReplyReason | undefined;

  readonly culprit: Culprit | undefined;
  readonly setting: string | undefined;

  constructor(code: ReplyCode, explanation: string, options: ReplyErrorOptions = {}) {
    super(explanation, options);
    this.name = 'ReplyError';
    this.code = code;
    this.hard = options.hard ?? !SOFT.has(code);
    this.reason = options.reason;
    this.culprit = options.culprit;
    this.setting = options.setting;
  }

  /** `NAME - explanation`, with its names cut so that it fits into a short string. */
  get replyText(): string {
    return fitReplyText(`${REPLY_NAMES[this.code]} - ${this.message}`);
  }
}
