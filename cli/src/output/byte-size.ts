const UNITS = ['B', 'KiB', 'MiB', 'GiB', 'TiB'];

export function formatBytes(bytes: number): string {
  const power = Math.min(UNITS.length - 1, Math.floor(Math.log2(Math.max(1, bytes)) / 10));
  const value = bytes / 2 ** (10 * power);
  return `${power === 0 || value >= 100 ? value.toFixed() : value.toFixed(1)} ${UNITS[power]}`;
}

export interface Files {
  readonly files: readonly { readonly bytes: number }[];
  readonly indexBytes?: number;
}

/** The size of a log's files. */
export function sizeOf({ files, indexBytes = 0 }: Files): number {
  return files.reduce((sum, { bytes }) => sum + bytes, indexBytes);
}
