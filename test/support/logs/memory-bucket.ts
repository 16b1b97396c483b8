import { gunzipSync } from 'node:zlib';

import { fileLog, type FileLogOptions, type Host } from '../../../src/entries/log-file.js';
import { nodeHost } from '../../../src/storage/file/host/node-host.js';
import { BackupWriter, type BackupSettings } from '../../../src/storage/s3/backup-writer.js';
import { checksumOf } from '../../../src/storage/s3/blobs.js';
import { downloadBackup } from '../../../src/storage/s3/download.js';
import { keysOf, readBackup } from '../../../src/storage/s3/head.js';
import type { ObjectStore } from '../../../src/storage/s3/object-store.js';
import { MemoirError } from '../../../src/platform/errors.js';
import { SimulatedDisk } from './simulated-disk.js';

/** A request fails without an effect, or after it, or before it; or the client sends it twice. */
export const REQUEST_FAULTS = ['refused', 'unanswered', 'late', 'repeated'] as const;
type RequestFault = (typeof REQUEST_FAULTS)[number];

export class MemoryBucket implements ObjectStore {
  readonly url = 's3://bucket/prefix';
  readonly requests: string[] = [];
  /** Runs before each request, with its number from 0. */
  before: (number: number) => RequestFault | undefined | Promise<undefined> = () => undefined;
  readonly #late: (() => unknown)[] = [];

  constructor(readonly objects = new Map<string, Uint8Array>()) {}

  copy(): MemoryBucket {
    return new MemoryBucket(new Map(this.objects));
  }

  /** The same objects, without the faults. */
  otherClient(): MemoryBucket {
    return new MemoryBucket(this.objects);
  }

  deliverLate(): void {
    for (const act of this.#late.splice(0)) act();
  }

  get text(): string {
    return [...this.objects.values()].map((bytes) => gunzipSync(bytes).toString('latin1')).join();
  }

  async garbage(): Promise<readonly string[]> {
    const named = keysOf((await readBackup(this.otherClient()))!);
    return [...this.objects.keys()].filter((key) => key !== 'head.json.gz' && !named.has(key));
  }

  get(key: string) {
    return this.#request('get', () => this.#find(key));
  }

  put(key: string, bytes: Uint8Array) {
    return this.#request('put', () => void this.objects.set(key, bytes));
  }

  putIf(key: string, bytes: Uint8Array, etag: string | undefined) {
    return this.#request('putIf', () => {
      if (this.#find(key)?.etag !== etag) return undefined;
      this.objects.set(key, bytes);
      return checksumOf(bytes);
    });
  }

  delete(key: string) {
    return this.#request('delete', () => void this.objects.delete(key));
  }

  async *list(prefix: string) {
    yield* await this.#request('list', () => [...this.objects.keys()].filter((key) => key.startsWith(prefix)));
  }

  #find(key: string) {
    const bytes = this.objects.get(key);
    return bytes && { bytes, etag: checksumOf(bytes) };
  }

  async #request<A>(name: string, act: () => A): Promise<A> {
    const fault = await this.before(this.requests.push(name) - 1);
    if (fault === 'late') this.#late.push(act);
    if (fault === 'unanswered' || fault === 'repeated') act();
    if (fault === undefined || fault === 'repeated') return act();
    throw new MemoirError(name === 'putIf' && fault !== 'refused' ? 'OutcomeUnknown' : 'LogRefused', 'injected');
  }
}

/** A machine with a simulated disk, and the data folder `data` on it. */
export class Machine {
  readonly host: Host;
  readonly warnings: string[] = [];

  constructor(readonly disk = new SimulatedDisk()) {
    // The simulated disk knows only files, and a restore asks whether its folder exists.
    const exists = disk.exists.bind(disk);
    disk.exists = (path) => path === 'data' || exists(path);
    this.host = { ...nodeHost(), disk, isAlive: () => Promise.resolve(false), every: () => () => undefined };
  }

  static async restored(bucket: ObjectStore, generation?: number): Promise<Machine> {
    const machine = new Machine();
    await downloadBackup(machine.host, bucket, 'data', { generation, isMinimal: true });
    return machine;
  }

  log(options: Partial<FileLogOptions> = {}) {
    return fileLog({ dir: 'data', host: this.host, ...options });
  }

  writer(store: ObjectStore, settings: Partial<BackupSettings> = {}): BackupWriter {
    const onWarning = ({ message }: Error) => void this.warnings.push(message);
    return new BackupWriter({ host: this.host, dir: 'data', store, now: () => 0, onWarning, ...settings });
  }
}
