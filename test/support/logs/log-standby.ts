import type { ByteLog, LogPlan, ReadableLog, StandbyLog } from '../../../src/log/byte-log.js';
import { collect } from '../async/async-iterables.js';

/** The bodies of a log's entries, as text that can be compared. */
export async function bodiesOf(log: ReadableLog, from = log.floor): Promise<string[]> {
  return (await collect(log.read(from))).map(({ body }) => body.join());
}

/** A process that reads a log until it takes over, as the standby of a store does. */
export class LogStandby {
  readonly bodies: string[] = [];
  #next: number;

  private constructor(readonly source: StandbyLog) {
    this.#next = source.floor;
  }

  static async start(plan: LogPlan): Promise<LogStandby> {
    const standby = new LogStandby(await plan.standBy!());
    await standby.catchUp();
    return standby;
  }

  /** Ignores errors, so that `matches` alone has to detect an outdated standby. */
  async catchUp(): Promise<void> {
    await this.source.look().catch(() => undefined);
    const bodies = await bodiesOf(this.source, this.#next).catch(() => []);
    this.bodies.push(...bodies);
    this.#next += bodies.length;
  }

  async takeOver(plan: LogPlan): Promise<{ readonly log: ByteLog; readonly isWarm: boolean }> {
    const log = await plan.open(this.source);
    await this.catchUp();
    return { log, isWarm: this.source.matches(log) };
  }
}
