/** The offset from UTC in ms; undefined for a zone whose offset changes. */
export function fixedOffset(zone: string): number | undefined {
  if (/^(Z|UTC|GMT)$/i.test(zone)) return 0;
  const [, sign, hours, minutes = '0', seconds = '0'] =
    /^(?:UTC|GMT)?([+-])(\d\d)(?::?(\d\d)(?::(\d\d))?)?$/i.exec(zone) ?? [];
  if (sign === undefined) return undefined;
  return (sign === '-' ? -1 : 1) * (Number(hours) * 3600 + Number(minutes) * 60 + Number(seconds)) * 1000;
}

const formats = new Map<string, Intl.DateTimeFormat>();

/** The offset from UTC in ms that a zone has at an instant. */
export function offsetAt(at: number, zone: string): number {
  // `Date.UTC` misreads years below 100, and no zone changed its offset before the 19th century.
  const instant = Math.max(at, Date.UTC(1700, 0));
  let format = formats.get(zone);
  if (format === undefined) {
    format = formatFor(zone);
    formats.set(zone, format);
  }
  const parts = new Map(format.formatToParts(instant).map(({ type, value }) => [type, Number(value)]));
  const part = (name: Intl.DateTimeFormatPartTypes): number => parts.get(name)!;
  const shown = Date.UTC(part('year'), part('month') - 1, part('day'), part('hour'), part('minute'), part('second'));
  return shown - Math.floor(instant / 1000) * 1000;
}

function formatFor(timeZone: string): Intl.DateTimeFormat {
  const numeric = 'numeric' as const;
  return new Intl.DateTimeFormat('en-US', {
    timeZone,
    hourCycle: 'h23',
    calendar: 'gregory',
    year: numeric,
    month: numeric,
    day: numeric,
    hour: numeric,
    minute: numeric,
    second: numeric,
  });
}

/** Whether a time zone has this name here. */
export function isZone(zone: string): boolean {
  try {
    if (fixedOffset(zone) === undefined) formatFor(zone);
    return true;
  } catch {
    return false;
  }
}
