import { parseOrUndefined } from '../../../codecs/values/plain-json.js';
import type { FileIdentity } from '../host/disk.js';
import type { Owner } from '../host/host.js';

/** The state in which the previous writer has left a folder, apart from its log. */
export interface FoundFolder {
  /** The writer may be paused and write again later: its files must not be written to. */
  readonly hasSilentWriter: boolean;
  /** The folder is a copy, and entries may have been appended to the original since. */
  readonly isCopy: boolean;
}

/** The content of a lock file. */
export interface LockRecord extends Owner {
  readonly token: string;
  /** The heartbeat counter. Absent in locks of the earliest memoir versions (format 1), which send no heartbeats. */
  readonly beat?: number;
  /** The inode of the lock file. In a copy of the folder, the file has another inode or creation time. */
  readonly inode?: string;
  readonly bornAt?: number;
  /** The state that the previous writer left. Set until this owner has recovered the folder. */
  readonly found?: FoundFolder;
  readonly released?: true;
  /** When the lock was released, by the clock of the file system. */
  readonly releasedAt?: number;
}

/** Length of a lock file. It is overwritten in place, which needs no space on a full disk. */
const RECORD_BYTES = 1024;

/** Precision of the time at which a file was created, in ms. exFAT stores hundredths of a second. */
const BORN_STEP_MS = 10;

export function encodeLockRecord(record: LockRecord): Uint8Array {
  const text = new TextEncoder().encode(JSON.stringify(record));
  const bytes = new Uint8Array(Math.max(RECORD_BYTES, text.length + 1)).fill(0x20);
  bytes.set(text);
  bytes[bytes.length - 1] = 0x0a;
  return bytes;
}

/** Returns undefined for a file that is damaged, or that is being written. */
export function decodeLockRecord(bytes: Uint8Array): LockRecord | undefined {
  const record = parseOrUndefined(new TextDecoder().decode(bytes)) as Partial<LockRecord> | null | undefined;
  return typeof record?.pid === 'number' && typeof record.host === 'string' ? (record as LockRecord) : undefined;
}

/** Whether this is a different file from the one that the record was written to, such as a copy. */
export function otherFile(record: LockRecord, file: FileIdentity): 'certain' | 'possible' | undefined {
  // Some file systems round the time when the file is read again.
  if (record.bornAt !== undefined && Math.abs(record.bornAt - file.bornAt) > BORN_STEP_MS) return 'certain';
  if (record.inode === undefined || record.inode === file.inode) return undefined;
  return file.isInodeStable === true ? 'certain' : 'possible';
}
