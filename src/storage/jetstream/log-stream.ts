import type { JetStreamManager, StreamConfig, StreamInfo, StreamState } from '@nats-io/jetstream';

import { MemoirError } from '../../platform/errors.js';
import { platform } from '../../platform/platform.js';
import type { NatsCall, NatsClient } from './nats-client.js';
import { codeOf, NO_STREAM, NOT_ENABLED_FOR_ACCOUNT } from './nats-errors.js';
import { settingWarnings, unsafeSettingsError, type WantedSettings } from './stream-settings.js';

export interface LogStreamParts {
  readonly client: NatsClient;
  readonly wanted: WantedSettings;
  /** Undefined if the program has not asked for a number of replicas. */
  readonly replicas: number | undefined;
  readonly warn: (warning: MemoirError) => void;
}

/** An operator can change a stream at any time. A writer looks at its settings again after this time, in ms. */
const CHECK_MS = 2_000;

/** One of the two streams of a log, whose settings are checked whenever its state is read. */
export class LogStream {
  readonly name: string;
  readonly #parts: LogStreamParts;
  #settings: StreamConfig;
  #checkedAt = platform.elapsed();
  #fault: MemoirError | undefined;

  private constructor(parts: LogStreamParts, settings: StreamConfig) {
    this.name = parts.wanted.name;
    this.#parts = parts;
    this.#settings = settings;
  }

  /** Creates the stream if it is missing. @throws (rejects) `LogRefused`, also if it could lose data */
  static async open(parts: LogStreamParts): Promise<LogStream> {
    const { client, wanted, replicas, warn } = parts;
    const { config } = await client.ask((streams) => findOrCreate(streams, wanted));
    const fault = unsafeSettingsError(config, wanted);
    if (fault !== undefined) throw fault;
    for (const warning of settingWarnings(config, wanted, replicas)) warn(warning);
    return new LogStream(parts, config);
  }

  /** The size limit of a message with its headers, in bytes. */
  get messageBytesMax(): number {
    const { max_msg_size } = this.#settings;
    return max_msg_size > 0 ? max_msg_size : Infinity;
  }

  get isReplicated(): boolean {
    return this.#settings.num_replicas > 1;
  }

  async state(call?: NatsCall): Promise<StreamState> {
    const { client, wanted, warn } = this.#parts;
    const { config, state } = await client.ask((streams) => streams.info(this.name), call);
    this.#settings = config;
    this.#checkedAt = platform.elapsed();
    this.#fault = unsafeSettingsError(config, wanted);
    if (this.#fault !== undefined) warn(this.#fault);
    return state;
  }

  /** @throws (rejects) `LogRefused` while the stream has settings that can lose data */
  async checkWritable(call: NatsCall): Promise<void> {
    if (this.#fault !== undefined || platform.elapsed() - this.#checkedAt > CHECK_MS) await this.state(call);
    if (this.#fault !== undefined) throw this.#fault;
  }
}

async function findOrCreate(streams: JetStreamManager['streams'], wanted: WantedSettings): Promise<StreamInfo> {
  try {
    return await streams.info(wanted.name);
  } catch (cause) {
    // This error is final only while opening. Later, it may just mean that a server is shutting down.
    if (codeOf(cause) === NOT_ENABLED_FOR_ACCOUNT)
      throw new MemoirError('LogRefused', "JetStream is not enabled for the user's account", { cause });
    if (codeOf(cause) !== NO_STREAM) throw cause;
  }
  return streams.add({ ...wanted }).catch((cause: unknown) => {
    // While another client creates the stream, NATS may say that there is none. The request is then repeated.
    throw codeOf(cause) === NO_STREAM ? new Error('the stream is being created', { cause }) : cause;
  });
}
