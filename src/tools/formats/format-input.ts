import {
  checkOptions,
  isSameLog,
  MemoirError,
  show,
  type AnyBatch,
  type AnyChange,
  type AnyEvent,
  type EventSchemas,
  type Tables,
} from '../../core/facade.js';

/** A batch, or a message of a subscription. */
export interface BatchOrMessage extends Pick<AnyBatch, 'offset' | 'at' | 'changes' | 'events' | 'idLineage'> {
  readonly lineage?: string | undefined;
  readonly marker?: string | undefined;
  /** With a reset: the tables that are loaded again. */
  readonly tables?: readonly string[] | undefined;
  /** The id that all messages of one load share. */
  readonly load?: string | undefined;
}

/** Anything that a change stream emits: a batch, a marker, or a message of a subscription. */
export type FormatInput = BatchOrMessage | { readonly marker: string; readonly offset: number };

/** A batch or message with rows or data whose type is an interface, which `Record<string, unknown>` excludes. */
export interface TypedBatch extends Omit<BatchOrMessage, 'changes' | 'events'> {
  readonly changes: readonly (Omit<AnyChange, 'before' | 'after'> & Record<'before' | 'after', object | undefined>)[];
  readonly events: readonly (Omit<AnyEvent, 'data'> & { readonly data: object })[];
}

/** Options of `toDebezium` and `toCloudEvents`. */
export interface FormatOptions {
  /** The id of the log, `store.lineage`. Required for a batch; a message of a subscription has its own. */
  readonly lineage?: string;
  /** The name of the store for the readers, as a URI reference such as `shop` or `/eu/shop`. Default: `memoir`. */
  readonly source?: string;
  /**
   * Passes rows and event data through the `encode` of their io-ts codecs, so that a reader can decode them with the
   * same codecs. It must have every table or event type that is converted. Ids, keys and the values of Standard Schemas
   * do not change. Default: values are published as they are stored.
   */
  readonly encode?: { readonly tables?: Tables; readonly events?: EventSchemas };
}

export type FormatSettings = Required<Omit<FormatOptions, 'encode'>>;

/** The characters of RFC 3986. */
const URI_REFERENCE = /^[\w.~:/?#[\]@!$&'()*+,;=%-]+$/;

/** Refuses what would otherwise pass for a marker and give no records, such as an array from `bufferTime`. */
export function checkInput(subject: string, input: unknown): asserts input is FormatInput {
  const isObject = typeof input === 'object' && input !== null;
  if (isObject && ('changes' in input || 'events' in input || 'marker' in input)) return;
  const message = `${subject} takes one whole batch, marker or message. For an array of them, use \`flatMap\``;
  throw new MemoirError('OptionInvalid', message, { path: 'batch' });
}

/** The options with their defaults, and the lineage for the ids of a batch. @throws `OptionInvalid` */
export function formatSettings(subject: string, batch: BatchOrMessage, options: FormatOptions): FormatSettings {
  checkOptions(subject, options, ['lineage', 'source', 'encode']);
  const { source = 'memoir' } = options;
  if (typeof source !== 'string' || !URI_REFERENCE.test(source)) {
    const message = `source must be a URI reference, such as "shop" or "/eu/shop", got ${show(source)}`;
    throw new MemoirError('OptionInvalid', message, { path: 'source' });
  }
  const lineage = batch.lineage ?? options.lineage;
  if (typeof lineage !== 'string' || lineage === '') {
    const message = `${subject} needs the id of the log to make unique ids: pass { lineage: store.lineage }`;
    throw new MemoirError('OptionInvalid', message, { path: 'lineage' });
  }
  // A caller that passes a name of its own as the lineage keeps its ids, too.
  const { idLineage = lineage } = batch;
  return { lineage: isSameLog(idLineage, lineage) ? idLineage : lineage, source };
}
